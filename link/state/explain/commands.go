package explain

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/obstacle"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// A button is another way to give a command. Both come from one row of this table, so they cannot advise different things. Neither is ever read
// from a sentence, which has names that somebody else has chosen.

type command struct {
	line func(link string, a sw.Advice) string
	// action is empty if the command has no button. In title, HERE, SOURCE and HOME stand for clusters, and TOPICS for the topics.
	action, title string
	// named says that the command needs names. Without them, it has a placeholder, and no button.
	named bool
}

var commands = map[obstacle.Remedy]command{
	obstacle.FailOver:     {line: ofLink("failover"), action: api.ActionFailover, title: "Fail over to HERE"},
	obstacle.AcceptLoss:   {line: ofLink("failover", "--accept-loss"), action: api.ActionEmergency, title: "Fail over at once"},
	obstacle.FailBack:     {line: ofLink("failback"), action: api.ActionFailback, title: "Fail back to HOME"},
	obstacle.PlanFailback: {line: ofLink("failback", "--dry-run"), action: api.ActionFailback, title: "Fail back to HOME"},
	obstacle.Prepare:      {line: ofLink("failback", "--prepare"), action: api.ActionPrepare, title: "Prepare the failback"},
	obstacle.UndoFailover: {line: ofLink("failback", "--false-alarm"), action: api.ActionUndoFailover, title: "Undo the failover"},
	obstacle.Cancel:       {line: ofLink("failback", "--cancel"), action: api.ActionCancel, title: "Cancel the switch"},
	obstacle.Repair:       {line: ofLink("repair"), action: api.ActionRepair, title: "Repair"},
	obstacle.RepairTopics: {line: withTopics("repair"), action: api.ActionRepair, title: "Repair", named: true},
	obstacle.Choose:       {line: ofLink("repair"), action: api.ActionChoose, title: "Choose"},
	obstacle.Follow:       {line: ofLink("follow"), action: api.ActionFollow, title: "Give up the copies"},
	obstacle.PlanFollow:   {line: ofLink("follow", "--dry-run"), action: api.ActionFollow, title: "Give up the copies"},
	obstacle.FollowTopics: {line: withTopics("follow"), action: api.ActionFollow, title: "Give up the copies", named: true},
	obstacle.Fence:        {line: ofLink("fence"), action: api.ActionFence, title: "Fence SOURCE"},
	obstacle.FenceTopics:  {line: fenceTopics, action: api.ActionFence, title: "Fence SOURCE", named: true},
	obstacle.Unfence:      {line: ofLink("unfence"), action: api.ActionUnfence, title: "Lift the fence"},
	obstacle.Protect:      {line: ofLink("update", "--protect"), action: api.ActionProtect, title: "Protect SOURCE"},
	obstacle.MirrorAll:    {line: ofLink("update", "--auto-mirror='*'"), action: api.ActionAddTopics, title: "Add topics"},
	obstacle.Configure:    {line: configure, action: api.ActionConfigure, title: "Change the config"},
	obstacle.ResumeLink:   {line: configure, action: api.ActionConfigure, title: "Resume the link"},
	obstacle.NoSchemaSync: {line: configure, action: api.ActionConfigure, title: "Change the config"},
	obstacle.Acknowledge:  {line: acknowledge, action: api.ActionAcknowledge, title: "Accept", named: true},
	obstacle.Check:        {line: ofLink("check"), action: api.ActionCheck, title: "Check the link"},
	obstacle.Describe:     {line: ofLink("describe"), action: api.ActionShowSettings, title: "Check the connection"},
	obstacle.ListTasks:    {line: ofLink("task list"), action: api.ActionShowSettings, title: "Show the tasks"},
	obstacle.DeleteLink:   {line: ofLink("delete"), action: api.ActionDeleteLink, title: "Delete the link"},

	obstacle.FailBackAtOnce: {line: ofLink("failback", "--accept-loss"), action: api.ActionEmergencyFailback, title: "Fail back at once"},

	obstacle.AcceptCluster: {line: acceptCluster, action: api.ActionAcceptCluster, title: "Accept the rebuilt Kafka", named: true},
	obstacle.RunAgent:      {line: around("hawser agent --link LINK --allow-writes")},
	obstacle.ListMirrors:   {line: around("hawser mirror list --link LINK"), action: api.ActionShowTopics, title: "Show the topics"},
	obstacle.MirrorTopic:   {line: createMirror, action: api.ActionAddTopics, title: "Add topics"},
	obstacle.Promote:       {line: ofTopics("promote", "--link=LINK --wait"), action: api.ActionPromote, title: "Promote TOPICS", named: true},
	obstacle.ResumeTopics:  {line: ofTopics("resume", ""), action: api.ActionResume, title: "Resume TOPICS", named: true},
	obstacle.ReturnTopics:  {line: ofTopics("failback", "--discard-writes"), action: api.ActionMirrorAgain, title: "Mirror SOURCE again", named: true},
	// Their --accept-difference is for the parts of transactions that the failover has removed, and for deletions that the window has delayed.
	obstacle.MirrorAgain: {line: around("hawser mirror failback --pattern '.*' --link=LINK --discard-writes --accept-difference --wait"),
		action: api.ActionMirrorAgain, title: "Mirror SOURCE again"},
	obstacle.MirrorTopicsAgain: {line: ofTopics("failback", "--discard-writes --accept-difference --wait"), action: api.ActionMirrorAgain,
		title: "Mirror SOURCE again", named: true},
}

// fixedConfigs has the remedies that always set the same config.
var fixedConfigs = map[obstacle.Remedy]api.ConfigData{
	obstacle.ResumeLink:   {Name: "cluster.link.paused", Value: new("false")},
	obstacle.NoSchemaSync: {Name: "schema.sync.enable", Value: new("false")},
}

