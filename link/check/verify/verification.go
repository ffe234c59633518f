package verify

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/meta"
)

// Verdict is the result of a verification.
type Verdict string

// The verdicts, best first. A verification has the worst verdict of its partitions.
const (
	// Identical: the same bytes at the same offsets.
	Identical Verdict = "IDENTICAL"
	// Equivalent: the same, except records that compaction correctly removed.
	Equivalent Verdict = "EQUIVALENT"
	// Incomplete: not all could be compared.
	Incomplete Verdict = "INCOMPLETE"
	// Different: something in the mirror is not what the source holds.
	Different Verdict = "DIFFERENT"
)

// Verification is a comparison of a mirror with its source, under way or done.
type Verification struct {
	Link          string        `json:"link"`
	LinkID        kafka.TopicID `json:"link_id"`
	Cluster       string        `json:"cluster_id"`
	SourceCluster string        `json:"source_cluster_id"`
	// StandbyCluster is set if the source was compared with that Kafka, and not with the mirror topic.
	StandbyCluster string        `json:"standby_cluster_id,omitempty"`
	Topic          string        `json:"mirror_topic"`
	TopicID        kafka.TopicID `json:"mirror_topic_id"`
	SourceTopic    string        `json:"source_topic"`
	SourceTopicID  kafka.TopicID `json:"source_topic_id"`
	Started        time.Time     `json:"started"`
	Finished       time.Time     `json:"finished"` // zero while it runs
	Verdict        Verdict       `json:"verdict"`
	Partitions     []Part        `json:"partitions"`
	Signed         string        `json:"-"` // the whole as a JWS, once finished
}

// Part is one partition's part of a verification.
type Part struct {
	Partition int32        `json:"partition"`
	From      kafka.Offset `json:"from"` // the first offset compared
	To        kafka.Offset `json:"to"`   // exclusive
	At        kafka.Offset `json:"at"`   // how far it has come, exclusive
	// Start is where the mirror begins. What it has below From was not compared: the source has removed it.
	Start   kafka.Offset `json:"start"`
	Verdict Verdict      `json:"verdict"`
	Batches int64        `json:"identical_batches"`
	Bytes   int64        `json:"identical_bytes"`
	// SHA256 is that of the identical batches' bytes, in order: of all of the range if the verdict is IDENTICAL.
	SHA256      string               `json:"sha256"`
	Records     int64                `json:"records_compared"`  // where cleaners have made the batches different
	Explained   int64                `json:"records_explained"` // records that compaction correctly removed on one side
	Differences int64                `json:"differences"`
	First       []compare.Difference `json:"first_differences"` // 20 at most
	// Uncompared has the offsets that only one side had when the comparison began. The verdict says nothing about them.
	Uncompared []Uncompared `json:"uncompared,omitempty"`
	Error      string       `json:"error"` // why it is incomplete
	// Quota of the other cluster slows the comparison down. It is empty once that has ended.
	Quota string `json:"quota,omitempty"`
}

// Uncompared is a range of offsets that only one side has. To is exclusive.
type Uncompared struct {
	Side string       `json:"side"` // source or mirror
	From kafka.Offset `json:"from"`
	To   kafka.Offset `json:"to"`
}

// outside returns the offsets of a side that are not in the compared range.
func outside(side compare.Side, has, compared meta.OffsetRange) (list []Uncompared) {
	for _, r := range []meta.OffsetRange{{From: has.From, To: min(has.To, compared.From)}, {From: max(has.From, compared.To), To: has.To}} {
		if r.From < r.To {
			list = append(list, Uncompared{side.String(), r.From, r.To})
		}
	}
	return list
}

func newPart(partition int32) Part {
	return Part{Partition: partition, Verdict: Incomplete, First: []compare.Difference{}}
}

// worst is the verdict on the whole.
func worst(parts []Part) Verdict {
	order := []Verdict{Identical, Equivalent, Incomplete, Different}
	most := Identical
	for _, p := range parts {
		if slices.Index(order, p.Verdict) > slices.Index(order, most) {
			most = p.Verdict
		}
	}
	return most
}

// snapshot is for callers that look while it runs.
func (v *Verification) snapshot() Verification {
	out := *v
	out.Partitions = slices.Clone(v.Partitions)
	return out
}
