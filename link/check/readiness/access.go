package readiness

import (
	"crypto/x509"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/apps"
)

// This file finds out whether applications could log in here, and would be allowed to work.

// Listener is a listener of this broker that clients can use.
type Listener struct {
	apps.Listener
	Mechanisms []string  // of SASL
	PlainUsers []string  // in its sasl.jaas.config
	Expires    time.Time // when its certificate ends; zero for none
	Leaf       *x509.Certificate
	Advertised []string // host:port of each broker, sorted
}

// logins is what all listeners accept together.
type logins struct {
	mechanisms, plainUsers map[string]bool
	open                   bool // one needs no login
	unnamed                bool // one accepts certificates or tokens, whose users hawser does not know
}

func loginsOf(listeners []Listener) logins {
	all := logins{mechanisms: map[string]bool{}, plainUsers: map[string]bool{}}
	for _, l := range listeners {
		all.open = all.open || !l.HasLogin()
		all.unnamed = all.unnamed || l.Protocol == "SSL" && l.Certificate || slices.Contains(l.Mechanisms, "OAUTHBEARER")
		for _, name := range l.Mechanisms {
			all.mechanisms[name] = true
		}
		for _, name := range l.PlainUsers {
			all.plainUsers[name] = true
		}
	}
	return all
}

// withoutLocks leaves out the ACLs that fences and failbacks have created on the source.
func (h Here) withoutLocks(acls []aclplan.ACL) []aclplan.ACL {
	return slices.DeleteFunc(slices.Clone(acls), func(a aclplan.ACL) bool { return h.Locks[a] || a.OfUndo() })
}

func (f *findings) acls(here Here, there There) {
	missing := map[string]int{}
	for _, a := range there.ACLs {
		if !here.ACLs[a] && !here.SyncsACL(a) {
			missing[a.Principal]++
		}
	}
	if !here.Authorizer && len(there.ACLs) > 0 {
		f.add(Error, "NO_AUTHORIZER", "", "set authorizer.class.name: see docs/security.md",
			"The source has %d ACLs. This cluster has no authorizer, so every client could do everything.", len(there.ACLs))
	}
	for principal, n := range missing {
		f.advise(Error, "ACLS_NOT_SYNCED", principal, typed(here.update("--sync-acls")), "%d of its ACLs on the source are missing on this cluster.", n)
	}
	if !there.Open || !here.Authorizer || here.AllowsUnlisted || here.AnonymousIsSuper && loginsOf(here.Listeners).open {
		return
	}
	allowed := allowedTopics(here.ACLs)
	for _, m := range here.Mirrors {
		if !m.OtherLink && !allowed(m.Topic) {
			f.add(Error, "NO_ACLS", m.Topic, "create ACLs for your applications with hawser acl create, or set allow.everyone.if.no.acl.found=true",
				"The source has no authorizer, so all clients may use the topic. On this cluster, no ACL allows that.")
		}
	}
}

// allowedTopics reports whether any ACL lets anybody read or write a topic.
func allowedTopics(acls map[aclplan.ACL]bool) func(topic string) bool {
	literal, prefixes := map[string]bool{}, map[string]bool{}
	for a := range acls {
		switch {
		case a.ResourceType != "TOPIC" || a.Permission != "ALLOW" || !slices.Contains([]string{"READ", "WRITE", "ALL"}, a.Operation):
		case a.PatternType == "PREFIXED":
			prefixes[a.Resource] = true
		default:
			literal[a.Resource] = true
		}
	}
	return func(topic string) bool {
		for end := range len(topic) {
			if prefixes[topic[:end+1]] {
				return true
			}
		}
		return literal[topic] || literal["*"]
	}
}

func (f *findings) listeners(here Here, there There) {
	for _, l := range here.Listeners {
		const fix = "replace the key store of the listener: see docs/security.md"
		switch day := l.Expires.UTC().Format(time.DateOnly); {
		case l.Expires.IsZero():
		case !l.Expires.After(here.Now):
			f.add(Error, "CERTIFICATE_EXPIRED", l.Name, fix, "The certificate of the listener has ended on %s, so clients refuse to connect.", day)
		case l.Expires.Sub(here.Now) < certificateWarning:
			f.add(Warning, "CERTIFICATE_ENDS", l.Name, fix, "The certificate of the listener ends on %s.", day)
		}
	}
	link := here.Login
	if link.Protocol == "" || len(here.Listeners) == 0 {
		return
	}
	// The link may use a listener for brokers, so its own protocol proves nothing about applications.
	if there.Open && len(there.Users) == 0 && !link.HasLogin() && !loginsOf(here.Listeners).open {
		f.add(Error, "LOGIN_REQUIRED", "", "add a listener without a login, or give your applications users on this cluster, and acknowledge this",
			"The source accepts clients without a login. All listeners of this cluster require one.")
		return
	}
	alike := func(l Listener) bool {
		return l.Protocol == link.Protocol && (len(link.Mechanisms) == 0 || slices.Contains(l.Mechanisms, link.Mechanisms[0]))
	}
	if len(here.Mirrors) > 0 && !slices.ContainsFunc(here.Listeners, alike) {
		f.add(Warning, "NO_LIKE_LISTENER", "", "add such a listener: see docs/security.md", "The link connects to the source with %s, which no "+
			"listener of this cluster accepts. Applications that do the same would need other configs.",
			strings.Join(append([]string{link.Protocol}, link.Mechanisms...), " and "))
	}
}
