package guard

import (
	"cmp"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Findings returns what the link keeps, and the outages of its source, by kind and topic. It asks nobody.
func (g *Guard) Findings() []loss.Finding {
	img := g.Broker.Metadata.Image()
	link := img.Links[g.ID]
	if link == nil {
		return nil
	}
	hold := settings.HoldOf(link)
	list := slices.Concat(inQuarantine(img, g.ID, hold), inMirrors(g.mirrors(img)))
	if !settings.Protecting(link) { // it follows deletions at once, and keeps only lost log ends
		return slices.DeleteFunc(list, func(f loss.Finding) bool { return f.Kind != loss.RecordsLost })
	}
	if !stored.HasLeftSource(img, g.ID) {
		list = slices.Concat(list, g.accessFindings(img, hold), g.outages(img))
	}
	if link.MassDeletion != nil {
		list = append(list, loss.Finding{Kind: loss.MassDeletion, Severe: true})
	}
	if g.hasLostOffsets(img, link) {
		list = append(list, loss.Finding{Kind: loss.OffsetsLost, Severe: true})
	}
	kinds := loss.Kinds()
	slices.SortStableFunc(list, func(a, b loss.Finding) int {
		return cmp.Or(cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind)), cmp.Compare(a.Topic, b.Topic))
	})
	return list
}

// inQuarantine leaves out the topics whose records the live cluster has again.
func inQuarantine(img *meta.Image, link kafka.TopicID, hold settings.Hold) (list []loss.Finding) {
	for _, a := range stored.SetAside(img, link) {
		f := loss.Finding{Kind: loss.TopicReplaced, Severe: a.Owed(img), Topic: a.Name, Quarantine: a.Topic.Name, Bytes: a.Bytes,
			Until: endOf(a, hold), Crowded: a.CrowdedMs != 0}
		switch {
		case f.Severe && a.Cause == meta.CauseLostEnd:
			f.Kind = loss.RecordsLost
			addTails(&f, a.Unreplayed(img))
		case f.Severe && a.Whole != nil && a.Whole.Emptied != nil:
			f.Kind = loss.RecordsLost
			f.Records = a.Whole.Mirror.Spared.Records
		case a.HasPurged():
			f.Kind = loss.RecordsDeleted
			if f.Severe { // the live Kafka has lost them again after their repair
				f.Kind = loss.RecordsLost
			}
			addTails(&f, a.Tails)
		case isDeletion(a), a.Cause == meta.CauseSwitch && a.Whole != nil && a.SinceMs == 0:
			f.Records, f.IsPartial = a.Whole.Records, a.LacksHistory(img)
			if history, exists := a.HistoryOf(img); exists && !stored.HasFreed(img, a.Topic.ID) { // freed records are counted already
				for _, t := range history.Tails {
					f.Records += int64(t.End - t.From)
				}
			}
		default:
			continue
		}
		if a.Cause == meta.CauseDeleted && img.TopicByName(a.Name) == nil {
			f.Kind = loss.TopicDeleted
		}
		list = append(list, f)
	}
	return list
}

func addTails(f *loss.Finding, tails []meta.Tail) {
	f.Partitions = len(tails)
	for _, t := range tails {
		f.Records += t.Records
	}
}

func inMirrors(mirrors []stored.Mirror) (list []loss.Finding) {
	for _, m := range mirrors {
		if len(m.Rec.Halted) > 0 {
			f := loss.Finding{Kind: loss.PartitionHalted, Severe: true, Topic: m.Topic.Name}
			addTails(&f, m.Rec.Halted)
			list = append(list, f)
		}
		if s := m.Rec.Spared; s != nil {
			f := loss.Finding{Kind: loss.RecordsDeleted, Severe: s.Lost(), Topic: m.Topic.Name, Records: s.Records, Bytes: s.Bytes, Crowded: s.Crowded,
				Configs: s.Configs, FirstMs: s.SinceMs, LastMs: max(s.SinceMs, s.StartsMs, s.ConfigsMs)}
			if !f.Severe {
				f.Until = time.UnixMilli(s.UntilMs)
			}
			list = append(list, f)
		}
	}
	return list
}

func (g *Guard) outages(img *meta.Image) (list []loss.Finding) {
	g.mu.Lock()
	defer g.mu.Unlock()
	index := map[outage]int{}
	for key, seen := range g.seen.out {
		topic := img.Topics[key.id.Topic]
		if topic == nil || topic.Aside != nil {
			continue
		}
		key.id.Partition = 0
		if _, known := index[key]; !known {
			index[key] = len(list)
			list = append(list, loss.Finding{Kind: key.kind, Topic: topic.Name})
		}
		f := &list[index[key]]
		f.Partitions++
		f.Severe = f.Severe || seen.severe()
	}
	if seen := g.seen.noController; !seen.first.IsZero() {
		list = append(list, loss.Finding{Kind: loss.NoController, Severe: seen.severe()})
	}
	return list
}
