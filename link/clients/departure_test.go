package clients

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

type threads struct {
	local.Streams
	left int
}

func (s *threads) Dismiss(kafka.TopicID) int { return s.left }

func TestClientsAreReadyBeforeTheyAreRedirected(t *testing.T) {
	b, members, asked := newBed(t, map[string]string{settings.KeyRedirect: "clients"}), &threads{left: 1}, 0
	now, answer := time.Now(), errors.New("denied")
	b.broker.Streams, b.broker.Now = members, func() time.Time { return now }
	d := Decider{Broker: b.broker, Courses: b.courses(), Link: b.link, FindTransaction: func(context.Context, string) error {
		asked++
		return answer
	}}
	step := func(state mirror.State, want apps.Side, wantAsked int) {
		t.Helper()
		b.enter(state)
		_, err := d.decide(t.Context())
		if got := apps.Side(b.broker.Metadata.Image().Links[b.link].Clients); got != want || asked != wantAsked || err != nil {
			t.Fatalf("clients go to %q after %d requests for a coordinator, want %q after %d: %v", got, asked, want, wantAsked, err)
		}
	}
	step(mirror.Active, apps.SideSource, 0)
	step(mirror.Stopped, apps.SideHere, 0) // a failover waits for nobody
	step(mirror.Active, apps.SideHere, 0)
	members.left = 0
	step(mirror.Active, apps.SideSource, 0)

	members.left = 1
	b.store(meta.PutTopic(&meta.Topic{ID: kafka.NewTopicID(), Name: kafka.TransactionStateTopic, Partitions: 1}))
	step(mirror.Stopped, apps.SideHere, 0)
	step(mirror.Active, apps.SideHere, 1)
	step(mirror.Active, apps.SideHere, 1)
	now = now.Add(dismissMax + time.Second) // the thread is dead
	step(mirror.Active, apps.SideSource, 1)

	members.left, answer = 0, context.DeadlineExceeded
	step(mirror.Stopped, apps.SideHere, 1)
	step(mirror.Active, apps.SideHere, 2)
	answer = nil
	step(mirror.Active, apps.SideSource, 3)
}
