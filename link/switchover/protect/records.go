package protect

import (
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// read returns the present state. unstored stands in for the stored record, unless it is nil.
func (l *Loop) read(unstored *meta.Switchover) (s switching.State, err error) {
	img := l.Broker.Metadata.Image()
	link := img.Links[l.ID]
	if link == nil {
		return s, errDeleted
	}
	if stored.IsReplaced(link) {
		return s, ErrReplaced
	}
	if unstored != nil {
		if img, err = img.With([]meta.Change{meta.PutSwitchover(*unstored)}); err != nil {
			return s, err
		}
	}
	r := switching.Records{Image: img, Link: link, Settings: l.runner.settings(link), Clusters: l.Broker.ClustersOf(link),
		Began: func(stoppedMs int64) int64 { return outage.Began(img, l.ID, stoppedMs) }}
	r.Settings.HasAdmin = settings.Admin(settings.Connecting(img, link)) != nil
	gaps := settings.GapsOf(img, link)
	r.GapFloor = gaps.Floor
	r.MarkedFloor = gaps.MarkedFloor
	r.Marked = gaps.Marked
	r.UnmarkedTables = gaps.Tables
	if rec := img.Switchovers[l.ID]; rec != nil && pushplan.Step(rec.Step).Fences() {
		report := explain.Report(*rec)
		r.Arrived = report.Failback != nil || report.Failover != nil && report.Failover.Writable != ""
	}
	for id, awaited := range outage.Awaited(img, link) {
		if awaited {
			r.Awaited = append(r.Awaited, img.Topics[id])
		}
	}
	for id, t := range img.Topics {
		if img.Mirrors[id] == nil && !kafka.IsInternal(t.Name) && !quarantine.Is(t.Name) {
			r.Plain = append(r.Plain, t)
		}
	}
	return switching.Read(r, l.Broker.Now()), nil
}

func (r *Runner) settings(link *meta.Link) switching.Settings {
	set := SettingsOf(link, r.Remote.Settings())
	set.SyncsTransactions = settings.TracksTransactions(r.image(), link)
	return set
}

func lacksOfStandby(link *meta.Link, set settings.Settings) (list []switching.Lack) {
	for _, part := range []struct {
		has  bool
		lack switching.Lack
	}{{settings.Protecting(link), switching.LacksLastCopies}, {set.AutoCreate.Enabled, switching.LacksNewTopics},
		{set.Offsets.Enabled, switching.LacksOffsetSync}, {settings.OffsetGap(link) > 0 || stored.IsPair(link), switching.LacksGap}} {
		if !part.has {
			list = append(list, part.lack)
		}
	}
	return list
}

// SettingsOf returns what the configs of a link mean for a switch.
func SettingsOf(link *meta.Link, set settings.Settings) switching.Settings {
	clients := settings.ClientsOf(link.Configs)
	holdMs, holdBytes := settings.CompactionHold(link)
	accepted := func(code, subject string) bool {
		return readiness.Finding{Code: code, Subject: subject}.AcknowledgedBy(set.Acknowledged)
	}
	return switching.Settings{Prefix: set.Prefix, Paused: set.Paused, TwoWay: settings.Bidirectional(link), Forwards: settings.Forwards(link),
		Protects: settings.Protects(link), HasAdmin: settings.Admin(link) != nil, HasAddress: clients.Address() != "", MovesClients: clients.Moves(),
		PinsClients:       clients.Target() != config.TargetAuto,
		SyncsTransactions: settings.RecoveryOf(link).Transactions, Gap: settings.OffsetGap(link), HasGap: settings.HasOffsetGap(link), Quiet: set.PromoteQuiet,
		Hold: explain.HoldTime(holdMs), HoldBytes: holdBytes,
		Purpose: settings.PurposeOf(link), Lacks: lacksOfStandby(link, set), Manual: !set.AutoCreate.Enabled || set.AutoCreate.Filters.Empty(),
		MayStrand:      func(topic string) bool { return accepted("RECORDS_STRANDED", topic) },
		MayBeUncounted: func(topic string) bool { return accepted(promoteplan.RecordsMayBeMissing, topic) },
		OwnTopics:      stored.OwnTopics(link, set.Acknowledged),
		SplitOff:       func(topic string) bool { return local.SplitOff(set.Acknowledged, topic) },
		MaySkip:        func(group string) bool { return accepted(string(mirror.UnreadNotMirrored), group) },
		Selects: func(topic string) bool {
			return !topicplan.ServiceTopic(topic) && (!set.AutoCreate.Enabled || set.AutoCreate.Filters.Match(topic))
		},
		Unneeded: func(topic string) bool {
			there := strings.TrimPrefix(topic, set.Prefix)
			return accepted("TOPIC_NOT_MIRRORED", topic) || accepted("TOPIC_NOT_MIRRORED", there) || there == config.SchemasTopic && accepted("SCHEMAS_NOT_MIRRORED", there)
		}}
}
