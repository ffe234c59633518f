package readiness

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/apps"
)

// This file compares the listeners in the source's configs with those of this broker.

// sourceListeners leaves out those of controllers. It is empty if the source does not show all that is needed.
func sourceListeners(d config.Described) (list []Listener) {
	all, _ := config.ParseListeners(d["listeners"].Value)
	protocols, _ := config.ParseProtocolMap(d["listener.security.protocol.map"].Value)
	controllers := words(d["controller.listener.names"].Value + "," + d["control.plane.listener.name"].Value)
	forBrokers := cmp.Or(d["inter.broker.listener.name"].Value, d["security.inter.broker.protocol"].Value)
	for _, l := range all {
		if slices.Contains(controllers, l.Name) {
			continue
		}
		one := Listener{Listener: apps.Listener{Name: l.Name, Protocol: protocols[l.Name], ForBrokers: strings.EqualFold(l.Name, forBrokers)}}
		switch one.Protocol {
		case "":
			return nil
		case "SSL":
			one.Certificate = d.OfListener(l.Name, nil, "ssl.client.auth").Value == "required"
		case "SASL_SSL": // Kafka ignores the value of the broker here
			one.Certificate = d["listener.name."+strings.ToLower(l.Name)+".ssl.client.auth"].Value == "required"
		}
		if strings.HasPrefix(one.Protocol, "SASL") {
			one.Mechanisms = words(d.OfListener(l.Name, nil, "sasl.enabled.mechanisms").Value)
		}
		list = append(list, one)
	}
	return list
}

func words(list string) []string {
	return strings.Fields(strings.ToUpper(strings.ReplaceAll(list, ",", " ")))
}

func (f *findings) sourceListeners(here Here, there There) {
	theirs := sourceListeners(there.Brokers.Configs)
	if len(theirs) == 0 || len(here.Listeners) == 0 || here.Configs == nil {
		return
	}
	values := here.Configs().Values()
	// A listener that was set aside for brokers usually has its own network. Without that name, clients share it.
	setAside := there.Brokers.Configs["inter.broker.listener.name"].Value != "" && here.Login.HasLogin()
	if !slices.ContainsFunc(theirs, func(l Listener) bool { return !l.HasLogin() && !(l.ForBrokers && setAside) }) {
		f.withoutLogin(here, there, values)
	}
	plain := false
	for _, l := range theirs {
		alike := slices.DeleteFunc(slices.Clone(here.Listeners), func(own Listener) bool { return own.Protocol != l.Protocol })
		if l.ForBrokers && len(theirs) > 1 && l.Protocol != here.Login.Protocol {
			continue
		}
		f.missingListener(here, l, alike)
		if len(alike) > 0 {
			f.addNew(loginConfigs(here, there, values, l, alike))
			plain = plain || slices.Contains(l.Mechanisms, "PLAIN")
		}
	}
	if plain {
		f.plainUsers(here, there)
	}
}

// plainUsers says that the check knows only those users of PLAIN that ACLs name.
func (f *findings) plainUsers(here Here, there There) {
	const subject = "sasl.jaas.config"
	imported := false
	for _, s := range here.Credentials {
		imported = imported || s.Plain
	}
	switch unlisted := there.Brokers.AllowsUnlisted; {
	case there.Open || unlisted == nil || *unlisted || allowsNameless(there.ACLs):
		f.add(Warning, codeConfigHidden, subject, "run hawser user import JAAS_FILE, and acknowledge this",
			"The source hides its users of PLAIN, and they need no ACLs of their own. So the check cannot tell whether all of them could log in on this cluster.")
	case here.Protecting && !imported:
		f.add(Warning, codeConfigHidden, subject, importJAAS+", or acknowledge this if hawser's config has them",
			"The source hides its users of PLAIN. Those without ACLs, such as health checks and super users, may be unable to log in on this cluster.")
	}
}

func allowsNameless(acls []aclplan.ACL) bool {
	return slices.ContainsFunc(acls, func(a aclplan.ACL) bool {
		return a.Permission == "ALLOW" && (a.Principal == "User:*" || a.Principal == "User:ANONYMOUS")
	})
}

