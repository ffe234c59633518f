package switching

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/stored"
)

// If the topics of a pair have a second standby, only one of the two may become live (rule B14). A planned switch looks for the other one in its
// plan, and again behind its own fence. So if two switches begin at once, at least one of them gives up. An emergency cannot ask, and only warns.

// The notes about that.
var (
	RivalIsLive  = kind(stored.CodeRival, "{{.Sentence}} A switch would make two Kafkas live. First fail that link back.")
	RivalMayLive = kind(stored.CodeRival, "{{.Sentence}} If that has not changed, two Kafkas are live after this failover.")
)

// rivalsMax limits that look.
const rivalsMax = 5 * time.Second

var askRivals = Action{Verb: AskRivals, Within: rivalsMax}

// planRivals ignores a look that has failed, because the drain repeats it.
func (f *failover) planRivals() {
	if !f.needs(askRivals) {
		for _, text := range f.Rivals {
			f.block(Note{Kind: RivalIsLive, Text: text})
		}
	}
}

// warnOfRivals repeats what the last check has found.
func (f *failover) warnOfRivals() {
	if i := slices.IndexFunc(f.Findings, func(one Finding) bool { return one.Code == stored.CodeRival }); i >= 0 {
		f.Warnings.add(Note{Kind: RivalMayLive, Text: f.Findings[i].Text})
	}
}

// yieldsToRival reports whether a drain must not end now. A damaged source may be unable to answer, and must not keep its standby closed.
func (d *stepping) yieldsToRival() bool {
	switch terms := d.terms(); {
	case !d.isPair():
		return false
	case d.needs(askRivals):
		return true
	case len(d.Rivals) > 0:
		d.giveUp(Note{Kind: RivalIsLive, Text: d.Rivals[0]}, terms)
		return true
	default:
		return !terms.Damaged && d.awaits(askRivals)
	}
}
