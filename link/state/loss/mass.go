package loss

import (
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// Together is the time within which deletions count as one.
const Together = 10 * time.Minute

// Young is the age below which a deleted topic was a scratch topic, as of a test job.
const Young = time.Hour

// ShortLived reports whether a topic was gone again soon after it had appeared. appearedMs is 0 for one that the link has found at its first look.
func ShortLived(appearedMs, lostMs int64) bool {
	return appearedMs != 0 && lostMs != 0 && lostMs-appearedMs < Young.Milliseconds()
}

// Life is a mirror topic, or one that was set aside. Times are Unix ms.
type Life struct {
	CreatedMs  int64
	AppearedMs int64 // see ShortLived
	// LostMs is when the link found its source deleted or emptied, or 0. What happened while the link was away has one time.
	LostMs  int64
	Exists  bool // on the source
	Unused  bool // it had no records
	Noticed bool // just now
}

// MassOfTopics reports whether the topics that were just noticed complete a mass deletion: over half of those that existed at one moment are
// gone or emptied 10 minutes later (rule L5). It returns that moment. Short-lived topics do not count.
func MassOfTopics(topics []Life) (sinceMs int64, is bool) {
	topics = slices.DeleteFunc(slices.Clone(topics), func(t Life) bool { return ShortLived(t.AppearedMs, t.LostMs) })
	moments := map[int64]bool{}
	for _, t := range topics {
		if t.LostMs != 0 {
			moments[t.LostMs] = true
		}
	}
	for _, ms := range slices.Sorted(maps.Keys(moments)) {
		if mostWent(topics, ms) {
			return ms, true
		}
	}
	return 0, false
}

func mostWent(topics []Life, sinceMs int64) bool {
	var existed, went int
	var noticed, used bool
	for _, t := range topics {
		if t.CreatedMs >= sinceMs || !t.Exists && t.LostMs < sinceMs {
			continue
		}
		existed++
		if t.LostMs >= sinceMs && t.LostMs <= sinceMs+Together.Milliseconds() {
			went++
			noticed = noticed || t.Noticed
			used = used || !t.Unused
		}
	}
	return noticed && used && Most(went, existed)
}

// MassOfACLs reports whether over half of the ALLOWs have gone. Those of a single user are always a revocation, however many they are.
func MassOfACLs(gone, left []aclplan.ACL) bool {
	users := map[string]bool{}
	for _, a := range gone {
		if !a.Denies() {
			users[a.Principal] = true
		}
	}
	n := allows(gone)
	return len(users) > 1 && Most(n, n+allows(left))
}

func allows(list []aclplan.ACL) (n int) {
	for _, a := range list {
		if !a.Denies() {
			n++
		}
	}
	return n
}
