package progress

import (
	"errors"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/mirroring/rpo"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/meta"
)

// Rule X3: an entry of the RPO file counts only for the log that it was written for.
func TestWhatIsRecalledIsOfThisLog(t *testing.T) {
	now := time.UnixMilli(50_000)
	epochs := []kafka.EpochStart{{Start: 0, Epoch: 1}, {Start: 100, Epoch: 4}}
	at := func(applied, end kafka.Offset, epoch kafka.LeaderEpoch, caught, behind int64) rpo.Entry {
		return rpo.Entry{Applied: applied, SourceEnd: end, Epoch: epoch, At: caught, CaughtUp: caught, Behind: behind}
	}
	for _, row := range []struct {
		name    string
		entries []rpo.Entry
		synced  kafka.Offset
		caught  int64 // -1 for nothing
		behind  int64
		end     kafka.Offset
	}{
		{"nothing noted", nil, 10, -1, 0, 0},
		{"level", []rpo.Entry{at(120, 120, 4, 40_000, 0)}, 120, 40_000, 0, 120},
		{"more was appended since", []rpo.Entry{at(120, 130, 4, 40_000, 41_000)}, 125, 40_000, 41_000, 130},
		{"truncated since", []rpo.Entry{at(120, 120, 4, 40_000, 0), at(90, 95, 1, 20_000, 21_000)}, 110, 20_000, 21_000, 95},
		{"another history", []rpo.Entry{at(120, 120, 3, 40_000, 0)}, 130, -1, 0, 0},
		{"an empty log", []rpo.Entry{at(0, 7, kafka.NoEpoch, 0, 30_000)}, 0, 0, 30_000, 7},
		{"a clock that was set back", []rpo.Entry{at(120, 120, 4, 90_000, 0)}, 120, 50_000, 0, 120},
	} {
		d, is := recall(row.entries, row.synced, epochs, now)
		if is != (row.caught >= 0) || is && (millis(d.caughtUp) != row.caught || millis(d.behind) != row.behind || d.end != row.end) {
			t.Errorf("%s: %+v, %t", row.name, d, is)
		}
	}
}

// TestKnowledgeFromBeforeOnlyMakesAMirrorOlder checks rule X3.
func TestKnowledgeFromBeforeOnlyMakesAMirrorOlder(t *testing.T) {
	sec := func(s int64) time.Time { return time.Unix(s, 0) }
	before := known{caughtUp: sec(100), behind: sec(110), end: 50}
	for _, row := range []struct {
		name           string
		status         fetcher.Status
		synced         kafka.Offset
		caught, behind time.Time
	}{
		{"not heard yet", fetcher.Status{}, 40, sec(100), sec(110)},
		{"heard, and behind still", fetcher.Status{LastContact: sec(200), Behind: sec(200)}, 40, sec(100), sec(110)},
		{"past what was missing", fetcher.Status{LastContact: sec(200), Behind: sec(200)}, 50, sec(100), sec(200)},
		{"caught up again", fetcher.Status{LastContact: sec(200), CaughtUp: sec(200)}, 50, sec(200), time.Time{}},
	} {
		before.refine(&row.status, row.synced)
		if !row.status.CaughtUp.Equal(row.caught) || !row.status.Behind.Equal(row.behind) {
			t.Errorf("%s: caught up %v, behind %v", row.name, row.status.CaughtUp, row.status.Behind)
		}
	}
}

func (onePart) Epochs() []kafka.EpochStart { return nil }

// The gap of a failover is sized from the rate, also if the broker has started during the outage, and has heard the source only for a moment.
func TestTheRateOutlivesRestarts(t *testing.T) {
	topic, tp := &meta.Topic{ID: kafka.NewTopicID(), Name: "t", Partitions: 1}, kafka.TopicPartition{Topic: "t"}
	cfg := rpo.Config{Path: filepath.Join(t.TempDir(), "rpo"), Live: func(kafka.TopicID) bool { return true }, Logger: slog.New(slog.DiscardHandler)}
	for life, c := range []struct{ recalled, measured float32 }{{0, 200}, {200, 0}, {200, 0.5}, {0.5, 0}} {
		file := rpo.Open(cfg)
		f := New(&local.Broker{Now: time.Now}, fetches{}, kafka.TopicID{}, "l", nil, file)
		if _, rate := f.SourceAt(topic, 0); rate != c.recalled {
			t.Errorf("life %d begins with the rate %v, want %v", life, rate, c.recalled)
		}
		pool := onePool{status: fetcher.Status{SourceEnd: 12, OffsetRate: c.measured}}
		e, _ := f.entryOf(pool, kafka.PartitionID{Topic: topic.ID}, tp, assignment{target: onePart{}})
		if err := errors.Join(file.Append([]rpo.Entry{e}), file.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOnlyNewerEntriesOfOtherBrokersAreAdopted(t *testing.T) {
	file := rpo.Open(rpo.Config{Path: filepath.Join(t.TempDir(), "rpo"), Live: func(kafka.TopicID) bool { return true }, Logger: slog.New(slog.DiscardHandler)})
	defer file.Close()
	at := func(ms int64) rpo.Entry { return rpo.Entry{At: ms, CaughtUp: ms} }
	if err := file.Append([]rpo.Entry{at(20)}); err != nil {
		t.Fatal(err)
	}
	f := New(&local.Broker{Now: func() time.Time { return time.UnixMilli(100) }}, nil, kafka.TopicID{}, "l", nil, file)
	got := f.newer([]sharedEntries{{100, []rpo.Entry{{At: 90}, at(50), at(10)}}, {130, []rpo.Entry{at(70)}}})
	if len(got) != 2 || got[0] != at(40) || got[1] != at(50) {
		t.Errorf("%+v", got)
	}
}
