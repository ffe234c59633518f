package rest

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/remote/source"
)

// A caller without a credential may not use what package closed names, and may not store a login. This file applies that to requests.

// needsCredential is the error for such a caller. It names the changelog, because programs of 0.11 print it, and know no token.
func needsCredential(format string, args ...any) error {
	return &failure{status: http.StatusUnauthorized, code: codeNoLogin, text: fmt.Sprintf(format, args...) + " " + sendCredential}
}

const sendCredential = "Send hawser's token, or log in as a user. To print the token, run 'hawser token' on hawser's machine, as its system user. " +
	"For a program of 0.11, see 'Upgrade from 0.11' in CHANGELOG.md."

// listsWithClosedNames need only DESCRIBE or DESCRIBE_CONFIGS on the cluster, but show what links have copied, and cannot tell from which link.
var listsWithClosedNames = []string{atACLs, atUsers, atUsers + "/{user_name}", atQuotas, atDeleted, atCluster + "/scrub"}

// checkClosed refuses a request about a closed link. One about an open link may use the cluster as it could without the closed ones.
func (c *call) checkClosed(path string) error {
	switch {
	case c.closed.Link(c.linkName()):
		return errClosedLink(c.linkName())
	case slices.Contains(listsWithClosedNames, path) && c.closed.Any():
		return errClosed(Resource{Type: "CLUSTER"})
	}
	c.isOfOpenLink = strings.HasPrefix(path, atLinks) || path == atReplays // replayRecords finds its link in the body
	return nil
}

func errClosedLink(name string) error {
	return needsCredential("Cluster link '%s' stores a login, so it needs a credential.", name)
}

func errClosed(res Resource) error {
	if res.Type == "CLUSTER" {
		return needsCredential("This cluster has a link with a login, or copies of such a link. So this request needs a credential.")
	}
	return needsCredential("The %s '%s' is closed, because it belongs to a link with a login.", strings.ToLower(res.Type), res.Name)
}

func (c *call) isClosed(op Operation, res Resource) bool {
	if c.closed == nil || res.Type == "CLUSTER" && c.isOfOpenLink {
		return false
	}
	operation, _ := kmsg.ParseACLOperation(string(op)) // both are constants of this package
	kind, _ := kmsg.ParseACLResourceType(res.Type)
	return c.closed.Denies(operation, kind, res.Name)
}

// listOfLinks is list for entries that belong to links. It says so if it leaves some out, because a script could take them for deleted.
func listOfLinks[T any](c *call, kind, self string, all []T, linkOf func(T) string) error {
	shown := slices.DeleteFunc(slices.Clone(all), func(one T) bool { return c.closed.Link(linkOf(one)) })
	const reason = "Links that store a login need a credential."
	switch {
	case len(shown) == len(all):
		return list(c, kind, self, shown)
	case !slices.ContainsFunc(c.Links.List(), func(info link.Info) bool { return !c.closed.Link(info.Name) }):
		return needsCredential(reason)
	}
	return listPart(c, kind, self, shown, reason+" "+sendCredential)
}

// mayGive checks the configs that a request gives to a link, or to one of its commands. before has those that the link has now.
func (c *call) mayGive(given, before map[string]string) error {
	if target := strings.TrimSpace(given[config.TargetLink]); c.closed.Link(target) {
		return errClosedLink(target)
	}
	if c.closed != nil && config.HasLogin(given) {
		return needsCredential("Only a caller with a credential can give hawser a login.")
	}
	if c.MachineLimits == nil || c.closed == nil && c.isUnlimited() {
		return nil
	}
	err := c.MachineLimits.CheckChange(newUses(given, before))
	switch {
	case err == nil:
		return nil
	case c.closed != nil:
		return needsCredential("Without a credential, %v.", err)
	}
	return &failure{status: http.StatusForbidden, code: codeForbidden, text: fmt.Sprintf("%s is not in super.users, so %v. See 'Upgrade from 0.11' "+
		"in CHANGELOG.md.", c.principal, err)}
}

// newUses leaves out the files and identities that a link has already, unless it is to show them to another server.
func newUses(given, before map[string]string) source.Change {
	change := source.Change{All: map[string]string{}, New: maps.Clone(given)}
	maps.Copy(change.All, before)
	maps.Copy(change.All, given)
	maps.DeleteFunc(change.New, func(name, value string) bool { return before[name] == value })
	for name := range change.New {
		if strings.HasPrefix(name, "bootstrap.") || strings.HasSuffix(name, ".url") {
			return source.Change{All: change.All, New: change.All}
		}
	}
	return change
}

// mayChange is mayGive for changes of the link in the path.
func (c *call) mayChange(changes []ConfigChange) error {
	given := map[string]string{}
	for _, change := range changes {
		if change.Value != nil {
			given[change.Name] = *change.Value
		}
	}
	return c.mayGive(given, c.storedConfigs(c.linkName()))
}

// hidesLink is for records that outlive their link. Nobody knows any more whether a deleted link was closed.
func (c *call) hidesLink(name string) bool { return c.closed.Any() && !c.closed.IsOpenLink(name) }

// hidesEvent leaves only the events of open links and of the broker, because a deleted topic can have been closed.
func (c *call) hidesEvent(e event.Entry) bool {
	return (e.Link != "" || e.Topic != "") && c.hidesLink(e.Link)
}
