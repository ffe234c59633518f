package event

import (
	"fmt"
	"log/slog"
	"time"
)

// DeletionWaits means that a mirror topic keeps records which its source deletes before their time.
type DeletionWaits struct {
	Link, Topic string
	Records     int64 // that the source has deleted so far
	Until       time.Time
}

func (e DeletionWaits) String() string {
	return fmt.Sprintf("The source deletes records of %s before their time, %d so far. The mirror topic keeps them until %s.", e.Topic, e.Records,
		e.Until.UTC().Format(time.RFC3339))
}

func (e DeletionWaits) Line() Line {
	return line("deletion_waits", slog.LevelWarn).of(e.Link, e.Topic).with(slog.Int64("records", e.Records), slog.Time("until", e.Until))
}

// DeletionFollowed means that this cluster gives up records which the source no longer has.
type DeletionFollowed struct {
	Link, Topic string
	Records     int64
}

func (e DeletionFollowed) String() string {
	return fmt.Sprintf("Mirror topic %s repeats the deletions of its source, and gives up %d records.", e.Topic, e.Records)
}

func (e DeletionFollowed) Line() Line {
	return line("deletion_followed", slog.LevelWarn).of(e.Link, e.Topic).with(slog.Int64("records", e.Records))
}

// TopicSetAside means that a mirror topic has become a quarantine topic, because its source no longer has its records.
type TopicSetAside struct{ Link, Topic, Quarantine, Cause string }

func (e TopicSetAside) String() string {
	return fmt.Sprintf("The source no longer has topic %s as it was mirrored. This cluster keeps it as %s.", e.Topic, e.Quarantine)
}

func (e TopicSetAside) Line() Line {
	return line("topic_set_aside", slog.LevelWarn).of(e.Link, e.Topic).with(slog.String("quarantine", e.Quarantine), slog.String("cause", e.Cause))
}
