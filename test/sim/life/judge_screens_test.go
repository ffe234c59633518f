package life

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/rest/api"
)

// The judge of the screens compares each row, metric and verdict of a move with what the two Kafkas have really had.

const (
	// trueWithin is how long ago something that a screen shows may have been true, beyond the age that the screen shows.
	trueWithin = 15 * time.Second
	// unknownMax is how long something may stay unknown while both Kafkas answer.
	unknownMax = 30 * time.Second
)

// moment is the truth at one time.
type moment struct {
	at     time.Time
	topics map[string]topicTruth
	groups map[string]groupTruth
	// disturbed says that a broker hangs, is dead, slow or throttles, or that hawser has just started.
	disturbed bool
}

type topicTruth struct {
	lag     int64
	rpo     time.Duration // the age of the oldest record that the target lacks
	inUse   bool          // on the source
	offsets bool          // the target has those of all its groups
	open    bool          // for producers on the target
}

type groupTruth struct {
	runsOn  string
	offsets bool
}

type screensJudge struct {
	*world
	moments []moment
	// unknownSince has what the last look has shown as unknown, with the time since which that has no excuse.
	unknownSince map[string]time.Time
	unknownNow   []string
}

// wants fails unless a test has passed lately.
func (j *screensJudge) wants(ageMs int64, what string, shown any, test func(moment) bool) {
	since := time.Now().Add(-trueWithin - time.Duration(ageMs)*time.Millisecond)
	for _, m := range slices.Backward(j.moments) {
		if m.at.Before(since) {
			break
		}
		if test(m) {
			return
		}
	}
	j.fail("the screen is wrong about %s: it shows %+v, and the truth is %+v", what, shown, j.moments[len(j.moments)-1])
}

func (j *screensJudge) unknownIf(is bool, what string) {
	if is {
		j.unknownNow = append(j.unknownNow, what)
	}
}

// excuse is called while a broker does not answer, or nobody watches.
func (j *screensJudge) excuse() { j.unknownSince = nil }

// judgeAll reads the screens as the console and Prometheus do: it waits for no check.
func (j *screensJudge) judgeAll() api.LinkStatus {
	client := j.restClient()
	status, err := client.LinkStatus(j.t.Context(), linkName, false)
	j.must(err)
	mirrors, err := client.Mirrors(j.t.Context(), linkName, "")
	j.must(err)
	j.unknownNow = nil
	for _, row := range status.Migration.TopicRows {
		j.judgeTopic(row, status)
	}
	for _, row := range status.Migration.GroupRows {
		j.judgeGroup(row, status.Migration)
	}
	now := j.moments[len(j.moments)-1]
	j.unknownIf(len(status.Migration.TopicRows) < len(now.topics) || len(status.Migration.GroupRows) < len(now.groups), "a whole row")
	for _, m := range mirrors {
		j.judgeMirror(m)
	}
	j.judgeMetrics()
	j.judgeVerdict(status)
	before := j.unknownSince
	j.unknownSince = map[string]time.Time{}
	for _, what := range j.unknownNow {
		since, was := before[what]
		if !was {
			since = time.Now()
		}
		j.unknownSince[what] = since
		if time.Since(since) >= unknownMax {
			j.fail("%s stays unknown, although both Kafkas answer: %+v %+v", what, status.Migration, status.Causes)
		}
	}
	return status
}

func (j *screensJudge) judgeFigures(of string, topics []string, lag, rpoMs *int64) {
	j.unknownIf(lag == nil, "the lag of "+of)
	if lag != nil {
		j.wants(0, "the lag of "+of, *lag, func(m moment) bool {
			var sum int64
			for _, name := range topics {
				sum += m.topics[name].lag
			}
			return sum <= *lag
		})
	}
	j.unknownIf(rpoMs == nil, "the RPO of "+of)
	for _, name := range topics {
		if rpoMs != nil {
			j.wants(0, "the RPO of "+of, *rpoMs, func(m moment) bool { return m.topics[name].rpo.Milliseconds() <= *rpoMs })
		}
	}
}

func (j *screensJudge) judgeTopic(row api.TopicRow, status api.LinkStatus) {
	name := row.Topic
	j.unknownIf(row.State == api.TopicUnknown || row.AgeMs > unknownMax.Milliseconds(), "the state of "+name)
	if row.AgeMs > 0 && !strings.Contains(row.Text, " ago") {
		j.fail("the row hides its age: %+v", row)
	}
	if row.State == api.TopicMoved {
		j.wants(0, name, row, func(m moment) bool { return m.topics[name].open && m.topics[name].lag == 0 })
		return
	}
	j.judgeFigures(name, []string{name}, row.Lag, row.RPOMs)
	isAdvised := strings.HasPrefix(status.NextCommand, "hawser mirror promote") && slices.Contains(strings.Fields(status.NextCommand), name)
	if row.State == api.TopicCanMove || isAdvised || slices.Contains(status.Migration.CanMove, name) {
		j.wants(row.AgeMs, "the applications of "+name, row, func(m moment) bool { return !m.topics[name].inUse })
		j.wants(row.AgeMs, "the records of "+name, row, func(m moment) bool { return m.topics[name].lag == 0 })
		j.wants(row.AgeMs, "the offsets on "+name, row, func(m moment) bool { return m.topics[name].offsets })
	}
	j.judgeWait(row, status)
}

