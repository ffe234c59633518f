package protocol

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/wire"
)

// termsMax bounds the partitions that are described for one copy.
const termsMax = 64

// Copy is a topic of the answering cluster that is or was a mirror of a topic of the caller. link/state/roleplan.Copy explains its roles.
type Copy struct {
	Name           string
	Topic, Of      kafka.TopicID // its own ID, and that of the caller's topic
	Open, Followed bool
	OpenedIn       string
	Terms          []Term
}

// Term is link/state/roleplan.Term.
type Term struct{ Began, Copied kafka.LeaderEpoch }

// CopiesAnswer is one page, sorted by name. More says that another one follows the last name.
type CopiesAnswer struct {
	Copies []Copy
	More   bool
}

// Encode is the body.
func (m CopiesAnswer) Encode() []byte {
	b := wire.AppendInt32(wire.AppendBool(nil, m.More), int32(len(m.Copies)))
	for _, c := range m.Copies {
		b = append(append(wire.AppendString(b, c.Name), c.Topic[:]...), c.Of[:]...)
		b = wire.AppendString(wire.AppendBool(wire.AppendBool(b, c.Open), c.Followed), c.OpenedIn)
		b = wire.AppendInt32(b, int32(len(c.Terms)))
		for _, t := range c.Terms {
			b = wire.AppendInt32(wire.AppendInt32(b, int32(t.Began)), int32(t.Copied))
		}
	}
	return b
}

// DecodeCopiesAnswer reads a body.
func DecodeCopiesAnswer(b []byte) (CopiesAnswer, error) {
	in := wire.Reader{Rest: b}
	m := CopiesAnswer{More: in.Bool()}
	for range in.Count(MirrorMax, 42) {
		c := Copy{Name: in.String(nameMax), Topic: in.ID(), Of: in.ID(), Open: in.Bool(), Followed: in.Bool(), OpenedIn: in.String(idMax)}
		for range in.Count(termsMax, 8) {
			c.Terms = append(c.Terms, Term{Began: kafka.LeaderEpoch(in.Int32()), Copied: kafka.LeaderEpoch(in.Int32())})
		}
		m.Copies = append(m.Copies, c)
	}
	return m, in.End()
}
