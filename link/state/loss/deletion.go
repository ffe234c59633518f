package loss

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// The topic configs that can remove records which are still needed.
const (
	cleanupPolicy  = "cleanup.policy"
	retentionMs    = "retention.ms"
	retentionBytes = "retention.bytes"
)

// Judged reports whether a change of a topic config that deletes more waits for JudgeDeletion.
func Judged(config string) bool {
	return config == cleanupPolicy || config == retentionMs || config == retentionBytes
}

// Retention is how a topic removes records. Negative numbers mean no limit.
type Retention struct {
	Deletes, Compacts bool
	Ms, Bytes         int64
}

// RetentionOf reads the configs of a topic.
func RetentionOf(value func(config string) string) Retention {
	number := func(config string) int64 {
		if n, err := strconv.ParseInt(strings.TrimSpace(value(config)), 10, 64); err == nil {
			return n
		}
		return -1
	}
	policy := value(cleanupPolicy)
	return Retention{Deletes: strings.Contains(policy, "delete"), Compacts: strings.Contains(policy, "compact"), Ms: number(retentionMs),
		Bytes: number(retentionBytes)}
}

// Skew is how far the clock of a source may be ahead without its retention looking early.
const Skew = time.Minute

// Log is a mirror partition. Ends are exclusive.
type Log struct {
	Start, End kafka.Offset
	Bytes      int64
	// Deleted is the log start of the source, and SourceEnd its last known end.
	Deleted, SourceEnd kafka.Offset
}

// Expired returns the offset below which a retention removes records. young is the first record within Ms.
func (r Retention) Expired(l Log, young kafka.Offset) kafka.Offset {
	below := l.Start
	if r.Deletes && r.Ms >= 0 {
		below = max(below, young)
	}
	if r.Deletes && r.Bytes >= 0 && l.Bytes > 0 {
		end := max(l.End, l.SourceEnd)
		fitting := float64(r.Bytes) / float64(l.Bytes) * float64(l.End-l.Start)
		if fitting < float64(end) {
			below = max(below, end-kafka.Offset(fitting))
		}
	}
	return below
}

// Explains returns the offset below which the retention of a topic explains a deletion. suspect says that there are other signs of a mistake.
func (r Retention) Explains(l Log, young kafka.Offset, suspect bool) kafka.Offset {
	explained := r.Expired(l, young)
	lenient := r
	if r.Bytes > 0 {
		lenient.Bytes /= 2 // sizes are estimates
	}
	cleaned := r.Compacts && !r.Deletes && l.Deleted < l.End // a cleaner can drop the first segments, but never the last
	if explained >= l.End || !suspect && (cleaned || lenient.Expired(l, young) >= l.Deleted) {
		return max(explained, l.Deleted)
	}
	return explained
}

// Early is what a partition has of the records that its source deletes before their time. All offsets lie in its log.
type Early struct {
	// From is the first record that should still exist. The source has deleted those below Deleted, and its changed configs remove those below Due.
	From, Deleted, Due, End kafka.Offset
	Bytes                   int64 // from From to Deleted
}

// Reader is the committed offset of a group.
type Reader struct {
	Group     string
	Partition int32
	Offset    kafka.Offset
}

// Deletion has the facts about a topic.
type Deletion struct {
	Topic   string
	Parts   []Early
	Readers []Reader
	// Changed says that the source has configs that delete more. Compacts says that it has begun to compact, which its offsets do not show.
	Changed, Compacts bool
	Held              bool // an earlier verdict was to hold
}

// Verdict says what happens to the records of a Deletion.
type Verdict struct {
	Hold, Severe   bool
	Records, Bytes int64    // that the source has deleted already
	Groups         []string // that have not read all of those, sorted
}

// Outgrows reports whether most of the deleted records are new since a verdict that had counted this many. A wrong retention that stays in
// effect adds too few at a time for that.
func (v Verdict) Outgrows(records int64) bool { return most(v.Records-records, v.Records) }

// Purges reports whether Kafka Streams deletes the records of a topic as soon as it has read them.
func Purges(topic string) bool {
	return strings.HasSuffix(topic, "-repartition") || strings.HasSuffix(topic, "-topic") &&
		(strings.Contains(strings.ToLower(topic), "-subscription-registration-") || strings.Contains(strings.ToLower(topic), "-subscription-response-"))
}

// JudgeDeletion decides whether a deletion waits (rule L2). Most of one partition is enough for that, because the brokers of a source delete
// at different times. Nobody is woken for records that the source still has, or that all groups had read before somebody deleted them.
func JudgeDeletion(d Deletion) (v Verdict) {
	if Purges(d.Topic) && !d.Changed && !d.Held {
		return v
	}
	var all int64
	for _, p := range d.Parts {
		all += int64(p.End - p.From)
		v.Records += int64(p.Deleted - p.From)
		v.Bytes += p.Bytes
		v.Hold = v.Hold || most(p.Due-p.From, p.End-p.From) || d.Held && p.Due > p.From || d.Compacts && p.End > p.From
	}
	for _, r := range d.Readers {
		if r.Partition < 0 || int(r.Partition) >= len(d.Parts) {
			continue
		}
		p := d.Parts[r.Partition]
		next := max(r.Offset, p.From)
		v.Hold = v.Hold || next < p.Due
		if next < p.Deleted {
			v.Groups = append(v.Groups, r.Group)
		}
	}
	slices.Sort(v.Groups)
	v.Groups = slices.Compact(v.Groups)
	purged := !d.Changed && len(d.Readers) > 0
	v.Severe = len(v.Groups) > 0 || most(v.Records, all) && !purged
	return v
}

// Notice is for how long records stay after their space has run out.
const Notice = time.Hour

// OverBudget returns the topics that must give up their records, so that the others fit into a budget. It takes the largest first.
func OverBudget(bytes map[string]int64, budget int64) (topics []string) {
	var sum int64
	for topic, size := range bytes {
		sum += size
		topics = append(topics, topic)
	}
	slices.SortFunc(topics, func(a, b string) int { return cmp.Or(cmp.Compare(bytes[b], bytes[a]), cmp.Compare(a, b)) })
	n := 0
	for ; n < len(topics) && sum > max(budget, 0); n++ {
		sum -= bytes[topics[n]]
	}
	return topics[:n]
}
