package life

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// This part of the judge of the screens holds in all stages of a move, also after a failover and during a return. It compares where the screens
// send producers with the Kafka that accepts them, and what they call missing with the records that the target lacks.

// isOnSource reports whether only the source accepts the producers of a topic.
func (t topicTruth) isOnSource() bool { return t.openOnSource && !t.open }

func (m moment) someTopic(test func(topicTruth) bool) bool {
	for _, t := range m.topics {
		if test(t) {
			return true
		}
	}
	return false
}

func (j *screensJudge) judgePlaces(status api.LinkStatus, mirrors []api.Mirror) {
	judge := func(topic, liveOn string, shown any) {
		j.wants(0, "the place of "+topic, shown, func(m moment) bool {
			t := m.topics[topic]
			return liveOn == api.OnSource && t.isOnSource() || liveOn == api.OnTarget && t.open || liveOn == api.OnNoCluster && m.switches
		})
	}
	for _, row := range status.Migration.TopicRows {
		judge(row.Topic, row.LiveOn, row)
	}
	for _, m := range mirrors {
		judge(m.MirrorTopicName, m.LiveOn, m)
	}

	view := status.View
	if view.Here.TakesWrites {
		j.fail("the view sends producers to hawser: %s", asJSON(view))
	}
	j.wants(0, "the target in the view", view, func(m moment) bool {
		if view.Target.Down {
			return m.disturbed
		}
		return m.switches || view.Target.TakesWrites == m.someTopic(func(t topicTruth) bool { return t.open })
	})
	j.wants(0, "the source in the view", view, func(m moment) bool {
		if view.Source.Down {
			return m.disturbed
		}
		hidesOpenSource := !view.Source.TakesWrites && !view.Source.Unguarded && m.someTopic(func(t topicTruth) bool { return t.openOnSource })
		return m.switches || view.Source.TakesWrites == m.someTopic(topicTruth.isOnSource) && !hidesOpenSource
	})
}

// judgeMissing demands true figures on each screen. The story says in mustShow which losses hawser has had the means to know.
func (j *screensJudge) judgeMissing(status api.LinkStatus, mirrors []api.Mirror) {
	judge := func(topic string, shown *api.Missing) {
		missing := cmp.Or(shown, &api.Missing{})
		j.wants(0, "the missing records of "+topic, shown, func(m moment) bool {
			lacking := m.topics[topic].lag
			isBound := missing.Counted && missing.Offsets == lacking || !missing.Counted && missing.Offsets <= lacking
			return isBound && missing.Offsets >= min(j.mustShow[topic], lacking)
		})
	}
	for _, row := range status.Migration.TopicRows {
		judge(row.Topic, row.Missing)
	}
	for _, m := range mirrors {
		judge(m.MirrorTopicName, m.Missing)
	}
	sum := missingIn(status)
	if sum == 0 {
		return
	}
	flow, figure := status.Flow.Target, " "+strconv.FormatInt(sum, 10)
	switch {
	case !strings.Contains(status.Summary, figure+" "), !strings.Contains(status.View.Summary, figure+" "):
		j.fail("the rows lack %d offsets, but the summary is %q", sum, status.Summary)
	case !j.metricHasMissing(sum):
		j.fail("the rows lack %d offsets, but the metrics are %s", sum, j.metric("hawser_link_target_"))
	case flow.Bytes != nil, flow.Lag != nil && *flow.Lag == 0:
		j.fail("the rows lack %d offsets, but the progress is %s", sum, asJSON(flow))
	case status.State == api.Migrated, strings.Contains(status.NextCommand, "link delete"):
		j.fail("the rows lack %d offsets, but the status is %s, and advises %q", sum, status.State, status.NextCommand)
	}
}

func missingIn(status api.LinkStatus) (sum int64) {
	for _, row := range status.Migration.TopicRows {
		sum += cmp.Or(row.Missing, &api.Missing{}).Offsets
	}
	return sum
}

// metricHasMissing demands the figure of the status before the scrape, or of the one right after it. The source can begin to answer between two
// screens, and what was missing is then only a lag.
func (j *screensJudge) metricHasMissing(before int64) bool {
	sample := j.metric("hawser_link_target_missing_offsets")
	has := func(sum int64) bool { return strings.HasSuffix(sample, " "+strconv.FormatInt(sum, 10)+"\n") }
	if has(before) {
		return true
	}
	after, err := j.restClient().LinkStatus(j.t.Context(), linkName, false)
	j.must(err)
	return has(missingIn(after))
}
