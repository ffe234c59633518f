package switching

import (
	"slices"

	"github.com/hawserio/hawser/rest/api"
)

// Someone creates a large topic, or a user. The link is not protected until the standby has it too, but a failover would work for everything else.
// The status tells such chores from other errors, so that alerts wake nobody for them.

// choresMax limits the list, because each entry becomes a series of a metric.
const choresMax = 20

// chores returns nil unless all errors are chores.
func (j *judging) chores() (list []api.Chore) {
	if j.State != api.NotProtected || j.phase != standingBy || j.Switching {
		return nil
	}
	unready := map[string]bool{} // topics
	for _, n := range j.Errors {
		code, subjects := choreOf(n)
		if len(subjects) == 0 {
			return nil
		}
		for _, subject := range subjects {
			unready[subject] = code != codeNoCredentials
			list = append(list, api.Chore{Code: code, Subject: subject})
		}
	}
	if !slices.ContainsFunc(j.topics, func(t Topic) bool { return !unready[t.Name] }) { // the standby is empty, as after it was rebuilt
		return nil
	}
	return list[:min(len(list), choresMax)]
}

const codeNoCredentials = "NO_CREDENTIALS"

// choreOf returns no subjects for an error that is no chore.
func choreOf(n Note) (code string, subjects []string) {
	switch {
	case n.Kind == FirstCopyToStandby:
		return "STANDBY_BEHIND", n.Names
	case n.Kind == NotMirrored:
		return n.Code, n.Names
	case n.Kind == Found && n.Code == codeNoCredentials && n.Cause != nil:
		return n.Code, slices.Concat(n.Names, n.Cause.Names)
	case n.Kind == Found && n.Code == codeNoCredentials:
		return n.Code, n.Names
	}
	return "", nil
}
