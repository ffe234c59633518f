package event

import (
	"fmt"
	"log/slog"
)

// ClientsMoved means that a link sends clients to another cluster than before. To is SOURCE or HERE.
type ClientsMoved struct{ Link, To string }

func (e ClientsMoved) String() string {
	if e.To == "HERE" {
		return fmt.Sprintf("Link %s sends clients to this cluster.", e.Link)
	}
	return fmt.Sprintf("Link %s sends clients to its source.", e.Link)
}

func (e ClientsMoved) Line() Line {
	return line("clients_moved", slog.LevelInfo).of(e.Link, "").with(slog.String("to", e.To))
}

// WritesHeld means that a promotion holds the writes that some topics would forward.
type WritesHeld struct {
	Link   string
	Topics int
}

func (e WritesHeld) String() string {
	return fmt.Sprintf("Link %s holds the writes to %d topics for their promotion.", e.Link, e.Topics)
}

func (e WritesHeld) Line() Line {
	return line("writes_held", slog.LevelInfo).of(e.Link, "").with(slog.Int("topics", e.Topics))
}
