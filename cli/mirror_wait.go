package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

const (
	pollEvery = 500 * time.Millisecond
	// emptyGrace is how long a partition must show neither a lag nor a fetch before its source counts as empty. A new mirror topic
	// looks the same until its first fetch.
	emptyGrace = 3 * time.Second
)

// waitCaughtUp waits until a mirror topic has the records that its source had at the start, because a busy source always causes some
// lag. It shows a progress bar on a terminal, and otherwise prints each change to stderr.
func (a *app) waitCaughtUp(ctx context.Context, c *client.Client, link, topic string) error {
	start, bar, had := time.Now(), newBar(a.err), ends{}
	defer bar.end()
	for {
		m, err := c.Mirror(ctx, link, topic)
		if err != nil {
			return err
		}
		p := progressOf(m)
		if p.failed != "" {
			return errors.New(p.failed)
		}
		bar.show(p, time.Now())
		if had.reached(m) && (p.unfetched == 0 || time.Since(start) > emptyGrace) && m.MirrorStatus == "ACTIVE" {
			bar.end()
			return a.say("Mirror topic \"%s\" has caught up.", topic)
		}
		if !backoff.Sleep(ctx, pollEvery) {
			return fmt.Errorf("stopped waiting, but mirroring of %q continues: %w", topic, context.Cause(ctx))
		}
	}
}

// ends are the end offsets of the source partitions when they were first seen.
type ends map[int32]int64

// reached adds unknown end offsets, and reports whether the mirror topic has reached all of them.
func (e ends) reached(m api.Mirror) bool {
	all := true
	for _, lag := range m.MirrorLags {
		at := lag.LastSourceFetchOffset + 1
		if _, known := e[lag.Partition]; !known && at > 0 && lag.Lag >= 0 {
			e[lag.Partition] = at + lag.Lag
		}
		end, known := e[lag.Partition]
		all = all && (lag.Lag == 0 || known && at >= end)
	}
	return all
}

// progress is the state of a mirror topic at one check.
type progress struct {
	topic, status string
	lag           int64  // the number of records that are known to be missing
	behind        lagSum // the same, and whether there can be more
	fetched       int64  // the sum of the source offsets that all partitions have read up to
	unfetched     int    // the number of partitions that never fetched
	failed        string // why it cannot catch up without help
}

func progressOf(m api.Mirror) progress {
	p := progress{topic: m.MirrorTopicName, status: m.MirrorStatus, behind: sumLag(m.MirrorLags)}
	p.lag = p.behind.records
	for _, lag := range m.MirrorLags {
		p.fetched += max(lag.LastSourceFetchOffset+1, 0)
		if lag.LastSourceFetchOffset < 0 && (lag.SourceEndOffset == nil || *lag.SourceEndOffset > 0) {
			p.unfetched++
		}
	}
	switch m.MirrorStatus {
	case "FAILED", "LINK_FAILED":
		p.failed = fmt.Sprintf("mirror topic %q is %s: %s. %s", m.MirrorTopicName, m.MirrorStatus, m.MirrorTopicError, m.MirrorTopicErrorMessage)
	case "STOPPED":
		p.failed = fmt.Sprintf("mirror topic %q was stopped", m.MirrorTopicName)
	case "PAUSED", "LINK_PAUSED":
		p.failed = fmt.Sprintf("mirror topic %q is %s. To continue, run 'hawser mirror resume' or 'hawser link update … --config "+
			"cluster.link.paused=false'", m.MirrorTopicName, m.MirrorStatus)
	}
	return p
}

// waitStopped waits until all promoted or failed over mirror topics are STOPPED. It prints each change and the reasons for delays to
// stderr.
func (a *app) waitStopped(ctx context.Context, c *client.Client, link string, topics []string) error {
	if len(topics) > statesMost {
		return a.waitManyStopped(ctx, c, link, topics)
	}
	var offline error
	for _, topic := range topics {
		for last := ""; ; {
			m, err := c.Mirror(ctx, link, topic)
			if err != nil {
				return err
			}
			if last != "" && isResumed(m) {
				return canceledError(m)
			}
			if line := stopLine(m); line != last {
				fmt.Fprintln(a.err, clean(line))
				last = line
			}
			if m.MirrorStatus == "STOPPED" {
				writeRepeats(a.err, []api.Mirror{m})
				offline = errors.Join(offline, offlineError(m))
				break
			}
			if !backoff.Sleep(ctx, pollEvery) {
				return fmt.Errorf("stopped waiting, but %q is still stopping: %w", topic, context.Cause(ctx))
			}
		}
	}
	return offline
}

