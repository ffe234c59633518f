package link

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// When the source of a move dies, a failover opens its topics on the target with the records that hawser has. The source had more, and the target
// would give their offsets to new records. A gap prevents that. Kafka cannot skip offsets, so the push fills the gap with markers before the topic
// opens. This file chooses the topics that get a gap, and says in the plan what the failover costs.

func (e *execution) failsOverToTarget() bool {
	return e.cmd.Verb == Failover && stored.TargetName(e.link) != ""
}

// gapOf returns how many offsets a topic leaves unused. whyNone is set if the command has a gap, and this topic gets none.
func (e *execution) gapOf(m stored.Mirror) (gap int64, whyNone string) {
	if e.gap == 0 || !e.failsOverToTarget() {
		return e.gap, ""
	}
	translates := settings.Translates(e.link, m.Topic.Name)
	if p := e.pushOf(m); stored.Running(p) {
		translates = !stored.MethodOf(p).KeepsOffsets()
	}
	switch {
	case m.Rec.SourceTopic == config.SchemasTopic:
		return 0, "a schema registry waits for a record at the last offset"
	case translates:
		return 0, "its offsets are translated"
	case configplan.Compacts(m.Topic.Configs["cleanup.policy"]) && e.cmd.Pattern != "":
		return 0, "it is compacted, and some readers of a table wait for a record at the last offset. To give it one, fail it over by its name"
	}
	return e.gap, ""
}

// requireGaps returns an error while a broker would not leave the gap.
func (e *execution) requireGaps(ctx context.Context) error {
	if !e.failsOverToTarget() || e.ls.env.Require == nil {
		return e.ls.requirePushes(ctx)
	}
	if err := e.ls.env.Require(ctx, meta.MoveFailovers); err != nil {
		return refused(err)
	}
	return nil
}

// warnOfLoss adds to the outcomes what the failover of a move means for its applications.
func (e *execution) warnOfLoss(ctx context.Context, img *meta.Image) {
	if !e.failsOverToTarget() || len(e.ids) == 0 {
		return
	}
	var list []stored.Mirror
	var lags []Lag
	var markers int64
	for _, id := range e.ids {
		m := stored.NewMirror(img.Mirrors[id], img.Topics[id])
		out := e.outcomes[m.Topic.Name]
		gap, whyNone := e.gapOf(m)
		if whyNone != "" {
			out.Warnings = append(out.Warnings, Coded{string(mirror.DiffersFromSource), "The topic gets no gap, because " + whyNone + "."})
		}
		if gap > 0 && slices.ContainsFunc(out.Lags, func(l Lag) bool { return l.AtLeast > gap }) {
			out.Warnings = append(out.Warnings, Coded{string(mirror.DiffersFromSource), "The gap is smaller than the last known lag of the topic."})
		}
		if e.opensDiverged(m) {
			out.Warnings = append(out.Warnings, Coded{string(mirror.DiffersFromSource), "The source has lost records of the topic, so it becomes writable with the " +
				"records that the target has. A repair delivers those that only hawser has."})
		}
		markers += gap * int64(m.Topic.Partitions)
		list = append(list, m)
		lags = append(lags, out.Lags...)
	}
	var texts []string
	if markers > 0 {
		texts = append(texts, gapCost(markers))
	}
	if mayLose := MaxLag(lags) != 0; mayLose && e.cmd.ValidateOnly {
		if e.gap == 0 {
			texts = append(texts, readersCanSkip+" To prevent that, add --offset-gap with more offsets than a partition can lack.")
		}
		texts = append(texts, e.passedInput(ctx, list, lags)...)
	}
	if e.gap == 0 && !e.cmd.ValidateOnly { // only a dry run asks the source, so a lag of 0 can be old here
		texts = append(texts, "The failover leaves no gap. "+readersCanSkip+" If such a reader has passed the target's end offsets, reset it to them "+
			"before you start any producer.")
	}
	first := e.outcomes[list[0].Topic.Name]
	for _, text := range texts {
		first.Warnings = append(first.Warnings, Coded{string(mirror.DiffersFromSource), text})
	}
}

const readersCanSkip = "The target gives new records the offsets of those that only the source has. So a reader that stores its own offsets, such as " +
	"Flink or Spark, can skip new records."

func gapCost(markers int64) string {
	wait := max(pushplan.PushPlan{Markers: markers}.FillTime(), time.Second).Round(time.Second)
	megabytes := math.Ceil(float64(markers*pushplan.MarkerBytes)/1e5) / 10
	return fmt.Sprintf("The gaps of all topics need %d transaction markers on the target. They take %.1f MB for each replica, and the topics become writable at "+
		"least %v later. Some clients, such as segmentio/kafka-go, deliver markers as records.", markers, megabytes, wait)
}

// passedInput names the groups whose offsets can be newer than their output. Hawser does not know which topics a group writes, so the topic that
// is furthest behind gives the time for all.
func (e *execution) passedInput(ctx context.Context, list []stored.Mirror, lags []Lag) []string {
	ctx, cancel := context.WithTimeout(ctx, dryAskMax)
	defer cancel()
	positions, err := leaders.Positions(ctx, e.ls.broker, list)
	var groups []string
	for _, p := range positions {
		groups = append(groups, p.Group)
	}
	slices.Sort(groups)
	who := brief.List(slices.Compact(groups), readersShown)
	if err != nil {
		who = "hawser cannot list them now"
	} else if len(groups) == 0 {
		return nil
	}
	since := "It is unknown since when output can be missing."
	if oldest := slices.MinFunc(lags, func(a, b Lag) int { return a.CaughtUp.Compare(b.CaughtUp) }).CaughtUp; !oldest.IsZero() {
		since = "Otherwise, reset them on the target, so that they repeat what they have read since " + oldest.UTC().Format(time.RFC3339) + "."
	}
	return []string{"These groups may have passed input whose output the target lacks: " + who + ". If the source returns, a repair delivers " +
		"that output. " + since}
}

// opensDiverged reports whether the failover opens a topic whose source has lost records that the target has.
func (e *execution) opensDiverged(m stored.Mirror) bool {
	return e.failsOverToTarget() && stored.MayOpenDiverged(e.pushOf(m))
}

// pushOf returns the push of a topic to the target, or nil.
func (e *execution) pushOf(m stored.Mirror) *meta.Push {
	img := e.ls.env.Metadata.Image()
	return img.Pushes[meta.PushID(img.LinkIDs[stored.TargetName(e.link)], m.Topic.ID)]
}
