package event

import (
	"fmt"
	"log/slog"

	"github.com/hawserio/hawser/internal/brief"
)

// FenceLifted is the state of a fence that no longer exists.
const FenceLifted = "LIFTED"

// FenceChanged means that the fences on some topics of a link's source have another state.
type FenceChanged struct {
	Link, State string
	Topics      []string // at least one
}

func (e FenceChanged) String() string {
	return fmt.Sprintf("The fence on source topic %s%s of link %s %s.", e.Topics[0], brief.More(len(e.Topics), 1), e.Link, now(fenceTexts, e.State))
}

// Line implements Event.
func (e FenceChanged) Line() Line {
	return line("fence_changed", slog.LevelInfo).of(e.Link, "").with(slog.String("state", e.State), slog.String("first", e.Topics[0]),
		slog.Int("topics", len(e.Topics)))
}
