package promoteplan

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/rest/api"
)

// This file words what a move leaves behind, for its status, its check, its promotions and its deletion. Each command acts on the target.

// The codes that users acknowledge. The subject of the first two is a topic, and that of the others TOPIC/GROUP.
const (
	RecordsStranded     = "RECORDS_STRANDED"
	RecordsMayBeMissing = "RECORDS_MAY_BE_MISSING"
	OffsetsStranded     = "OFFSETS_STRANDED"
	OffsetsLost         = "OFFSETS_LOST"
)

// commandsShown is how many partitions of a group get their command.
const commandsShown = 8

// Outside counts the records that the source of a moved topic has in partitions which were never mirrored.
type Outside struct {
	Records   int64
	Recreated bool
	// Unknown says why the source may have more records than were counted, in any partition.
	Unknown string
	// Uncounted says that no look at the source can tell, because the end of the copy is unknown.
	Uncounted bool
}

// MovingTopic is a topic of a move. Address has the bootstrap servers of its target.
type MovingTopic struct{ Link, Name, Address string }

// Remark is about one group on a topic. Fix has no full stop.
type Remark struct{ Subject, Text, Fix string }

// String returns whole sentences.
func (r Remark) String() string { return r.Text + " " + r.Fix + "." }

func (t MovingTopic) acknowledge(code, subject string) string {
	return "'" + shellword.Command("hawser link check", t.Link, "--acknowledge", api.Acknowledgement(code, subject)) + "'"
}

// Outside returns a text for each part of o that is not empty.
func (t MovingTopic) Outside(o Outside) (texts []string) {
	if o.Records > 0 {
		where := "in partitions that it has got"
		if o.Recreated {
			where = "because it was created again there"
		}
		texts = append(texts, fmt.Sprintf("Only the source has up to %s of topic '%s', %s after its move. No repair delivers them. Move their "+
			"producers, and copy the records that you need. Then run %s.", records(o.Records), t.Name, where, t.acknowledge(RecordsStranded, t.Name)))
	}
	if o.Unknown != "" {
		texts = append(texts, fmt.Sprintf("It is unknown whether the source has more records of the moved topic '%s': %s. To give such records up, run %s.",
			t.Name, strings.TrimSuffix(o.Unknown, "."), t.acknowledge(RecordsStranded, t.Name)))
	}
	if o.Uncounted {
		texts = append(texts, fmt.Sprintf("It is unknown whether the target has got all records of the moved topic '%s', because retention has "+
			"removed those that show where the copy ended. First run any repair. Then look on the source for other records from after the "+
			"promotion, copy those that you need, and run %s.", t.Name, t.acknowledge(RecordsStranded, t.Name)))
	}
	return texts
}

func records(n int64) string {
	if n == 1 {
		return "1 record"
	}
	return strconv.FormatInt(n, 10) + " records"
}

// Stranded is for records that a repair can deliver.
func (t MovingTopic) Stranded(n int64) string {
	return fmt.Sprintf("Only the source has up to %s of %s. '%s' delivers them, and %s gives them up.", records(n), t.Name,
		shellword.Command("hawser link repair", t.Link), t.acknowledge(RecordsStranded, t.Name))
}

// Uncompared is for a topic whose groups could not be read.
func (t MovingTopic) Uncompared(why string) string {
	return fmt.Sprintf("It is unknown whether groups have committed on the source since topic '%s' has moved: %s. To give such offsets up, run '%s'.",
		t.Name, strings.TrimSuffix(why, "."), shellword.Command("hawser link check", t.Link, "--acknowledge", OffsetsStranded))
}

// Late words TargetGroups.Late.
func (t MovingTopic) Late(g offsetplan.TargetGroups) []Remark {
	return t.each(g.Late, "Group '%s' has committed on the source since topic '%s' has moved. On the target, it would repeat or skip records.",
		func(list []offsetplan.GroupOffset) string {
			return "Stop the group, and " + t.catchUp(list) + ". To leave it as it is, run " + t.acknowledge(OffsetsStranded, t.subject(list[0].Group))
		})
}

// catchUp says how the target gets the late commits of a group. A repair lowers no offset, so the others need Kafka's tool.
func (t MovingTopic) catchUp(list []offsetplan.GroupOffset) string {
	others := slices.DeleteFunc(slices.Clone(list), func(o offsetplan.GroupOffset) bool { return o.Raises })
	repair := "run '" + shellword.Command("hawser link repair", t.Link) + "'"
	switch len(others) {
	case 0:
		return repair
	case len(list):
		return t.reset(others)
	}
	return repair + ". Then " + t.reset(others)
}

