package push

import (
	"cmp"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// LagUnknown is the lag of a partition whose leader or target has not responded.
const LagUnknown = -1

// Info describes a push or a failback.
type Info struct {
	Link, Topic, TargetTopic string
	Failback                 bool
	Stage                    pushplan.Stage
	Method                   pushplan.Method
	StageMs, SinceMs         int64
	Finish                   bool // it ends when it has caught up
	KeepsUp                  bool // it lacks at most the records of the last moment
	Locked                   bool
	// TimeLeft predicts how long it still copies: until it keeps up, or in the stage DRAINING until it has all records. It is pushplan.TimeUnknown
	// before there is a rate, and while the topic grows faster than that. LosesGround says that this has lasted for some time.
	TimeLeft    time.Duration
	LosesGround bool
	// Behind is for how long it has lacked records. It is nil if it has not kept up since this broker began to coordinate it.
	Behind *time.Duration `json:",omitempty"`
	// Late is the same for a move, but since the source has got those records. It is known after a restart too, and nil during the first copy.
	Late *time.Duration `json:",omitempty"`
	// history and isEmpty are only for the status of a move. See moveplan.TargetCopy.
	history history
	isEmpty bool
	// Fill is the way to the log start of the topic. It is nil unless the copy is known to be on that way.
	Fill       *FillInfo              `json:",omitempty"`
	Progress   *pushplan.CopyProgress `json:",omitempty"` // nil before its first round
	Partitions []PartInfo
	// MeasuredMs is when the lag of the partitions was measured; 0 if it was not.
	MeasuredMs int64 `json:",omitempty"`
	// Throttle names the quotas of the target that slow the copy down. That is no Problem, so Warnings has it too.
	Throttle string `json:",omitempty"`
	// Problem is why it waits. Error is why it has failed, or why it could not finish.
	Problem, Error mirror.Problem
	Remedies       []obstacle.Remedy `json:"-"` // of Problem
	Quarantine     string
	Warnings       []string
}

// FillInfo counts the offsets that a push uses up before the first records of its partitions.
type FillInfo struct {
	Done, Total int64
	// TimeLeft follows from the rate of the last seconds. It is pushplan.TimeUnknown before there is one, and while the push waits.
	TimeLeft time.Duration
}

// fillOf returns Info.Fill.
func fillOf(rec *meta.Push, l *live, info *Info) *FillInfo {
	if !info.Stage.Writes() || !info.Method.KeepsOffsets() {
		return nil
	}
	fill := FillInfo{TimeLeft: pushplan.TimeUnknown}
	for _, part := range info.Partitions {
		now, from := l.parts[part.Partition], stored.PartOf(rec, part.Partition).From
		if !now.Known {
			return nil
		}
		fill.Done += int64(max(min(now.Pushed.Local, now.Start)-from, 0))
		fill.Total += int64(max(now.Start-from, 0))
	}
	if fill.Done == fill.Total {
		return nil
	}
	if info.Problem.Code == "" {
		fill.TimeLeft = l.pace.Forecast().TimeFor(fill.Total - fill.Done)
	}
	return &fill
}

// PartInfo describes one partition of a push. Ends are exclusive.
type PartInfo struct {
	Partition int32
	// Lag is the number of offsets that are not pushed yet, and Unchecked the number of those that are not compared yet, or LagUnknown.
	Lag, Unchecked int64
	// The records below Compared are known to be on the target, below TargetCompared.
	Compared, TargetCompared kafka.Offset
	// Broker leads the partition on the target; nil if unknown. The other fields are those of writer.Contact.
	Broker     *int32 `json:",omitempty"`
	AnsweredMs int64  `json:",omitempty"`
	Silent     bool   `json:",omitempty"`
	Quota      string `json:",omitempty"`
}

// Lag is the sum of the lags of all partitions, or LagUnknown if one is unknown.
func (i Info) Lag() (sum int64) {
	for _, p := range i.Partitions {
		if p.Lag == LagUnknown {
			return LagUnknown
		}
		sum += p.Lag
	}
	return sum
}

// Stored describes the pushes of a link as they are stored, by topic.
func Stored(img *meta.Image, link *meta.Link) []Info {
	return infos(img, link, func(*meta.Push, *Info) {})
}

// Infos describes the pushes of the link, by topic.
func (r *Runner) Infos(img *meta.Image, link *meta.Link) []Info {
	hasAgent := r.link.HasAgent()
	r.mu.Lock()
	defer r.mu.Unlock()
	return infos(img, link, func(rec *meta.Push, info *Info) {
		l := r.lives[rec.Run]
		if l == nil || info.Stage.Ended() {
			return
		}
		info.Problem, info.KeepsUp = cmp.Or(l.problem, r.granter.shown.problemOf(info.Topic)), l.keepsUp && info.Stage == pushplan.Copying
		l.shown.addTo(info)
		if l.notLocked != "" { // the warning was stored before the attempt
			info.Warnings = slices.DeleteFunc(slices.Clone(info.Warnings), func(text string) bool { return text == lockWarning(rec) })
		}
		if r.broker.Now().Sub(time.UnixMilli(rec.SinceMs)) > lostTopicShown {
			info.Warnings = slices.DeleteFunc(slices.Clone(info.Warnings), func(text string) bool { return text == lostTopicWarning })
		}
		if info.Throttle != "" {
			info.Warnings = append(slices.Clip(info.Warnings), info.Throttle+".")
		}
		switch {
		case stored.ContinuesStandby(rec) && l.shown.pursuit.reachedAt.IsZero(): // it may have lacked records long before this push began
		case stored.OfMove(rec) && rec.Merged().Settled && l.shown.lacksUndated():
		case info.KeepsUp && info.Problem.Code == "":
			info.Behind = new(l.shown.behind())
		case !l.currentAt.IsZero():
			info.Behind = new(max(r.broker.Now().Sub(l.currentAt), l.shown.behind()))
		}
		if stored.OfMove(rec) && (rec.Merged().Settled || info.Behind != nil) {
			info.Late = l.shown.late()
		}
		if f := l.pace.Forecast(); info.Stage == pushplan.Draining && info.Problem.Code == "" {
			info.TimeLeft = f.Drain
		} else if info.Stage == pushplan.Copying && !stored.FillStep(rec).Open() && (info.Problem.Code == "" || f.LosesGround) {
			info.TimeLeft, info.LosesGround = f.CatchUp, f.LosesGround
		} else if stored.FillStep(rec) == pushplan.Filling && stored.OfMove(rec) && info.Problem.Code == "" {
			info.TimeLeft = f.TimeToFill()
		}
		if info.isTooSlowByItself() && info.Method.KeepsOffsets() && !hasAgent {
			info.Remedies = []obstacle.Remedy{obstacle.RunAgent}
		}
		info.Fill, info.Progress = fillOf(rec, l, info), l.progress()
	})
}

// Problem says why the failback of a topic waits, if it does.
func (r *Runner) Problem(rec *meta.Push) mirror.Problem {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.lives[rec.Run]; l != nil && !stored.StageOf(rec).Ended() {
		return l.problem
	}
	return mirror.Problem{}
}

func infos(img *meta.Image, link *meta.Link, add func(*meta.Push, *Info)) (list []Info) {
	for _, rec := range img.Pushes {
		topic := img.Topics[rec.Topic]
		if rec.Link != link.ID || topic == nil || stored.IsOfQuarantine(img, rec) { // the guard reports those
			continue
		}
		stage := stored.StageOf(rec)
		info := Info{Link: link.Name, Topic: topic.Name, TargetTopic: rec.Target.Name, Failback: rec.Failback, Stage: stage, Method: stored.MethodOf(rec),
			StageMs: rec.StageMs, SinceMs: rec.SinceMs, Finish: rec.Finish, Locked: len(rec.Target.Lock) > 0,
			Quarantine: cmp.Or(rec.Quarantine, rec.Merged().Overwritten),
			Error:      mirror.Problem{Code: rec.Error, Text: rec.ErrorText}, Warnings: rec.Warnings}
		if footprint.Locks(rec) && stored.Running(rec) && !stage.Opened() && stored.LinkFence(img, link.ID) != nil {
			info.Locked = info.Locked || stage != pushplan.Locking // patterns may be all of its lock
		}
		hasNotBegun := stage == pushplan.Locking || stage == pushplan.Checking || stage == pushplan.Preparing
		wasMissing := rec.Target.ID == kafka.TopicID{} && rec.Target.Replicas != 0 // only then has its command chosen the replicas
		hasEarlierRecords := slices.ContainsFunc(slices.Concat(rec.Earlier, rec.Parts), func(p meta.PushPart) bool { return p.Target > 0 })
		isUnwritten := hasNotBegun && !hasEarlierRecords
		info.isEmpty = (rec.Target.Created || wasMissing) && isUnwritten && info.Method != pushplan.TranslateOffsets
		if !stage.HoldsCommits() && stage != pushplan.Complete {
			info.TimeLeft = pushplan.TimeUnknown
		}
		for p := range topic.Partitions {
			part := stored.PartOf(rec, p)
			one := PartInfo{Partition: p, Lag: LagUnknown, Unchecked: LagUnknown, Compared: part.Local, TargetCompared: part.Target}
			if stage.HoldsCommits() || stage == pushplan.Complete {
				one.Lag, one.Unchecked = 0, 0
			}
			info.Partitions = append(info.Partitions, one)
		}
		add(rec, &info)
		list = append(list, info)
	}
	slices.SortFunc(list, func(a, b Info) int { return cmp.Compare(a.Topic, b.Topic) })
	return list
}
