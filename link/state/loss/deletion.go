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

// Judged reports whether a change of a topic config that deletes more waits for Measure.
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
	if explained >= l.End || !suspect && lenient.Expired(l, young) >= l.Deleted {
		return max(explained, l.Deleted)
	}
	return explained
}

// Early is what a partition has of the records that its source deletes before their time. All offsets lie in its log.
type Early struct {
	// From is the first record that should still exist. The source has deleted those below Deleted, and its changed configs remove those below Due.
	From, Deleted, Due, End kafka.Offset
	Bytes                   int64        // from From to Deleted
	Recent                  kafka.Offset // the first record within Together
}

// Deletion has the facts about a topic.
type Deletion struct {
	Topic string
	Parts []Early
	// Compacts says that the source has begun to compact, or has done so for a time, which its offsets do not show.
	Compacts bool
}

// Verdict says what happens to the records of a Deletion.
type Verdict struct {
	Hold bool
	// Emptied says that the source has deleted most records, and all but those of the last minutes.
	Emptied        bool
	Records, Bytes int64 // that the source has deleted already
}

// Purges reports whether Kafka Streams deletes the records of a topic as soon as it has read them.
func Purges(topic string) bool {
	return strings.HasSuffix(topic, "-repartition") || strings.HasSuffix(topic, "-topic") &&
		(strings.Contains(strings.ToLower(topic), "-subscription-registration-") || strings.Contains(strings.ToLower(topic), "-subscription-response-"))
}

// Measure adds up a deletion. All that comes before its time waits (rule L2).
func Measure(d Deletion) (v Verdict) {
	if Purges(d.Topic) {
		return v
	}
	var all int64
	for _, p := range d.Parts {
		all += int64(p.End - p.From)
		v.Records += int64(p.Deleted - p.From)
		v.Bytes += p.Bytes
		v.Hold = v.Hold || p.Due > p.From || d.Compacts && p.End > p.From
	}
	v.Emptied = Most(v.Records, all) && !slices.ContainsFunc(d.Parts, func(p Early) bool { return p.Deleted < p.Recent })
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
