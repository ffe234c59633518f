package event

import (
	"cmp"
	"fmt"
	"log/slog"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
)

// LinkCreated means that a link was created.
type LinkCreated struct{ Link, ID, Mode, RemoteClusterID string }

func (e LinkCreated) String() string {
	if e.RemoteClusterID == "" {
		return fmt.Sprintf("Link %s was created. It has not connected to the other cluster yet.", e.Link)
	}
	return fmt.Sprintf("Link %s was created. The other cluster has the ID %s.", e.Link, e.RemoteClusterID)
}

func (e LinkCreated) Line() Line {
	return line("link_created", slog.LevelInfo).of(e.Link, "").
		with(slog.String("link_id", e.ID), slog.String("mode", e.Mode), slog.String("remote_cluster_id", e.RemoteClusterID))
}

// LinkDeleted means that a link was deleted.
type LinkDeleted struct {
	Link   string
	Forced bool // although it had active mirror topics
}

func (e LinkDeleted) String() string {
	if e.Forced {
		return fmt.Sprintf("Link %s was deleted by force. Its mirror topics are regular topics now.", e.Link)
	}
	return fmt.Sprintf("Link %s was deleted.", e.Link)
}

func (e LinkDeleted) Line() Line {
	return line("link_deleted", slog.LevelInfo).of(e.Link, "").with(slog.Bool("forced", e.Forced))
}

// LinkConfigsChanged has the names of the changed configs of a link, but not their values.
type LinkConfigsChanged struct {
	Link  string
	Names []string
}

func (e LinkConfigsChanged) String() string {
	return fmt.Sprintf("Configs of link %s were changed: %s.", e.Link, brief.List(e.Names, 3))
}

func (e LinkConfigsChanged) Line() Line {
	return line("link_configs_changed", slog.LevelInfo).of(e.Link, "").with(slog.String("configs", strings.Join(e.Names, ",")))
}

// LinkStateChanged means that the state of a link has changed. Code is a link_error, and "" or NO_ERROR if there is none.
type LinkStateChanged struct{ Link, From, To, Code, Text string }

func (e LinkStateChanged) String() string {
	return fmt.Sprintf("Link %s %s%s.", e.Link, now(linkTexts, e.To), because(e.Text))
}

func (e LinkStateChanged) Line() Line {
	level := slog.LevelInfo
	if e.Code != "" && e.Code != "NO_ERROR" {
		level = slog.LevelWarn
	}
	return line("link_state_changed", level).of(e.Link, "").with(slog.String("from", e.From), slog.String("to", e.To),
		slog.String("code", e.Code))
}

// TaskStateChanged means that the state of a link's task has changed.
type TaskStateChanged struct{ Link, Task, From, To, Code, Text string }

func (e TaskStateChanged) String() string {
	return fmt.Sprintf("%s of link %s %s%s.", cmp.Or(taskNames[e.Task], "Task "+e.Task), e.Link, now(taskTexts, e.To), because(e.Text))
}

func (e TaskStateChanged) Line() Line {
	level := slog.LevelInfo
	if e.Code != "" {
		level = slog.LevelWarn
	}
	return line("task_state_changed", level).of(e.Link, "").
		with(slog.String("task", e.Task), slog.String("from", e.From), slog.String("to", e.To), slog.String("code", e.Code))
}

// MirrorCreated means that a mirror topic was created.
type MirrorCreated struct {
	Link, Topic, SourceTopic string
	Partitions               int32
	Auto                     bool // by the task for automatic creation
}

func (e MirrorCreated) String() string {
	if e.Topic == e.SourceTopic {
		return fmt.Sprintf("Link %s has begun to mirror topic %s.", e.Link, e.Topic)
	}
	return fmt.Sprintf("Link %s has begun to mirror topic %s as %s.", e.Link, e.SourceTopic, e.Topic)
}

func (e MirrorCreated) Line() Line {
	return line("mirror_created", slog.LevelInfo).of(e.Link, e.Topic).
		with(slog.String("source_topic", e.SourceTopic), slog.Int64("partitions", int64(e.Partitions)), slog.Bool("auto", e.Auto))
}

