package readiness

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// savedMax is how many findings outlive a restart.
	savedMax = 500
	// savedAge is how often a report is stored while its findings stay the same.
	savedAge            = time.Hour
	savedKey, trialsKey = "report", "trials"
	// TrialMax limits the time for the trial of a failback.
	TrialMax = 45 * time.Second
)

// Saved keeps the last report of a link in metadata, for a broker that starts or takes over while the source is down.
type Saved struct {
	Metadata local.Metadata
	Link     kafka.TopicID
}

// load returns the stored report. Its time is zero if there is none.
func (s Saved) load() (report Report) {
	if json.Unmarshal([]byte(s.Metadata.Image().Configs[local.CheckEntity(s.Link)][savedKey]), &report) != nil {
		return Report{}
	}
	return report
}

func (s Saved) store(ctx context.Context, report Report) error {
	report.Findings = shortened(report.Findings)
	report.Trial, report.Addresses = nil, nil
	if old := s.load(); slices.EqualFunc(old.Findings, report.Findings, Finding.equal) && sameWay(old.WayBack, report.WayBack) && report.Read.Sub(old.Read) < savedAge {
		return nil
	}
	return s.put(ctx, savedKey, func(*meta.Image) any { return report })
}

// sameWay ignores the round trip, which is never the same.
func sameWay(a, b *api.WayBack) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Method == b.Method && slices.Equal(a.Needs, b.Needs)
}

func (s Saved) put(ctx context.Context, key string, value func(*meta.Image) any) error {
	return s.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		text, err := json.Marshal(value(img))
		if err != nil || img.Links[s.Link] == nil {
			return nil, err
		}
		all := map[string]string{}
		maps.Copy(all, img.Configs[local.CheckEntity(s.Link)])
		all[key] = string(text)
		return []meta.Change{meta.PutConfigs(local.CheckEntity(s.Link), all), meta.KeepLink(s.Link)}, nil
	})
}

// Trials is what a link keeps of the trials of its failback.
type Trials struct {
	Last       *api.FailbackTrial `json:",omitempty"`
	Unfinished *Scratch           `json:",omitempty"`
}

// Scratch is what a trial may have created on the source.
type Scratch struct {
	Began time.Time
	Topic string
	ACLs  []aclplan.ACL `json:",omitempty"`
}

// Trials returns the stored ones.
func (s Saved) Trials() Trials { return s.trialsIn(s.Metadata.Image()) }

func (s Saved) trialsIn(img *meta.Image) (t Trials) {
	if json.Unmarshal([]byte(img.Configs[local.CheckEntity(s.Link)][trialsKey]), &t) != nil {
		return Trials{}
	}
	return t
}

// ChangeTrials stores a change. It can call change repeatedly.
func (s Saved) ChangeTrials(ctx context.Context, change func(*Trials)) error {
	return s.put(ctx, trialsKey, func(img *meta.Image) any {
		t := s.trialsIn(img)
		change(&t)
		return t
	})
}

// shortened keeps the first savedMax findings, those that are not acknowledged before the others, and counts the rest in one more.
func shortened(all []Finding) []Finding {
	if len(all) <= savedMax {
		return all
	}
	open := slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return f.Acknowledged })
	if len(open) <= savedMax {
		return open
	}
	return append(open[:savedMax:savedMax], Finding{Code: "NOT_CHECKED", Subject: "more findings", Severity: Warning, OfSource: true,
		Text: fmt.Sprintf("The last check had %d more findings, which were not stored.", len(open)-savedMax), Fix: "check again when the source is back"})
}