// Own words TargetGroups.Own and Outlived.
func (t MovingTopic) Own(g offsetplan.TargetGroups) []Remark {
	own := t.each(g.Own, "Group '%s' has been used on the target, so it does not continue topic '%s' where it is on the source.",
		func(list []offsetplan.GroupOffset) string { return "If that was only a test, " + t.reset(list) })
	return append(own, t.each(g.Outlived, "Group '%s' has been used on the target, and keeps offsets of topic '%s' that the source no longer has.",
		func(list []offsetplan.GroupOffset) string {
			return "If that was only a test, and the group is to start again, run " + t.deletion(list)
		})...)
}

// Stale words TargetGroups.Stale.
func (t MovingTopic) Stale(g offsetplan.TargetGroups) []Remark {
	return t.each(g.Stale, "The source no longer has offsets of group '%s' for topic '%s', and the target keeps them.",
		func(list []offsetplan.GroupOffset) string {
			return "If the group was deleted in order to start again, run " + t.deletion(list)
		})
}

func (t MovingTopic) deletion(list []offsetplan.GroupOffset) string {
	topic := t.Name
	if !list[0].Share { // the tool for those takes no partitions
		var partitions []string
		for _, o := range list {
			partitions = append(partitions, fmt.Sprint(o.Partition))
		}
		topic += ":" + strings.Join(partitions, ",")
	}
	return t.command(list[0], topic, "--delete-offsets")
}

// Lost words TargetGroups.Lost and Dated.
func (t MovingTopic) Lost(g offsetplan.TargetGroups) (list []Remark) {
	for _, group := range g.Lost {
		list = append(list, Remark{t.subject(group),
			fmt.Sprintf("Group '%s' had moved, and its position in the new copy of topic '%s' is unknown.", group, t.Name),
			"Set its offsets on the target, as with --reset-offsets --to-datetime of Kafka's tools. To leave it without any, run " +
				t.acknowledge(OffsetsLost, t.subject(group))})
	}
	for _, group := range g.Dated {
		list = append(list, Remark{t.subject(group),
			fmt.Sprintf("The offsets of group '%s' may be old, because topic '%s' was deleted on the target while hawser was away.", group, t.Name),
			"If the group has read on meanwhile, set its offsets on the target, or it repeats records. Otherwise, run " +
				t.acknowledge(OffsetsLost, t.subject(group))})
	}
	return list
}

func (t MovingTopic) subject(group string) string { return t.Name + "/" + group }

func (t MovingTopic) each(offsets []offsetplan.GroupOffset, format string, fix func([]offsetplan.GroupOffset) string) (list []Remark) {
	byGroup := map[string][]offsetplan.GroupOffset{}
	for _, o := range offsets {
		byGroup[o.Group] = append(byGroup[o.Group], o)
	}
	for _, group := range offsetplan.GroupsOf(offsets) {
		list = append(list, Remark{t.subject(group), fmt.Sprintf(format, group, t.Name), fix(byGroup[group])})
	}
	return list
}

func (t MovingTopic) reset(list []offsetplan.GroupOffset) string {
	var commands []string
	for _, o := range list {
		if o.Offset == kafka.NoOffset || o.Share { // the tool for share groups takes no offset
			return "set its offsets on the target with " + toolOf(o) + " --reset-offsets"
		}
		commands = append(commands, t.command(o, fmt.Sprint(t.Name, ":", o.Partition), fmt.Sprint("--reset-offsets --to-offset ", o.Offset, " --execute")))
	}
	return "run " + brief.List(commands, commandsShown)
}

func (t MovingTopic) command(o offsetplan.GroupOffset, topic, action string) string {
	server, _, _ := strings.Cut(t.Address, ",") // a list would need quotes
	return fmt.Sprintf("'%s --bootstrap-server %s --group %s --topic %s %s'", toolOf(o), shellword.Quote(server), shellword.Quote(o.Group), topic, action)
}

func toolOf(o offsetplan.GroupOffset) string {
	if o.Share {
		return "kafka-share-groups.sh"
	}
	return "kafka-consumer-groups.sh"
}
