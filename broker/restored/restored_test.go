package restored

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/clients/forward"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/switchover/failover"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func kinds(items []api.RestoreItem) string {
	var list []string
	for _, item := range items {
		list = append(list, item.Kind)
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

var linkID, topicID = kafka.NewTopicID(), kafka.NewTopicID()

// started returns a restored cluster with the link l, its topic t in a state, and more records.
func started(t *testing.T, configs map[string]string, state mirror.State, more ...meta.Change) Cluster {
	m, err := meta.NewMemory()
	must(t, err)
	for _, change := range append([]meta.Change{meta.PutRestore(&meta.Restore{AtMs: time.Now().UnixMilli()}),
		meta.PutLink(&meta.Link{ID: linkID, Name: "l", Configs: configs, Clients: string(apps.SideSource)}),
		meta.PutTopic(&meta.Topic{ID: topicID, Name: "t"}),
		meta.PutMirror(&meta.Mirror{Topic: topicID, Link: linkID, State: state.String(), RoleChange: &meta.RoleChange{}})}, more...) {
		must(t, m.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{change}, nil }))
	}
	c := Cluster{Metadata: m, Now: time.Now, Defaults: func() map[string]string { return nil }}
	must(t, c.Start(t.Context()))
	return c
}

func TestOnlyLinksThatActBeyondTheClusterWait(t *testing.T) {
	for _, one := range []struct {
		key, value string
		state      mirror.State
		kind       string
		refuses    bool
	}{
		{"bootstrap.servers", "a:1", mirror.Stopped, "", false},
		{"bootstrap.servers", "a:1", mirror.PendingSynchronize, api.WaitsRoleChange, false},
		{"bootstrap.servers", "a:1", mirror.PendingStopped, api.WaitsRoleChange, false},
		{"produce.forward.enable", "true", mirror.Stopped, api.WaitsForwarding + " " + api.WaitsForwarding, true},
		{"link.mode", "BIDIRECTIONAL", mirror.Stopped, api.WaitsConnections, false},
		{"produce.forward.enable", "true", mirror.Active, api.WaitsForwarding, true},
		{"client.redirect.listeners", "A", mirror.Stopped, api.WaitsClients, true},
		{"schema.sync.enable", "true", mirror.Stopped, api.WaitsSchemas, false},
	} {
		c := started(t, map[string]string{one.key: one.value}, one.state)
		img := c.Metadata.Image()
		if got := kinds(Waiting(img)); got != strings.TrimSpace("BACKUPS "+one.kind) || img.Restore.Waits(linkID) != (one.kind != "") {
			t.Errorf("%+v: %s waits", one, got)
		}
		courses := clients.Courses{Broker: &local.Broker{Now: time.Now}}
		courses.Follow(img)
		if forward.WayOf(img, topicID) == apps.WriteSource || courses.Of("A", "", "", clients.Course{}).Away || (RefuseWrite(img, topicID) != nil) != one.refuses {
			t.Errorf("%+v: a client is sent on, or gets %v", one, RefuseWrite(img, topicID))
		}
		_, err := c.Confirm(t.Context(), api.ConfirmRestoreRequest{LinkName: "l"})
		must(t, err)
		if img := c.Metadata.Image(); kinds(Waiting(img)) != api.WaitsBackups || RefuseWrite(img, topicID) != nil {
			t.Errorf("%+v: after the link's confirmation, %v waits", one, Waiting(img))
		}
	}
}

func TestDiscardLeavesNothingToDoOnTheOtherCluster(t *testing.T) {
	push := &meta.Push{Link: linkID, Topic: topicID, Failback: true, Stage: string(pushplan.Copying)}
	records := []meta.Change{meta.PutPush(push)}
	for n := range 130 { // more than one transaction
		records = append(records, meta.PutFence(&meta.Fence{Link: linkID, Name: fmt.Sprint(n)}))
	}
	c := started(t, nil, mirror.Stopped, records...)
	done, err := c.Confirm(t.Context(), api.ConfirmRestoreRequest{Discard: true})
	must(t, err)
	if img := c.Metadata.Image(); kinds(done.Discarded) != "FAILBACK FENCE" || len(img.Fences) > 0 || changesTarget(img.Pushes[push.ID()]) {
		t.Errorf("discarded %s, and left %d fences and %+v", kinds(done.Discarded), len(img.Fences), img.Pushes[push.ID()])
	}
	c.Now = func() time.Time { return time.Now().Add(keepFirst) }
	must(t, c.Start(t.Context()))
	if r := c.Metadata.Image().Restore; r != nil {
		t.Errorf("the record stays: %+v", r)
	}
}

func TestEachCauseOfDeletionIsListed(t *testing.T) {
	img := started(t, nil, mirror.Stopped).Metadata.Image()
	for want, defaults := range map[string]map[string]string{
		"":                             {"retention.ms": "-1"},
		"COMPACTION":                   {"cleanup.policy": "compact"},
		"RETENTION_MS_ALL":             {"retention.ms": "3600000"},
		"RETENTION_BYTES RETENTION_MS": {"retention.bytes": "1"},
	} {
		if got := kinds(Expiring(img, defaults, time.Now())); got != want {
			t.Errorf("%v: %q, want %q", defaults, got, want)
		}
	}
}

// noting keeps what a promotion waits for.
type noting struct {
	failover.PromoteLink
	problems []mirror.Problem
}

func (n *noting) Note(_ kafka.TopicID, problems []mirror.Problem) { n.problems = problems }

func TestARestoredPromotionWaitsForTheConfirmation(t *testing.T) {
	c, noted := started(t, map[string]string{"produce.forward.enable": "true"}, mirror.PendingStopped), new(noting)
	promotions := failover.Promotions{Broker: &local.Broker{Metadata: c.Metadata.(local.Metadata)}, Link: noted}
	if list := promotions.Confirmed(linkID); len(list) > 0 || len(noted.problems) != 1 {
		t.Errorf("%d promotions continue, and the topic shows %v", len(list), noted.problems)
	}
	_, err := c.Confirm(t.Context(), api.ConfirmRestoreRequest{})
	must(t, err)
	if len(promotions.Confirmed(linkID)) != 1 {
		t.Error("the promotion still waits after the confirmation")
	}
}
