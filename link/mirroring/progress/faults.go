package progress

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// findings has the faults and the lost records that fetchers have reported.
type findings struct {
	mu     sync.Mutex                     // guards the fields below
	faulty map[kafka.TopicPartition]bool  // partitions with a fault
	lost   map[kafka.TopicPartition]int64 // records that the source removed before they were copied, and that are not stored yet
}

func (f *findings) setFaulty(tp kafka.TopicPartition, is bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if is {
		f.faulty[tp] = true
		return
	}
	delete(f.faulty, tp)
}

// keep forgets the faults of partitions that are not assigned.
func (f *findings) keep(assigned map[kafka.TopicPartition]assignment) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.faulty, func(tp kafka.TopicPartition, _ bool) bool { _, is := assigned[tp]; return !is })
}

func (f *findings) any() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.faulty) > 0
}

// faultyOf lists the faulty partitions of a topic.
func (f *findings) faultyOf(topic *meta.Topic) []kafka.TopicPartition {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.faulty) == 0 {
		return nil
	}
	var list []kafka.TopicPartition
	for p := range topic.Partitions {
		if tp := (kafka.TopicPartition{Topic: topic.Name, Partition: p}); f.faulty[tp] {
			list = append(list, tp)
		}
	}
	return list
}

func (f *findings) addLost(list map[kafka.TopicPartition]int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for tp, n := range list {
		f.lost[tp] += n
	}
}

func (f *findings) takeLost() map[kafka.TopicPartition]int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	lost := maps.Clone(f.lost)
	clear(f.lost)
	return lost
}

// onEvent receives the reports of fetchers. It must not block.
func (f *Partitions) onEvent(e fetcher.Event) {
	topic, p, sink := e.Mirror.Topic, e.Mirror.Partition, f.broker.Events
	switch e.Kind {
	case fetcher.Failed:
		if (e.Fault == fetchplan.TargetOffline || e.Fault == fetchplan.TargetFailed) && kafka.CodeOf(e.Err) == kafka.NotLeaderForPartition {
			break // it has moved, and its new leader fetches it
		}
		text := ""
		if e.Err != nil {
			text = e.Err.Error()
		}
		sink.Emit(event.MirrorFault{Link: f.name, Topic: topic, Partition: p, Code: fetchplan.CodeOf(e.Fault), Text: text})
		f.findings.setFaulty(e.Mirror, true)
		if e.Fault == fetchplan.SourceAuth || e.Fault == fetchplan.SourceUnreachable {
			f.link.Check()
		}
	case fetcher.Healed:
		sink.Emit(event.MirrorHealed{Link: f.name, Topic: topic, Partition: p})
		f.findings.setFaulty(e.Mirror, false)
	case fetcher.NoRoom:
		f.broker.Logger.Warn("the source has no room for more connections, so the link has one fetch session for each broker during the next hour",
			"link", f.name, "error", e.Err)
	case fetcher.Lost:
		sink.Emit(event.RecordsLost{Link: f.name, Topic: topic, Partition: p, Offset: e.From, Records: int64(e.To - e.From)})
		f.findings.addLost(map[kafka.TopicPartition]int64{e.Mirror: int64(e.To - e.From)})
	case fetcher.Truncated:
		sink.Emit(event.MirrorTruncated{Link: f.name, Topic: topic, Partition: p, Offset: e.To, Epoch: e.Epoch, Records: int64(e.From - e.To),
			Quarantine: e.Quarantine})
		if !e.Saved && !kafka.IsInternal(topic) {
			f.truncations.unsaved.Add(int64(e.From - e.To))
		}
		f.noteTruncation(e.Mirror, e.To)
	}
	f.link.Wake()
}

// PartitionFault returns the fault in a status in plan's terms.
func PartitionFault(p int32, s fetcher.Status) fetchplan.PartitionFault {
	f := fetchplan.PartitionFault{Partition: p, Fault: s.Fault, Since: s.Since}
	if s.Err != nil {
		f.Text = s.Err.Error()
	}
	return f
}

// Limits is how long the link waits until a fault counts.
func (f *Partitions) Limits() fetchplan.Limits {
	health := f.link.Settings().Health
	link := f.broker.Metadata.Image().Links[f.id]
	return fetchplan.Limits{Retry: health.Retry, Unreachable: health.Unreachable(), Protects: link != nil && settings.Protecting(link)}
}

// judge returns what the faults of this broker's partitions mean for the topic.
func (f *Partitions) judge(m stored.Mirror) fetchplan.Judged {
	return f.judgeOnly(m, func(fault fetchplan.Fault) bool { return fault != fetchplan.NoFault })
}