func configsOf(a sw.Advice) []api.ConfigData {
	if one, is := fixedConfigs[a.Remedy]; is {
		return []api.ConfigData{one}
	}
	return a.Configs
}

// Command returns what a person types to follow some advice. It is empty if that is no command.
func Command(link string, a sw.Advice) string {
	if c, is := commands[a.Remedy]; is && a.Typed == "" {
		return c.line(link, a)
	}
	return a.Typed
}

// Action returns the button for the same advice, or nil if it has none.
func Action(clusters api.LinkClusters, a sw.Advice) *api.Action {
	c := commands[a.Remedy]
	if c.action == "" || c.named && len(a.Names) == 0 {
		return nil
	}
	action := &api.Action{Name: c.action, Configs: configsOf(a)}
	if c.named {
		action.Names = a.Names
	}
	action.Title = strings.NewReplacer("HERE", destination(clusters), "SOURCE", origin(clusters), "HOME", home(clusters),
		"TOPICS", topicsOf(a.Names)).Replace(c.title)
	if len(a.Configs) > 0 && a.Configs[0].Value == nil {
		action.Title = "Remove the config"
	}
	return action
}

// Line joins a command. The flags are quoted already. No name can be taken for a flag.
func Line(command string, names []string, flags ...string) string {
	var quoted []string
	for _, name := range names {
		quoted = append(quoted, shellword.Quote(name))
	}
	words := slices.Concat(quoted, flags)
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "-") }) {
		words = slices.Concat(flags, []string{"--"}, quoted)
	}
	return command + " " + strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

func ofLink(verb string, flags ...string) func(string, sw.Advice) string {
	return func(link string, _ sw.Advice) string {
		return Line("hawser link "+verb, []string{link}, flags...)
	}
}

// around is for a command that has the link in a flag.
func around(text string) func(string, sw.Advice) string {
	return func(link string, _ sw.Advice) string { return strings.Replace(text, "LINK", shellword.Quote(link), 1) }
}

func ofTopics(verb, flags string) func(string, sw.Advice) string {
	return func(link string, a sw.Advice) string {
		return Line("hawser mirror "+verb, orPlaceholder(a.Names, "TOPICS"), around(flags)(link, a))
	}
}

func withTopics(verb string, flags ...string) func(string, sw.Advice) string {
	return func(link string, a sw.Advice) string {
		list := shellword.Quote(strings.Join(orPlaceholder(a.Names, "TOPIC"), ","))
		return Line("hawser link "+verb, []string{link}, append(slices.Clone(flags), "--topics", list)...)
	}
}

func fenceTopics(link string, a sw.Advice) string {
	var flags []string
	if a.NeedsLogin {
		flags = []string{"--admin-config", "FILE"}
	}
	return Line("hawser link fence", append([]string{link}, orPlaceholder(a.Names, "TOPIC")...), flags...)
}

func acknowledge(link string, a sw.Advice) string {
	var flags []string
	for _, entry := range orPlaceholder(a.Names, "CODE:SUBJECT") {
		flags = append(flags, "--acknowledge", shellword.Quote(entry))
	}
	return Line("hawser link check", []string{link}, flags...)
}

func configure(link string, a sw.Advice) string {
	var set, flags []string
	for _, c := range configsOf(a) {
		if c.Value == nil {
			flags = append(flags, "--remove", c.Name)
		} else {
			set = append(set, c.Name+"="+*c.Value)
		}
	}
	if len(set) > 0 {
		flags = append(flags, "--config", quotePairs(strings.Join(set, ",")))
	}
	return Line("hawser link update", []string{link}, flags...)
}

// quotePairs leaves NAME=VALUE,NAME=VALUE as it is, unless a shell would change it.
func quotePairs(pairs string) string {
	if bare := strings.NewReplacer("=", "", ",", "").Replace(pairs); shellword.Quote(bare) == bare {
		return pairs
	}
	return shellword.Quote(pairs)
}

func acceptCluster(link string, a sw.Advice) string {
	return Line("hawser link failback", []string{link}, "--new-cluster-id="+shellword.Quote(orPlaceholder(a.Names, "ID")[0]))
}

func createMirror(link string, a sw.Advice) string {
	names := append(slices.Clone(a.Names), "TOPIC", "TOPIC")
	return shellword.Command("hawser mirror create", names[0], "--link="+link, "--source-topic="+names[1])
}

func orPlaceholder(names []string, placeholder string) []string {
	if len(names) == 0 {
		return []string{placeholder}
	}
	return names
}

// called is a cluster in the title of a button. An address would be too long there.
func called(c api.LinkCluster, otherwise string) string { return cmp.Or(c.Name, otherwise) }

// The Kafkas of a pair take turns as the source and the target, so those words would not tell where a button leads. Their addresses do.

// origin is the cluster that the link mirrors.
func origin(c api.LinkClusters) string {
	if c.TargetIsStandby {
		return cmp.Or(c.Source.Label(), "the source")
	}
	return called(c.Source, "the source")
}

// destination is the cluster on which a failover opens the topics.
func destination(c api.LinkClusters) string {
	switch {
	case c.TargetIsStandby:
		return cmp.Or(c.Target.Label(), "the target")
	case c.TargetLink != "":
		return called(c.Target, "the target")
	}
	return called(c.Here, "this cluster")
}

// home is the cluster that a failback leads to.
func home(c api.LinkClusters) string {
	if c.Reversed {
		return destination(c)
	}
	return origin(c)
}

func topicsOf(names []string) string {
	if len(names) == 1 && len(names[0]) <= 30 {
		return names[0]
	}
	return Count(len(names), "topic")
}
