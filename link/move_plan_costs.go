package link

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/switchover/explain"
	"github.com/hawserio/hawser/rest/api"
)

// costlyFrom is the time from which a plan names a topic. It names at most costlyShown.
const costlyFrom, costlyShown = time.Minute, 5

// count adds the topics that can move to a plan, and what they cost.
func (w moveWords) count(p *api.MovePlan) {
	var sum plan.MoveCost
	times := map[string]time.Duration{}
	for _, t := range w.Topics {
		if w.Refused[t.Name] != "" {
			continue
		}
		cost := t.Cost(w.Fills)
		p.Topics, p.Partitions, sum = p.Topics+1, p.Partitions+len(t.Parts), sum.Plus(cost)
		if t.Translated {
			p.Translated = append(p.Translated, t.Name)
		} else if cost.Time(w.RoundTrip) >= costlyFrom {
			times[t.Name] = cost.Time(w.RoundTrip)
		}
	}
	p.OffsetsToFill, p.FillMs = sum.BelowStart+sum.Holes, sum.Time(w.RoundTrip).Milliseconds()
	p.Costs = slices.Concat([]api.PlanLine{w.disk()}, w.offsets(sum, times))
}

func about(d time.Duration) string {
	if d < time.Second {
		return "less than a second"
	}
	return "about " + explain.Duration(&d)
}

func (w moveWords) disk() api.PlanLine {
	switch {
	case w.Bytes == nil:
		return line("Disk", "Hawser stores one copy of the topics. Their size is unknown, because that needs DESCRIBE on the source cluster.")
	case !w.fits:
		return line("Disk", "Hawser stores one copy of the topics: %s. Its disk has less room, so mirror fewer topics at a time.", explain.Size(*w.Bytes))
	}
	return line("Disk", "Hawser stores one copy of the topics: %s.", explain.Size(*w.Bytes))
}

func (w moveWords) offsets(sum plan.MoveCost, times map[string]time.Duration) []api.PlanLine {
	starts := line("Starts", "All logs start at offset 0.")
	if sum.BelowStart > 0 {
		starts = line("Starts", "The target must use up %s below the log starts. That takes %s of its CPU.", explain.Count(int(sum.BelowStart), "offset"),
			about(sum.StartTime))
	}
	holes := line("Holes", "A sample has found no offsets without a record.")
	if sum.Holes > 0 {
		holes = line("Holes", "By a sample, transactions and compaction have left %s without a record. That takes %s.",
			explain.Count(int(sum.Holes), "offset"), about(max(sum.HoleTime, sum.Wait(w.RoundTrip))))
	}
	if w.Unsampled > 0 {
		holes.Text += " The sample leaves out the " + explain.Count(w.Unsampled, "smallest topic") + "."
	}
	if len(times) == 0 {
		return []api.PlanLine{starts, holes}
	}
	names := slices.SortedFunc(maps.Keys(times), func(a, b string) int { return cmp.Or(cmp.Compare(times[b], times[a]), cmp.Compare(a, b)) })
	var costly []string
	for _, name := range names[:min(len(names), costlyShown)] {
		costly = append(costly, name+" ("+about(times[name])+")")
	}
	return []api.PlanLine{starts, holes, line("Slowest", "%s. If no application stores the offsets of such a topic, list it in %s.", some(costly),
		config.TranslatedTopics)}
}
