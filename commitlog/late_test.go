package commitlog_test

import (
	"testing"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/storetest"
)

// settlingDir lets a test append just before and just after the changes become durable.
type settlingDir struct {
	store.Dir
	store.Numbered
	before, after func()
}

func (d *settlingDir) Settle() error {
	if d.before != nil {
		d.before()
		d.before = nil
		defer d.after()
	}
	return d.Dir.Settle()
}

func TestASyncCountsTheAppendsThatBecameDurableWithIt(t *testing.T) {
	for name, c := range map[string]struct {
		batches int
		epoch   kafka.LeaderEpoch
		all     bool
	}{
		"in the same segment": {2, 0, true},
		"in a new segment":    {50, 0, false},
		"in a new epoch":      {2, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			journal := storetest.NewJournal()
			inner := dirOf(t, journal)
			dir := &settlingDir{Dir: inner, Numbered: inner.(store.Numbered)}
			f := &fixture{T: t, dir: dir}
			f.open(small)
			f.fill(1, 0)
			var durable kafka.Offset
			dir.before = func() { f.fill(c.batches, c.epoch); durable = f.log.EndOffset() }
			dir.after = func() { f.fill(1, c.epoch) }
			synced, err := f.log.Sync()
			f.ok(err)
			if synced > durable || (synced == durable) != c.all {
				t.Errorf("synced to %d, and the store has everything below %d", synced, durable)
			}
			for seed := range uint64(20) {
				crashed, _, err := commitlog.Open(dirOf(t, journal.Crash(seed)), small)
				f.ok(err)
				if crashed.EndOffset() < synced {
					t.Errorf("the log ends at %d after a crash, but was synced to %d", crashed.EndOffset(), synced)
				}
				f.ok(crashed.Close())
			}
			f.sync()
			f.reopen(small)
			f.holds(0, f.held...)
		})
	}
}
