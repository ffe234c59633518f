package guard

import (
	"cmp"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Findings returns the damage of the source, by kind and topic. It asks nobody. Of a topic that has failed over, it has only the records that
// wait for their replay.
func (g *Guard) Findings() []loss.Finding {
	img := g.Broker.Metadata.Image()
	link := g.protecting(img)
	if link == nil {
		return nil
	}
	mirrors := g.mirrors(img)
	gone := loss.JudgeGone(g.goneOf(mirrors), len(mirrors))
	list := slices.Concat(kept(img, stored.Mirrors(img, g.ID)), gone)
	if len(mirrors) > 0 {
		list = slices.Concat(list, g.accessFindings(img, link, gone), g.outages(img))
	}
	kinds := loss.Kinds()
	slices.SortStableFunc(list, func(a, b loss.Finding) int {
		return cmp.Or(cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind)), cmp.Compare(a.Topic, b.Topic))
	})
	return list
}

// kept returns the findings that are stored.
func kept(img *meta.Image, mirrors []stored.Mirror) (list []loss.Finding) {
	for _, m := range mirrors {
		addTails := func(kind loss.Kind, quarantine string, tails []meta.Tail) {
			f := loss.Finding{Kind: kind, Severe: true, Topic: m.Topic.Name, Quarantine: quarantine}
			for _, t := range tails {
				if !t.GivenUp {
					f.Partitions++
					f.Records += t.Records
				}
			}
			if f.Partitions > 0 {
				list = append(list, f)
			}
		}
		for _, r := range m.Rec.Rescues {
			addTails(loss.RecordsLost, r.Quarantine, stored.Unreplayed(img, m.Rec, r))
		}
		if !m.State.Steady() {
			continue
		}
		addTails(loss.PartitionHalted, "", m.Rec.Halted)
		if s := m.Rec.Spared; s != nil {
			list = append(list, loss.Finding{Kind: loss.RecordsDeleted, Severe: s.Severe, Topic: m.Topic.Name, Records: s.Records, Bytes: s.Bytes,
				Until: time.UnixMilli(s.UntilMs), Crowded: s.Crowded, Configs: s.Configs, Groups: s.Groups})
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
		if topic == nil {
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
