package link

import (
	"context"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/carry"
)

var heardCall = leaders.Call[*runner, []kafka.TopicID, map[kafka.TopicID][]plan.GroupPosition]{Name: "groups.heard",
	Here: func(_ context.Context, r *runner, topics []kafka.TopicID) (map[kafka.TopicID][]plan.GroupPosition, error) {
		return r.tasks.Heard(topics), nil
	}}

// Heard implements push.Link. It asks the coordinator of the migration.
func (l pushingLink) Heard(ctx context.Context, topics []kafka.TopicID) (map[kafka.TopicID][]plan.GroupPosition, error) {
	ls := l.runner.ls
	move := stored.MoveOver(ls.env.Metadata.Image(), l.runner.id)
	if move == nil {
		return nil, nil
	}
	r := ls.runner(move.ID)
	node, here := ls.coordinator(move.ID)
	if r == nil || !here && node < 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, hearMax)
	defer cancel()
	found, err := heardCall.On(ctx, r, node, topics)
	switch {
	case err == nil:
		return found, nil
	case strings.Contains(err.Error(), "does not know "+heardCall.Name): // it says that only in words
		return nil, carry.ErrOldCoordinator
	}
	return nil, err
}
