package event

import (
	"fmt"
	"log/slog"
)

// PushStageChanged means that a push or a failback has begun, or has reached another stage. From is empty at the beginning.
type PushStageChanged struct {
	Link, Topic, From, To, Code, Text string
	Failback                          bool
	Cause                             string // a link/state/pushplan.Event
}

func (e PushStageChanged) String() string {
	kind := "Push"
	if e.Failback {
		kind = "Failback"
	}
	if e.From == "" {
		return fmt.Sprintf("%s of topic %s over link %s has begun.", kind, e.Topic, e.Link)
	}
	return fmt.Sprintf("%s of topic %s over link %s %s%s.", kind, e.Topic, e.Link, now(pushTexts, e.To), because(e.Text))
}

// Line implements Event.
func (e PushStageChanged) Line() Line {
	level := slog.LevelInfo
	if e.Code != "" {
		level = slog.LevelWarn
	}
	return line("push_stage_changed", level).of(e.Link, e.Topic).with(slog.Bool("failback", e.Failback), slog.String("from", e.From),
		slog.String("to", e.To), slog.String("cause", e.Cause), slog.String("code", e.Code))
}
