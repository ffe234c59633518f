package link

import (
	"context"
	"errors"
	"fmt"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/fence"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
)

// The switch of a pair is the failover of a protecting link whose topics open on the target. This file connects it with the pushes to that target.

var errTargetStarts = errors.New("the link to the target is starting")

// standbyEnds returns the log ends on the target, by topic and partition.
func (w linkMirrors) standbyEnds(ctx context.Context, mirrors []stored.Mirror, afterLastWrites bool) (map[kafka.TopicID][]kafka.Offset, error) {
	target := w.targetRunner(w.ls.env.Metadata.Image())
	if target == nil {
		return nil, errTargetStarts
	}
	if afterLastWrites {
		if err := target.pushes.AwaitLastWrites(ctx, mirrors); err != nil {
			return nil, err
		}
	}
	return target.pushes.EndsOnTarget(ctx, mirrors)
}

// AskStandby implements protect.Mirrors.
func (w linkMirrors) AskStandby(ctx context.Context, job protect.Job) error {
	var mirrors []stored.Mirror
	for _, name := range job.Topics {
		if m, err := mirrorNamed(job.State.Image, job.State.Link, name); err == nil {
			mirrors = append(mirrors, m)
		}
	}
	here, err := leaders.AwaitStates(ctx, w.ls.broker, leaders.Of(mirrors...))
	if err != nil {
		return err
	}
	job.Facts.Pushed, err = w.standbyEnds(ctx, mirrors, job.Last)
	for _, m := range mirrors {
		ends, hasCopy := job.Facts.Pushed[m.Topic.ID]
		for p, s := range here[m.Topic.ID] {
			if s.End > 0 && (!hasCopy || ends[p] < s.End) {
				job.Facts.Lacking = append(job.Facts.Lacking, m.Topic.Name)
				break
			}
		}
	}
	return err
}

// checkPair refuses the commands for single topics that would take a topic from the live Kafka. Its transactions and groups belong together with
// the other topics. After a failover, a topic that has stayed closed can follow them.
func (e *execution) checkPair(step pushplan.Step) error {
	joinsFailover := e.cmd.Verb == Failover && step == pushplan.StepHere
	if !stored.IsPair(e.link) || !e.stops() || e.cmd.OfWholeLink || joinsFailover {
		return nil
	}
	return badRequest("The target of cluster link '%s' is a standby, which becomes live with all topics at once. To do that, run '%s'.", e.link.Name,
		shellword.Command("hawser link failover", e.link.Name))
}

func refuseReturn(pair *meta.Link) error {
	return badRequest("The standby of cluster link '%s' is a Kafka, and hawser cannot return from it. Move the topics back instead, as "+
		"docs/standby.md describes.", pair.Name)
}

// warnOfTwoLive adds a warning to the fences that a command lifts after the standby of a pair has become live.
func warnOfTwoLive(img *meta.Image, link *meta.Link, lifted []fence.Info) []fence.Info {
	if step := stored.StepOf(img, link.ID); !stored.IsPair(link) || !step.Open() || step == pushplan.StepFencing {
		return lifted
	}
	for i := range lifted {
		lifted[i].Warnings = append(lifted[i].Warnings, fmt.Sprintf("The target is live, so both Kafkas accept writes without this fence. Hawser "+
			"copies nothing between them. To fence the source again, run '%s'.", shellword.Command("hawser link fence", link.Name)))
	}
	return lifted
}

// addGaps gives each topic of the last cut of a pair its own gap.
func (e *execution) addGaps(ctx context.Context, p *rewind.Plan, mirrors []stored.Mirror) error {
	e.removed = p.Removed(mirrors)
	gaps, err := e.planGaps(ctx, mirrors, e.askTarget(ctx))
	if err != nil {
		return err
	}
	for i, m := range mirrors {
		e.gaps[m.Topic.Name] = gaps[i]
		t := p.Topics[m.Topic.ID]
		t.Gap, t.Gaps = e.gapOf(m)
	}
	return nil
}
