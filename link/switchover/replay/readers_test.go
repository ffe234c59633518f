package replay

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/meta"
)

// The groups of the simulator commit without leader epochs, so its scenarios cannot show these cases.
func TestTheLeaderEpochTellsWhetherACommitIsAboutLostRecords(t *testing.T) {
	const cutMs, newMs, failoverMs = 100_000, 200_000, 300_000
	within := []meta.Cut{{Offset: 2, Last: 3, AtMs: cutMs}}
	across := []meta.Cut{{Offset: 2, Last: 3, Dead: []kafka.LeaderEpoch{4, 5}, AtMs: cutMs}}
	for name, c := range map[string]struct {
		cuts         []meta.Cut
		epoch, inLog kafka.LeaderEpoch // of the commit, and of the unmirrored records
		atMs         int64             // of the commit, or 0
		counts       bool
	}{
		"a newer epoch":                          {within, 4, 4, 0, true},
		"a newer epoch than all lost ones":       {across, 6, 6, 0, true},
		"a newer epoch, before the cut is found": {within, 4, 4, cutMs - 1, true},
		"no epoch":                               {within, kafka.NoEpoch, 4, 0, false},
		"an epoch that the source uses again":    {within, 3, 3, 0, false},
		"a lost epoch that it uses again":        {across, 5, 5, 0, false},
		"a newer epoch than only the first loss": {[]meta.Cut{within[0], {Offset: 2, Last: 3, Dead: []kafka.LeaderEpoch{4}, AtMs: cutMs + 1}}, 4, 4, 0, false},
		"an old epoch in a late commit":          {within, 3, 4, newMs + 1, false},
		"an old epoch without a cut":             {nil, 3, 4, 0, false},
		"the right epoch, and a clock ahead":     {nil, 4, 4, 1, true},
	} {
		source := &world{end: 2}
		b, _ := batch.Build(batch.Spec{LeaderEpoch: c.inLog}, []batch.Record{{Timestamp: newMs}, {Offset: 1, Timestamp: newMs}})
		source.store(b)
		origin, _ := open(remoteLog{onePartition{w: source}}, never)
		j := &job{mirror: &meta.Mirror{}}
		img := &meta.Image{Partitions: map[kafka.TopicID]*meta.Partitions{j.mirror.Topic: {List: []meta.Partition{{Cuts: c.cuts}}}}}
		p := &pieceRun{partitionRun: &partitionRun{job: j, origin: origin}, first: 2, debt: &debt{job: j, atMs: failoverMs},
			repair: &repairRun{ledger: ledger{img: img}, history: newHistory()}}
		last := commit{Commit: plan.Commit{Offset: 4}, group: "g", epoch: c.epoch, atMs: c.atMs}
		if c.atMs != 0 {
			p.repair.history.commits[p.sourcePartition()] = []commit{last}
		}
		got, want := delivery.Group{Read: 4}, delivery.Group{Read: 2, Unsure: true}
		if c.counts {
			want = got
		}
		if err := p.doubtCommit(&got, last); err != nil || got != want {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}
