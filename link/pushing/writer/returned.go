package writer

import (
	"context"
	"strconv"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The leaders look at both logs before and after a failback stages the source's bytes.

type ReturnedAsked struct {
	Steps map[kafka.TopicID]Step // by topic
	// FollowsStart says that mirror topics have the log start of their source.
	FollowsStart bool
}

type Returned struct {
	pushplan.Returned
	// AllDeletions says that the topic and the staged records together lack no tombstone of the source (rule T3).
	AllDeletions bool
	Problem      mirror.Problem
}

// ReturnedQuery finds the facts for the replacement.
var ReturnedQuery = leaders.Query[*Leader, ReturnedAsked, Returned]{Name: "push.returned",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, in ReturnedAsked) ([]Returned, error) {
		return inWaves(ctx, l, led, source.Waves{}, func(part leaders.Led, open dial) Returned {
			found, err := l.findReturned(ctx, part, open, in)
			if err != nil {
				return Returned{Problem: errcode.Problem(err)}
			}
			return found
		}), nil
	}}

func (l *Leader) findReturned(ctx context.Context, led leaders.Led, open dial, in ReturnedAsked) (f Returned, _ error) {
	rec, err := l.current(led.ID.Topic, in.Steps[led.ID.Topic])
	if err != nil {
		return f, err
	}
	log, err := logOf(led.MirrorPartition)
	if err != nil {
		return f, errcode.Local(err)
	}
	at, entry, part := log.Offsets(), log.Entry(), stored.PartOf(rec, led.ID.Partition)
	f.Start, f.End, f.GapEnd = at.LogStart, at.LogEnd, entry.GapEnd()
	if entry.Stop != nil {
		f.Stop = entry.Stop.Offset
	}
	remote, err := open(logins.Login{Name: rec.Login}, rec.Target, led.ID.Partition, true)
	if err != nil {
		return f, err
	}
	if f.Source, err = remote.Bounds(); err != nil {
		return f, err
	}
	if err := checkReaches(f.Source, part.Target); err != nil {
		return f, err
	}
	if int(led.ID.Partition) < len(rec.Ranges) {
		f.AllDeletions, err = hasAllDeletions(remote, f.Returned, rec, led.ID.Partition)
		return f, err
	}
	if rec.Staging != "" {
		if err := checkLastPushed(ctx, remote, l.originalIn(rec, led.ID.Partition, log), f.Source); err != nil {
			return f, err
		}
	}
	if stored.MethodOf(rec) == pushplan.MirrorAgain && f.Source.Start <= f.Stop && f.Source.Stable >= f.End && f.End-f.Stop <= pushplan.MarkersAtOnce {
		first, err := theirs(remote, f.Source.Start, f.Stop, f.End).First()
		if err != nil {
			return f, err
		}
		f.NoRecords = first == kafka.NoOffset
	}
	if in.FollowsStart && f.Source.Start < min(f.Start, f.Source.High) {
		f.LacksHead, err = l.lacksHead(remote, rec.Topic, min(f.Start, f.Source.High)-1, at.Size)
	}
	if err == nil && (f.LacksHead || part.Cut == kafka.NoOffset) && !stored.MethodOf(rec).Writes() {
		err = checkReaches(f.Source, part.Kept) // the mirrored records are replaced too
	}
	return f, err
}

// lacksHead reports whether a mirror topic should have the source's records up to last, inclusive. Both clusters delete whole segments, so
// their log starts mostly differ by expired records. Those are not worth a copy of the whole partition, which has size bytes.
func (l *Leader) lacksHead(remote source.Partition, id kafka.TopicID, last kafka.Offset, size int64) (bool, error) {
	img := l.Broker.Metadata.Image()
	topic, m := img.Topics[id], img.Mirrors[id]
	if topic == nil || m == nil {
		return false, nil
	}
	if start, err := settings.ParseStart(m.StartSpec); err != nil || start != settings.StartEarliest {
		return false, err
	}
	limit := func(name string) (int64, bool) {
		n, err := strconv.ParseInt(topic.Configs[name], 10, 64)
		return n, err == nil && n >= 0 && topic.Configs["cleanup.policy"] != "compact"
	}
	if bytes, is := limit("retention.bytes"); is && size >= bytes {
		return false, nil
	}
	ms, is := limit("retention.ms")
	if !is {
		return true, nil
	}
	read, _, err := remote.Fetch(last, kafka.ReadUncommitted)
	if err != nil {
		return false, err
	}
	for b, err := range read.All() {
		if err != nil || b.BaseOffset() > last {
			break
		}
		if b.MaxTimestamp() > l.Broker.Now().UnixMilli()-ms {
			return true, nil
		}
	}
	return false, nil
}

// uncompactedPages is how much of the source's own records is read to see that its cleaner has not touched them.
const uncompactedPages = 16

// hasAllDeletions reports whether the source has removed none of the records that it got after the stop, and whether they are all staged.
func hasAllDeletions(remote source.Partition, f pushplan.Returned, rec *meta.Push, partition int32) (bool, error) {
	staged, own := rec.Ranges[partition], f.Source.High
	if stored.MethodOf(rec).Writes() {
		own = stored.PartOf(rec, partition).Base
	}
	switch {
	case staged.From <= f.Start || own <= f.Stop: // no older value stays, or the source got nothing
		return true, nil
	case own > staged.To || f.Source.Start > f.Stop:
		return false, nil
	}
	next := f.Stop
	for range uncompactedPages {
		read, _, err := remote.Fetch(next, kafka.ReadUncommitted)
		if err != nil {
			return false, err
		}
		for b, err := range wholeBatches(read).All() {
			if err != nil || b.BaseOffset() > next || kafka.Offset(b.Count()) != b.NextOffset()-b.BaseOffset() {
				return false, err
			}
			next = b.NextOffset()
			if next >= own {
				return true, nil
			}
		}
	}
	return false, nil
}

// checkReaches returns an error unless the source has the offsets below pushed.
func checkReaches(b pushplan.Bounds, pushed kafka.Offset) error {
	switch {
	case b.End < pushed:
		return errPushedLost(b.End)
	case b.High < pushed:
		return errMoving
	}
	return nil
}

// FailBackAgain is the advice for a source that loses something after it was opened.
const FailBackAgain = "Stop the producers on the source, fail the topic over, and run the failback again"

// errPushedLost makes a failback wait. It must not end by itself, because both clusters would accept writes.
func errPushedLost(from kafka.Offset) error {
	return errcode.Differs("the source has lost the pushed records from offset %d on, so this cluster keeps its own. %s", from, FailBackAgain)
}
