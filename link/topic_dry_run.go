package link

import (
	"context"
	"fmt"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/progress"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// dryAskMax bounds how long a dry run waits for the source: it may be down, and the operator needs the result before a failover.
const dryAskMax = 4 * time.Second

// stops reports whether the command ends mirroring, now or once nothing is left to copy.
func (e *execution) stops() bool {
	switch e.event {
	case mirror.PromoteAsked, mirror.FailoverAsked, mirror.ReverseAsked:
		return true
	}
	return false
}

// warnings says that a topic may have missed deletions, if the command makes it writable. It is not copied again after that (rule T3).
func (e *execution) warnings(m stored.Mirror) []Coded {
	if !e.stops() || !m.State.Live() || !stored.MayLackDeletions(m.Rec) {
		return nil
	}
	return []Coded{{string(mirror.DeletionsMissed), "The topic may still have keys that were deleted on the source. They stay when it becomes " +
		"writable. If you can, wait until the topic has been copied again and no longer shows DELETIONS_MAY_BE_MISSING."}}
}

// disturbs says what the command does to the other activities of a topic.
func (e *execution) disturbs(img *meta.Image, m stored.Mirror) (list []Coded) {
	command := e.event.Command()
	if e.cmd.Recovery != nil {
		command = mirror.Rewind
	}
	for _, text := range stored.Activities(img, m.Topic).Warnings(command) {
		list = append(list, Coded{string(mirror.InvalidRequest), text})
	}
	return list
}

// askEnds requests the source's end offsets for the dry run of a promotion or failover, also if the topics or the link are paused.
// It returns an error for each topic whose end offsets stay unknown. A failover also asks if that can save its gap, but only a source that is up.
func (e *execution) askEnds(ctx context.Context, img *meta.Image, names []string) map[kafka.TopicID]*mirror.Problem {
	r := e.ls.runner(e.link.ID)
	if r == nil || !e.stops() {
		return nil
	}
	if maySaveGap := e.mayOmitGap() && r.remote.Reachable(); !e.cmd.ValidateOnly && !maySaveGap {
		return nil
	}
	var list []stored.Mirror
	for _, name := range names {
		if m, err := mirrorNamed(img, e.link, name); err == nil && progress.HasLag(m.State) {
			list = append(list, m)
		}
	}
	if e.event == mirror.PromoteAsked {
		e.written = r.written(ctx, list)
	}
	unheard := r.partitions.RefreshEnds(ctx, list, dryAskMax)
	for _, m := range list {
		e.answered[m.Topic.ID] = unheard[m.Topic.ID] == nil
	}
	if !e.cmd.ValidateOnly {
		return nil
	}
	return unheard
}

// showUnheard adds to a dry run that the lag is unknown because the source did not respond, and what else a promotion would wait for.
func (e *execution) showUnheard(m stored.Mirror, out *Outcome, unheard *mirror.Problem, h *heard) {
	if unheard != nil {
		out.Unheard = &Coded{unheard.Code, unheard.Text}
		for p := range out.Lags {
			if out.Lags[p].LastContact.Before(e.begun) {
				out.Lags[p].Records = LagUnknown
			}
		}
	}
	r := e.ls.runner(e.link.ID)
	if !e.cmd.ValidateOnly || e.event != mirror.PromoteAsked || r == nil || !m.State.Live() {
		return
	}
	problem, is := r.remote.Blocked()
	judged := r.view(e.ls.env.Metadata.Image(), m, h).judged
	switch {
	case is:
		out.Waits = coded([]mirror.Problem{problem})
	case unheard != nil:
		out.Waits = []Coded{*out.Unheard}
	case judged.Judgement != fetchplan.Well:
		out.Waits = coded([]mirror.Problem{judged.Problem})
	case len(e.written[m.Topic.ID]) > 0:
		out.Waits = coded([]mirror.Problem{promoteplan.StillWritten(e.written[m.Topic.ID])})
	}
}

// losesForwarded warns that a failover leaves records on the source that this cluster has acknowledged.
func (e *execution) losesForwarded(lags []Lag) []Coded {
	var records int64
	for _, lag := range lags {
		records += lag.Unmirrored
	}
	if records == 0 || e.cmd.Verb != Failover {
		return nil
	}
	return []Coded{{string(mirror.ForwardedNotMirrored), fmt.Sprintf("Up to %d forwarded records were acknowledged to their producers, but are "+
		"only on the source. The topic lacks them after a failover.", records)}}
}

// staying warns of clients that will not follow the topics of a command.
func (e *execution) staying(img *meta.Image, names []string) []Coded {
	if !e.stops() {
		return nil
	}
	return coded(e.ls.Staying(img, e.link, names))
}
