package aclplan

import "slices"

// usersLostAtOnce is how many users a source can delete at once, even if they are most of its users.
const usersLostAtOnce = 5

// Credential is a SCRAM mechanism of a user.
type Credential struct{ User, Mechanism string }

// ImportedCredential is the state of a credential that was imported from a Kafka.
type ImportedCredential struct {
	Credential
	// AnyMechanism says that it was made from a password, so that the source need not have this mechanism.
	AnyMechanism bool
	// Followed says that the source of this link has listed it before. Foreign says that of another link.
	Followed, Foreign bool
	Disabled          bool
}

// FollowUsers returns the credentials that a link must begin to follow, and those that its source has deleted. there has the mechanisms of each
// user of the source. A user that the source never had stays, because it may be of another cluster, or use PLAIN. If the source has lost
// all or most users at once, it is damaged, and applications will need their users here.
func FollowUsers(here []ImportedCredential, there map[string][]string) (follow, disable []Credential) {
	followed := map[string]bool{}
	lost := map[string]bool{}
	for _, c := range here {
		exists := len(there[c.User]) > 0
		listed := exists && c.AnyMechanism || slices.Contains(there[c.User], c.Mechanism)
		switch {
		case c.Disabled: // a user that was created again has another password, so only an import enables it
		case listed && !c.Followed && !c.Foreign:
			follow = append(follow, c.Credential)
		case c.Followed:
			followed[c.User] = true
			if !listed {
				disable = append(disable, c.Credential)
			}
			if !exists {
				lost[c.User] = true
			}
		}
	}
	lostAll := len(lost) > 1 && len(lost) == len(followed)
	lostMost := len(lost) > usersLostAtOnce && 2*len(lost) > len(followed)
	if lostAll || lostMost {
		return follow, nil
	}
	return follow, disable
}
