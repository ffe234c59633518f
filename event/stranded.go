package event

import (
	"fmt"
	"log/slog"

	"github.com/hawserio/hawser/kafka"
)

// RecordsStranded means that the source of a STOPPED topic has records that this cluster lacks.
type RecordsStranded struct {
	Link, Topic string
	Records     int64
}

func (e RecordsStranded) String() string {
	return fmt.Sprintf("The source of topic %s on link %s has up to %d records that were not mirrored. Check that no producer still writes there. "+
		"A repair of the link appends them to the live topic.",
		e.Topic, e.Link, e.Records)
}

// Line implements Event.
func (e RecordsStranded) Line() Line {
	return line("records_stranded", slog.LevelWarn).of(e.Link, e.Topic).with(slog.Int64("records", e.Records))
}

// TopicRepaired means that a repair has written records to a live topic, or has held some back.
type TopicRepaired struct {
	Link, Topic   string
	Written, Held int64
	OnSource      bool // the live topic is there
}

func (e TopicRepaired) String() string {
	return fmt.Sprintf("A repair has written %d records to topic %s, and has held back %d.", e.Written, e.Topic, e.Held)
}

// Line implements Event.
func (e TopicRepaired) Line() Line {
	return line("topic_repaired", slog.LevelInfo).of(e.Link, e.Topic).
		with(slog.Int64("written", e.Written), slog.Int64("held", e.Held), slog.Bool("on_source", e.OnSource))
}

// OffsetsSkipped means that a repair could not move a group back to where the source has lost the end of a log.
type OffsetsSkipped struct {
	Link, Topic, Group string
	Partition          int32
	From, To           kafka.Offset // To is exclusive
}

func (e OffsetsSkipped) String() string {
	return fmt.Sprintf("Group %s may have skipped the offsets %d to %d of partition %d of topic %s, which the source has used twice.",
		e.Group, e.From, e.To-1, e.Partition, e.Topic)
}

// Line implements Event.
func (e OffsetsSkipped) Line() Line {
	return line("offsets_skipped", slog.LevelWarn).of(e.Link, e.Topic).
		with(slog.String("group", e.Group), slog.Int("partition", int(e.Partition)), slog.Int64("from", int64(e.From)), slog.Int64("to", int64(e.To)))
}
