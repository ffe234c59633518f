package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// Readiness says what a failover of a link would leave behind. Without refresh, it reads the source only if it never has.
func (ls *Links) Readiness(ctx context.Context, name string, refresh bool) (readiness.Report, error) {
	img, rec, err := ls.named(name)
	if err != nil {
		return readiness.Report{}, err
	}
	if move := stored.MoveOver(img, rec.ID); move != nil {
		return readiness.Report{}, failure.OfRequest("Cluster link '%s' is the target of link '%s'. Check that one.", name, move.Name)
	}
	if !canMirror(rec) {
		return readiness.Report{}, failure.OfRequest("Cluster link '%s' has the mode %s. It has no mirror topics that could fail over.", name,
			settings.ModeOf(rec.Configs))
	}
	r := ls.runner(rec.ID)
	if r == nil {
		return readiness.Report{}, failure.NotRunning(name)
	}
	report, isKnown := readiness.Report{}, false
	if !refresh {
		report, isKnown = r.checker.Current()
	}
	if !isKnown {
		report = r.checker.Check(ctx)
	}
	if target := r.checkedTarget(ls.env.Metadata.Image()); target != nil {
		report = target.Confirm(ctx, report, stored.TargetName(rec), refresh)
	}
	return report, nil
}

// OwnReadiness returns the last results of the links that this broker coordinates, by name.
func (ls *Links) OwnReadiness() map[string]readiness.Report {
	all := map[string]readiness.Report{}
	for id, rec := range ls.env.Metadata.Image().Links {
		if _, here := ls.coordinator(id); here && !stored.IsHidden(rec) {
			if r := ls.runner(id); r != nil {
				if last, is := r.checker.Last(); is {
					all[rec.Name] = last
				}
			}
		}
	}
	return all
}

func canMirror(link *meta.Link) bool {
	mode := settings.ModeOf(link.Configs)
	return mode != protocol.Source && mode != config.ModePush
}

func (r *runner) newChecker() *readiness.Checker {
	return &readiness.Checker{Here: r.knownHere, Schemas: r.schemas.Check, Saved: readiness.Saved{Metadata: r.ls.env.Metadata, Link: r.id}, Logger: r.ls.env.Logger,
		TryAdmin: func(ctx context.Context) error { return r.whole.TryStoredAdmin(ctx) },
		Refusals: func(ctx context.Context, there readiness.There) readiness.Refusals {
			return r.whole.AskRefusals(ctx, there)
		},
		Audit: r.ls.env.Audit,
		Topics: func(ctx context.Context, src readiness.Source) ([]topicplan.SourceTopic, error) {
			return r.tasks.ListTopics(ctx, src)
		},
		Readers: r.checkedReaders,
		Limits:  (&limitCheck{runner: r}).run,
		Source: func() (readiness.Source, error) {
			if problem, is := r.remote.Blocked(); is {
				return nil, errors.New(problem.Text)
			}
			return r.remote.Source()
		},
		Settings: func() (time.Duration, []string) {
			set := r.remote.Settings()
			if link := r.ls.env.Metadata.Image().Links[r.id]; link == nil || !canMirror(link) {
				return 0, nil
			}
			return set.CheckEvery, set.Acknowledged
		}}
}

