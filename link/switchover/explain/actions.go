package explain

import (
	"regexp"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/rest/api"
)

// A button is another way to give a command. So buttons are derived from the commands that hawser prints, and the two cannot advise
// different things.

// buttons has the action of each command. The first row that fits counts. HERE and SOURCE stand for the names of the clusters, and TOPICS
// for the topics of the command.
var buttons = []struct{ command, flag, name, title string }{
	{"link failover", "--accept-loss", api.ActionEmergency, "Fail over at once"},
	{"link failover", "", api.ActionFailover, "Fail over to HERE"},
	{"link failback", "--false-alarm", api.ActionUndoFailover, "Undo the failover"},
	{"link failback", "--cancel", api.ActionCancel, "Cancel the switch"},
	{"link failback", "--prepare", api.ActionPrepare, "Prepare the failback"},
	{"link failback", "", api.ActionFailback, "Fail back to SOURCE"},
	{"link repair", "", api.ActionRepair, "Repair"},
	{"link follow", "", api.ActionFollow, "Give up the copies"},
	{"link fence", "", api.ActionFence, "Fence SOURCE"},
	{"link unfence", "", api.ActionUnfence, "Lift the fence"},
	{"link update", "--protect", api.ActionProtect, "Protect SOURCE"},
	{"link update", "--auto-mirror", api.ActionAddTopics, "Add topics"},
	{"link update", "--config", api.ActionConfigure, "Change the config"},
	{"link update", "--remove", api.ActionConfigure, "Remove the config"},
	{"link check", "--acknowledge", api.ActionAcknowledge, "Accept"},
	{"link check", "", api.ActionCheck, "Check the link"},
	{"link describe", "", api.ActionShowSettings, "Check the connection"},
	{"link task list", "", api.ActionShowSettings, "Show the tasks"},
	{"link delete", "", api.ActionDeleteLink, "Delete the link"},
	{"mirror list", "", api.ActionShowTopics, "Show the topics"},
	{"mirror create", "", api.ActionAddTopics, "Add topics"},
	{"mirror promote", "", api.ActionPromote, "Promote TOPICS"},
	{"mirror resume", "", api.ActionResume, "Resume TOPICS"},
	{"mirror failback", "--discard-writes", api.ActionMirrorAgain, "Mirror SOURCE again"},
}

// valued are the flags of those commands that take a value.
var valued = []string{"--link", "--topics", "--config", "--remove", "--acknowledge", "--pattern", "--source-topic", "--auto-mirror"}

// understood are the flags that a button does not need, or gets as its names.
var understood = []string{"--link", "--topics", "--pattern", "--source-topic", "--wait", "--dry-run", "--advised", "--accept-difference"}

// Action returns the button for a command about a link, or nil if it has none.
func Action(link string, clusters api.LinkClusters, command string) *api.Action {
	for _, b := range buttons {
		rest, is := strings.CutPrefix(command, "hawser "+b.command+" ")
		if !is {
			continue
		}
		args, flags := parse(rest)
		if _, has := flags[b.flag]; b.flag != "" && !has {
			continue
		}
		for name := range flags {
			if name != b.flag && !slices.Contains(understood, name) {
				return nil // the button would do something else
			}
		}
		if strings.HasPrefix(b.command, "link ") {
			if len(args) == 0 || args[0] != link {
				return nil
			}
			args = args[1:]
		}
		a := &api.Action{Name: b.name, Names: slices.Concat(args, flags["--topics"], flags["--acknowledge"])}
		if b.name == api.ActionAddTopics {
			a.Names = nil
		}
		a.Title = strings.NewReplacer("HERE", called(clusters.Here, "this cluster"), "SOURCE", called(clusters.Source, "the source"),
			"TOPICS", topicsOf(a.Names)).Replace(b.title)
		if !configure(a, flags) || slices.ContainsFunc(a.Names, isPlaceholder) {
			return nil
		}
		return a
	}
	return nil
}

// configure adds the configs of a command. It reports false if a person must fill in a value.
func configure(a *api.Action, flags map[string][]string) bool {
	for _, pair := range flags["--config"] {
		name, value, is := strings.Cut(pair, "=")
		if !is || isPlaceholder(value) {
			return false
		}
		if name == "cluster.link.paused" {
			a.Title = "Resume the link"
		}
		a.Configs = append(a.Configs, api.ConfigData{Name: name, Value: &value})
	}
	for _, name := range flags["--remove"] {
		a.Configs = append(a.Configs, api.ConfigData{Name: name})
	}
	return !slices.ContainsFunc(a.Configs, func(c api.ConfigData) bool { return c.Name == config.LinkPurpose })
}

var placeholder = regexp.MustCompile(`(^|:)(TOPICS?|NAMES?|FILE|HOST|PORT|N|MS|BYTES|VALUE|URL)$`)

func isPlaceholder(word string) bool { return placeholder.MatchString(word) }

// parse splits the words of a command. Names of topics, links and configs have no spaces, quotes or commas.
func parse(text string) (args []string, flags map[string][]string) {
	flags = map[string][]string{}
	words := strings.Fields(strings.ReplaceAll(text, "'", ""))
	for len(words) > 0 {
		word := words[0]
		words = words[1:]
		name, value, joined := strings.Cut(word, "=")
		switch {
		case word == "--":
			return append(args, words...), flags
		case !strings.HasPrefix(word, "--"):
			args = append(args, word)
			continue
		case !joined && slices.Contains(valued, name) && len(words) > 0:
			value, words = words[0], words[1:]
		}
		flags[name] = append(flags[name], strings.Split(value, ",")...)
	}
	return args, flags
}

// called is a cluster in the title of a button. An address would be too long there.
func called(c api.LinkCluster, otherwise string) string {
	if c.Name == "" {
		return otherwise
	}
	return c.Name
}

func topicsOf(names []string) string {
	if len(names) == 1 && len(names[0]) <= 30 {
		return names[0]
	}
	return Count(len(names), "topic")
}

// quotedCommand matches a command in a sentence, with the words that introduce it.
var quotedCommand = regexp.MustCompile(`(on the other cluster, )?([Rr]un |repeat |with )?'(hawser [^']*)'`)

// withButtons replaces the commands of a text by the titles of their buttons, and returns those. A command without a button stays.
func withButtons(link string, clusters api.LinkClusters, text string) (plain string, actions []api.Action) {
	plain = quotedCommand.ReplaceAllStringFunc(text, func(match string) string {
		parts := quotedCommand.FindStringSubmatch(match)
		elsewhere, verb := parts[1], parts[2]
		a := Action(link, clusters, parts[3])
		if a == nil {
			return match
		}
		if a.Name == api.ActionFailback && elsewhere != "" {
			return "use “Fail back” in the console of the other cluster"
		}
		if elsewhere == "" {
			actions = append(actions, *a)
		}
		return elsewhere + strings.NewReplacer("run", "use", "Run", "Use").Replace(verb) + "“" + a.Title + "”"
	})
	return plain, actions
}
