package apps

// AgentLook is what an agent has found in one attempt to reach both clusters.
type AgentLook struct {
	// Side is the answer of hawser, or NoSide without one. SourceUp says that the source has answered afterwards.
	Side     Side
	SourceUp bool
	// Late says that the agent has not run for a while, so that it may have missed a disaster.
	Late bool
	// Vouched says that an operator has declared the source live for now.
	Vouched bool
}

// AgentAddress decides whether the bootstrap address of an agent leads to the source beside it (ADR 0040). The zero value is that of an agent
// that has just started.
type AgentAddress struct {
	Open bool
	// Alone says that hawser does not answer.
	Alone bool

	side     Side // that the agent believes in
	sourceUp bool
}

// After returns the state after a look. Without hawser, the address stays open only if the source was live and working when hawser went silent.
// In every other case, the source's site may be returning from a disaster.
func (a AgentAddress) After(look AgentLook) AgentAddress {
	silent := look.Side == NoSide
	lostBoth := silent && !a.Alone && (!a.sourceUp || !look.SourceUp)
	switch {
	case !silent:
		a.side = look.Side
	case a.side == SideSource && (lostBoth || look.Late):
		a.side = NoSide
	}
	a.Alone = silent
	a.sourceUp = look.SourceUp
	a.Open = a.side == SideSource || a.side == NoSide && look.Vouched
	return a
}