// MirrorStateChanged means that the state of a mirror topic has changed.
type MirrorStateChanged struct {
	Link, Topic, From, To, Code, Text string
	// OfPair says that the standby of the link is another Kafka, so the topic never accepts writes on this cluster.
	OfPair bool
}

func (e MirrorStateChanged) String() string {
	text := now(mirrorTexts, e.To)
	if e.OfPair && e.To == "STOPPED" {
		text = "is no longer mirrored, and opens on the standby"
	}
	return fmt.Sprintf("Topic %s of link %s %s%s.", e.Topic, e.Link, text, because(e.Text))
}

func (e MirrorStateChanged) Line() Line {
	level := slog.LevelInfo
	if e.Code != "" {
		level = slog.LevelWarn
	}
	return line("mirror_state_changed", level).of(e.Link, e.Topic).with(slog.String("from", e.From), slog.String("to", e.To),
		slog.String("code", e.Code))
}

// MirrorFault means that a partition of a mirror topic cannot continue for now.
type MirrorFault struct {
	Link, Topic string
	Partition   int32
	Code, Text  string
}

func (e MirrorFault) String() string {
	return fmt.Sprintf("Link %s cannot mirror partition %d of topic %s%s.", e.Link, e.Partition, e.Topic, because(e.Text))
}

func (e MirrorFault) Line() Line {
	return line("mirror_fault", slog.LevelWarn).of(e.Link, e.Topic).in(e.Partition).with(slog.String("code", e.Code))
}

// MirrorHealed means that a partition of a mirror topic works again.
type MirrorHealed struct {
	Link, Topic string
	Partition   int32
}

func (e MirrorHealed) String() string {
	return fmt.Sprintf("Link %s mirrors partition %d of topic %s again.", e.Link, e.Partition, e.Topic)
}

func (e MirrorHealed) Line() Line {
	return line("mirror_healed", slog.LevelInfo).of(e.Link, e.Topic).in(e.Partition)
}

// MirrorTruncated means that records were removed from a mirror topic because its source no longer has them.
type MirrorTruncated struct {
	Link, Topic string
	Partition   int32
	Offset      kafka.Offset // the new end, exclusive
	Epoch       kafka.LeaderEpoch
	Records     int64 // the number of removed offsets
	Quarantine  string
}

func (e MirrorTruncated) String() string {
	kept := ""
	if e.Quarantine != "" {
		kept = " and kept in topic " + e.Quarantine
	}
	return fmt.Sprintf("Mirror %s-%d was truncated to offset %d. %d records were removed%s.", e.Topic, e.Partition, e.Offset, e.Records, kept)
}

func (e MirrorTruncated) Line() Line {
	return line("mirror_truncated", slog.LevelWarn).of(e.Link, e.Topic).in(e.Partition).at(e.Offset, e.Epoch).
		with(slog.Int64("records", e.Records), slog.String("quarantine", e.Quarantine))
}

// RecordsLost means that the source deleted records before they were copied.
type RecordsLost struct {
	Link, Topic string
	Partition   int32
	Offset      kafka.Offset // the first missing one
	Records     int64        // the number of skipped offsets
}

func (e RecordsLost) String() string {
	return fmt.Sprintf("Mirror %s-%d lost %d records: the next offset was %d, but the source log now starts at %d. The source deleted these records "+
		"before they were mirrored.",
		e.Topic, e.Partition, e.Records, e.Offset, e.Offset+kafka.Offset(e.Records))
}

func (e RecordsLost) Line() Line {
	return line("records_lost", slog.LevelWarn).of(e.Link, e.Topic).in(e.Partition).at(e.Offset,
		kafka.NoEpoch).with(slog.Int64("records", e.Records), slog.Int64("new_start", int64(e.Offset)+e.Records))
}

func because(text string) string {
	if text == "" {
		return ""
	}
	return ": " + strings.TrimSuffix(text, ".")
}
