package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// Administrators delete SCRAM users on the live Kafka, and forget to do so on the other one. Such a user must lose its access there, and must not
// get it back (rule B11).

// Most users stay, so that no deletion counts as an accident.
var stayers, leavers = []string{"app", "web", "local", "boss"}, []string{"leaver-1", "leaver-2", "leaver-3"}

type pairUsers struct {
	passwords map[*pairKafka][]string
	left      []*leaver
	userDice  *rand.Rand
}

// leaver is a deleted user whose password one Kafka still has. wasOut says that this Kafka has denied it.
type leaver struct {
	name   string
	keeper *pairKafka
	wasOut bool
}

func (l *leaver) canRead() bool { return l.keeper.Allows(l.name, "READ", "TOPIC", "orders") }

func (j *pairJudge) beginUsers() {
	j.passwords, j.userDice = map[*pairKafka][]string{}, rand.New(rand.NewPCG(j.seed, 2))
	for _, k := range j.kafkas() {
		j.passwords[k] = slices.Concat(stayers, leavers)
		k.SetUsers(j.passwords[k]...)
	}
}

func (j *pairJudge) deletePassword(k *pairKafka, name string) {
	j.passwords[k] = slices.DeleteFunc(slices.Clone(j.passwords[k]), func(one string) bool { return one == name })
	k.SetUsers(j.passwords[k]...)
}

// mayDeleteUser has its own dice, so that a seed has the same story with and without users.
func (j *pairJudge) mayDeleteUser() {
	i := slices.IndexFunc(leavers, func(name string) bool {
		return slices.Contains(j.passwords[j.active], name) && slices.Contains(j.passwords[j.standby], name)
	})
	if i >= 0 && j.userDice.IntN(2) == 0 {
		j.note("an administrator of %s deletes the user %s", j.active.name, leavers[i])
		j.deletePassword(j.active, leavers[i])
		j.left = append(j.left, &leaver{name: leavers[i], keeper: j.standby})
	}
}

// judgeUsers wants a user that was out to stay out.
func (j *pairJudge) judgeUsers() {
	for _, l := range j.left {
		canRead := l.canRead()
		if canRead && l.wasOut {
			j.fail("%s allows the deleted user %s again", l.keeper.name, l.name)
		}
		l.wasOut = !canRead
	}
}

// usersDiffer names a deleted user that is not out yet, or returns "".
func (j *pairJudge) usersDiffer() string {
	if i := slices.IndexFunc(j.left, (*leaver).canRead); i >= 0 {
		return fmt.Sprintf("%s allows the deleted user %s", j.left[i].keeper.name, j.left[i].name)
	}
	return ""
}

// forgetUsers deletes the second password of some deleted users.
func (j *pairJudge) forgetUsers(test func(*leaver) bool) {
	j.left = slices.DeleteFunc(j.left, func(l *leaver) bool {
		isForgotten := test(l)
		if isForgotten {
			j.deletePassword(l.keeper, l.name)
		}
		return isForgotten
	})
}
