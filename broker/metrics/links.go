package metrics

import (
	"cmp"
	"context"
	"math"
	"strconv"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/rest/api"
	"github.com/prometheus/client_golang/prometheus"
)

// The metrics of links and mirror topics.
var (
	metricLinks     = desc("hawser_link_state", "1 for the current state of a link.", "link", "state", "error")
	metricTasks     = desc("hawser_link_task_state", "1 for the current state of a link task.", "link", "task", "state")
	metricTaskError = desc("hawser_link_task_error", "1 for each error of a link task.", "link", "task", "code")
	metricFetches   = desc("hawser_link_fetch_seconds",
		"Duration of fetches from the source that returned records.", "link")
	metricFindings = desc("hawser_link_findings", "Findings of the last check of a link that are not acknowledged. Absent before the first check.",
		"link", "severity")
	metricRehearsed = desc("hawser_link_last_rehearsal_timestamp_seconds", "When the last successful rehearsal of a link ended. Absent before the first.",
		"link")
	metricSchemasMissing = desc("hawser_link_schemas_missing", "Versions of the source registry that the target registry lacked after the last "+
		"comparison. Absent before the first.", "link")
	metricSchemasSynced = desc("hawser_link_schema_sync_timestamp_seconds", "When the target registry last had all schemas of the source registry. "+
		"Absent until this broker has seen that.", "link")
	metricReplayed  = desc("hawser_replayed_records_total", "Records that this broker has replayed or repaired into live topics since its start.")
	metricTargetLag = desc("hawser_link_target_lag_offsets", "Offsets of the source that the target of a link lacks, in the topics that have not "+
		"moved. Absent if unknown.", "link")
	metricTargetMissing = desc("hawser_link_target_missing_offsets", "Offsets that hawser knows the target of a link to lack, from the last "+
		"contact with the source until a repair or an acknowledgement. More can be missing while the source does not answer.", "link")
	metricTargetRPO = desc("hawser_link_target_rpo_seconds", "How far the target of a link is behind the source, at most. Absent if unknown.",
		"link")
	metricFirstCopy = desc("hawser_link_target_first_copy_offsets", "Changes while the first copies to a target advance. It is 0 unless they are "+
		"the one reason why the RPO of the target is unknown.", "link")
	metricLive = desc("hawser_link_live", "1 for the live cluster of a link with a target: SOURCE, TARGET, HERE or SEVERAL. The source and the target "+
		"are those with which the link was created, also after a failover. Absent if none is live, or if that is unknown.", "link", "side")
	metricTargetFailing = desc("hawser_link_target_failing_topics", "Topics of a link whose copy to the target has a problem.", "link")
	metricProtected     = desc("hawser_link_protected", "1 if the live cluster of a link has a usable standby, else 0. The state is that of 'hawser link "+
		"status'. Only for standbys, and for links without a purpose in an outage.", "link", "state")
	metricChore = desc("hawser_link_chore", "1 for each topic or user that the standby is not ready for, up to 20, if nothing else keeps the link from "+
		"being protected.", "link", "code", "subject")
	metricSampled = desc("hawser_link_sampled_records", "Old records that hawser has compared on both Kafkas of a pair at random, since the last "+
		"switch or restart.", "link")
	metricSampledAt    = desc("hawser_link_sample_timestamp_seconds", "Time of the last such sample. Absent before the first one.", "link")
	metricApplications = desc("hawser_link_applications", "Groups and producers by where they are, during an outage and shortly after it.", "link", "place")
	metricFences       = desc("hawser_link_fences", "Topics on the source of a link that have a fence in this state. MISSING ones wait for a command.", "link", "state")
	metricLent         = desc("hawser_link_lent_connections",
		"Reverse connections of a link: waiting, or in_use.", "link", "use")
	metricMirrors  = gaugeOfMany("hawser_mirror_state", "1 for the current status of a mirror topic.", "link", "topic", "state", "error")
	metricObstacle = gaugeOfMany("hawser_mirror_transition_error",
		"1 for each error that blocks the requested state change of a mirror topic.", "link", "topic", "code")
	metricLag = gaugeOfMany("hawser_mirror_lag_records", "Records that the source has and the mirror has not synced to disk yet. Absent while the "+
		"end offset of the source is unknown.", "link", "topic", "partition")
	metricLagTime = gaugeOfMany("hawser_mirror_lag_seconds",
		"Time since the oldest record that is not mirrored yet was first seen on the source. 0 without lag. Absent if unknown.", "link", "topic", "partition")
	metricRPO = gaugeOfMany("hawser_mirror_rpo_seconds",
		"Time since the mirror last had all records of the source. A failover can lose the records of this time. "+
			"It grows while the source is unavailable, also across restarts. +Inf until the mirror has caught up once.", "link", "topic", "partition")
	metricFetched = counterOfMany("hawser_mirror_fetched_bytes_total",
		"Bytes of record batches mirrored since this broker began to fetch the partition.", "link", "topic", "partition")
	metricSourceEnd = gaugeOfMany("hawser_mirror_source_end_offset",
		"Last known high watermark of the source partition.",
		"link", "topic", "partition")
	metricRecopy = gaugeOfMany("hawser_mirror_recopy_partitions",
		"Partitions of a mirror topic that still must be copied again because deletions may be missing.", "link", "topic")
	metricStopLag = gaugeOfMany("hawser_mirror_stop_lag_records", "Records that the mirror topic lacked when it was "+
		"stopped, as by a failover. NaN if that is unknown.", "link", "topic", "partition")
	metricStopRPO = gaugeOfMany("hawser_mirror_stop_rpo_seconds", "RPO of a mirror topic when it was stopped. +Inf if unknown.",
		"link", "topic", "partition")
	metricStranded = gaugeOfMany("hawser_mirror_stranded_records", "Records that the source of a STOPPED topic has beyond the stop, at most. "+
		"It grows while a producer writes there. Absent if unknown.", "link", "topic")
	metricWindow = gaugeOfMany("hawser_mirror_recovery_window_seconds", "How far back a failover of a mirror topic can go. Absent without a "+
		"recovery window.", "link", "topic")
	metricWindowBytes = gaugeOfMany("hawser_mirror_recovery_window_bytes", "Estimated size of the records that a mirror topic keeps although the "+
		"source has deleted them or may have compacted them.", "link", "topic")
	metricLost = counterOfMany("hawser_mirror_lost_records_total", "Records that the source deleted before they were mirrored.",
		"link", "topic", "partition")
)

