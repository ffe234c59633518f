package life

import (
	"cmp"
	"encoding/json"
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
	// quietTime is for how long after its last record a producer counts as running. It is the default of promote.quiet.ms.
	quietTime = 5 * time.Second
	// alertRPO is the RPO above which the alert of a move must fire.
	alertRPO = time.Minute
)

// moment is the truth at one time.
type moment struct {
	at     time.Time
	topics map[string]topicTruth
	groups map[string]groupTruth
	// disturbed says that a broker hangs, is dead, slow or throttles, or that hawser has just started.
	disturbed bool
	// targetIsGone says that none of its brokers answers.
	targetIsGone bool
	// switches says that the operator has begun a switch, in which neither Kafka may be live.
	switches bool
}

type topicTruth struct {
	lag     int64
	rpo     time.Duration // the age of the oldest record that the target lacks
	inUse   bool          // on the source
	offsets bool          // the target has those of all its groups
	open    bool          // for producers on the target
	// openOnSource stays true after a move, unless the source gets a fence.
	openOnSource bool
	// quietFor is the time since its last record. wasCopied says that the target has had all of its records once.
	quietFor  time.Duration
	wasCopied bool
	copied    int // the number of records on the target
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
	// hadRPO has the topics that have shown an RPO, which ends their first copy for good.
	hadRPO map[string]bool
	// firstCopyOffsets is that metric at the last look, and advanced the truth when it has last changed.
	firstCopyOffsets int64
	advanced         moment
	// mustShow has how many offsets of each topic the screens must call missing at least, as long as the target lacks them.
	mustShow map[string]int64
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
	j.fail("the screen is wrong about %s: it shows %s, and the truth is %+v", what, asJSON(shown), j.moments[len(j.moments)-1])
}

// asJSON shows the numbers behind pointers.
func asJSON(shown any) []byte {
	text, _ := json.Marshal(shown)
	return text
}

func (j *screensJudge) unknownIf(is bool, what string) {
	if is {
		j.unknownNow = append(j.unknownNow, what)
	}
}

// excuse is called while a broker does not answer, or nobody watches.
func (j *screensJudge) excuse() { j.unknownSince = nil }

// screens reads them as the console and Prometheus do: it waits for no check.
func (j *screensJudge) screens() (api.LinkStatus, []api.Mirror) {
	client := j.restClient()
	status, err := client.LinkStatus(j.t.Context(), linkName, false)
	j.must(err)
	mirrors, err := client.Mirrors(j.t.Context(), linkName, "")
	j.must(err)
	return status, mirrors
}

func (j *screensJudge) judgeAll() api.LinkStatus {
	status, mirrors := j.screens()
	j.judgePlaces(status, mirrors)
	j.judgeMissing(status, mirrors)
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
	j.judgeMetrics(status.Migration.TopicRows)
	j.judgeVerdict(status)
	j.judgeUnknown(status)
	return status
}

// judgeUnknown ends a look at the screens.
func (j *screensJudge) judgeUnknown(status api.LinkStatus) {
	before := j.unknownSince
	j.unknownSince = map[string]time.Time{}
	for _, what := range j.unknownNow {
		since, was := before[what]
		if !was {
			since = time.Now()
		}
		j.unknownSince[what] = since
		if time.Since(since) >= unknownMax {
			j.fail("%s stays unknown, although both Kafkas answer: %s %+v. The truth is %+v", what, asJSON(status.Migration), status.Causes,
				j.moments[len(j.moments)-1])
		}
	}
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
	isFirstCopy := slices.ContainsFunc(topics, func(name string) bool { return !j.hadRPO[name] }) // judgeFirstCopies demands that it advances
	j.unknownIf(rpoMs == nil && !isFirstCopy, "the RPO of "+of)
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
	j.hadRPO[name] = j.hadRPO[name] || row.RPOMs != nil
	j.judgeFigures(name, []string{name}, row.Lag, row.RPOMs)
	j.judgeProducers(row, status.Migration)
	isAdvised := strings.HasPrefix(status.NextCommand, "hawser mirror promote") && slices.Contains(strings.Fields(status.NextCommand), name)
	if row.State == api.TopicCanMove || isAdvised || slices.Contains(status.Migration.CanMove, name) {
		j.wants(row.AgeMs, "the applications of "+name, row, func(m moment) bool { return !m.topics[name].inUse })
		j.wants(row.AgeMs, "the records of "+name, row, func(m moment) bool { return m.topics[name].lag == 0 })
		j.wants(row.AgeMs, "the offsets on "+name, row, func(m moment) bool { return m.topics[name].offsets })
	}
	j.judgeWait(row, status)
}

