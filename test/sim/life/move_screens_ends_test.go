package life

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// The story of the screens ends with a return, or with the death of the source.

// watch has the places, the missing records and the groups judged for some seconds, and returns the last status.
func (s *screensStory) watch(seconds int) (status api.LinkStatus) {
	for range seconds / 2 {
		s.second()
		s.second()
		var mirrors []api.Mirror
		status, mirrors = s.screens()
		s.judgePlaces(status, mirrors)
		s.judgeMissing(status, mirrors)
	}
	return status
}

// switchBy runs a command that changes the live Kafka, and forgets the truth from before, which would excuse a screen that has not followed.
func (s *screensStory) switchBy(command string) {
	s.do("%s", command)
	s.moments = nil
	s.remember()
}

// returnAll takes the moved topics back. The failback is first prepared, and sometimes canceled.
func (s *screensStory) returnAll() {
	const failback = "hawser mirror failback --pattern .* --link prod"
	for _, g := range s.groups {
		s.to.Leave(g.name)
		g.runsOn = api.RunsNowhere
	}
	s.switchBy(failback + " --prepare --wait")
	if view := s.watch(6).View; view.Direction != api.LiveSource {
		s.fail("the view of a prepared return copies nothing to the source: %s", asJSON(view))
	}
	if s.chance(2) {
		s.switchBy(failback + " --cancel --wait")
		s.watch(6)
	}
	s.switches = true
	s.do(failback)
	s.watch(30)
	s.switches = false
	s.moments = nil
	if status := s.watch(20); status.LiveOn != api.OnSource || strings.Contains(status.NextCommand, "promote") {
		s.fail("after the return, %s is live, and the status advises %q", status.LiveOn, status.NextCommand)
	}
}

// loseSource lets the source die while one topic lags. The loss must stay in sight until the repair.
func (s *screensStory) loseSource() {
	lagging := pick(s.world, s.topics...)
	quota := s.throttle(s.sides()[0], []int32{1, 2}, "read", 600)
	s.begin(quota)
	for range 300 {
		s.write(lagging, 0)
	}
	s.watch(20)
	death := s.death(s.sides()[0], []int32{1, 2})
	s.begin(death)
	s.end(quota)
	s.watch(40)
	s.mustShow = map[string]int64{lagging.name: 100} // the quota has let through at most a few batches
	s.watch(4)

	s.hasGap = true
	s.switchBy("hawser link failover prod --yes")
	arrived := s.groups[0]
	s.run(arrived, api.RunsOnTarget)
	if s.chance(2) {
		s.do("crash")
	}
	status := s.watch(30)
	isShown := func(row api.GroupRow) bool { return row.Group == arrived.name && row.RunsOn == api.RunsOnTarget }
	if status.State != api.FailedOver || !slices.ContainsFunc(status.Migration.GroupRows, isShown) {
		s.fail("after the failover, the status is %s, with the groups %+v", status.State, status.Migration.GroupRows)
	}
	for _, row := range status.Migration.GroupRows {
		s.judgeGroup(row, status.Migration)
	}

	for _, t := range s.topics {
		t.writes = false
	}
	s.run(s.groups[1], api.RunsNowhere)
	s.kafka.Leave(arrived.name)
	s.end(death)
	if missing := s.watch(40).Flow.Target.Missing; missing == nil || !missing.Counted {
		s.fail("the source is back, and the missing records are %s", asJSON(missing))
	}
	s.switchBy("hawser link repair prod --yes")
	s.watch(10)
	s.try("hawser link repair prod --deliver-all .* --yes") // nothing may have been held back
	if status := s.watch(20); status.State != api.Migrated || status.Flow.Target.Missing != nil {
		s.fail("after the repair, the status is %s: %s", status.State, status.Summary)
	}
}