// linkCollector reads the metrics of links at each scrape.
type linkCollector struct{ links *link.Links }

// Describe implements prometheus.Collector.
func (c linkCollector) Describe(out chan<- *prometheus.Desc) {
	describe(out, metricLinks, metricTasks, metricTaskError, metricFetches, metricLent, metricFindings, metricRehearsed,
		metricSchemasMissing, metricSchemasSynced, metricReplayed, metricDamage, metricOnlyHere, metricHoldEnd, metricCrowded,
		metricTruncated, metricHeldBack, metricLostCommits, metricProtected, metricChore, metricSampled, metricSampledAt, metricApplications,
		metricTargetLag, metricTargetRPO, metricTargetFailing, metricFirstCopy,
		metricTargetMissing, metricLive)
}

func collectTarget(out chan<- prometheus.Metric, link string, flow api.TargetFlow) {
	gauge := emitter(out, prometheus.GaugeValue)
	gauge(metricTargetFailing, float64(flow.TopicsFailing), link)
	if flow.Lag != nil {
		gauge(metricTargetLag, float64(*flow.Lag), link)
	}
	gauge(metricTargetMissing, float64(cmp.Or(flow.Missing, &api.Missing{}).Offsets), link)
	gauge(metricFirstCopy, float64(flow.FirstCopyOffsets), link)
	if flow.RPOMs != nil {
		gauge(metricTargetRPO, float64(*flow.RPOMs)/1000, link)
	}
}