// isResumed does not count at the first look, because the broker that answers may not know of the command yet.
func isResumed(m api.Mirror) bool { return m.MirrorStatus == "ACTIVE" || m.MirrorStatus == "PAUSED" }

func canceledError(m api.Mirror) error {
	return fmt.Errorf("stopped waiting, because the promotion of %q was canceled, and the topic is %s", m.MirrorTopicName, m.MirrorStatus)
}

// writeRepeats ends a switch with the groups that have gone back. Its plan could not know those of a later loss.
func writeRepeats(out io.Writer, mirrors []api.Mirror) {
	var lines []string
	for _, m := range mirrors {
		if len(m.GroupsGoneBack) > 0 {
			lines = append(lines, repeatsLine(m))
		}
	}
	if len(lines) > 0 {
		fmt.Fprintln(out, strings.Join(lines[:min(len(lines), linesMost)], "\n")+brief.More(len(lines), linesMost))
	}
}

func repeatsLine(m api.Mirror) string {
	return clean(fmt.Sprintf("When %s stopped, these groups went back to where the source had lost records, so they could get some twice: %s.",
		m.MirrorTopicName, brief.List(m.GroupsGoneBack, linesMost)))
}

// offlineError is the error if partitions of a stopped mirror topic accept no records, or nil if all do.
func offlineError(m api.Mirror) error {
	if m.MirrorTopicError != "STORAGE_ERROR" {
		return nil
	}
	return fmt.Errorf("%s is STOPPED, but %s", m.MirrorTopicName, m.MirrorTopicErrorMessage)
}

// heldUpAfter is after how many unchanged checks the output names who can help.
const heldUpAfter = 10

// waitManyStopped is waitStopped for many topics. It only prints how many are in each state.
func (a *app) waitManyStopped(ctx context.Context, c *client.Client, link string, topics []string) error {
	of := map[string]bool{}
	for _, topic := range topics {
		of[topic] = true
	}
	for last, same := "", 0; ; same++ {
		mirrors, err := c.Mirrors(ctx, link, "")
		if err != nil {
			return err
		}
		mirrors = slices.DeleteFunc(mirrors, func(m api.Mirror) bool { return !of[m.MirrorTopicName] })
		if len(mirrors) < len(of) {
			for _, m := range mirrors {
				delete(of, m.MirrorTopicName)
			}
			return fmt.Errorf("stopped waiting, because mirror topic %q was deleted. To see the others, run 'hawser mirror list --link %s'",
				slices.Min(slices.Collect(maps.Keys(of))), link)
		}
		if i := slices.IndexFunc(mirrors, isResumed); last != "" && i >= 0 {
			return canceledError(mirrors[i])
		}
		left := slices.IndexFunc(mirrors, func(m api.Mirror) bool { return m.MirrorStatus != "STOPPED" })
		if line := fmt.Sprintf("%d mirror topics: %s", len(mirrors), countStates(mirrors)); line != last {
			fmt.Fprintln(a.err, line)
			last, same = line, 0
		}
		if left < 0 {
			var offline error
			writeRepeats(a.err, mirrors)
			for _, m := range mirrors {
				offline = errors.Join(offline, offlineError(m))
			}
			return offline
		}
		if same == heldUpAfter {
			fmt.Fprintf(a.err, "still waiting. To see why, run 'hawser mirror state-transition-error list %s --link %s'\n",
				clean(mirrors[left].MirrorTopicName), clean(link))
		}
		if !backoff.Sleep(ctx, pollEvery) {
			return fmt.Errorf("stopped waiting, but the topics are still stopping: %w", context.Cause(ctx))
		}
	}
}

func stopLine(m api.Mirror) string {
	line := fmt.Sprintf("%s: %s", m.MirrorTopicName, m.MirrorStatus)
	if m.MirrorStatus == "STOPPED" && m.TargetLink != "" {
		return line + ", and accepts writes on the target"
	}
	if m.MirrorStateTransitionErrors == nil || m.MirrorStatus == "STOPPED" {
		return line
	}
	for _, e := range *m.MirrorStateTransitionErrors {
		line += fmt.Sprintf("; %s: %s", e.ErrorCode, e.ErrorMessage)
	}
	return line
}
