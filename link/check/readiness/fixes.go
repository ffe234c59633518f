package readiness

import (
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// A fix is a text for people. If it is one command, the finding also has that as data, for the next step of the status and for a button.

// advise adds a finding whose fix is one command.
func (f *findings) advise(severity, code, subject string, fix switching.Advice, format string, args ...any) {
	f.add(severity, code, subject, "", format, args...)
	f.fixWith(fix)
}

// fixWith replaces the fix of the last finding by a command.
func (f findings) fixWith(fix switching.Advice) {
	last := &f[len(f)-1]
	last.Fix, last.Advice = fix.Typed, fix
}

// typed is a command that has no button.
func typed(command string) switching.Advice { return switching.Advice{Typed: command} }

func printed(link string, a switching.Advice) switching.Advice {
	a.Typed = explain.Command(link, a)
	return a
}

func (h Here) remedy(r obstacle.Remedy) switching.Advice {
	return printed(h.Link, switching.Advice{Remedy: r})
}

// set changes configs of the link. Names and values alternate.
func (h Here) set(pairs ...string) switching.Advice {
	a := switching.Advice{Remedy: obstacle.Configure}
	for i := 0; i < len(pairs); i += 2 {
		a.Configs = append(a.Configs, api.ConfigData{Name: pairs[i], Value: &pairs[i+1]})
	}
	return printed(h.Link, a)
}

// mirror creates the mirror topic of a topic of the source.
func (h Here) mirror(topic string) switching.Advice {
	flags := []string{"--link", h.Link}
	if h.Prefix != "" {
		flags = append(flags, "--source-topic", topic)
	}
	return switching.Advice{Remedy: obstacle.MirrorTopic, Typed: shellword.Command("hawser mirror create", h.Prefix+topic, flags...)}
}
