package link

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Somebody frees disk on the standby, which later becomes live. The old Kafka then has the last copy of those records. It follows the log starts
// of the live Kafka, so the reversal must tell it which records were missing there before the switch (rule B3).

// LostOnStandby implements reverse.Links. Each Kafka applies the retention at its own times, so a record that is due to expire is not lost. If the
// old Kafka does not answer, all older offsets count, until a later look finds where its logs begin.
func (l reversingLink) LostOnStandby(ctx context.Context) reversal.Lost {
	img, nowMs := l.ls.env.Metadata.Image(), l.ls.broker.Now().UnixMilli()
	type missing struct {
		topic kafka.TopicID
		below kafka.Offset
	}
	all, bySpec := map[kafka.TopicPartition]missing{}, map[int64][]kafka.TopicPartition{}
	for _, m := range stored.Mirrors(img, l.id) {
		p, keeps := stored.PushToStandby(img, m.Rec), moveplan.RetentionOf(m.Topic.Configs)
		if p == nil || !keeps.Deletes() || loss.Purges(m.Rec.SourceTopic) {
			continue
		}
		spec := int64(settings.StartEarliest)
		if keeps.Ms >= 0 && keeps.Ms < nowMs {
			spec = nowMs - keeps.Ms
		}
		for n, start := range p.Merged().StartsThere {
			if tp := (kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: int32(n)}); start > 0 {
				all[tp], bySpec[spec] = missing{m.Topic.ID, start}, append(bySpec[spec], tp)
			}
		}
	}
	firstKept := l.offsetsOnSource(ctx, bySpec)
	lost := reversal.Lost{}
	for _, list := range bySpec {
		for _, tp := range list {
			if one, from := all[tp], firstKept[tp]; from != kafka.NoOffset && from < one.below {
				lost[one.topic] = append(lost[one.topic], meta.KeptRange{Partition: tp.Partition, From: from, To: one.below})
			}
		}
	}
	return lost
}

// offsetsOnSource asks for the offsets of some partitions at each time. It leaves out those that have an error.
func (r *runner) offsetsOnSource(ctx context.Context, bySpec map[int64][]kafka.TopicPartition) map[kafka.TopicPartition]kafka.Offset {
	src, err := r.remote.Source()
	if err != nil {
		return nil
	}
	offsets := map[kafka.TopicPartition]kafka.Offset{}
	for spec, list := range bySpec {
		for _, answer := range src.ListOffsets(ctx, list, spec) {
			if answer.Err == nil {
				offsets[answer.TopicPartition] = answer.Offset
			}
		}
	}
	return offsets
}

// LackingOnStandby implements push.Link.
func (l pushingLink) LackingOnStandby() (topics []string) {
	pair := l.runner.ls.runner(l.Settings().Push.Move)
	if pair == nil {
		return nil
	}
	last, _ := pair.checker.Last()
	for _, f := range last.Findings {
		if f.Code == moveplan.RecordsNotCopied && f.Severity == readiness.Error {
			topics = append(topics, f.Subject)
		}
	}
	return topics
}
