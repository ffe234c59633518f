// Package obstacle describes why a switch cannot go on, and what an operator can do about it, as data. Commands for single topics and for whole
// links have different options, so only package explain turns a remedy into a sentence and a flag.
package obstacle

// Code names a kind of obstacle. The REST API shows it.
type Code string

// Remedy is something that an operator can do to remove an obstacle.
type Remedy string

// The remedies of a failback or a push.
const (
	Wait             Remedy = "WAIT" // the obstacle usually ends by itself
	Recreate         Remedy = "RECREATE"
	TranslateOffsets Remedy = "TRANSLATE_OFFSETS"
	AcceptDifference Remedy = "ACCEPT_DIFFERENCE"
	DiscardWrites    Remedy = "DISCARD_WRITES"
	LiveWins         Remedy = "LIVE_WINS"
	NoLock           Remedy = "NO_LOCK"
	NamePrincipal    Remedy = "NAME_PRINCIPAL"
	AdminLogin       Remedy = "ADMIN_LOGIN"
)

// Obstacle is one reason for a refusal. The zero value means that there is none.
type Obstacle struct {
	Code   Code
	Topics []string
	// Reason states the facts in whole sentences. It names no option of a command.
	Reason string
	// Remedies has only what removes this obstacle, with the least harmful one first.
	Remedies []Remedy
}
