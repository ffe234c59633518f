package explain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// The report is a part of the switchover's record, so these limits keep that below the limit of etcd.
const (
	topicsMax = 1000
	linesMax  = 50
)

// Report returns the report in a record. It is empty if there is none.
func Report(rec meta.Switchover) api.OutageReport {
	report := api.OutageReport{Topics: []api.ReportedTopic{}}
	_ = json.Unmarshal(rec.Report, &report) // there is none yet
	return report
}

// PresentReport returns the report of the present or last outage, if there is one. Commands for single topics store none, so theirs is made from
// the records of the topics.
func PresentReport(s sw.State, f *sw.Facts) (report api.OutageReport, has bool) {
	report, has = Report(s.Record), s.Record.Report != nil || len(s.Record.Emergencies) > 0
	if singly := f.TakenSingly(s); len(singly) > 0 {
		s.Topics = singly
		r := &reporting{OutageReport: api.OutageReport{Topics: []api.ReportedTopic{}}, state: s, index: map[string]int{}}
		first := slices.MinFunc(singly, func(a, b sw.Topic) int { return cmp.Compare(a.Rec.LastStop.AtMs, b.Rec.LastStop.AtMs) })
		r.Failover = &api.ReportedFailover{At: timeText(first.Rec.LastStop.AtMs), Topics: len(singly)}
		r.stops()
		r.shorten()
		report, has = r.OutageReport, true
	}
	report = withEarlier(report, s.Record)
	report.Clusters = s.Clusters
	if report.Ended == "" {
		report.LiveTopics = f.LiveTopics()
	}
	return report, has
}

// AddLostCommits adds the commits that were refused in the present outage of a link.
func AddLostCommits(report *api.OutageReport, img *meta.Image, link *meta.Link) {
	if f := report.Failover; f != nil && report.Ended == "" {
		f.Warnings = with(f.Warnings, messages(link.Name, sw.LostCommits(img.Outages[link.ID])...))
	}
}

// AddChoices adds the records that still wait for their owner.
func AddChoices(report *api.OutageReport, img *meta.Image, link *meta.Link) {
	if f := report.Failover; f != nil {
		f.Warnings = with(f.Warnings, messages(link.Name, sw.OpenChoices(img, link)...))
	}
}

// reporting adds one change of a link to the report of its outage.
type reporting struct {
	api.OutageReport
	state sw.State // before the change
	rec   meta.Switchover
	index map[string]int // of Topics
}

// Record returns the record of a change with its texts and its report. The plan and the principal are those of a command, and empty for a step.
func Record(s sw.State, c sw.Change, p sw.Plan, principal string) meta.Switchover {
	link := s.Link.Name
	r := &reporting{OutageReport: Report(c.Record), state: s, rec: c.Record, index: map[string]int{}}
	for i, t := range r.Topics {
		r.index[t.Name] = i
	}
	if c.Unfenced != nil {
		r.rec.Unfenced = Note(link, *c.Unfenced)
	}
	if c.Undone != nil {
		r.rec.Undone = Note(link, *c.Undone)
	}
	now := timeText(s.Now.UnixMilli())
	switch {
	case c.Event == sw.PlannedAsked || c.Event == sw.EmergencyAsked:
		r.failover(p, principal)
	case c.Event == sw.FailbackAsked || c.Event == sw.TakeBackAsked:
		r.failback(p, principal)
	case (c.Event == sw.Opened || c.Event == sw.Moved) && r.Failover != nil:
		r.stops()
		r.Failover.Writable = now
		r.Failover.Warnings = with(r.Failover.Warnings, messages(link, c.Warnings...))
	case c.Event == sw.HandedOver && r.Failback != nil:
		r.copies()
		AddLostCommits(&r.OutageReport, s.Image, s.Link) // the record of the outage ends with the failback
	case c.Event == sw.Finished:
		r.Ended = now
		AddRepairs(&r.OutageReport, s.Image, s.Link) // the records of repairs end with their quarantine topics
		if r.Failback != nil && (s.Step == pushplan.StepOpening || s.Step == pushplan.StepReversing) {
			r.returned(c.Warnings)
		}
	case len(c.Warnings) > 0 && r.Failover != nil:
		r.Failover.Transactions = api.TransactionsMayTear
		if c.Warnings[0].Kind == sw.Unproven {
			r.Failover.Transactions = api.TransactionsUnproven
		}
		r.Failover.Warnings = with(r.Failover.Warnings, messages(link, c.Warnings...))
	default:
		return r.rec
	}
	r.shorten()
	if text, err := json.Marshal(r.OutageReport); err == nil { // it has only texts and numbers
		r.rec.Report = text
	}
	return r.rec
}