func (r *runner) knownHere() readiness.Here {
	img, set := r.ls.env.Metadata.Image(), r.remote.Settings()
	isBuffer := stored.TargetOf(img, r.id) != nil && r.ls.broker.Partitions.BufferUse().Limit >= 0
	here := readiness.Here{Broker: r.ls.env.Broker, Now: r.ls.env.Now(), Link: r.name, Selection: r.tasks.Selection(), Quotas: img.Quotas,
		Mirrors: map[string]readiness.Mirror{}, Stopped: map[string]readiness.Stopped{}, TaskErrors: map[string]string{}, ACLs: map[aclplan.ACL]bool{},
		Users: map[string][]string{}, Certificate: r.ls.Certificates()[r.name],
		IsNew:      r.tasks.IsNew,
		HasRoom:    func(bytes int64) bool { return isBuffer || r.ls.broker.Partitions.Room(bytes) == nil },
		SyncsGroup: func(group string) bool { return set.Offsets.Enabled && set.Offsets.Filters.MatchLocal(group) },
		SyncsACL:   func(a aclplan.ACL) bool { return set.ACLs.Enabled && set.ACLs.Match(a) }}
	if set.Quotas.Enabled {
		here.QuotaFactor = set.Quotas.FactorOf(img.Links[r.id])
	}
	for _, a := range img.ACLs {
		here.ACLs[stored.PlanACL(a)] = true
	}
	maps.Copy(here.ACLs, aclplan.ACLSet(stored.AlsoACLs(img, r.id), true))
	here.Locks = stored.Locks(img, r.id)
	maps.Copy(here.Locks, r.pushes.Leftovers())
	here.Left = aclplan.ACLSet(footprint.Left(img, r.id), true)
	if f := stored.LinkFence(img, r.id); f != nil {
		here.Undo = f.Undo
	}
	if pair := img.Links[r.id]; stored.IsPair(pair) && pair.Pair != nil {
		here.PairID, here.Kafkas = pair.Pair.ID, stored.KafkasOf(img, pair)
	}
	r.addUsers(&here, img)
	if here.ClientListeners != nil {
		here.Listeners = here.ClientListeners()
	}
	link := img.Links[r.id]
	if link == nil {
		return here
	}
	here.OffsetGap, here.Recovery = settings.OffsetGapMax(link), r.recoveryHere(img, link)
	here.HasNoGapConfig = !settings.HasOffsetGap(link)
	here.SizesGaps = here.OffsetGap > settings.OffsetGap(link)
	here.Failback = r.checkedFailback(link)
	here.GroupConfigs = func(group string, there map[string]string) offsetplan.GroupConfigs {
		return stored.GroupConfigs(img, link.RemoteClusterID, offsetplan.GroupName(set.Offsets.GroupPrefix, group), there)
	}
	registries := settings.SchemasOf(link)
	here.Registries = readiness.Registries{Syncs: registries.Enabled, HasTarget: registries.Target.URL != "",
		Differences: r.schemas.Differences()}
	if link.Schemas != nil {
		here.Registries.Spared = link.Schemas.Topics
	}
	here.MirroredBy = func(topic string) string { return mirroredBy(img, topic) }
	here.AlsoSynced = alsoSynced(img, link, set.Offsets.GroupPrefix)
	here.Clients = r.clients.Checked(img, link)
	here.Closure = here.ClosureOf(link)
	here.Protecting = settings.Protecting(link)
	here.Purpose = settings.PurposeOf(link)
	if step := stored.StepOf(img, r.id); step.Open() && !step.Fences() && !here.Purpose.NoWayBack {
		here.Purpose.ReadyFor = "its next failover (it has failed over, and not yet back)"
	}
	here.Shared = servesOthers(img, link)
	if c := settings.ClientsOf(link.Configs); c.Address() != "" {
		listener, _ := clients.ListenerFor(link, r.ls.env.Listeners()) // Clients has the error
		here.Route = readiness.BootstrapRoute{Address: c.Address(), Listener: listener, Servers: c.Servers()}
	}
	here.Login.Listener = settings.Entrance(link).Link
	here.Principal, _ = settings.Principal(link, nil)
	if strings.HasPrefix(here.Login.Protocol, "SASL") {
		here.Login.Mechanisms = []string{settings.Value(link.Configs, "sasl.mechanism")}
	}
	for _, one := range r.tasks.Infos() {
		if one.Name == task.TopicConfigsSync && settings.Protecting(link) { // it sets such topics aside, and the task learns that only in its next run
			one.Problems = slices.DeleteFunc(slices.Clone(one.Problems), func(p mirror.Problem) bool {
				return p.Code == string(mirror.UnknownTopicOrPartition) || p.Code == string(mirror.SourceTopicIDChanged)
			})
		}
		// A source without an authorizer has no ACLs that could be outdated.
		if len(one.Problems) > 0 && one.Problems[0].Code != string(mirror.SecurityDisabled) && one.State != task.StateFailedOver {
			here.TaskErrors[one.Name] = one.Problems[0].Text
		}
	}
	r.addMirrors(&here, img, link)
	here.Target = r.checkedTarget(img)
	return here
}

