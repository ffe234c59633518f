package switching

import (
	"time"

	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/rest/api"
)

// The plan of a move estimates its time. The status replaces that by measured rates.

// progressOf adds up the copies of some topics, and what their mirror topics still lack. It returns nil if none is known.
func (j *judging) progressOf(topics []Topic) *pushplan.CopyProgress {
	var sum *pushplan.CopyProgress
	for _, t := range topics {
		if one := j.Target.Topics[t.Name].Progress; one != nil {
			sum = one.Plus(sum)
		}
	}
	var lacking Backlog
	for _, t := range topics {
		if t.mirrors() && !j.figures.Topics[t.Name].CaughtUp {
			lacking.join(j.Seen[t.Name].Backlog)
		}
	}
	if backlog := lacking.Estimate(); sum != nil && backlog != nil {
		sum.Bytes += backlog.Bytes
	}
	return sum
}

// leftToTarget returns the time of the slowest of three: the mirror topics, one copy, and the bytes of all copies. It is nil without any rate.
func (j *judging) leftToTarget() *time.Duration {
	topics := those(j.topics, func(t Topic) bool { return j.awaitsTarget(t) && j.Target.Topics[t.Name].Problem.Code == "" })
	if j.isBulkUnmeasured(topics) {
		return nil
	}
	var left time.Duration
	isKnown := len(topics) > 0
	for _, t := range topics {
		if c := j.Target.Topics[t.Name]; c.Left != nil {
			left = max(left, *c.Left)
		} else {
			isKnown = false
		}
	}
	backlog := j.backlogOf(topics)
	if backlog != nil && backlog.LeftMs != nil {
		left = max(left, time.Duration(*backlog.LeftMs)*time.Millisecond)
	}
	isKnown = isKnown && backlog == nil
	if sum := j.progressOf(topics); sum != nil && (left > 0 || !isKnown) {
		left = max(left, sum.Left())
	}
	if left == 0 && !isKnown {
		return nil
	}
	return &left
}

// isBulkUnmeasured reports whether nearly all bytes to come are in copies without a rate. That of the small ones says nothing about them.
func (j *judging) isBulkUnmeasured(topics []Topic) bool {
	var measured, unmeasured int64
	for _, t := range topics {
		switch c := j.Target.Topics[t.Name]; {
		case c.Progress == nil:
		case c.Left == nil && c.Progress.Rate == 0:
			unmeasured += c.Progress.Bytes - c.Progress.Copied
		default:
			measured += c.Progress.Bytes
		}
	}
	return unmeasured/20 > measured
}

func (j *judging) addProgress(flow *api.TargetFlow, topics []Topic) {
	if j.count(func(t Topic) bool { return t.mirrors() && j.figures.Topics[t.Name].Missing != nil }) > 0 {
		return // the rest is on a source that does not answer, and the bytes that hawser has would fill the bar
	}
	flow.LeftMs = millis(j.leftToTarget())
	if sum := j.progressOf(topics); sum != nil {
		flow.Bytes, flow.BytesCopied, flow.BytesPerSecond = &sum.Bytes, &sum.Copied, &sum.Rate
	}
}