// namesLiveCluster reports whether the status has a value for the label of metricLive. The status of a pair also says SEVERAL when either Kafka may
// be live, as after another hawser has taken over. That is no knowledge, and would contradict the metric of the other hawser.
func namesLiveCluster(status api.LinkStatus) bool {
	switch status.LiveOn {
	case api.OnSource, api.OnTarget, api.OnThisCluster:
		return true
	case api.OnSeveral:
		return status.Standby == nil || status.Live != api.LiveBoth
	}
	return false
}

// Collect implements prometheus.Collector.
func (c linkCollector) Collect(out chan<- prometheus.Metric) {
	gauge := emitter(out, prometheus.GaugeValue)
	for name, report := range c.links.OwnReadiness() {
		for _, severity := range []string{readiness.Error, readiness.Warning} {
			gauge(metricFindings, float64(report.Open(severity)), name, severity)
		}
	}
	for name, info := range c.links.OwnSchemaSyncs() {
		if info.Missing != nil {
			gauge(metricSchemasMissing, float64(*info.Missing), name)
		}
		if !info.SyncedAt.IsZero() {
			gauge(metricSchemasSynced, float64(info.SyncedAt.UnixMilli())/1000, name)
		}
	}
	emitter(out, prometheus.CounterValue)(metricReplayed, float64(c.links.Replayed()))
	for _, status := range c.links.OwnStatuses(context.Background()) {
		if !purpose.Of(status.Purpose, false).NoWayBack {
			gauge(metricProtected, map[bool]float64{true: 1}[status.HasStandby], status.LinkName, status.State)
		}
		collectEvidence(out, status)
		if namesLiveCluster(status) {
			gauge(metricLive, 1, status.LinkName, status.LiveOn)
		}
		if status.Flow != nil && status.Flow.Target != nil {
			collectTarget(out, status.LinkName, *status.Flow.Target)
		}
		if apps := status.Applications; apps != nil {
			gauge(metricApplications, float64(apps.Arrived), status.LinkName, "arrived")
			gauge(metricApplications, float64(apps.Refused), status.LinkName, "refused")
			gauge(metricApplications, float64(apps.Missing), status.LinkName, "missing")
			if apps.SourceKnown {
				gauge(metricApplications, float64(apps.LeftBehind), status.LinkName, "left_behind")
			}
		}
	}
	c.collectDamage(out)
	links, _, coordinated := c.links.Own()
	fences := c.links.CountFences()
	for _, info := range links {
		out <- histogram(metricFetches, info.Fetches, info.Name)
		gauge(metricLent, float64(info.Waiting), info.Name, "waiting")
		gauge(metricLent, float64(info.Lent), info.Name, "in_use")
		if !coordinated[info.Name] {
			continue // another broker reports the state
		}
		gauge(metricLinks, 1, info.Name, info.State, info.Err)
		if info.RehearsedMs > 0 {
			gauge(metricRehearsed, float64(info.RehearsedMs)/1000, info.Name)
		}
		for _, state := range []string{api.FencePending, api.Fenced, api.FenceLifting, link.FenceMissing} {
			gauge(metricFences, float64(fences[info.Name][state]), info.Name, state)
		}
		for _, task := range info.Tasks {
			gauge(metricTasks, 1, info.Name, task.Name, task.State)
			for _, code := range codes(task.Errors) {
				gauge(metricTaskError, 1, info.Name, task.Name, code)
			}
		}
	}
}

