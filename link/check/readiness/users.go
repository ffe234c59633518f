package readiness

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	importKRaft = "hawser user import COPY_OF_KAFKAS_METADATA_DIRECTORY, or with ZooKeeper: " +
		"kafka-configs.sh --zookeeper HOST:PORT --describe --entity-type users | hawser user import -"
	importJAAS = "hawser user import JAAS_FILE"

	codeReserved = "USER_NAME_RESERVED"
	// importAgeMax is the age from which an import is reported. Kafka does not show when a password has changed.
	importAgeMax = 30 * 24 * time.Hour
)

func (f *findings) users(here Here, there There) {
	f.importedUsers(here, there)
	accepted := loginsOf(here.Listeners)
	// Without a login and an authorizer here, only the configs of applications are in the way, and other findings say so.
	guarded := here.Authorizer || len(accepted.mechanisms) > 0 || len(here.Listeners) > 0 && !accepted.open
	severity := map[bool]string{true: Error, false: Warning}
	withACLs := usersWithACLs(there.ACLs)
	refused := map[string]bool{}
	for name, mechanisms := range there.Users {
		missing := slices.DeleteFunc(slices.Clone(mechanisms), func(m string) bool { return slices.Contains(here.Users[name], m) })
		isDisabled := func(m string) bool { return here.Credentials[meta.ScramKey{User: name, Mechanism: m}] != nil }
		switch {
		case slices.ContainsFunc(missing, isDisabled):
			f.add(severity[guarded], codeNoCredentials, "User:"+name, "import a new copy of the users, with --overwrite",
				"The source has deleted the user and created it again. Its old password stays disabled on this cluster.")
		case len(missing) == len(mechanisms) && here.Reserved[name]:
			// Without ACLs, it is an administrator of the source, or can do nothing.
			f.add(severity[guarded && withACLs[name]], codeReserved, "User:"+name,
				"rename hawser's user and import again, or import with --allow-reserved "+shellword.Quote(asItem(name)),
				"The user of the source cannot log in on this cluster. An import leaves it out, because hawser's super.users or sasl.jaas.config has its name.")
		case len(missing) == len(mechanisms) && "User:"+name == here.Principal: // only the operator knows whether applications share it
			acknowledge := shellword.Command("hawser link check", here.Link, "--acknowledge", api.Acknowledgement(codeNoCredentials, here.Principal))
			f.add(severity[guarded], codeNoCredentials, here.Principal, "if no application uses it: "+acknowledge+". Otherwise, import it",
				"The link's own user has no password on this cluster. If no application logs in with it, acknowledge this.")
		case len(missing) == len(mechanisms):
			f.add(severity[guarded], codeNoCredentials, "User:"+name, importKRaft, "The user has a SCRAM password on the source, but none on this cluster.")
		case len(missing) > 0:
			f.add(Warning, codeNoCredentials, "User:"+name, importKRaft, "The user has a password for %s on the source, but not on this cluster.", missing[0])
		}
		if !slices.ContainsFunc(mechanisms, func(m string) bool { return accepted.mechanisms[m] }) {
			refused[name] = true
		}
	}
	if len(refused) > 0 && len(here.Listeners) > 0 {
		f.add(severity[guarded], "SCRAM_NOT_ENABLED", "", "add a SASL listener, and the mechanisms to sasl.enabled.mechanisms: see docs/security.md",
			"No listener of this cluster accepts the SCRAM mechanisms of these users of the source: %s.", brief.Quoted(slices.Collect(maps.Keys(refused))))
	}
	// On a source with SCRAM, the other principals are often left over, and no import would bring them.
	certain := guarded && len(there.Users) == 0 && !accepted.unnamed
	for name := range withACLs {
		if len(there.Users[name]) == 0 && len(here.Users[name]) == 0 && !accepted.plainUsers[name] {
			f.advise(severity[certain], codeNoCredentials, "User:"+name, typed(shellword.Command("hawser user create", name)),
				"It has ACLs on the source, but no password on this cluster. If it logs in another way, or no longer exists, acknowledge this.")
			f.forAll(fmt.Sprintf("%s, or hawser user create for each", importJAAS))
		}
	}
}

func usersWithACLs(acls []aclplan.ACL) map[string]bool {
	users := map[string]bool{}
	for _, a := range acls {
		if name, is := strings.CutPrefix(a.Principal, "User:"); is && a.Permission == "ALLOW" && name != "*" && name != "ANONYMOUS" {
			users[name] = true
		}
	}
	return users
}

// importedUsers finds users that have more access here than on the source.
func (f *findings) importedUsers(here Here, there There) {
	imported := map[string]*meta.Scram{}
	for _, s := range here.Credentials {
		if s.Origin != "" && !s.Disabled {
			imported[s.User] = s
		}
	}
	listed := there.Users != nil && there.Unread["users"] == ""
	var old []string
	for name, s := range imported {
		remove := shellword.Command("hawser user delete", name)
		usesSCRAM := !s.Link.IsZero() || slices.Contains([]string{api.OriginKRaft, api.OriginZooKeeper, api.OriginStrimzi}, s.Origin)
		ofOtherLink := !s.Link.IsZero() && here.OtherLinks[s.Link]
		switch {
		case ofOtherLink:
		case listed && usesSCRAM && len(there.Users[name]) == 0 && there.Readers.Moved.User(name):
			f.add(Warning, "USER_NOT_ON_SOURCE", "User:"+name, "acknowledge this if it works on this cluster. Otherwise: "+remove,
				"The source has deleted the user. It can still log in on this cluster, because it has access to topics or groups that have moved.")
		case listed && s.Origin == auth.OriginReturned && !s.Plain && len(there.Users[name]) == 0: // no import prunes it
			f.add(Warning, "USER_NOT_ON_SOURCE", "User:"+name, remove+", or acknowledge this if it uses PLAIN there",
				"The user got its password on this cluster during an outage. The source has no SCRAM password for it.")
		case listed && usesSCRAM && len(there.Users[name]) == 0:
			f.add(Warning, "USER_NOT_ON_SOURCE", "User:"+name, remove, "The source does not have this imported user, but it can log in on this cluster.")
			f.forAll("import the users again, with --prune")
		case s.Origin != auth.OriginReturned && here.Now.Sub(time.UnixMilli(s.ImportedMs)) > importAgeMax:
			old = append(old, name)
		}
		if here.Reserved[name] && s.Origin != auth.OriginReturned {
			f.add(Warning, codeReserved, "User:"+name, remove+", or acknowledge this if it is the same user",
				"The imported user has the permissions of hawser's own user with this name (super.users, sasl.jaas.config).")
		}
	}
	if len(old) > 0 {
		slices.Sort(old)
		f.add(Warning, "USER_IMPORT_OLD", "", "import the users again, with --prune", "No import of the last %.0f days is known for these "+
			"users: %s. If a password has changed on the source, only the old one works on this cluster.", importAgeMax.Hours()/24, brief.Quoted(old))
	}
}

// asItem returns a name for a flag that takes a list, which it reads as CSV.
func asItem(name string) string {
	if !strings.ContainsAny(name, ",\"\n") {
		return name
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}
