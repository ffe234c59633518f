package aside

import (
	"context"
	"crypto/rand"
	"slices"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

func TestATopicWith100000GroupOffsetsFitsAnExternalEtcd(t *testing.T) {
	ctx := t.Context()
	m := metatest.Open(t, meta.Config{Dir: t.TempDir(), Endpoints: []string{metatest.StartEtcd(t, metatest.EtcdConfig{}).Endpoint}})
	update := func(changes ...meta.Change) error {
		return m.Update(ctx, func(*meta.Image) ([]meta.Change, error) { return changes, nil })
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	link := &meta.Link{ID: kafka.NewTopicID(), Name: "prod"}
	must(update(meta.PutLink(link)))
	described := func() stored.Aside {
		topic := &meta.Topic{ID: kafka.NewTopicID(), Name: "orders", Partitions: 1}
		rec := &meta.Mirror{Topic: topic.ID, Link: link.ID, SourceTopic: "orders", State: mirror.Active.String()}
		must(update(meta.PutTopic(topic), meta.PutMirror(rec)))
		whole := &meta.WholeTopic{Mirror: *rec}
		for n := range 100_000 {
			whole.Offsets = append(whole.Offsets, meta.GroupOffset{Group: rand.Text(), Offset: kafka.Offset(n)})
		}
		return stored.Aside{Topic: topic, Aside: meta.Aside{Link: link.ID, Name: "orders", Original: topic.ID, AtMs: 1, Cause: meta.CauseDeleted, Whole: whole}}
	}
	check := func(a stored.Aside) {
		t.Helper()
		for m.Image().DropUnusedOffsetPage() != nil {
			must(update(m.Image().DropUnusedOffsetPage()...))
		}
		if img := m.Image(); !slices.Equal(img.GroupOffsets(img.Topics[a.Topic.ID].Aside.Whole), a.Whole.Offsets) {
			t.Fatal("the topic has lost offsets")
		}
	}
	always := func(*meta.Image) bool { return true }
	b := &local.Broker{Metadata: m, Now: time.Now, OpenTopic: func(context.Context, kafka.TopicID) error { return nil }}
	first := described()
	must(Move(ctx, b, first, always))
	check(first)
	pages := len(m.Image().OffsetPages)

	successor := described()
	must(Return(ctx, b, first, &successor))
	check(first)
	check(successor)

	must(update(meta.DeleteTopic(successor.Topic.ID, m.Image().Topics[successor.Topic.ID].Name)))
	check(first)
	if left := len(m.Image().OffsetPages); left != pages {
		t.Errorf("%d pages are left after a deletion, want %d", left, pages)
	}
}