func (f *Partitions) judgeOnly(m stored.Mirror, counts func(fetchplan.Fault) bool) fetchplan.Judged {
	pool := f.current()
	var list []fetchplan.PartitionFault
	for _, tp := range f.findings.faultyOf(m.Topic) {
		if pool == nil {
			break
		}
		if s := pool.Status(tp); counts(s.Fault) {
			list = append(list, PartitionFault(tp.Partition, s))
		}
	}
	return fetchplan.JudgeFaults(list, f.broker.Now(), f.Limits())
}

// StoreFailed stores FAILED for mirror topics whose faults have lasted too long. The next Assign takes them from the fetchers.
func (f *Partitions) StoreFailed(ctx context.Context, mirrors []stored.Mirror) {
	if !f.findings.any() {
		return
	}
	failed := map[kafka.TopicID]mirror.Problem{}
	for _, m := range mirrors {
		if !m.State.Fetches() {
			continue
		}
		// While the source is down, every partition has a fault, but none that leads to FAILED. Describing all of them would slow the failover down.
		if j := f.judgeOnly(m, fetchplan.CanFail); j.Judgement == fetchplan.Fail && !f.awaitsGuard(m, j) {
			failed[m.Topic.ID] = j.Problem
		}
	}
	if len(failed) == 0 {
		return
	}
	now := f.broker.Now().UnixMilli()
	before := f.broker.Metadata.Image()
	err := f.broker.UpdateMirrors(ctx, slices.Collect(maps.Keys(failed)), func(_ *meta.Image, rec *meta.Mirror) bool {
		if state, err := mirror.ParseState(rec.State); err != nil || !stored.Step(rec, state, mirror.SourceFailed, now) {
			return false
		}
		stored.SetError(rec, failed[rec.Topic].Code, failed[rec.Topic].Text)
		return true
	})
	if err != nil {
		f.broker.Logger.Warn("cannot store that mirror topics failed", "link", f.name, "error", err)
		return
	}
	if f.broker.Metadata.Image() != before { // a promotion stays as it is, and the next look would come here again at once
		f.link.Wake()
	}
}

// guardTime is how long a protecting link may take to set a topic aside.
const guardTime = 2 * time.Minute

// awaitsGuard reports whether a topic is about to be set aside. As FAILED, it would wake somebody for an ordinary deletion.
func (f *Partitions) awaitsGuard(m stored.Mirror, j fetchplan.Judged) bool {
	code, img := j.Problem.Code, f.broker.Metadata.Image()
	gone := code == fetchplan.CodeOf(fetchplan.TopicMissing) || code == fetchplan.CodeOf(fetchplan.TopicIDChanged) && !m.Rec.SourceTopicID.IsZero()
	return gone && f.broker.Now().Sub(j.Until) < guardTime && window.Guarded(img, m.Topic.ID) && !stored.StepOf(img, f.id).Open()
}

// StoreLost adds the records that were lost since the last call to the mirror topics' records in metadata.
func (f *Partitions) StoreLost(ctx context.Context) {
	lost := f.findings.takeLost()
	if len(lost) == 0 {
		return
	}
	img := f.broker.Metadata.Image()
	byTopic := map[kafka.TopicID]map[int32]int64{}
	for tp, n := range lost {
		id := img.TopicIDs[tp.Topic]
		if byTopic[id] == nil {
			byTopic[id] = map[int32]int64{}
		}
		byTopic[id][tp.Partition] += n
	}
	// One transaction at a time, so that an error does not count the records of the others twice.
	for topics := range slices.Chunk(slices.Collect(maps.Keys(byTopic)), stored.BatchMax) {
		if err := f.broker.UpdateMirrors(ctx, topics, func(img *meta.Image, rec *meta.Mirror) bool {
			return addLost(rec, img.Topics[rec.Topic], byTopic[rec.Topic])
		}); err != nil {
			f.findings.addLost(lost)
			return
		}
		maps.DeleteFunc(lost, func(tp kafka.TopicPartition, _ int64) bool { return slices.Contains(topics, img.TopicIDs[tp.Topic]) })
	}
}

// addLost adds lost records, by partition, to the record of a topic. It returns false if the topic was deleted.
func addLost(rec *meta.Mirror, topic *meta.Topic, lost map[int32]int64) bool {
	if topic == nil {
		return false
	}
	sum := make([]int64, topic.Partitions)
	copy(sum, rec.Lost)
	for p, n := range lost {
		if int(p) < len(sum) {
			sum[p] += n
		}
	}
	rec.Lost = sum
	return true
}