// judgeProducers demands that a row names the producers of its topic if they run, and only then.
func (j *screensJudge) judgeProducers(row api.TopicRow, lists *api.Migration) {
	name := row.Topic
	switch {
	case slices.Contains(row.WaitsFor, api.WaitsForProducers):
		j.wants(row.AgeMs, "the producers of "+name, row, func(m moment) bool { return m.topics[name].quietFor <= quietTime })
		if !slices.Contains(lists.WrittenOnSource, name) {
			j.fail("the row %+v waits for producers, but the list of written topics is %v", row, lists.WrittenOnSource)
		}
	case slices.Contains(row.WaitsFor, api.WaitsForQuiet):
		j.unknownIf(true, "the producers of "+name)
	case row.State == api.TopicInUse, row.State == api.TopicCanMove:
		j.wants(row.AgeMs, "the stopped producers of "+name, row, func(m moment) bool { return m.topics[name].quietFor > time.Second })
	}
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
	case slices.Contains(row.WaitsFor, api.WaitsForFirstCopy) && j.hadRPO[name]:
		j.fail("the row %+v has begun its first copy again", row)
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
	isVague := row.RunsOn == api.RunsUnknown || row.RunsOn == api.RunsNotOnSource || row.RunsOn == api.RunsNotOnTarget
	j.unknownIf(isVague || row.Offsets == api.OffsetsUnknown || row.AgeMs > unknownMax.Milliseconds(), "the group "+name)
	if !isVague {
		j.wants(row.AgeMs, "the members of "+name, row, func(m moment) bool { return m.groups[name].runsOn == row.RunsOn })
	}
	if row.RunsOn == api.RunsNotOnSource || slices.Contains(lists.OffsetsArriving, name) {
		j.wants(row.AgeMs, "the members of "+name, row, func(m moment) bool { return m.groups[name].runsOn != api.RunsOnSource })
	}
	if row.RunsOn == api.RunsNotOnTarget {
		j.wants(0, "the members of "+name, row, func(m moment) bool { return m.groups[name].runsOn != api.RunsOnTarget })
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

// sample returns a metric of the link, multiplied by a factor, or nil.
func (j *screensJudge) sample(samples, name string, factor float64) *int64 {
	_, rest, found := strings.Cut(samples, name+`{link="prod"} `)
	if !found {
		return nil
	}
	number, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
	j.must(err)
	scaled := int64(number * factor)
	return &scaled
}

func (j *screensJudge) judgeMetrics(rows []api.TopicRow) {
	began := time.Now()
	samples := j.metric("hawser_link_target_")
	if time.Since(began) > 0 { // each request to a Kafka takes some simulated time
		j.fail("a scrape has waited for %v", time.Since(began))
	}
	value := func(name string, factor float64) *int64 { return j.sample(samples, name, factor) }
	if failing := value("failing_topics", 1); failing != nil && *failing > 0 {
		j.wants(0, "the failing topics", *failing, func(m moment) bool { return m.disturbed })
	}
	j.judgeFigures("the metrics", slices.Collect(maps.Keys(j.moments[0].topics)), value("lag_offsets", 1), value("rpo_seconds", 1000))
	j.judgeFirstCopies(*cmp.Or(value("first_copy_offsets", 1), new(int64)), rows)
}

// judgeFirstCopies judges the metric that keeps the alert of a move quiet while it changes. It must change while the target gets a first copy,
// and at no other time.
func (j *screensJudge) judgeFirstCopies(offsets int64, rows []api.TopicRow) {
	advances := offsets > 0 && offsets != j.firstCopyOffsets
	j.firstCopyOffsets = offsets
	now := j.moments[len(j.moments)-1]
	if advances {
		j.advanced = now
	}
	var copying []string
	var isAlarming bool
	for _, row := range rows {
		if row.State != api.TopicMoved && !j.hadRPO[row.Topic] {
			copying = append(copying, row.Topic)
		}
		isAlarming = isAlarming || row.RPOMs != nil && *row.RPOMs > alertRPO.Milliseconds()
	}
	hasNewRecords := slices.ContainsFunc(copying, func(name string) bool { return now.topics[name].copied > j.advanced.topics[name].copied })
	j.unknownIf(hasNewRecords && !isAlarming, "the progress of the first copies")
	if offsets == 0 {
		return
	}
	if len(copying) == 0 {
		j.fail("the metric of first copies is %d, although all have ended: %+v", offsets, rows)
	}
	j.wants(0, "the first copies", offsets, func(m moment) bool {
		return m.disturbed || slices.ContainsFunc(copying, func(name string) bool { return !m.topics[name].wasCopied })
	})
	for name, had := range j.hadRPO {
		j.wants(0, "the first copies, which hide "+name, offsets, func(m moment) bool { return !had || m.topics[name].rpo <= alertRPO })
	}
	if advances {
		j.wants(0, "the progress of the first copies", offsets, func(m moment) bool { return !m.targetIsGone })
	}
}