// checkedTarget is nil for a link without one.
func (r *runner) checkedTarget(img *meta.Image) *readiness.Target {
	if stored.TargetOf(img, r.id) == nil {
		return nil
	}
	t := &readiness.Target{Copied: map[aclplan.ACL]bool{}, Connect: func() (readiness.Source, error) {
		target := r.targetRunner(img)
		if target == nil {
			return nil, errLinkStarts
		}
		if problem, is := target.remote.Blocked(); is {
			return nil, errors.New(problem.Text)
		}
		return target.remote.Source()
	}}
	t.Topics = func() []readiness.MovingTopic { return readiness.MovingTopics(img, r.id) }
	t.Move = r.id
	t.Standby = r.checkedStandby(img)
	t.Access = func(ctx context.Context) []aclplan.AccessNote {
		return cmp.Or(r.targetState(ctx), &moveplan.TargetState{}).Access
	}
	for _, p := range stored.PushesOver(img, stored.TargetOf(img, r.id).ID) {
		if p.Merged().Marked {
			t.Marked = append(t.Marked, p.Target.Name)
		}
	}
	t.Banned, _ = stored.SortUsers(stored.OwnersOf(img, r.id).Users, img.Links[r.id].RemoteClusterID, nil)
	for _, a := range carry.Followed(img, r.id) {
		t.Copied[a] = true
	}
	return t
}

func (r *runner) addUsers(here *readiness.Here, img *meta.Image) {
	here.Credentials = img.Scrams
	for _, s := range img.Scrams {
		if !s.Disabled {
			here.Users[s.User] = append(here.Users[s.User], s.Mechanism)
		}
	}
	if here.ReservedUsers != nil {
		here.Reserved = here.ReservedUsers()
	}
	here.OtherLinks = map[kafka.TopicID]bool{}
	for id := range img.Links {
		here.OtherLinks[id] = id != r.id
	}
}

// servesOthers reports whether anything but the copy of a link's source depends on the broker configs of this cluster.
func servesOthers(img *meta.Image, link *meta.Link) bool {
	for _, other := range append(slices.Collect(maps.Values(img.Links)), link) { // a dry run has not stored it
		synced := configplan.Synced(settings.SyncedConfigs(other))
		ownRetention := slices.ContainsFunc(config.DefaultSynced(), func(name string) bool { return !slices.Contains(synced, name) })
		if canMirror(other) && !stored.IsHidden(other) && (other.RemoteClusterID != link.RemoteClusterID || ownRetention) {
			return true
		}
	}
	for id, topic := range img.Topics {
		m := img.Mirrors[id]
		_, hasRetention := topic.Configs["retention.ms"]
		isCopy := m != nil && stored.NewMirror(m, nil).State.Live() && hasRetention
		if !isCopy && !meta.IsOwnTopic(topic.Name) {
			return true
		}
	}
	return false
}

// addMirrors adds the mirror topics of all links to the same cluster.
func (r *runner) addMirrors(here *readiness.Here, img *meta.Image, link *meta.Link) {
	links, names := []*meta.Link{link}, []string{link.Name}
	for _, other := range sortedLinks(img, nil) {
		if other != link && other.RemoteClusterID == link.RemoteClusterID {
			links, names = append(links, other), append(names, other.Name)
		}
	}
	h := hearOf(r.ls, img, names)
	for _, of := range links {
		for _, m := range stored.Mirrors(img, of.ID) {
			name := m.Rec.SourceTopic
			_, stopped := here.Stopped[name]
			switch known, is := here.Mirrors[name]; {
			case !m.State.Live() && of == link:
				n, _ := r.stranded.Count(m.Rec)
				here.Stopped[name] = readiness.Stopped{Topic: m.Topic.Name, Stranded: n}
			case m.State.Live() && (of == link || !stopped && (!is || known.OtherLink && m.Topic.Name == name)):
				one := r.checkedMirror(r.ls.mirrorInfo(img, of, m, h), m.Topic)
				if of != link {
					one.OtherLink, one.Traffic = true, nil
				}
				here.Mirrors[name] = one
			}
		}
	}
}

