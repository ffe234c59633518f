//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
)

// An agent without --allow-writes is enough until the failback. startAgent fails the test if an agent refuses a request.
func TestAgent_ShareGroupsStreamsGroupsAndTheirConfigs(t *testing.T) {
	t.Parallel()
	k := NewestKafka(t)
	q := newQueue(t, "agent-kinds", k.Bootstrap())
	h, app := q.h, q.name+"-app"
	stream := func(client *kgo.Client) {
		eventually.Within(t, pushPatience, "the streams group commits", func() (bool, error) {
			s, err := joinStreamsGroup(t.Context(), client, app, "member", q.name)
			if err == nil {
				err = errors.Join(s.commit(t.Context(), client, q.name, 0, int64(q.next)), s.beat(t.Context(), -1))
			}
			return err == nil, err
		})
	}
	configured := func(client *kgo.Client, limit string) {
		eventually.Within(t, pushPatience, "the share group has the limit "+limit, func() (bool, any) {
			got := groupConfigsOf(t, client, q.name)
			return maps.Equal(got, map[string]string{"share.delivery.count.limit": limit}), got
		})
	}
	configureGroup(t, q.source, q.name, "share.delivery.count.limit", "9")
	q.add(q.from, 5)
	q.work(q.from, 2)
	stream(q.source)

	start := func(more ...string) {
		startAgent(t, append(more, "--link", "east", "--source-bootstrap-server", q.from, "--destination-bootstrap-server", h.Kafka)...).logs(serving)
	}
	h.says(0, fmt.Sprintf("link create east --source-cluster %s --sync-groups %s* --config connection.mode=INBOUND,availability.check.ms=500,"+
		"consumer.offset.sync.ms=500", k.ID, q.name))
	start()
	h.linkIs("east", map[string]string{"link_state": "ACTIVE"})
	h.says(0, "mirror create --link east --wait "+q.name)
	q.synced(q.source, q.here)
	waitCommitted(t, q.here, app, q.name, 6)
	configured(q.here, "9")
	eventually.Within(t, pushPatience, "the standby has the streams group", func() (bool, string) {
		kind := groupKind(t, q.here, app)
		return strings.EqualFold(kind, "streams"), kind
	})
	h.waitSays("link check east --all", "The source was read at") // other tests decide whether it is ready

	h.says(0, "mirror failover --wait "+q.name)
	configureGroup(t, q.here, q.name, "share.delivery.count.limit", "7")
	q.add(h.Kafka, 3)
	q.gets(h.Kafka, []int{2, 6, 7, 8}, 2, 7)
	stream(q.here)
	_, err := kadm.NewClient(q.source).DeleteGroups(t.Context(), app)
	fatal(t, err)

	start("--allow-writes")
	failback := "mirror failback --no-lock " + q.name
	h.waitSays(failback+" --dry-run", "Create the streams groups '"+app+"'")
	h.says(0, failback+" --wait")
	configured(q.source, "7")
	q.gets(q.from, []int{2, 7})
	waitCommitted(t, q.source, app, q.name, 10)
	running := &streamsSession{broker: q.source.Broker(1), group: app, member: "member"}
	if err := running.beat(t.Context(), 5); !errors.Is(err, kerr.UnknownMemberID) {
		t.Errorf("a running member gets %v", err)
	}
	q.synced(q.source, q.here)
}
