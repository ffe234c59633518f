package life

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/test/permits"
)

// This part of the judge of a pair wants revoked access to stay away: on the Kafka where it was revoked at once, and on the other one as soon as
// that has refused it once. A standby refuses all writers and the synced groups, so those must not get in when it opens.

// grants has the ACLs that administrators grant and revoke, each with the name of a resource to which no other ACL gives that access.
var grants = map[string]string{"web READ TOPIC credits": "credits", "web WRITE TOPIC notes*": notesPrefix + "1", "web WRITE TOPIC mails": "mails",
	"boss READ TOPIC *": "orders", "boss READ GROUP mailing": mailing}

// revocation is access that an administrator has taken away. isOutOn has the Kafkas that have refused it since.
type revocation struct {
	permits.Question
	isOutOn map[*pairKafka]bool
	// The grant can still be on its way to the standby of that moment until arrivesBy. Its first arrival there is no return.
	standby   *pairKafka
	arrivesBy time.Time
}

// arrivalMax is how long hawser may take from reading a grant to creating it on the standby.
const arrivalMax = 5 * time.Second

// noteRevoked is called after an administrator has revoked one of the grants.
func (j *pairJudge) noteRevoked(grant string) {
	words := strings.Fields(grant)
	q := permits.Question{User: words[0], Operation: words[1], Resource: permits.Resource{Kind: words[2], Name: grants[grant]}}
	j.revoked[grant] = revocation{q, map[*pairKafka]bool{}, j.standby, j.grantedAt[grant].Add(arrivalMax)}
	j.judgeRevoked()
}

func (j *pairJudge) judgeRevoked() {
	for _, r := range j.revoked {
		for _, k := range j.kafkas() {
			if r.Kind == permits.Topic && !k.Topic(r.Name).Exists { // its lock is gone, and the revocation can still be on its way
				continue
			}
			isAllowed := k.allows(r.Question)
			if isAllowed && r.isOutOn[k] {
				j.fail("%s allows %v again, which was revoked", k.name, r.Question)
			}
			r.isOutOn[k] = !isAllowed && (k != r.standby || time.Now().After(r.arrivesBy))
		}
	}
}

// keptAccess names a deleted user or a revoked ACL that still has access to the standby, or returns "".
func (j *pairJudge) keptAccess() string {
	for _, grant := range slices.Sorted(maps.Keys(j.revoked)) {
		if q := j.revoked[grant].Question; j.standby.allows(q) {
			return fmt.Sprintf("%s allows %v, which was revoked", j.standby.name, q)
		}
	}
	return j.usersDiffer()
}

// judgeOpenedAccess runs when the standby has opened. Only an emergency can come before hawser has seen what was taken away.
func (j *pairJudge) judgeOpenedAccess() {
	j.judgeUsers()
	j.judgeRevoked()
	if how := j.keptAccess(); how != "" && j.isDrained() {
		j.fail("after a switch without an emergency, %s", how)
	}
	j.forgetUsers((*leaver).canRead)
}
