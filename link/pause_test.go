package link

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/meta"
)

// A run over thousands of topics takes minutes.
func TestPauseEndsARunOfAutoCreate(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r, _ := newPair(t)
		names := strings.Split("abcdefghijklmnopqrst", "")
		for _, name := range append(names, "x.y") {
			r.source.topic(name, 1)
		}
		collides := &meta.Topic{ID: kafka.NewTopicID(), Name: "x_y", Partitions: 1} // its error shows the end of the run
		if err := r.meta.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{meta.PutTopic(collides)}, nil }); err != nil {
			t.Fatal(err)
		}
		begun := make(chan struct{}, 1)
		held, free := context.WithCancel(t.Context())
		defer free()
		r.source.change(func(s *rigSource) {
			s.asked = func(key protocol.Key) error {
				if key == protocol.Chain {
					wakeup.Send(begun)
					<-held.Done()
				}
				return nil
			}
		})
		r.link("l", settings.KeyAutoCreate, "true", settings.KeyTopicFilters, `{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
		r.eventually("the run has begun", func() bool { return len(begun) > 0 })
		r.set(settings.KeyPaused, "true")
		r.eventually("the link is paused", func() bool { return r.taskState(task.AutoCreateMirror) == task.StateLinkPaused })
		free()
		r.described("l", "the run has ended", func(i Info) bool {
			return slices.ContainsFunc(i.Tasks, func(one Task) bool { return one.Name == task.AutoCreateMirror && len(one.Errors) > 0 })
		})
		if n := len(r.meta.Image().Mirrors); n == len(names) {
			t.Errorf("the paused link has created all %d mirror topics", n)
		}
	})
}