// withoutLogin finds the ways into this cluster that need no login, for a source that has none.
func (f *findings) withoutLogin(here Here, there There, values config.Values) {
	// Without an authorizer, NO_AUTHORIZER is the error if the source has ACLs.
	getsAccess := len(there.ACLs) == 0
	if here.Authorizer {
		getsAccess = here.AllowsUnlisted || here.AnonymousIsSuper || allowsNameless(there.ACLs)
	}
	const code, text = "LOGIN_NOT_REQUIRED", "Clients of the source must log in. On this cluster, they get in without a login, as User:ANONYMOUS."
	for _, l := range here.Listeners {
		if !l.HasLogin() {
			f.add(here.severe(getsAccess), code, l.Name, "remove the listener, or require a login on it: see docs/security.md", text)
		}
	}
	if values.Text("hawser.http.authentication") == "none" {
		f.add(here.severe(getsAccess), code, "HTTP", addLine+"hawser.http.authentication=required", text)
	}
}

// missingListener leaves out the way in which the link connects, which has its own finding.
func (f *findings) missingListener(here Here, l Listener, alike []Listener) {
	ofLink := l.Protocol == here.Login.Protocol
	accepted := loginsOf(alike).mechanisms
	lacking := slices.DeleteFunc(slices.Clone(l.Mechanisms), func(m string) bool {
		return accepted[m] || ofLink && slices.Contains(here.Login.Mechanisms, m)
	})
	if len(alike) == 0 && !ofLink || len(alike) > 0 && len(lacking) > 0 {
		f.add(Warning, "NO_LIKE_LISTENER", l.Name, "add such a listener: see docs/security.md", "This listener of the source accepts %s, which no "+
			"listener of this cluster does. Its clients would need other configs.", strings.Join(append([]string{l.Protocol}, lacking...), " and "))
	}
}

// addNew leaves out what another listener of the source has caused already.
func (f *findings) addNew(more findings) {
	for _, one := range more {
		if !slices.ContainsFunc(*f, one.equal) {
			*f = append(*f, one)
		}
	}
}

func loginConfigs(here Here, there There, values config.Values, l Listener, alike []Listener) (f findings) {
	setAs := "listener.name." + strings.ToLower(alike[0].Name) + "."
	if l.Certificate && !slices.ContainsFunc(alike, func(own Listener) bool { return own.Certificate }) {
		const name = "ssl.client.auth"
		f.configDiffers(Warning, name, setAs+name, values.ListenerText(alike[0].Name, "", name), config.Shown{Value: "required"})
	}
	for _, c := range config.KafkaConfigs(config.CompareIdentity, config.CompareLogin) {
		own := slices.DeleteFunc(slices.Clone(alike), func(own Listener) bool { return !concerns(c.Name, own) })
		if !concerns(c.Name, l) || len(own) == 0 {
			continue
		}
		mechanism := ""
		if strings.Contains(c.Name, "oauthbearer") {
			mechanism = "OAUTHBEARER"
		}
		theirs := there.Brokers.Configs.OfListener(l.Name, l.Mechanisms, c.Name)
		_, known := there.Brokers.Configs[c.Name]
		serves := func(own Listener) bool {
			return c.Serves(values.ListenerText(own.Name, mechanism, c.Name), theirs.Value)
		}
		if theirs.Hidden || known && !slices.ContainsFunc(own, serves) {
			// Without an authorizer, names decide nothing. Issuer and audience still decide who gets in.
			breaks := c.Treatment == config.CompareIdentity && (!there.Open || mechanism != "" && theirs.Set)
			f.configDiffers(here.severe(breaks), c.Name, "listener.name."+strings.ToLower(own[0].Name)+"."+c.Name,
				values.ListenerText(own[0].Name, mechanism, c.Name), theirs)
		}
	}
	return f
}

// concerns reports whether a config has an effect on a listener.
func concerns(name string, l Listener) bool {
	switch {
	case name == "principal.builder.class":
		return true
	case name == "ssl.principal.mapping.rules":
		return l.Protocol == "SSL"
	case strings.HasPrefix(name, "ssl."):
		return strings.HasSuffix(l.Protocol, "SSL")
	case strings.HasPrefix(name, "sasl.oauthbearer."):
		return slices.Contains(l.Mechanisms, "OAUTHBEARER")
	}
	return strings.HasPrefix(l.Protocol, "SASL")
}
