package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
)

// The lag of a push usually comes from its last round. But there are no rounds while a push is paused or halted, or while the runner waits for a
// target that hangs. The topic grows all the same. So the runner then reads the reports of the leaders beside its steps. Only the status uses those:
// no stage decides anything by them.

// lagEvery is how old the lag of a push gets before it is read again.
const lagEvery = 2 * time.Second

// reading is the progress of a push's partitions at one time.
type reading struct {
	parts map[int32]writer.Progress
	at    time.Time
	// fellBehind says that a partition has stopped keeping up since the last round.
	fellBehind bool
	pursuit    pursuit
	history    history
	// The mirror topic of a move has all records that the source had at mirroredAt. oldestAt is the timestamp of the oldest one that the target
	// lacks, and is read only after a restart (lag_source.go).
	mirroredAt, oldestAt time.Time
	// isEarly says that the mirror topic has not caught up since this broker began to coordinate the push.
	isEarly bool
	// isPartial says that the push continues a standby, and that its mirror topic has never had all records of the source. The standby can then
	// lack old records, although it has all of this cluster's.
	isPartial bool
	// openSince has the partitions with an open transaction (pair_state.go).
	openSince map[int32]time.Time
}

// besideSteps reads the lag of the pushes that have had no round for a while, until ctx ends.
func (r *Runner) besideSteps(ctx context.Context) {
	for backoff.Sleep(ctx, lagEvery) {
		now := r.broker.Now()
		jobs := r.withOldLag(now)
		bounded, cancel := context.WithTimeout(ctx, lagEvery)
		r.readLag(bounded, jobs, now)
		r.readSourceTimes(bounded)
		cancel()
		r.watchMembers(ctx)
	}
}

func (r *Runner) readLag(ctx context.Context, jobs []*job, now time.Time) {
	byTopic, ranges := steps(jobs)
	found, _ := writer.ProgressQuery.Ask(ctx, r.leader, ranges, byTopic) // a partition without an answer has an unknown lag
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, j := range jobs {
		if j.live.shown.at.Before(now) { // otherwise, a round has ended meanwhile
			j.showProgress(found[j.Topic], now)
		}
	}
}

// showProgress takes a reading between the rounds of the steps. It needs tracker.mu.
func (j *job) showProgress(parts map[int32]writer.Progress, at time.Time) {
	before := j.live.shown
	j.live.shown = before.next(parts, at)
	for p := range j.topic.Partitions {
		if !isCaughtUp(parts[p], before.parts[p]) {
			j.live.shown.fellBehind = true
		}
	}
}

func (r *Runner) withOldLag(now time.Time) (jobs []*job) {
	img := r.broker.Metadata.Image()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rec := range img.Pushes {
		l := r.lives[rec.Run]
		isOld := l != nil && !l.shown.at.IsZero() && now.Sub(l.shown.at) >= lagEvery
		if topic := img.Topics[rec.Topic]; isOld && topic != nil && stored.StageOf(rec).Writes() {
			jobs = append(jobs, &job{Push: rec, topic: topic, live: l})
		}
	}
	return jobs
}

// addTo describes the partitions of a push that copies records.
func (rd reading) addTo(info *Info) {
	if rd.at.IsZero() || !info.Stage.Writes() {
		return
	}
	info.MeasuredMs = rd.at.UnixMilli()
	info.history = rd.history
	info.Throttle = throttleText(rd.parts, info.Failback)
	info.KeepsUp = info.KeepsUp && !rd.fellBehind && !rd.isPartial
	for i := range info.Partitions {
		part := &info.Partitions[i]
		now := rd.parts[part.Partition]
		part.AnsweredMs = now.Contact.AnsweredMs
		part.Silent = now.Contact.Silent
		part.Quota = string(now.Contact.Quota)
		if now.Contact.Located {
			part.Broker = new(now.Contact.Broker)
		}
		if part.Silent && info.Problem.Code == "" {
			info.Problem = errcode.Problem(progressError(part.Partition, now))
		}
		if confirmed, known := now.ConfirmedEnd(); known {
			part.Lag = int64(max(now.End-confirmed, 0))
			part.Unchecked = int64(confirmed - now.Compared.Local)
			part.Compared = now.Compared.Local
			part.TargetCompared = now.Compared.Target
		}
	}
}

// progressError is partitionError, but also names a broker that is silent.
func progressError(partition int32, p writer.Progress) error {
	if !p.Contact.Silent || !p.Contact.Located {
		return partitionError(partition, p.Problem)
	}
	return errcode.New(mirror.Reason(p.Problem.Code), fmt.Sprintf("partition %d on broker %d: %s", partition, p.Contact.Broker, p.Problem.Text))
}

// throttleText names the quotas that slow a push down, without a period at its end. It is empty if none does.
func throttleText(parts map[int32]writer.Progress, failback bool) string {
	brokers := map[source.Quota][]int32{}
	for _, p := range parts {
		if c := p.Contact; c.Quota != "" && !slices.Contains(brokers[c.Quota], c.Broker) {
			brokers[c.Quota] = append(brokers[c.Quota], c.Broker)
		}
	}
	if len(brokers) == 0 {
		return ""
	}
	var quotas []string
	for _, quota := range slices.Sorted(maps.Keys(brokers)) {
		quotas = append(quotas, fmt.Sprintf("%s on %s", quota, brokerList(brokers[quota])))
	}
	side := "target"
	if failback {
		side = "source"
	}
	return fmt.Sprintf("A quota of the %s slows the copy down: %s. To copy faster, raise it for hawser's user", side, strings.Join(quotas, ", and "))
}

func brokerList(ids []int32) string {
	if len(ids) == 1 {
		return fmt.Sprint("broker ", ids[0])
	}
	var names []string
	for _, id := range slices.Sorted(slices.Values(ids)) {
		names = append(names, fmt.Sprint(id))
	}
	return "brokers " + strings.Join(names, ", ")
}

// limitThrottled counts a throttle toward readOnlyMax. It is no error, but the producers of a failback wait all the same.
func (r *copier) limitThrottled(ctx context.Context, j *job) {
	if text := throttleText(j.live.parts, j.Failback); text != "" {
		r.limitReadOnly(ctx, j, cmp.Or(j.live.problem, mirror.Problem{Code: string(mirror.Timeout), Text: text}))
	}
}
