package preview

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// costlyFrom is the time from which a plan names a topic. It names at most costlyShown.
const costlyFrom, costlyShown = time.Minute, 5

// mirrorStarts implements push.MoveAsked.Start.
func mirrorStarts(img *meta.Image, from source.Client, move *meta.Link, text string) func(context.Context, kafka.TopicPartition, pushplan.Bounds) (kafka.Offset, error) {
	return func(ctx context.Context, tp kafka.TopicPartition, at pushplan.Bounds) (kafka.Offset, error) {
		spec, err := settings.ParseStart(text)
		if m := img.Mirrors[img.TopicIDs[tp.Topic]]; m != nil {
			spec, err = settings.ParseStart(m.StartSpec)
			if spec == settings.StartLatest { // it has got records since, at most for as long as its link exists
				spec = move.CreatedMs
			}
		}
		switch {
		case err != nil, spec == settings.StartEarliest:
			return at.Start, err
		case spec == settings.StartLatest:
			return at.High, nil
		}
		start, err := from.ListOffset(ctx, tp, spec)
		if err == nil && start < 0 { // all records are older
			return at.High, nil
		}
		return start, err
	}
}

// moveCosts is what the topics cost that can move.
type moveCosts struct {
	moveWords
	in     moveplan.MoveSetting
	limit  string // the config that gives in.Rate
	topics []moveplan.MoveTopic
	each   map[string]moveplan.MoveCost
	sum    moveplan.MoveCost
}

func (w moveWords) costs() moveCosts {
	c := moveCosts{moveWords: w, limit: config.BacklogLimit, each: map[string]moveplan.MoveCost{},
		in: moveplan.MoveSetting{RoundTrip: w.RoundTrip, Brokers: w.brokers, Rate: w.set.Fetch.BacklogMax}}
	if all := w.set.Fetch.RateMax; all > 0 && (c.in.Rate <= 0 || all < c.in.Rate) {
		c.limit, c.in.Rate = "link.max.bytes.per.second", all
	}
	for _, t := range w.Topics {
		if w.Refused[t.Name] == "" {
			c.topics, c.in.Partitions = append(c.topics, t), c.in.Partitions+len(t.Parts)
		}
	}
	for _, t := range c.topics {
		c.each[t.Name] = t.Cost(c.in)
		c.sum = c.sum.Plus(c.each[t.Name])
	}
	return c
}

// count adds the topics that can move to a plan, and what they cost.
func (w moveWords) count(p *api.MovePlan) {
	c := w.costs()
	p.Topics, p.Partitions = len(c.topics), c.in.Partitions
	p.Translated = c.named(func(t moveplan.MoveTopic) bool { return t.Translated })
	p.Marked = c.named(func(t moveplan.MoveTopic) bool { return c.each[t.Name].Markers > 0 })
	p.OffsetsToFill, p.FillMs = c.sum.BelowStart+c.sum.Fillers+c.sum.Markers, c.sum.OffsetTime(c.in).Milliseconds()
	p.TimeMs, p.TargetBytes, p.FillerBytes = c.sum.Time(c.in).Milliseconds(), c.sum.TargetBytes(), c.sum.FillerBytes
	p.Overview = c.overview()
	p.Notices = c.notices(p)
	p.Costs = slices.Concat(c.time(), []api.PlanLine{c.disk(), c.target(), c.starts(), c.holes()}, c.markers(p.Marked))
	for _, t := range c.topics {
		if excess := c.each[t.Name].Excess; excess > 0 {
			p.Acknowledgements = append(p.Acknowledgements, api.Acknowledgement(pushplan.ManyMarkers, t.Name))
			warning := line("Warning", "%s has %s, and its markers take %s on each replica (%s).", t.Name, explain.Size(t.Bytes),
				explain.Size(excess), pushplan.ManyMarkers)
			p.Costs = append(p.Costs, warning)
			p.Overview = append(p.Overview, warning) // whoever confirms the plan acknowledges it
		}
	}
	p.Costs = append(p.Costs, c.slowest()...)
}

func (c moveCosts) named(is func(moveplan.MoveTopic) bool) []string {
	names := []string{}
	for _, t := range c.topics {
		if is(t) {
			names = append(names, t.Name)
		}
	}
	return names
}

func about(d time.Duration) string {
	if d < time.Second {
		return "less than a second"
	}
	return "about " + explain.Duration(&d)
}

func (c moveCosts) time() []api.PlanLine {
	lines := []api.PlanLine{line("Time", "The first copy takes %s. That assumes one hawser broker, one free core there and on each broker of the "+
		"target, the present round trip, and no new records.", about(c.sum.Time(c.in)))}
	if c.in.Rate <= 0 {
		return lines
	}
	return append(lines, line("Limit", "Hawser reads the source at up to %g MB/s, which takes %s of that. To raise it, set %s.", float64(c.in.Rate)/1e6,
		about(c.sum.LimitTime(c.in)), c.limit))
}