func (r *runner) checkedMirror(info MirrorInfo, topic *meta.Topic) readiness.Mirror {
	img := r.ls.env.Metadata.Image()
	m := readiness.Mirror{Topic: info.Topic, Status: info.Status, Error: info.ErrText, Replicas: topic.ReplicationFactor,
		RPO: highestRPO(info, img.Mirrors[topic.ID], r.ls.env.Now())}
	if isLeaving(img.Links[r.id], info, m.RPO) {
		m.Status, m.Error = mirror.Active.String(), ""
	}
	if each, err := strconv.ParseInt(topic.Configs["retention.bytes"], 10, 64); err == nil && each > 0 && each < 1<<44 { // more means no limit
		m.BytesMax = each * int64(topic.Partitions)
	}
	for p := range topic.Partitions {
		id := kafka.PartitionID{Topic: topic.ID, Partition: p}
		m.Bytes += r.ls.broker.Partitions.Tail(id, 0)
		if part := r.ls.broker.Partitions.Mirror(id); part != nil {
			at := part.Offsets()
			m.Offsets += int64(at.LogEnd - at.BufferStart())
		}
	}
	for _, lag := range info.Lags {
		m.Lacks += max(lag.AtLeast, 0)
		if lag.Traffic.BytesPerSecond > 0 {
			m.Traffic = append(m.Traffic, lag.Traffic)
		}
	}
	return m
}

// notReady returns warnings for the dry run of a failover or promotion: errors of the last check, and configs that a promotion would wait for.
func (e *execution) notReady() (list []Coded) {
	r := e.ls.runner(e.link.ID)
	if r == nil || !e.cmd.ValidateOnly || !e.stops() {
		return nil
	}
	last, _ := r.checker.Last()
	if n := last.Open(readiness.Error); n > 0 {
		list = append(list, Coded{string(mirror.LinkNotReady), fmt.Sprintf("The last check of the link has found %s. To see what applications "+
			"would miss, run 'hawser link check %s'.", explain.Count(n, "error"), e.link.Name)})
	}
	if e.event != mirror.PromoteAsked {
		return list
	}
	for _, one := range r.tasks.Infos() {
		for _, failed := range one.Problems {
			if one.Name == task.TopicConfigsSync && failed.Code == string(mirror.PolicyViolation) {
				list = append(list, Coded{failed.Code, "A promotion waits until the configs are synced: " + failed.Text})
			}
		}
	}
	return list
}

func mirroredBy(img *meta.Image, topic string) string {
	rec := img.Mirrors[img.TopicIDs[topic]]
	hasLink := rec != nil && img.Links[rec.Link] != nil
	if !hasLink || !rec.Promoted && !stored.NewMirror(rec, nil).State.Live() {
		return ""
	}
	return img.Links[rec.Link].Name
}

// alsoSynced implements readiness.Here.AlsoSynced for a link with a prefix for groups.
func alsoSynced(img *meta.Image, link *meta.Link, prefix string) func(group string) []string {
	others := sync.OnceValue(func() map[string]settings.Offsets {
		all := map[string]settings.Offsets{}
		for _, other := range img.Links {
			if other.ID != link.ID && canMirror(other) && !stored.IsHidden(other) {
				all[other.Name] = settings.OffsetsOf(other)
			}
		}
		return all
	})
	return func(group string) (links []string) {
		for name, other := range others() {
			there, prefixed := strings.CutPrefix(offsetplan.GroupName(prefix, group), other.GroupPrefix)
			if prefixed && other.Wanted() && other.Filters.MatchLocal(there) {
				links = append(links, name)
			}
		}
		return links
	}
}
