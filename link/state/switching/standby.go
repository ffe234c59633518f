package switching

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// released reports whether the source was made live without this cluster (rule F15).
func (s State) released() bool {
	return s.Step.Open() && s.Step != pushplan.StepOpening && s.Record.ReleasedMs != 0
}

// giveUpReleased ends the failback to such a source.
func (d *stepping) giveUpReleased() {
	d.Record.Return = nil
	d.Record.Undone = ""
	d.store(StaysHere)
}

// awaitsAside keeps topics for a repair that a released source lacks, and that this cluster therefore cannot mirror.
func (d *stepping) awaitsAside(topics []string) bool {
	return d.released() && d.Settings.Protects && d.awaitsFor(MoveUncopied, topics)
}

// neverCreated reports whether the failback of a topic has ended before it could create it on the source.
func neverCreated(t Topic) bool {
	p := t.Failback
	return !t.mirrors() && stored.StageOf(p).Ended() && stored.PolicyOf(p).Creates && p.Target.ID.IsZero()
}

// takeOverReleased is a failover from such a source. Its records are not mirrored, so all since the release are lost.
func (d *deciding) takeOverReleased(rq api.FailoverRequest) {
	d.Mode = api.Emergency
	if rq.Mode != api.Emergency {
		d.block(Note{Kind: WasReleased}, obstacle.AcceptLoss)
		return
	}
	d.Summary.say(TakesOverAgain)
	d.Record.ReleasedMs = 0
	d.Record.Return = nil
	d.Record.Fence = !rq.NoFence
	if d.Record.Fence {
		d.Lines.say(FencesLater)
		d.planUndo(StoresUndoLater)
	}
	d.Change = &Change{Event: StaysHere, Record: d.Record}
}

// planUndo announces the undo, unless the source has it already.
func (d *deciding) planUndo(k Kind) {
	if !d.Settings.TwoWay && stored.LinkFence(d.Image, d.Link.ID) == nil {
		d.Lines.add(Note{Kind: k, Yes: d.NoAuthorizer})
	}
}

func (j *judging) released() {
	j.says(IsReleased, j.TopicsHere)
	j.Errors.say(WasReleased)
	j.Errors.about(MayHaveMoved, j.link.promoted())
}

// promoted lists the topics that were live here before the outage. Only a person knows whether they are to follow a released source.
func (s State) promoted() []string {
	return names(s.Topics, func(t Topic) bool { return t.Rec.Promoted && t.isHere() })
}

// unfenced lists the topics that were released singly.
func (s State) unfenced() []string {
	return names(s.Topics, func(t Topic) bool { return stored.Unfenced(t.Rec) })
}

func (j *judging) topicsReleased() {
	j.says(IsReleased, j.TopicsHere)
	if j.sourceIsDown() {
		j.Errors.add(j.silent(Down))
	}
	if j.hasRest() {
		j.rest()
		j.damages()
	}
}

func (j *judging) releasedTopics() Advice { return Advice{Names: j.link.unfenced()} }

func (j *judging) unlocked() {
	j.says(IsCopying, 0)
	j.Errors.say(WasUnlocked)
}

// standbyLag returns a note without a kind if the groups of a source that has caught up are recent enough.
func (j *judging) standbyLag() Note {
	s := j.Observed.Standby
	switch age := j.link.Now.Sub(s.At); {
	case s.Pending:
		return Note{Kind: StandbyBehind}
	case !s.At.IsZero() && age > RPOMax:
		return Note{Kind: StandbyBehind, Span: &age}
	}
	return Note{}
}

// describeStandby says what a prepared source would lack if it became live now.
func (j *judging) describeStandby() {
	if at := j.Observed.Standby.At; !at.IsZero() {
		age := max(j.link.Now.Sub(at), 0)
		j.Says.add(Note{Kind: StandbyAge, Span: &age})
		j.RPOMs = millis(&age)
	}
	j.undo()
	topics := those(j.topics, Topic.returns)
	j.Warnings.about(KeysNotRepaired, names(topics, func(t Topic) bool { return t.Failback.Merged().Contested && !t.Failback.Standby.Repaired }))
	expiring := Note{Kind: UnmirroredExpire}
	for _, t := range topics {
		unmirrored := slices.ContainsFunc(t.Failback.Parts, func(part meta.PushPart) bool { return part.Tail != kafka.NoOffset })
		at := pushplan.Expiry(t.Topic.Configs, time.UnixMilli(t.Rec.StateMs))
		unmirrored = unmirrored && !stored.RepairedSinceStop(j.link.Image, t.Rec)
		if !unmirrored || at.IsZero() || !stored.StandsBy(t.Failback) || t.Failback.Merged().Overwritten != "" {
			continue
		}
		expiring.Names = append(expiring.Names, t.Name)
		if expiring.Time.IsZero() || at.Before(expiring.Time) {
			expiring.Time = at
		}
	}
	if len(expiring.Names) > 0 {
		j.Warnings.add(expiring)
	}
}

func (j *judging) undo() {
	if j.Observed.Standby.NoUndo != "" {
		j.Warnings.add(Note{Kind: NoUndo, Text: j.Observed.Standby.NoUndo})
	}
}

// outlook says how long the failback would take.
func (j *judging) outlook() {
	o := j.Outlook
	if o.Bytes == 0 {
		return
	}
	takes := Note{Kind: FailbackTakes, N: o.Bytes}
	if o.Least >= time.Second {
		takes.Span = &o.Least
	}
	j.Says.add(takes)
	slow := Note{Kind: FailbackTooSlow, Names: o.TooBusy, Yes: o.AgentHelps}
	if o.AgentHelps {
		slow.Remedies = []obstacle.Remedy{obstacle.RunAgent}
	}
	if len(o.TooBusy) > 0 {
		j.Warnings.add(slow)
	}
}

// AwayTopics lists the topics that a failback would copy.
func (s State) AwayTopics() (list []*meta.Topic) {
	for _, name := range s.away(nil).returning() {
		list = append(list, s.Image.TopicByName(name))
	}
	return list
}