func orZero(n *int64) int64 { return *cmp.Or(n, new(int64)) }

// shorten keeps the topics that have lacked most.
func (r *reporting) shorten() {
	lacked := func(t api.ReportedTopic) int64 { return orZero(t.Unmirrored) + int64(len(t.Quarantine)) }
	slices.SortFunc(r.Topics, func(a, b api.ReportedTopic) int {
		return cmp.Or(cmp.Compare(lacked(b), lacked(a)), cmp.Compare(a.Name, b.Name))
	})
	var sum int64
	for _, t := range r.Topics {
		if t.Unmirrored != nil && r.Failback != nil {
			sum += *t.Unmirrored
			r.Failback.Unmirrored = new(max(sum, orZero(r.Failback.Unmirrored))) // the list may have been shortened before
		}
	}
	r.Topics = r.Topics[:min(len(r.Topics), topicsMax)]
}

// topic returns the entry of a topic. It is valid until the next call.
func (r *reporting) topic(name string) *api.ReportedTopic {
	if _, is := r.index[name]; !is {
		r.index[name] = len(r.Topics)
		r.Topics = append(r.Topics, api.ReportedTopic{Name: name})
	}
	return &r.Topics[r.index[name]]
}

func with[T comparable](list, more []T) []T {
	for _, one := range more {
		if !slices.Contains(list, one) && len(list) < linesMax {
			list = append(list, one)
		}
	}
	return list
}

func (r *reporting) failover(p sw.Plan, principal string) {
	link := r.state.Link
	warnings := messages(link.Name, p.Warnings...)
	if first := r.Failover; first != nil {
		again := fmt.Sprintf("%s gave another failover command at %s, for %s.", principal, timeText(r.state.Now.UnixMilli()), Count(p.Report.Moving, "topic"))
		first.Topics = p.Report.Topics
		first.Warnings = with(first.Warnings, append([]string{again}, warnings...))
		return
	}
	r.SourceClusterID = link.RemoteClusterID
	if stored.IsPair(link) {
		r.StandbyClusterID = r.state.Clusters.Target.ID
	}
	r.Failover = &api.ReportedFailover{At: timeText(r.rec.FailoverMs), Principal: principal, Mode: p.Mode, Topics: p.Report.Topics, RPOMs: p.Report.RPOMs,
		Transactions: p.Report.Transactions, Lines: lines(link.Name, naming(p.Clusters, p.Lines)), Warnings: warnings, Sample: p.Report.Sample}
}

