package life

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// inFlight is how long records are on their way to a standby that keeps up. The truth is taken only once a second, so it does not count those.
	inFlight = 3 * time.Second
	// rowAfter is how far a topic must be behind to have a row in the status.
	rowAfter = 10 * time.Second
)

// pairScreens compares the status, the list and the metrics of a pair with what its Kafkas have really had.
type pairScreens struct {
	*screensJudge
	pair *pairJudge
	// ends has the stable offsets that each partition of the live Kafka has had, and that the standby has not reached.
	ends        map[kafka.TopicPartition][]stableAt
	isDisturbed bool
	looks       int
}

type stableAt struct {
	offset kafka.Offset
	at     time.Time
}

func newPairScreens(j *pairJudge) *pairScreens {
	s := &pairScreens{screensJudge: &screensJudge{world: j.world, hadRPO: map[string]bool{}}, pair: j, ends: map[kafka.TopicPartition][]stableAt{}}
	j.afterLine = append(j.afterLine, func() {
		if len(s.moments) == 0 || time.Since(s.moments[len(s.moments)-1].at) >= time.Second/2 {
			s.remember()
		}
	})
	return s
}

// turn is called when the Kafkas have changed their roles.
func (s *pairScreens) turn() {
	clear(s.ends)
	s.remember()
}

func (s *pairScreens) remember() {
	j := s.pair
	now := moment{at: time.Now(), disturbed: s.isDisturbed, switches: j.asked != nil, topics: map[string]topicTruth{},
		targetIsGone: j.standby.isSilent() && time.Since(j.standby.silentSince) > unknownMax}
	for _, name := range pairTopics {
		var truth topicTruth
		for _, tp := range partitionsOf(j.active.Cluster, name) {
			var has kafka.Offset
			if tp.Partition < j.standby.Topic(name).Partitions {
				has = j.standby.Partition(tp).Bounds().End
			}
			stable := j.active.Partition(tp).Bounds().Stable
			s.ends[tp] = slices.DeleteFunc(append(s.ends[tp], stableAt{stable, now.at}), func(e stableAt) bool { return e.offset <= has || e.offset > stable })
			var lag int64
			for _, e := range s.ends[tp] {
				if age := now.at.Sub(e.at); age >= inFlight {
					lag, truth.rpo = int64(e.offset-has), max(truth.rpo, age-inFlight)
				}
			}
			truth.lag += lag
		}
		now.topics[name] = truth
	}
	s.moments = append(slices.DeleteFunc(s.moments, func(m moment) bool { return time.Since(m.at) > 2*trueWithin }), now)
}

// withoutCrash reads a screen. It does nothing while hawser is stopped, or has no link.
func (w *world) withoutCrash(read func()) {
	if _, has := w.image().LinkIDs[linkName]; w.hawser.process == nil || !has {
		return
	}
	planned := w.hawser.planCrash(0)
	w.hawser.supervise()
	defer w.hawser.planCrash(planned)
	read()
}

// glance returns the status as the console gets it.
func (w *world) glance() (status api.LinkStatus) {
	w.withoutCrash(func() {
		var err error
		status, err = w.restClient().LinkStatus(w.t.Context(), linkName, false)
		w.must(err)
	})
	return status
}

func (s *pairScreens) judge(isDisturbed bool) {
	s.isDisturbed = isDisturbed
	s.remember()
	s.withoutCrash(func() {
		status, mirrors := s.screens()
		s.unknownNow = nil
		s.judgeHeadline(status)
		if s.pair.asked == nil && status.LiveOn == s.pair.active.place && status.State != api.FailedOver && !status.Switching {
			s.judgeDistance(status, mirrors)
		}
		if isDisturbed {
			s.excuse()
		}
		s.judgeUnknown(status)
	})
}

var saidLive = regexp.MustCompile(`^(\S+) is live`)

// judgeHeadline wants the right Kafka to be called live, and PROTECTED only if a failover would work.
func (s *pairScreens) judgeHeadline(status api.LinkStatus) {
	active := s.pair.active
	said := saidLive.FindStringSubmatch(status.Summary)
	isRight := status.LiveOn == active.place && (said == nil || slices.Contains(active.Bootstrap(), said[1]))
	diedWhileOpening := status.LiveOn == api.OnNoCluster && active.isSilent()
	s.wants(0, "the live Kafka", status, func(m moment) bool { return isRight || diedWhileOpening || m.switches })
	if status.View.Here.TakesWrites {
		s.fail("the view sends producers to hawser: %s", asJSON(status.View))
	}
	switch status.State {
	case api.SourceDown:
		s.wants(0, "the source", status.State, func(m moment) bool { return m.disturbed })
	case api.Protected:
		s.wants(0, "the protection", status, func(m moment) bool {
			return !m.targetIsGone && !m.someTopic(func(t topicTruth) bool { return t.rpo > alertRPO })
		})
		if s.pair.asked == nil && s.pair.openOnBoth() != "" {
			s.fail("the status is PROTECTED, but %s", s.pair.openOnBoth())
		}
	}
}

// judgeDistance wants no screen to show the standby nearer than it is.
func (s *pairScreens) judgeDistance(status api.LinkStatus, mirrors []api.Mirror) {
	s.judgeFigures("the status", pairTopics, status.Flow.Target.Lag, status.Flow.Target.RPOMs)
	if status.State == api.Protected {
		s.judgeFigures("the headline", pairTopics, status.Flow.Target.Lag, status.RPOMs)
	}
	for _, m := range mirrors {
		if slices.Contains(pairTopics, m.MirrorTopicName) {
			s.hadRPO[m.MirrorTopicName] = true
			s.judgeMirror(m)
		}
	}
	hasError := slices.ContainsFunc(status.Causes, func(c api.Cause) bool { return c.Severity == api.SeverityError })
	for _, name := range pairTopics {
		hasRow := slices.ContainsFunc(status.Standby.Behind, func(row api.TopicRow) bool { return row.Topic == name })
		if !hasRow && !hasError {
			s.wants(0, "the missing row of "+name, status, func(m moment) bool { return m.topics[name].rpo <= rowAfter })
		}
	}
	for _, row := range status.Standby.Behind {
		if row.Text == "" {
			s.fail("the row %+v does not say what it waits for", row)
		}
	}
	s.looks++
	if s.looks%4 == 0 { // a scrape costs more than all else
		samples := s.metric("hawser_link_target_")
		s.judgeFigures("the metrics", pairTopics, s.sample(samples, "lag_offsets", 1), s.sample(samples, "rpo_seconds", 1000))
	}
}

// judgeNames wants nobody to see the hidden parts of a reversal.
func (s *pairScreens) judgeNames() {
	s.withoutCrash(func() {
		for line := range strings.Lines(s.metric("hawser_") + s.do("hawser link list")) {
			if strings.Contains(line, "hawser.old.") {
				s.fail("a screen shows a hidden link: %s", line)
			}
		}
	})
}
