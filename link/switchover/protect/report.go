package protect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// ErrNoReport means that the link has had no outage.
var ErrNoReport = errors.New("the link has no report")

// Report returns the report of the present or last outage, signed.
func (r *Runner) Report(ctx context.Context) (string, error) {
	s, err := r.loop.read(nil)
	if err != nil {
		return "", ErrNoReport
	}
	facts := switching.NewFacts()
	if s.Settings.TwoWay {
		_ = r.askOther(ctx, Job{Action: switching.Action{Cached: true}, Facts: facts}) // the report then has what this cluster knows
	}
	report, has := explain.PresentReport(s, facts)
	switch {
	case !has:
		return "", ErrNoReport
	case r.Sign == nil:
		return "", errors.New("this broker has no key for reports")
	}
	img := s.Image
	explain.AddLostCommits(&report, img, s.Link)
	explain.AddChoices(&report, img, s.Link)
	// A reversal stores the final counts, and then deletes the records of what was delivered.
	wasReversed := report.StandbyClusterID != "" && report.Ended != ""
	if !wasReversed {
		explain.AddRepairs(&report, img, s.Link)
	}
	name := func(one *api.OutageReport) {
		one.Report, one.ClusterID, one.LinkName, one.Clusters = "outage", img.Cluster.ID, r.Name, s.Clusters
	}
	name(&report)
	for i := range report.Earlier {
		name(&report.Earlier[i])
	}
	report.SourceClusterID = cmp.Or(report.SourceClusterID, s.Link.RemoteClusterID)
	text, err := json.Marshal(report)
	if err != nil {
		return "", err
	}
	return r.Sign(text)
}