// stops adds what the topics lacked when they stopped.
func (r *reporting) stops() {
	most := new(int64)
	var back []string
	for _, m := range r.state.Topics {
		stop := m.Rec.LastStop
		if m.State.Live() || stop == nil {
			continue
		}
		back = append(back, stored.GoneBack(r.state.Image, m.Rec)...)
		t := r.topic(m.Name)
		drained := r.rec.Planned && stop.AtMs >= r.rec.FailoverMs && !slices.ContainsFunc(stop.Lags, func(lag int64) bool { return lag != 0 })
		switch {
		case drained && r.rec.Terms != nil && r.rec.Terms.MayLoseAny(m.Name): // the age of records above the high watermark is unknown
		case drained:
			t.RPOMs = new(int64)
		case len(stop.RPOMs) > 0 && slices.Min(stop.RPOMs) >= 0:
			t.RPOMs = new(slices.Max(stop.RPOMs))
		}
		if t.RPOMs == nil || most == nil {
			most = nil
		} else {
			*most = max(*most, *t.RPOMs)
		}
		if w := m.Rec.Rewind; w != nil && w.Quarantine != "" {
			t.Quarantine = with(t.Quarantine, []string{w.Quarantine})
		}
	}
	r.Failover.RPOMs = most
	if len(back) > 0 {
		slices.Sort(back)
		r.Failover.Warnings = with(r.Failover.Warnings, messages(r.state.Link.Name, sw.Note{Kind: sw.GroupsGoBack, Names: slices.Compact(back)}))
	}
}

// failback adds what a command begins.
func (r *reporting) failback(p sw.Plan, principal string) {
	link := r.state.Link
	if r.rec.Report == nil && !r.state.Settings.TwoWay { // commands for single topics have failed the link over
		r.SourceClusterID = link.RemoteClusterID
		r.Failover = &api.ReportedFailover{At: timeText(p.Report.SinceMs), Topics: p.Report.Moving}
		r.stops()
	}
	// An earlier command has the lines of a copy that continues. The switch needs a confirmation of the passwords, which has its own line.
	lasting := func(notes sw.Notes) sw.Notes {
		return slices.DeleteFunc(slices.Clone(notes), func(n sw.Note) bool { return n.Kind == sw.Continues || n.Kind == sw.NeedsPasswords })
	}
	asked := cmp.Or(r.rec.Return, &meta.Return{AtMs: r.state.Now.UnixMilli()}) // a pair stores none
	back := cmp.Or(r.Failback, &api.ReportedFailback{At: timeText(asked.AtMs)})
	back.Principal = principal
	back.Topics = p.Report.Topics
	back.Lines = with(back.Lines, lines(link.Name, naming(p.Clusters, lasting(p.Lines))))
	back.Warnings = with(back.Warnings, messages(link.Name, lasting(p.Warnings)...))
	r.Failback = back
	for name, n := range p.Report.Unmirrored {
		t := r.topic(name)
		t.Unmirrored = cmp.Or(t.Unmirrored, &n)
	}
}

// copies adds how many offsets were read back from the source and compared.
func (r *reporting) copies() {
	r.Failback.Compared = new(int64)
	r.Failback.Topics = 0
	for _, m := range r.state.Topics {
		if !stored.Running(m.Failback) {
			continue
		}
		t := r.topic(m.Name)
		t.Method = m.Failback.Method
		t.Compared = new(int64)
		for n, part := range m.Failback.Parts {
			gap := stored.Unused(r.state.Image, kafka.TopicPartition{Topic: m.Name, Partition: int32(n)}, part.From, part.Local)
			*t.Compared += max(int64(part.Local-part.From)-gap, 0)
		}
		*r.Failback.Compared += *t.Compared
		r.Failback.Topics++
	}
}

// returned adds what the failbacks have said at their end.
func (r *reporting) returned(notes []sw.Note) {
	switchMs := r.state.Record.Return.SwitchMs
	var warnings []sw.TopicText
	for _, m := range r.state.Topics {
		p := m.Failback
		if p == nil || p.StageMs < switchMs {
			continue
		}
		for _, text := range p.Warnings {
			warnings = append(warnings, sw.TopicText{Topic: m.Name, Text: text})
		}
		if p.Quarantine != "" {
			t := r.topic(m.Name)
			t.Quarantine = with(t.Quarantine, []string{p.Quarantine})
		}
	}
	r.Failback.Warnings = with(r.Failback.Warnings, append(messages(r.state.Link.Name, notes...), grouped(warnings, linesMax/2)...))
	r.Failback.ReadOnlyMs = new(r.state.Now.UnixMilli() - switchMs)
}
