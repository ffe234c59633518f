package board

import (
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// A lag ends by itself, but what the target lacks when the source dies does not. Suppose that the source has last stated an end 9,000 offsets
// beyond hawser's copy. The target then lacks at least 9,000 offsets, before and after a failover. When the source is back, hawser counts the
// records, and that count takes the place of the figure. Only a repair or an acknowledgement ends it.

// Loss is what is known of the records that a topic has left behind when it stopped for a target.
type Loss struct {
	// Uncounted says that the topic has failed over, and that nothing has settled yet how much only the source has.
	Uncounted bool
	// Records is how many hawser has counted, on the source or in its own topics.
	Records int64
}

// Losses finds the losses of the topics of one link.
type Losses struct {
	img  *meta.Image
	held map[string]int64
	// These report whether the operator has accepted that only the source has records of a topic, or that their number is unknown.
	mayStrand, mayBeUncounted func(topic string) bool
}

// NewLosses reads what the repairs of a link have held back.
func NewLosses(img *meta.Image, link kafka.TopicID, mayStrand, mayBeUncounted func(topic string) bool) Losses {
	l := Losses{img: img, held: map[string]int64{}, mayStrand: mayStrand, mayBeUncounted: mayBeUncounted}
	for _, a := range stored.SetAside(img, link) {
		l.held[a.Name] += a.Held(img)
	}
	return l
}

// Of returns the loss of a topic. stranded is how many records only the source has, or nil if they were not counted.
func (l Losses) Of(m stored.Mirror, stranded *int64) Loss {
	name := m.Topic.Name
	if m.State.Live() || m.Rec.Move == nil {
		return Loss{}
	}
	loss := Loss{Records: l.held[name]}
	if l.mayStrand(name) {
		return loss
	}
	loss.Records += l.leftHere(m)
	if stranded != nil {
		loss.Records += min(*stranded, lagMost)
		return loss
	}
	// A restart forgets the count, but not the repair.
	loss.Uncounted = !m.Rec.Promoted && !l.mayBeUncounted(name) && !stored.RepairedSinceStop(l.img, m.Rec)
	return loss
}

// leftHere counts the mirrored offsets that the target did not get, because the topic has opened there as it was.
func (l Losses) leftHere(m stored.Mirror) (n int64) {
	push := stored.MovePush(l.img, m.Rec)
	if !stored.Pushed(push) {
		return 0
	}
	for partition := range m.Topic.Partitions {
		if rest, is := stored.LeftHere(l.img, push, partition); is {
			n += int64(rest.To - rest.From)
		}
	}
	return n
}

// missing returns nil unless the target is known to lack something that does not arrive by itself.
func (f Facts) missing(t Topic) *api.Missing {
	lastLag := min(t.Mirror.Lag, lagMost)
	var m api.Missing
	switch {
	case f.Target == nil, t.Stage == Returning:
	case t.isMirrored() && !f.SourceAnswers:
		m.Offsets = lastLag
	case t.Loss.Uncounted && plant.On("failover-forgets-the-loss"):
	case t.Loss.Uncounted:
		m.Offsets = lastLag + t.Loss.Records
	default:
		m = api.Missing{Offsets: t.Loss.Records, Counted: true}
	}
	if m.Offsets == 0 {
		return nil
	}
	return &m
}

// IsUnsettled reports whether the target lacks records of a topic that has stopped for it, or may lack some.
func (t Topic) IsUnsettled() bool {
	return t.Stage != Returning && (t.Loss.Uncounted || t.Loss.Records > 0)
}

func totalMissing(rows []api.TopicRow) (sum *api.Missing) {
	for _, row := range rows {
		if row.Missing == nil {
			continue
		}
		if sum == nil {
			sum = &api.Missing{Counted: true}
		}
		sum.Offsets = min(sum.Offsets+row.Missing.Offsets, lagMost)
		sum.Counted = sum.Counted && row.Missing.Counted
	}
	return sum
}
