package push

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A mirror topic that begins at a seam can only continue the topic that the target had at that seam. If the target has lost that topic, or its last
// records, a push would replace the missing history by empty offsets. So the topic is first mirrored again from its beginning (rule F31).

func (a *assessment) seam() *meta.Seam {
	if m := a.img.Mirrors[a.topic.ID]; m != nil && stored.OfMove(a.rec) {
		return m.Seam
	}
	return nil
}

// checkSeams takes the topics out of a command that must wait for their history.
func (e *execution) checkSeams(ctx context.Context, list []*assessment, outcomes []*Outcome) ([]*assessment, []*Outcome, error) {
	var names []string
	for _, a := range list {
		if a.seam() != nil {
			names = append(names, a.rec.Target.Name)
		}
	}
	if len(names) == 0 {
		return list, outcomes, nil
	}
	target, err := e.leader.Connect(logins.Login{Configs: e.login.Configs})
	if err != nil {
		return list, outcomes, err
	}
	found, err := target.Describe(ctx, names)
	if err != nil {
		return list, outcomes, err
	}
	for i, a := range slices.Backward(list) {
		there, seam := found[a.rec.Target.Name], a.seam()
		isHidden := len(there.Denied) > 0 && there.Configs == nil // the assessment names the missing permissions
		if seam == nil || isHidden || !seam.Broken && there.Exists && there.ID == seam.TargetID {
			continue
		}
		if a.rec.Finish { // a failover cannot wait for the source
			a.rec.Warnings = withNew(a.rec.Warnings, []string{lacksHistory})
			outcomes[i].warn(lacksHistory)
			continue
		}
		if err := e.awaitHistory(ctx, candidate{a, outcomes[i]}, there.ID); err != nil {
			return list, outcomes, err
		}
		list, outcomes = slices.Delete(list, i, i+1), slices.Delete(outcomes, i, i+1)
	}
	return list, outcomes, nil
}

const lacksHistory = "The target has lost the topic that hawser was continuing, and hawser has only its newer records. The older ones may be only on the source."

// awaitHistory refuses a topic for now, and has its link mirror it from its beginning. there is the topic that the target has, or zero.
func (e *execution) awaitHistory(ctx context.Context, c candidate, there kafka.TopicID) error {
	c.out.refuse(obstacle.New(obstacle.NotCompared, "The target lacks older records of topic '%s', which hawser has not mirrored. Its copy begins "+
		"when hawser has mirrored the topic again from its beginning.", c.topic.Name))
	if e.cmd.ValidateOnly {
		return nil
	}
	return e.breakSeam(ctx, c.topic.ID, there)
}

func (r *tracker) breakSeam(ctx context.Context, topic, there kafka.TopicID) error {
	return r.broker.UpdateMirrors(ctx, []kafka.TopicID{topic}, func(_ *meta.Image, rec *meta.Mirror) bool {
		if rec.Seam == nil || rec.Seam.Broken {
			return false
		}
		rec.Seam = new(*rec.Seam)
		rec.Seam.Broken = true
		if there != rec.Seam.TargetID { // a new copy gets the kept records too
			rec.OnlyOnSource = nil
		}
		return true
	})
}

// endsBeforeSeam reports whether the target has lost records that the mirror topic does not have either.
func endsBeforeSeam(rec *meta.Mirror, matches []writer.Match) bool {
	for p, m := range matches {
		if m.Done && m.Target.End < m.Start && stored.IsSeamStart(rec, int32(p), m.Start) {
			return true
		}
	}
	return false
}

// ReachedSeams returns those of some mirror topics that begin at a seam, and have all records up to it. They can continue their target, although
// they may never have caught up with their source.
func ReachedSeams(ctx context.Context, b *local.Broker, mirrors []stored.Mirror) []stored.Mirror {
	mirrors = slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool { return m.Rec.Seam == nil })
	if len(mirrors) == 0 {
		return nil
	}
	states, _ := leaders.States(ctx, b, leaders.Of(mirrors...)) // a partition without an answer has not reached it
	return slices.DeleteFunc(mirrors, func(m stored.Mirror) bool {
		for p, end := range m.Rec.Seam.Ends {
			if s, isKnown := states[m.Topic.ID][int32(p)]; !isKnown || s.Offline != "" || s.Synced < end {
				return true
			}
		}
		return false
	})
}