// judgeWait demands a true reason for holding a topic back. During an accident, hawser may be unable to confirm what the target has.
func (j *screensJudge) judgeWait(row api.TopicRow, status api.LinkStatus) {
	name := row.Topic
	hasError := slices.ContainsFunc(status.Causes, func(c api.Cause) bool { return c.Code == row.Code })
	if row.State == api.TopicBlocked && !hasError {
		j.fail("the row %+v names none of the errors %+v", row, status.Causes)
	}
	switch {
	case row.State == api.TopicBlocked:
		j.wants(0, "the error of "+name, status.Causes, func(m moment) bool { return m.disturbed })
	case slices.Contains(row.WaitsFor, api.WaitsForOffsets):
		j.wants(row.AgeMs, "the missing offsets on "+name, row, func(m moment) bool { return m.disturbed || !m.topics[name].offsets })
	case row.State == api.TopicCopying:
		j.wants(0, "the copy of "+name, row, func(m moment) bool { return m.disturbed || m.topics[name].lag > 0 })
	case slices.Contains(row.WaitsFor, api.WaitsForGroups):
		for _, group := range row.Groups {
			j.wants(row.AgeMs, name, row, func(m moment) bool { return m.groups[group].runsOn == api.RunsOnSource })
		}
	}
}

// judgeVerdict judges the first line of the status.
func (j *screensJudge) judgeVerdict(status api.LinkStatus) {
	if status.State == api.SourceDown {
		j.wants(0, "the source", status.State, func(m moment) bool { return m.disturbed })
	}
	j.wants(0, "the number of moved topics", status.Migration.TopicsMoved, func(m moment) bool {
		open := 0
		for _, t := range m.topics {
			if t.open {
				open++
			}
		}
		return open == status.Migration.TopicsMoved
	})
}

func (j *screensJudge) judgeGroup(row api.GroupRow, lists *api.Migration) {
	name := row.Group
	isVague := row.RunsOn == api.RunsUnknown || row.RunsOn == api.RunsNotOnSource
	j.unknownIf(isVague || row.Offsets == api.OffsetsUnknown || row.AgeMs > unknownMax.Milliseconds(), "the group "+name)
	if !isVague {
		j.wants(row.AgeMs, "the members of "+name, row, func(m moment) bool { return m.groups[name].runsOn == row.RunsOn })
	}
	if row.RunsOn == api.RunsNotOnSource || slices.Contains(lists.OffsetsArriving, name) {
		j.wants(row.AgeMs, "the members of "+name, row, func(m moment) bool { return m.groups[name].runsOn != api.RunsOnSource })
	}
	if row.Offsets == api.OffsetsSame || slices.Contains(lists.OffsetsArrived, name) {
		j.wants(row.AgeMs, "the offsets of "+name, row, func(m moment) bool { return m.groups[name].offsets && m.groups[name].runsOn != api.RunsOnSource })
	}
}

func (j *screensJudge) judgeMirror(m api.Mirror) {
	if m.Target == nil {
		return
	}
	name := m.MirrorTopicName
	j.judgeFigures(name+" in the list", []string{name}, m.Target.Lag, m.Target.RPOMs)
	if truth := j.moments[len(j.moments)-1].topics[name]; m.Target.CaughtUp && truth.rpo > trueWithin {
		j.fail("the list says that %s has caught up, and the truth is %+v", name, truth)
	}
}

func (j *screensJudge) judgeMetrics() {
	began := time.Now()
	samples := j.metric("hawser_link_target_")
	if time.Since(began) > 0 { // each request to a Kafka takes some simulated time
		j.fail("a scrape has waited for %v", time.Since(began))
	}
	value := func(name string, factor float64) *int64 {
		_, rest, found := strings.Cut(samples, name+`{link="prod"} `)
		if !found {
			return nil
		}
		number, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
		j.must(err)
		scaled := int64(number * factor)
		return &scaled
	}
	if failing := value("failing_topics", 1); failing != nil && *failing > 0 {
		j.wants(0, "the failing topics", *failing, func(m moment) bool { return m.disturbed })
	}
	j.judgeFigures("the metrics", slices.Collect(maps.Keys(j.moments[0].topics)), value("lag_offsets", 1), value("rpo_seconds", 1000))
}
