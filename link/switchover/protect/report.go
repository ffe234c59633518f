package protect

import (
	"cmp"
	"encoding/json"
	"errors"

	"github.com/hawserio/hawser/link/switchover/explain"
)

// ErrNoReport means that the link has had no outage.
var ErrNoReport = errors.New("the link has no report")

// Report returns the report of the present or last outage, signed.
func (r *Runner) Report() (string, error) {
	img := r.image()
	rec := img.Switchovers[r.ID]
	switch {
	case rec == nil || rec.Report == nil || img.Links[r.ID] == nil:
		return "", ErrNoReport
	case r.Sign == nil:
		return "", errors.New("this broker has no key for reports")
	}
	report := explain.Report(*rec)
	explain.AddLostCommits(&report, img, img.Links[r.ID])
	report.Report = "outage"
	report.ClusterID = img.Cluster.ID
	report.LinkName = r.Name
	report.SourceClusterID = cmp.Or(report.SourceClusterID, img.Links[r.ID].RemoteClusterID)
	text, err := json.Marshal(report)
	if err != nil {
		return "", err
	}
	return r.Sign(text)
}
