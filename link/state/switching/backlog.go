package switching

import "github.com/hawserio/hawser/rest/api"

const (
	// backlogLeast is the size in bytes from which a status shows a backlog.
	backlogLeast = 1 << 20
	// backlogMost keeps the figures in range, because the end of a source comes from outside.
	backlogMost = 1 << 60
)

// Backlog adds up what mirror partitions lack.
type Backlog struct {
	Bytes, Records float64 // of the partitions that know the size of their records
	OtherRecords   float64
	// Rate is how many bytes they fetch in a second, and Growth how many their sources get.
	Rate, Growth float64
}

// Add adds a partition. recordBytes is 0 if it is unknown.
func (b *Backlog) Add(records int64, recordBytes float32, rate, growth int64) {
	switch {
	case records <= 0:
		b.addCaughtUp(float64(rate), float64(growth))
	case recordBytes == 0:
		b.join(Backlog{OtherRecords: float64(records)})
	default:
		b.join(Backlog{Bytes: float64(records) * float64(recordBytes), Records: float64(records), Rate: float64(rate), Growth: float64(growth)})
	}
}

// addCaughtUp counts what partitions have gained on their sources lately. The others get that share of the connection now, but their own
// averages do not show it yet.
func (b *Backlog) addCaughtUp(rate, growth float64) { b.Rate += max(rate-growth, 0) }

func (b *Backlog) join(other Backlog) {
	b.Bytes += other.Bytes
	b.Records += other.Records
	b.OtherRecords += other.OtherRecords
	b.Rate += other.Rate
	b.Growth += other.Growth
}

// Estimate gives records of unknown size the average one. It returns nil if the size is unknown or small.
func (b *Backlog) Estimate() *api.Backlog {
	if b.Records == 0 {
		return nil
	}
	bytes := min(b.Bytes+b.OtherRecords*b.Bytes/b.Records, backlogMost)
	if bytes < backlogLeast {
		return nil
	}
	estimate := &api.Backlog{Bytes: int64(bytes), BytesPerSecond: int64(b.Rate)}
	if b.Rate > b.Growth {
		estimate.LeftMs = new(int64(min(1000*bytes/(b.Rate-b.Growth), backlogMost/1e6)))
	}
	return estimate
}

func (j *judging) backlog() { j.LinkStatus.Backlog = j.backlogOf(j.topics) }

func (j *judging) backlogOf(topics []Topic) *api.Backlog {
	if !j.sourceAnswers() {
		return nil
	}
	var all Backlog
	for _, t := range those(topics, onSource) {
		switch seen := j.Seen[t.Name]; {
		case seen.Problem != "":
		case seen.behind(RPOMax):
			all.join(seen.Backlog)
		default:
			all.addCaughtUp(seen.Backlog.Rate, seen.Backlog.Growth)
		}
	}
	return all.Estimate()
}
