package event

import (
	"fmt"
	"log/slog"
)

// RecordsStranded means that the source of a STOPPED topic has records that this cluster lacks.
type RecordsStranded struct {
	Link, Topic string
	Records     int64
}

func (e RecordsStranded) String() string {
	return fmt.Sprintf("The source of topic %s on link %s has up to %d records that were not mirrored. Check that no producer still writes there.",
		e.Topic, e.Link, e.Records)
}

// Line implements Event.
func (e RecordsStranded) Line() Line {
	return line("records_stranded", slog.LevelWarn).of(e.Link, e.Topic).with(slog.Int64("records", e.Records))
}
