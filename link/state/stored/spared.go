package stored

import (
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// sparedAfter returns the hold of a topic whose failback is complete. The source has not got those records back, unless its topic is new.
func sparedAfter(img *meta.Image, from *meta.Mirror, p *meta.Push, nowMs int64) *meta.Spared {
	entries := img.Partitions[from.Topic]
	holds := from.Spared != nil && entries != nil && img.Topics[from.Topic] != nil
	sourceIsNew := p.Target.Created || MethodOf(p) == pushplan.Recreate
	if !holds || sourceIsNew || plant.On("failback-forgets-hold") {
		return nil
	}
	// The failback has truncated the partitions, which voids their marks. The offsets below its cuts still name the same records.
	renewed := func(marks []meta.Mark) (list []meta.Mark) {
		for n, mark := range marks[:min(len(marks), len(p.Parts), len(entries.List))] {
			list = append(list, meta.Mark{Offset: min(mark.Offset, max(p.Parts[n].Kept, 0)), Truncations: entries.List[n].Truncations})
		}
		return list
	}
	s := *from.Spared
	s.Starts = renewed(s.Starts)
	if wasShown(img, from, entries) { // applications have had the records until now, so their time begins again
		anew := &meta.Spared{SinceMs: nowMs, UntilMs: nowMs + s.UntilMs - s.SinceMs, Starts: s.Starts, Records: s.Records, Bytes: s.Bytes}
		if s.CompactedMs != 0 {
			anew.CompactedMs = nowMs
		}
		return anew
	}
	s.Earlier = slices.Clone(s.Earlier)
	for i := range s.Earlier {
		s.Earlier[i].Starts = renewed(s.Earlier[i].Starts)
	}
	return &s
}

// wasShown reports whether a failover or a repair has given the kept records of a stopped topic to its clients.
func wasShown(img *meta.Image, rec *meta.Mirror, entries *meta.Partitions) bool {
	s, hides := rec.Spared, slices.ContainsFunc(entries.List, func(e meta.Partition) bool { return e.ShownStart > 0 })
	configsAreBack := len(s.Configs) > 0 && len(Configs{img.Topics[rec.Topic].Configs, rec.Replaced}.Held()) == 0
	failoverShowed := s.Severe || Recovered(rec)
	recordsAreVisible := s.Records > 0 && !hides
	return failoverShowed || recordsAreVisible || configsAreBack
}
