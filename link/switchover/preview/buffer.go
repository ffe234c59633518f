package preview

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/moveplan"
)

// The size of hawser's volume decides for how long the target can be away until hawser stops reading the source. A plan estimates that time.

// rateWindow is the time whose records give the present rate. Beyond bridgedMost, a plan gives no figure.
const (
	rateWindow  = time.Hour
	bridgedMost = 30 * 24 * time.Hour
)

// buffer is what a plan knows of it.
type buffer struct {
	limit int64   // negative if there is none
	rate  float64 // the bytes per second that the topics get; 0 if that is unknown
}

func (m Move) buffer(ctx context.Context, topics []moveplan.MoveTopic) buffer {
	b := buffer{limit: m.BufferLimit}
	if b.limit < 0 {
		return b
	}
	var asked []kafka.TopicPartition
	byName := map[string]*moveplan.MoveTopic{}
	for i, t := range topics {
		byName[t.Name] = &topics[i]
		for p := range t.Parts {
			asked = append(asked, kafka.TopicPartition{Topic: t.Name, Partition: int32(p)})
		}
	}
	for _, first := range m.From.Client.ListOffsets(ctx, asked, m.Now().Add(-rateWindow).UnixMilli()) {
		if first.Err != nil {
			return buffer{limit: b.limit}
		}
		if t := byName[first.TopicPartition.Topic]; first.Offset != kafka.NoOffset {
			at := t.Parts[first.TopicPartition.Partition]
			recent := max(at.High-max(first.Offset, at.Start), 0)
			b.rate += float64(recent) * float64(t.Bytes) / max(t.Offsets(), 1) / rateWindow.Seconds()
		}
	}
	return b
}

// takes reports whether topics of any size can pass through the buffer. Those with translated offsets stay whole.
func (b buffer) takes(topics []moveplan.MoveTopic) bool {
	return b.limit >= 0 && !slices.ContainsFunc(topics, func(t moveplan.MoveTopic) bool { return t.Translated && t.Bytes > b.limit })
}

// bridges returns a sentence about an outage of the other Kafka, or "". It assumes the worst case, in which one partition gets all records.
func (b buffer) bridges(kafkaName string) string {
	if b.limit < 0 || b.rate == 0 {
		return ""
	}
	bytes := retain.Room(b.limit, 0, retain.Buffer{IsBehind: true})
	seconds := float64(bytes) / b.rate
	if seconds > bridgedMost.Seconds() {
		return ""
	}
	bridged := time.Duration(seconds * float64(time.Second))
	return fmt.Sprintf(" At the rate of the last hour, its buffer of %s bridges an outage of the %s of at least %s.", explain.Size(b.limit), kafkaName,
		explain.Duration(&bridged))
}

func (w moveWords) outgrowsBuffer() bool {
	return w.Bytes != nil && w.buffer.limit >= 0 && *w.Bytes > w.buffer.limit
}
