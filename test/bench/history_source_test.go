//go:build bench

package bench

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/aged"
)

// oldSource is a Kafka with generated logs.
type oldSource struct {
	*kafkaBroker
	topics []*oldTopic
}

type oldTopic struct {
	name       string
	partitions int32
	log        aged.Log
	aged.Size
}

func (s *oldSource) add(t *testing.T, partitions int32, log aged.Log) *oldTopic {
	topic := &oldTopic{name: fmt.Sprint("old", len(s.topics)), partitions: partitions, log: log}
	createTopic(t, s.client, topic.name, partitions, nil)
	s.topics = append(s.topics, topic)
	return topic
}

func (s *oldSource) events(t *testing.T, partitions int32, megabytes int, codec batch.Codec, each int) *oldTopic {
	return s.add(t, partitions, aged.Events{Bytes: shrunk(t, megabytes*1e6/int(partitions)), Codec: codec, Each: each}.Log())
}

// age restarts Kafka with the logs.
func (s *oldSource) age(t *testing.T) {
	err := s.Stop(syscall.SIGTERM, startWithin)
	for _, topic := range s.topics {
		if err == nil {
			topic.Size, err = topic.log.Store(filepath.Join(filepath.Dir(s.log), "data"), topic.name)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	s.process = startProcess(t, s.log, s.cmd.Path, s.cmd.Args[1:]...)
	for _, topic := range s.topics {
		topic.await(t, s.kafkaBroker, topic.Ends)
	}
}

// await returns the sum of the topic's ends on a Kafka, once that has reached a number.
func (o oldTopic) await(t *testing.T, k *kafkaBroker, least int64) (n int64) {
	eventuallyAsked(t, copyWithin, o.name+" has its offsets", func(ctx context.Context) (_ bool, _ string) {
		var err error
		n, err = landed(ctx, k.client, o.name, o.partitions)
		return err == nil && n >= least, fmt.Sprint(n, " of ", least, err)
	})
	return n
}

// measure returns the figures of a process while wait runs.
func (o oldTopic) measure(t *testing.T, target *kafkaBroker, pid int, wait func()) (f figures) {
	from := o.await(t, target, 0)
	began, cpu := time.Now(), cpuSeconds(t, pid)
	wait()
	took, cpu := time.Since(began), cpuSeconds(t, pid)-cpu
	bytes := float64(o.Bytes) * float64(o.await(t, target, 0)-from) / float64(o.Ends)
	f.add(copyRate, bytes/1e6/took.Seconds())
	f.add(copyCPU, cpu/(bytes/1e9))
	f.add(ownMemory, peakMB(t, pid))
	return f
}

// liftLimit ends the limit of startMove.
const liftLimit = "link update move --config link.max.bytes.per.second=-1"

// startMove returns when the copy has begun. Until then, a low limit keeps the mirror topic from running ahead.
func (s *oldSource) startMove(t *testing.T, program string, topic *oldTopic, target *kafkaBroker) *hawser {
	h := startIn(t, t.TempDir(), binaryOf(t, program), profilesOn)
	h.mustSay(t, moveCommand(s.kafkaBroker, target, topic.name)+" --config link.max.bytes.per.second=20000", "Created")
	h.awaitPushes(t, targetLink, 1, func(p api.Push) bool { return p.State == api.PushCopying })
	return h
}

// move measures from the source until hawser has compared the last record. during can be nil.
func (s *oldSource) move(t *testing.T, program string, topic *oldTopic, target *kafkaBroker, during func(copies bool)) figures {
	syncDisk(t)
	h := s.startMove(t, program, topic, target)
	defer dropCopies(t, h, target, topic)
	if during != nil {
		during(true)
		defer during(false)
	}
	defer h.profileAfter(t, 0, strings.ReplaceAll(t.Name(), "/", "-"))()
	return topic.measure(t, target, h.pid(), func() {
		h.mustSay(t, liftLimit, "")
		h.awaitPushes(t, targetLink, 1, func(p api.Push) bool { return comparedOffsets(p) == topic.Ends })
	})
}

// dropCopies lets the next run begin anew.
func dropCopies(t *testing.T, h *hawser, target *kafkaBroker, topics ...*oldTopic) {
	h.remove()
	for _, topic := range topics {
		deleteTopic(t, target.client, topic.name)
		locks := kadm.NewACLs().Topics(topic.name).Allow().AllowHosts().Deny().DenyHosts().Operations().ResourcePatternType(kadm.ACLPatternLiteral)
		if _, err := kadm.NewClient(target.client).DeleteACLs(t.Context(), locks); err != nil { // a missing authorizer is only in the results
			t.Error(err)
		}
	}
}

// mirrorMake lets MirrorMaker 2 warm up with at most half of a topic, and measures windows of the rest.
func (s *oldSource) mirrorMake(t *testing.T, topic *oldTopic, codec string, target *kafkaBroker) (runs []figures) {
	there := *topic
	there.name = topic.name + "." + topic.name
	createTopic(t, target.client, there.name, there.partitions, nil)
	defer deleteTopic(t, target.client, there.name)
	mm := startMirrorMaker(t, topic.name, s.kafkaBroker, target, topic.name, "20", "dst.producer.compression.type="+codec,
		"producer.override.compression.type="+codec)
	defer mm.kill()
	pass := func(limit time.Duration, share float64) {
		goal := there.await(t, target, 1) + int64(share*float64(there.Ends))
		for end := time.Now().Add(limit); time.Now().Before(end) && there.await(t, target, 0) < min(goal, there.Ends); {
			backoff.Sleep(t.Context(), 200*time.Millisecond)
		}
	}
	pass(window(t, 30*time.Second), 0.5)
	for range runsEach(t) {
		f := there.measure(t, target, mm.pid(), func() { pass(window(t, 6*time.Second), 0.4/float64(runsEach(t))) })
		fmt.Println(f.line())
		runs = append(runs, f)
	}
	return runs
}

// produceLog appends the batches of a log to each partition of a topic, and returns their bytes.
func (h *hawser) produceLog(t *testing.T, name string, log aged.Log) (bytes int) {
	described, err := kadm.NewClient(h.client).ListTopics(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	for b := range log {
		b.SetBaseOffset(0)
		topic := kmsg.ProduceRequestTopic{Topic: name, TopicID: described[name].ID}
		for n := range described[name].Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: n, Records: b})
			bytes += len(b)
		}
		rq := kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{topic}}
		if rs, err := rq.RequestWith(t.Context(), h.client.SeedBrokers()[0]); err != nil || rs.Topics[0].Partitions[0].ErrorCode != 0 {
			t.Fatal(rs, err)
		}
	}
	return bytes
}
