package link

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/mirroring/recopy"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Report has the status of the mirror partitions that one broker leads.
type Report struct {
	At    time.Time // by the clock of that broker
	Parts []PartReport
}

// PartReport is the status of one mirror partition on its leader.
type PartReport struct {
	Topic     kafka.TopicID
	Partition int32
	Status    fetcher.Status   // without its Err
	Fault     string           // the text of Status.Err
	Open      bool             // it accepts writes
	Recopy    *recopy.Progress `json:",omitempty"`
	Uncopied  string           `json:",omitempty"` // why its topic is not copied again
}

// ReportAsked selects mirror topics: those of links, or a single one.
type ReportAsked struct {
	Links []kafka.TopicID
	Topic kafka.TopicID `json:",omitzero"`
}

// mirrors lists the selected mirror topics of one link.
func (a ReportAsked) mirrors(img *meta.Image, link kafka.TopicID) []stored.Mirror {
	if a.Topic.IsZero() {
		return stored.Mirrors(img, link)
	}
	if rec, topic := img.Mirrors[a.Topic], img.Topics[a.Topic]; rec != nil && topic != nil && rec.Link == link {
		return []stored.Mirror{stored.NewMirror(rec, topic)}
	}
	return nil
}

var reportCall = leaders.Call[*Links, ReportAsked, Report]{Name: "mirrors.report",
	Here: func(_ context.Context, ls *Links, asked ReportAsked) (Report, error) { return ls.report(asked), nil }}

// report describes the mirror partitions that this broker leads.
func (ls *Links) report(asked ReportAsked) Report {
	img := ls.env.Metadata.Image()
	report := Report{At: ls.env.Now()}
	for _, id := range asked.Links {
		r := ls.runner(id)
		if r == nil {
			continue
		}
		health := r.remote.Health()
		for _, m := range asked.mirrors(img, id) {
			for p, one := range r.partViews(img, m, nil) {
				if one.elsewhere {
					continue
				}
				said := PartReport{Topic: m.Topic.ID, Partition: int32(p), Status: one.status, Open: one.open, Recopy: one.recopy}
				if said.Status.Err != nil {
					said.Fault, said.Status.Err = said.Status.Err.Error(), nil
				}
				if said.Fault == "" && m.State.Fetches() && (health.State == mirror.LinkUnavailable || health.State == mirror.LinkFailed) {
					// The coordinator may reach the source although this broker does not.
					said.Status.Fault, said.Status.Since = fetchplan.SourceUnreachable, health.Since
					said.Fault = fmt.Sprintf("broker %d: %s", ls.env.Cluster.Self(), health.Problem.Text)
				}
				said.Uncopied = r.notes.explained(m.Topic.ID)
				report.Parts = append(report.Parts, said)
			}
		}
	}
	return report
}

// heard has the reports of the other brokers.
type heard struct {
	parts   map[kafka.PartitionID]PartReport
	missing string // why reports are missing
}

// hear asks the other brokers about mirror partitions. It returns nil if there are no other brokers.
func hear(ls *Links, about ReportAsked) *heard {
	if ls.env.Cluster == nil || len(about.Links) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), hearMax)
	defer cancel()
	asked := ls.env.Now()
	reports, failed := reportCall.Others(ctx, ls, about)
	h := &heard{parts: map[kafka.PartitionID]PartReport{}, missing: "It is moving to another broker."}
	if failed != nil {
		h.missing = failed.Error()
	}
	for _, report := range reports {
		ahead := asked.Sub(report.At) // the clocks of brokers differ. The time on the way makes a partition a little older, never newer
		for _, one := range report.Parts {
			s := &one.Status
			for _, at := range []*time.Time{&s.LastContact, &s.Since, &s.CaughtUp, &s.Behind, &s.Written, &s.GrewAfter, &s.EndAsOf,
				&s.LateSince, &s.LateAt} {
				if !at.IsZero() {
					*at = at.Add(ahead)
				}
			}
			if one.Fault != "" {
				one.Status.Err = errors.New(one.Fault)
			}
			h.parts[kafka.PartitionID{Topic: one.Topic, Partition: one.Partition}] = one
		}
	}
	return h
}

// hearOf is hear for links by name, nil for all.
func hearOf(ls *Links, img *meta.Image, names []string) *heard {
	if ls.env.Cluster == nil {
		return nil
	}
	var links []kafka.TopicID
	for id, rec := range img.Links {
		if names == nil || slices.Contains(names, rec.Name) {
			links = append(links, id)
		}
	}
	return hear(ls, ReportAsked{Links: links})
}

// hearMax is how long a description waits for other brokers. What is missing then is unknown.
const hearMax = 5 * time.Second

// partView returns what is known of a partition that another broker leads.
func (h *heard) partView(id kafka.PartitionID) partView {
	one := partView{status: fetcher.Status{SourceEnd: -1, SourceStart: -1, LastFetched: -1, LagRecords: -1}, elsewhere: true}
	if h == nil {
		return one
	}
	said, is := h.parts[id]
	if !is {
		one.missing = h.missing
		return one
	}
	one.status, one.open, one.recopy, one.uncopied = said.Status, said.Open, said.Recopy, said.Uncopied
	return one
}

// isElsewhere reports whether another broker leads a partition.
func (ls *Links) isElsewhere(id kafka.PartitionID) bool {
	return ls.env.Cluster != nil && ls.env.Partitions.Mirror(id) == nil
}

// Own describes links and mirror topics for the metrics of this broker. It has the lags of only those partitions that the broker leads. Coordinated
// says of which links this broker reports the state, so that each state is reported once.
func (ls *Links) Own() (links []Info, mirrors []MirrorInfo, coordinated map[string]bool) {
	img := ls.env.Metadata.Image()
	coordinated = map[string]bool{}
	var ids []kafka.TopicID
	for id, rec := range img.Links {
		if _, here := ls.coordinator(id); here {
			coordinated[rec.Name] = true
			ids = append(ids, id)
		}
	}
	h := hear(ls, ReportAsked{Links: ids})
	for _, rec := range sortedLinks(img, nil) {
		links = append(links, ls.info(img, rec, h))
		for _, m := range stored.Mirrors(img, rec.ID) {
			info := ls.mirrorInfo(img, rec, m, h)
			info.Lags = slices.DeleteFunc(info.Lags, func(l Lag) bool {
				return ls.isElsewhere(kafka.PartitionID{Topic: m.Topic.ID, Partition: l.Partition})
			})
			mirrors = append(mirrors, info)
		}
	}
	return links, mirrors, coordinated
}

// progress returns how much of this broker's partitions of a topic has been copied again.
func (r *runner) progress(img *meta.Image, m stored.Mirror) map[int32]recopy.Progress {
	if m.Rec.Recopy == nil || m.State == mirror.Stopped {
		return nil
	}
	all := map[int32]recopy.Progress{}
	for _, one := range recopy.ProgressOf(r.ls.broker, img, m) {
		all[one.Partition] = one
	}
	return all
}
