package merge

// Phase says whether applications can register schemas in the target. Its name is stored, so it never changes.
type Phase string

// The phases, in their order.
const (
	Standby Phase = ""        // the target is in the mode IMPORT, and follows the source
	Opening Phase = "OPENING" // a topic accepts writes here, but the target does not yet
	Open    Phase = "OPEN"
	Closing Phase = "CLOSING" // all topics mirror again. The target gets the mode IMPORT, and the source its last changes
)

// State is what a link has decided. meta.SchemaSync explains the fields.
type State struct {
	Phase          Phase
	Alone, Returns bool
}

// Topics is where the topics of a link accept writes.
type Topics struct {
	Here, Following bool // some do here, or are about to; some mirror the source
	Left            bool // the link as a whole has left its source, whatever its topics do
	FailingBack     bool
}

// Next returns the state that the topics need. The work of Opening and Closing leads to the phase after them.
func Next(s State, t Topics) State {
	switch away := t.Here || t.Left; {
	case away && (s.Phase == Standby || s.Phase == Closing):
		s.Phase = Opening
	case !away && t.Following && s.Phase != Standby:
		s.Phase = Closing
	}
	if s.Phase == Standby {
		return State{}
	}
	s.Returns = t.FailingBack || s.Returns && !t.Here
	s.Alone = !t.Following || s.Alone && s.Returns
	return s
}