// collectMirrors writes the metrics of mirror topics.
func collectMirrors(links *link.Links, text metricsText) {
	_, mirrors, coordinated := links.Own()
	now := time.Now()
	for _, m := range mirrors {
		if coordinated[m.Link] { // else another broker reports the state
			text.add(metricMirrors, 1, m.Link, m.Topic, m.Status, m.Err)
			for _, code := range codes(m.TransitionErrors) {
				text.add(metricObstacle, 1, m.Link, m.Topic, code)
			}
			if w := m.Window; w != nil {
				text.add(metricWindow, max(now.Sub(time.UnixMilli(w.SinceMs)).Seconds(), 0), m.Link, m.Topic)
				if w.Bytes != nil {
					text.add(metricWindowBytes, float64(*w.Bytes), m.Link, m.Topic)
				}
			}
			if m.Stranded != nil {
				text.add(metricStranded, float64(*m.Stranded), m.Link, m.Topic)
			}
		}
		if m.Status == "STOPPED" {
			for _, lag := range m.Lags {
				collectStop(text, m, lag)
			}
			continue // an ordinary topic now, without a lag
		}
		again := 0
		for _, lag := range m.Lags {
			if lag.Recopy != nil && lag.Recopy.State != link.RecopyDone {
				again++
			}
			collectLag(text, m, lag, now)
		}
		text.add(metricRecopy, float64(again), m.Link, m.Topic)
	}
}

func collectLag(text metricsText, m link.MirrorInfo, lag link.Lag, now time.Time) {
	labels := []string{m.Link, m.Topic, strconv.Itoa(int(lag.Partition))}
	if lag.Records != link.LagUnknown {
		text.add(metricLag, float64(lag.Records), labels...)
	}
	switch {
	case !lag.Behind.IsZero():
		text.add(metricLagTime, max(now.Sub(lag.Behind).Seconds(), 0), labels...)
	case lag.Records == 0:
		text.add(metricLagTime, 0, labels...)
	}
	text.add(metricRPO, rpoSeconds(lag), labels...)
	if lag.SourceEnd >= 0 {
		text.add(metricSourceEnd, float64(lag.SourceEnd), labels...)
	}
	text.add(metricFetched, float64(lag.FetchedBytes), labels...)
	text.add(metricLost, float64(lag.Lost), labels...)
}

// collectStop writes what a mirror topic was missing when it stopped. An unknown lag is NaN, because a missing series would suggest
// that the value comes later.
func collectStop(text metricsText, m link.MirrorInfo, lag link.Lag) {
	labels := []string{m.Link, m.Topic, strconv.Itoa(int(lag.Partition))}
	lacked := math.NaN()
	if lag.Records != link.LagUnknown {
		lacked = float64(lag.Records)
	}
	text.add(metricStopLag, lacked, labels...)
	text.add(metricStopRPO, rpoSeconds(lag), labels...)
}

func rpoSeconds(lag link.Lag) float64 {
	if lag.RPO == nil {
		return math.Inf(1)
	}
	return lag.RPO.Seconds()
}

// codes returns each error code once.
func codes(list []link.Coded) []string {
	var out []string
	seen := map[string]bool{}
	for _, reason := range list {
		if !seen[reason.Code] {
			seen[reason.Code] = true
			out = append(out, reason.Code)
		}
	}
	return out
}

func emitter(out chan<- prometheus.Metric, kind prometheus.ValueType) emit {
	return func(d *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, kind, value, labels...)
	}
}

func histogram(d *prometheus.Desc, t event.Times, labels ...string) prometheus.Metric {
	if t.Buckets == nil {
		t = (&event.Histogram{}).Read()
	}
	return prometheus.MustNewConstHistogram(d, t.Count, t.Sum.Seconds(), t.Buckets, labels...)
}

// collectEvidence adds what the standby is not ready for, and what was compared with it.
func collectEvidence(out chan<- prometheus.Metric, status api.LinkStatus) {
	gauge := emitter(out, prometheus.GaugeValue)
	for _, chore := range status.Chores {
		gauge(metricChore, 1, status.LinkName, chore.Code, chore.Subject)
	}
	if s := status.Standby; s != nil && s.Sample.AtMs != 0 {
		gauge(metricSampled, float64(s.Sample.Records), status.LinkName)
		gauge(metricSampledAt, float64(s.Sample.AtMs)/1000, status.LinkName)
	}
}
