package readiness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/rest/api"
)

// Readers is what the groups of a link's topics would miss.
type Readers struct {
	promoteplan.Differences
	Ahead []offsetplan.GroupGap
	Left  map[string]promoteplan.Readers // by STOPPED topic, and by each topic of a migration
	Moved aclplan.Moved
	// NotCopied has the topics of a migration, by their names here, that lack old records of their source.
	NotCopied map[string]promoteplan.LaterStart
	// TargetAddress has the bootstrap servers of the link's target, if it has one.
	TargetAddress string
}

// coverage finds the topics that the link must hold, and does not.
func (f *findings) coverage(here Here, there There) {
	topics := slices.Clone(there.Others) // the filters may have changed since
	for _, name := range there.Topics {
		topics = append(topics, topicplan.SourceTopic{Name: name})
	}
	all := "*," + config.SchemasTopic
	if here.Registries.Syncs {
		all = "*"
	}
	for _, c := range here.CoverAll(topics) {
		fix := here.mirror(c.Name)
		text := cmp.Or(c.Why, "The topic is not mirrored.")
		unhindered := c.Coverage == topicplan.Coming && c.Why == ""
		switch {
		case c.Coverage == topicplan.Coming && c.Why != "" && c.Name != config.SchemasTopic:
			f.add(Error, codeNotMirrored, c.Name, "correct that, and the link mirrors the topic at its next look. Or exclude it in --auto-mirror", "%s", text)
			continue
		case !c.Coverage.Gap(), unhindered && here.IsNew != nil && here.IsNew(c.Name):
			continue
		case c.Name == config.SchemasTopic:
			f.advise(Error, "SCHEMAS_NOT_MIRRORED", c.Name, fix, "%s",
				strings.TrimSpace("A schema registry would start empty, and give the IDs in your records to other schemas. "+c.Why))
			continue
		case c.Coverage == topicplan.NameTaken:
			f.nameTaken(here, c.Name)
			continue
		case here.Mirrors[c.Name].OtherLink:
			text = fmt.Sprintf("The topic is only mirrored as '%s', by another link.", here.Mirrors[c.Name].Topic)
		}
		f.advise(Error, codeNotMirrored, c.Name, fix, "%s", text)
		if here.Manual {
			f.forAll(here.update("--auto-mirror", all))
		} else {
			f.forAll(shellword.Command("hawser link task list", here.Link))
		}
	}
}

// nameTaken does not advise deleting a topic that another link mirrors, or that the link was never meant to replace.
func (f *findings) nameTaken(here Here, topic string) {
	const withPrefix = "exclude it in --auto-mirror, and mirror it over a link that has --config cluster.link.prefix=PREFIX"
	switch {
	case here.MirroredBy != nil && here.MirroredBy(here.Prefix+topic) != "":
		f.add(Error, codeNotMirrored, topic, withPrefix, "Link %q mirrors another topic under its name. To have both, use a link with a prefix.",
			here.MirroredBy(here.Prefix+topic))
	case here.Purpose.Name == api.PurposeSharing:
		f.add(Error, codeNotMirrored, topic, withPrefix, "Another topic has its name on this cluster. To have both, use a link with a prefix.")
	default:
		f.add(Error, codeNotMirrored, topic, "if nobody uses the topic of this cluster, delete it. If both topics are in use, acknowledge this",
			"Another topic has its name on this cluster. Applications that come from the source would find that one.")
	}
}

// differences leaves out overrides, which somebody has meant.
func (f *findings) differences(here Here, d promoteplan.Differences) {
	named := map[string]bool{}
	for _, gap := range d.Unsynced {
		if !named[gap.Group] && !here.SyncsGroup(gap.Group) { // the filters may have changed since
			f.advise(Error, "GROUP_NOT_SYNCED", gap.Group, typed(here.update("--sync-groups", "*")),
				"The group reads topic '%s', but its offsets are not synced. It would start at auto.offset.reset.", gap.Topic)
		}
		named[gap.Group] = true
	}
	configs := map[string][]string{}
	for _, c := range d.Configs {
		if !c.Override {
			configs[c.Topic] = append(configs[c.Topic], c.String())
		}
	}
	for topic, texts := range configs {
		f.advise(Warning, "TOPIC_CONFIG_DIFFERS", topic, here.set("topic.config.sync.include", "*"),
			"The link does not sync all configs of the topic: %s.", brief.List(texts, 3))
	}
	severity := Warning
	if here.Protecting {
		severity = Error
	}
	for _, topic := range d.Incomplete {
		f.add(severity, "TABLE_INCOMPLETE", topic, "delete the mirror topic, and mirror it again with mirror.start.offset.spec=earliest",
			"The compacted topic begins later than its source, so it lacks the keys that were not written since.")
	}
}

func (f *findings) readers(here Here, r Readers) {
	f.differences(here, r.Differences)
	f.notCopied(here, r.NotCopied)
	f.targetGroups(here, r)
	for group, what := range gapsByGroup(r.Unread) {
		f.add(Error, "UNREAD_NOT_MIRRORED", group, "let the group catch up on the source, or mirror the topic again from an earlier offset",
			"The group has not read records from before the start of the mirror topic. It would skip %s.", what)
	}
	for group, what := range gapsByGroup(r.Ahead) {
		f.add(Warning, "GROUP_AHEAD", group, "nothing, if the group has moved to this cluster. If that was a test: "+shellword.Command("hawser group delete", group),
			"The group has read further on this cluster than on the source. Consumers that come from there would skip %s.", what)
	}
	left := map[string][]string{}
	for _, s := range here.Stopped {
		for _, group := range r.Left[s.Topic].Running {
			left[group] = append(left[group], s.Topic)
		}
	}
	on, where := "this cluster", "here"
	if here.Target != nil {
		on, where = "the target", "on the target"
	}
	for group, topics := range left {
		slices.Sort(topics)
		f.add(Warning, "READERS_LEFT_BEHIND", group, "restart its consumers on "+on,
			"The group still runs on the source, but the new records of %s are only %s.", brief.Quoted(topics), where)
	}
}

func gapsByGroup(gaps []offsetplan.GroupGap) map[string]string {
	const shown = 3
	parts := map[string][]string{}
	for _, gap := range gaps {
		parts[gap.Group] = append(parts[gap.Group], fmt.Sprintf("%d offsets of '%s'", gap.Offsets, gap.Topic))
	}
	texts := map[string]string{}
	for group, list := range parts {
		texts[group] = brief.List(list, shown)
	}
	return texts
}

// movedACLs finds grants that the sync no longer copies. With a prefix, their names here are other ones.
func (f *findings) movedACLs(here Here, there There) {
	missing := map[string]int{}
	for _, a := range there.ACLs {
		if here.Prefix == "" && !a.Denies() && !here.ACLs[a] && here.SyncsACL(a) && there.Readers.Moved.Owns(a) {
			missing[a.Principal]++
		}
	}
	for principal, n := range missing {
		f.add(Warning, "MOVED_ACLS_DIFFER", principal, "create them on this cluster with hawser acl create, or delete them on the source",
			"%d of its ACLs on the source are missing on this cluster. They are not synced, because their topics or groups have moved.", n)
	}
}
