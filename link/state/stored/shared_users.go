package stored

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/meta"
)

// Kafka does not reveal passwords, so administrators create each SCRAM user on both Kafkas of a pair, and can forget to delete it on both. Hawser
// remembers the users that both have had. If the live Kafka deletes one, the standby gets DENYs for it, which can be undone after an accident. A
// deleted password cannot (rule B11).

// FollowUsers returns the record of the users after a look at both Kafkas. standby is a cluster ID.
func FollowUsers(known []meta.SharedUser, onLive, onStandby map[string][]string, standby string, nowMs int64) (next []meta.SharedUser) {
	users := map[string]meta.SharedUser{}
	for _, u := range known {
		switch isOnLive, isOnStandby := len(onLive[u.Name]) > 0, len(onStandby[u.Name]) > 0; {
		case isOnStandby && u.KeptOn != standby:
			users[u.Name] = meta.SharedUser{Name: u.Name, DeletedMs: nowMs, KeptOn: standby}
		case isOnStandby, isOnLive && u.KeptOn != "" && u.KeptOn != standby: // a switch has made the Kafka live that keeps the password
			users[u.Name] = u
		}
	}
	for name, mechanisms := range onLive {
		if len(mechanisms) > 0 && len(onStandby[name]) > 0 {
			users[name] = meta.SharedUser{Name: name}
		}
	}
	var recent []string
	remaining, hasNew := 0, false
	for name, u := range users {
		hasNew = hasNew || u.DeletedMs == nowMs
		if u.KeptOn == "" {
			remaining++
		} else if nowMs-u.DeletedMs <= loss.Together.Milliseconds() {
			recent = append(recent, name)
		}
	}
	isAccident := hasNew && len(recent) > 1 && loss.Most(len(recent), len(recent)+remaining)
	for _, name := range slices.Sorted(maps.Keys(users)) {
		u := users[name]
		u.Wiped = u.Wiped || isAccident && slices.Contains(recent, name)
		next = append(next, u)
	}
	return next[:min(len(next), access.OwnersMax)]
}

// SortUsers returns the principals that the standby must keep out, and those that the live Kafka seems to have lost by accident. Applications may
// need the latter after a failover. mass is the mass deletion of topics or ACLs on the live Kafka, or nil.
func SortUsers(users []meta.SharedUser, standby string, mass *meta.MassDeletion) (banned, lost []string) {
	for _, u := range users {
		switch isPartOfMass := mass != nil && u.DeletedMs >= mass.SinceMs-loss.Together.Milliseconds(); {
		case u.KeptOn == "" || u.KeptOn != standby:
		case u.Wiped, isPartOfMass:
			lost = append(lost, "User:"+u.Name)
		default:
			banned = append(banned, "User:"+u.Name)
		}
	}
	return banned, lost
}