func (c moveCosts) disk() api.PlanLine {
	disk := line("Disk", "Hawser stores one copy of the topics. Their size is unknown, because that needs DESCRIBE on the source cluster. The "+
		"other figures come from a sample.")
	if c.Bytes != nil {
		disk = line("Disk", "Hawser stores one copy of the topics: %s.", explain.Size(*c.Bytes))
	}
	if c.outgrowsBuffer() {
		disk = line("Disk", "Hawser stores %s.", explain.Size(c.buffer.limit))
	}
	disk.Text += c.diskCaveats()
	return disk
}

func (c moveCosts) diskCaveats() (text string) {
	if c.outgrowsBuffer() {
		text = " The topics have " + explain.Size(*c.Bytes) + ", so hawser keeps only their newest records."
	}
	if c.isStandby || c.outgrowsBuffer() {
		text += c.buffer.bridges(c.ifStandby("standby", "target"))
	}
	if tiered := c.named(func(t moveplan.MoveTopic) bool { return t.Tiered }); len(tiered) > 0 {
		text += " Kafka does not tell what tiered storage has of " + explain.List(tiered) + ", so only a sample counts that."
	}
	if !c.fits {
		text += " Hawser's disk has less room. " + c.ifStandby("Give it a larger one, or start hawser with a bucket (hawser.store.url).",
			"To move more than one disk holds, start hawser with a bucket (hawser.store.url). Or move fewer topics at a time, and delete hawser's "+
				"copies of those that have moved.")
	}
	return text
}

func (c moveCosts) target() api.PlanLine {
	target := line("Target", "It stores %s for each replica.", explain.Size(c.sum.TargetBytes()))
	if c.sum.FillerBytes > 0 {
		target.Text += " Fillers add up to " + explain.Size(c.sum.FillerBytes) + " until Kafka removes them."
	}
	return target
}

func (c moveCosts) starts() api.PlanLine {
	starts := line("Starts", "All logs start at offset 0.")
	if c.sum.BelowStart > 0 {
		starts = line("Starts", "The target must use up %s below the log starts.", explain.Count(int(c.sum.BelowStart), "offset"))
	}
	if c.LeftOut > 0 {
		starts.Text += " " + settings.KeyStartSpec + " leaves out the records of " + explain.Count(int(c.LeftOut), "offset") + "."
	}
	return starts
}

func (c moveCosts) holes() api.PlanLine {
	holes := line("Unused", "A sample has found no offsets without a record.")
	if n := c.sum.Fillers + c.sum.Markers; n > 0 {
		holes = line("Unused", "By a sample, transactions and compaction have left %s without a record.", explain.Count(int(n), "offset"))
	}
	if filled := c.filled(); len(filled) > 0 {
		holes.Text += " Nobody can read " + explain.List(filled) + " on the target until its cleaner has removed the fillers."
	}
	if c.Unsampled > 0 {
		holes.Text += " The sample leaves out the " + explain.Count(c.Unsampled, "smallest topic") + "."
	}
	return holes
}

func (c moveCosts) markers(marked []string) []api.PlanLine {
	if len(marked) == 0 {
		return nil
	}
	reasons := map[string]string{}
	for _, t := range c.topics {
		if t.Compacted && t.NoFillers != "" && c.each[t.Name].Markers > 0 {
			reasons[t.Name] = "Fillers cannot replace the markers: " + t.NoFillers + "."
		}
	}
	return append([]api.PlanLine{line("Markers", "The target gets %s of transaction markers in %s. %s%s",
		explain.Size(c.sum.Markers*pushplan.MarkerBytes), strings.Join(marked, ", "), pushplan.MarkerEffects,
		c.ifStandby("", " A topic in "+config.TranslatedTopics+" gets none, but other offsets."))},
		byReason("Markers", reasons)...)
}

func (c moveCosts) slowest() []api.PlanLine {
	timeOf := func(name string) time.Duration { return c.each[name].OffsetTime(c.in) }
	names := slices.SortedFunc(maps.Keys(c.each), func(a, b string) int { return cmp.Or(cmp.Compare(timeOf(b), timeOf(a)), cmp.Compare(a, b)) })
	var costly []string
	for _, name := range names[:min(len(names), costlyShown)] {
		if timeOf(name) >= costlyFrom {
			costly = append(costly, name+" ("+about(timeOf(name))+")")
		}
	}
	if len(costly) == 0 {
		return nil
	}
	return []api.PlanLine{line("Slowest", "%s.%s", some(costly),
		c.ifStandby("", " If no application stores the offsets of such a topic, list it in "+config.TranslatedTopics+"."))}
}
