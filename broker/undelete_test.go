package broker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
)

// onDisk starts a broker without a bucket.
func (s *cloud) onDisk(dir string, settings map[string]string) *broker.Broker {
	s.t.Helper()
	b, err := broker.Start(s.t.Context(), broker.Config{Dir: dir, Kafka: "127.0.0.1:0", HTTP: "127.0.0.1:0", NodeID: 1, Settings: settings})
	s.ok(err)
	s.t.Cleanup(func() { stop(s.t, b) })
	return b
}

func (s *cloud) isOpen(b *broker.Broker, topic string) {
	s.t.Helper()
	admin := kadm.NewClient(client(s.t, b))
	eventually.Within(s.t, time.Minute, topic+" is open", func() (bool, any) {
		ends, err := admin.ListEndOffsets(within(s.t), topic)
		return err == nil && ends.Error() == nil, ends
	})
}

func TestADeletedTopicReturnsUntilItsTimeIsOver(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"disk", "cluster"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			s, dir := newCloud(t), t.TempDir()
			s.more["log.retention.check.interval.ms"] = "50"
			start := func(id int32) *broker.Broker { return s.start(id) }
			if mode == "disk" {
				s.more["hawser.topic.undelete.ms"] = "3600000"
				start = func(int32) *broker.Broker { return s.onDisk(dir, s.more) }
			}
			b := start(1)
			s.says(b, 0, "", "topic", "create", "t", "--partitions", "1", "--config", "retention.ms=123456789")
			s.write(b, "t", "old")
			open := client(t, b, kgo.TransactionalID("open"))
			s.ok(open.BeginTransaction())
			s.ok(open.ProduceSync(within(t), &kgo.Record{Topic: "t", Value: []byte("open")}).FirstErr())
			s.says(b, 0, "", "topic", "delete", "t")
			s.ok(open.EndTransaction(within(t), kgo.TryAbort))
			create(t, client(t, b), "t", 1)
			s.write(b, "t", "new")

			if mode == "cluster" { // the files must leave the broker with it
				next := start(2)
				eventually.True(t, "the brokers know each other", func() bool { return len(b.Members()) == 2 && len(b.Members()[1].Listeners) > 0 })
				stop(t, b)
				b = next
				eventually.Within(t, time.Minute, "broker 1 is removed", func() (bool, string) {
					code, out := s.run(b, "broker", "remove", "1")
					return code == 0, out
				})
			} else {
				stop(t, b)
				b = start(1)
			}
			s.says(b, 0, "Kept Until", "topic", "list", "--deleted")
			s.says(b, 1, "choose another name with --as", "topic", "undelete", "t")
			s.says(b, 1, "topic list --deleted", "topic", "undelete", "other")
			s.says(b, 0, "Undeleted", "topic", "undelete", "t", "--as", "back", "--dry-run")
			s.says(b, 0, "Undeleted", "topic", "undelete", "t", "--as", "back")
			s.isOpen(b, "back")
			s.write(b, "back", "later")
			s.says(b, 0, "123456789", "topic", "configuration", "list", "back")
			var got []string
			c, ctx := client(t, b, kgo.ConsumeTopics("back"), kgo.FetchIsolationLevel(kgo.ReadCommitted())), within(t)
			for len(got) < 2 && ctx.Err() == nil {
				c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
			}
			if fmt.Sprint(got) != "[old later]" {
				t.Errorf("the topic has %v", got)
			}

			s.says(b, 0, "", "topic", "delete", "t")
			s.says(b, 0, "Undeleted", "topic", "undelete", "t")
			s.isOpen(b, "t")
			s.holds(b, "t", "new")

			id := b.Image().TopicIDs["t"]
			s.says(b, 0, "", "topic", "delete", "t")
			none := "0"
			_, err := kadm.NewClient(client(t, b)).AlterBrokerConfigs(within(t), []kadm.AlterConfig{{Name: "hawser.topic.undelete.ms", Value: &none}})
			s.ok(err)
			eventually.True(t, "the files are removed", func() bool { return !strings.Contains(fmt.Sprint(b.Directories()), id.String()) })
			s.says(b, 1, "No such deleted topic", "topic", "undelete", "t")
		})
	}
}

func TestAnUndeletedMirrorTopicContinues(t *testing.T) {
	t.Parallel()
	s := newCloud(t)
	source, b := s.onDisk(t.TempDir(), nil), s.start(1)
	create(t, client(t, source), "t", 1)
	s.write(source, "t", "before")
	s.says(b, 0, "", "link", "create", "l", "--source-bootstrap-server", source.KafkaAddress())
	s.says(b, 0, "", "mirror", "create", "t", "--link", "l", "--wait")
	s.holds(b, "t", "before")
	s.says(b, 0, "", "topic", "delete", "t", "--force")
	s.write(source, "t", "after")
	s.says(b, 1, "only return under its own name", "topic", "undelete", "t", "--as", "other")
	s.says(b, 0, "Undeleted", "topic", "undelete", "t")
	s.isOpen(b, "t")
	s.holds(b, "t", "before", "after")
	s.says(b, 0, "STOPPED", "mirror", "failover", "t", "--link", "l", "--wait")
	s.write(b, "t", "own")
}
