package explain

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// AddRepairs adds what repairs have done since the failover, and what the owner has chosen. It keeps the higher counts that the report has already.
func AddRepairs(report *api.OutageReport, img *meta.Image, link *meta.Link) {
	if report.Failover == nil {
		return
	}
	since, err := time.Parse(time.RFC3339, report.Failover.At)
	if err != nil {
		return
	}
	found := repairsOf(img, link.ID, since.UnixMilli())
	for _, old := range report.Repairs {
		now := found[old.Topic]
		found[old.Topic] = api.ReportedRepair{Written: max(old.Written, now.Written), Delivered: max(old.Delivered, now.Delivered),
			Discarded: max(old.Discarded, now.Discarded), Waiting: now.Waiting}
	}
	report.Repairs = nil
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if one := found[name]; len(report.Repairs) < topicsMax {
			one.Topic = name
			report.Repairs = append(report.Repairs, one)
		}
	}
}

// WithChoice returns a record whose finished reports say what has become of the held-back records in a quarantine topic.
func WithChoice(rec meta.Switchover, img *meta.Image, held stored.Aside) meta.Switchover {
	var all, delivered int64
	for _, t := range held.Tails {
		all += int64(t.End)
		delivered += stored.ReplayOf(img, img.TopicIDs[held.Name], t.Partition, held.Topic.ID, 0).Done.Records
	}
	heldAt := timeText(held.AtMs)
	update := func(text json.RawMessage) json.RawMessage {
		report := Report(meta.Switchover{Report: text})
		i := slices.IndexFunc(report.Repairs, func(r api.ReportedRepair) bool { return r.Topic == held.Name && r.Waiting > 0 })
		if i < 0 || report.Failover == nil || heldAt < report.Failover.At || heldAt > report.Ended {
			return text
		}
		one := &report.Repairs[i]
		chosen := min(all, one.Waiting)
		one.Waiting -= chosen
		one.Delivered += min(delivered, chosen)
		one.Discarded += chosen - min(delivered, chosen)
		if next, err := json.Marshal(report); err == nil { // it has only texts and numbers
			return next
		}
		return text
	}
	rec.Report, rec.Emergencies = update(rec.Report), slices.Clone(rec.Emergencies)
	for i, text := range rec.Emergencies {
		rec.Emergencies[i] = update(text)
	}
	return rec
}

// repairsOf returns the counts by topic.
func repairsOf(img *meta.Image, link kafka.TopicID, sinceMs int64) map[string]api.ReportedRepair {
	found, held := map[string]api.ReportedRepair{}, map[kafka.TopicID]bool{}
	for _, a := range stored.SetAside(img, link) {
		held[a.Topic.ID] = a.Cause == meta.CauseHeld
		if a.Cause != meta.CauseHeld || a.AtMs < sinceMs {
			continue
		}
		one, waiting := found[a.Name], a.Held(img)
		one.Waiting += waiting
		one.Discarded -= waiting
		for _, t := range a.Tails {
			delivered := stored.ReplayOf(img, img.TopicIDs[a.Name], t.Partition, a.Topic.ID, 0).Done.Records
			one.Delivered += delivered
			one.Discarded += int64(t.End) - delivered
		}
		found[a.Name] = one
	}
	for _, r := range img.Replays {
		rec, topic := img.Mirrors[r.Topic], img.Topics[r.Topic]
		ofLink := rec != nil && topic != nil && rec.Link == link
		wroteSince := r.RepairedMs >= sinceMs && r.Done.Next > r.From
		if ofLink && wroteSince && !held[r.Origin] {
			one := found[topic.Name]
			one.Written += r.Done.Records
			found[topic.Name] = one
		}
	}
	return found
}
