package readiness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// ShareGroup is a share group of the source.
type ShareGroup struct {
	StartsOnly bool                   // the link's user may not read the state of each record
	Undecided  []kafka.TopicPartition // it has acknowledged nothing there
	Values     map[string]string      // the configs that apply to it, with the defaults of the broker
}

// deadLetters is the group config that makes Kafka copy failed records to a topic.
const deadLetters = "errors.deadletterqueue.topic.name"

func readGroups(ctx context.Context, src Source, there *There) error {
	names, listErr := src.Groups(ctx) // with an error, it has the groups of the other coordinators
	offsets, err := src.GroupOffsets(ctx, names, nil)
	for _, group := range names {
		var topics []string
		for _, c := range offsets[group].List {
			topics = append(topics, c.TopicPartition.Topic)
		}
		there.Groups[group], err = slices.Compact(slices.Sorted(slices.Values(topics))), cmp.Or(err, offsets[group].Err)
	}
	shares, shareErr := src.Shares(ctx, src.Listed(source.ShareKind), nil)
	there.Shares = map[string]ShareGroup{}
	for group, g := range shares {
		found := ShareGroup{StartsOnly: g.StartsOnly}
		for _, s := range g.List {
			there.Groups[group] = append(there.Groups[group], s.Topic)
			if s.Start == kafka.NoOffset {
				found.Undecided = append(found.Undecided, s.TopicPartition)
			}
		}
		there.Shares[group], shareErr = found, cmp.Or(shareErr, g.Err)
	}
	return errors.Join(listErr, err, shareErr)
}

func readGroupConfigs(ctx context.Context, src Source, here Here, there *There) error {
	found, err := src.AllGroupConfigs(ctx, src.Listed(source.ShareKind), here.SyncsGroup)
	there.GroupConfigs = map[string]map[string]string{}
	var denied []string
	for group, configs := range found {
		if g, is := there.Shares[group]; is {
			g.Values = configs.Values
			there.Shares[group] = g
		}
		switch {
		case kafka.CodeOf(configs.Err) == kafka.GroupAuthorizationFailed:
			denied = append(denied, group)
		case configs.Err != nil:
			err = cmp.Or(err, configs.Err)
		case len(configs.Set) > 0:
			there.GroupConfigs[group] = configs.Set
		}
	}
	if len(denied) > 0 {
		return fmt.Errorf("the link's user lacks DESCRIBE_CONFIGS on the groups %s, so their configs are not synced", brief.Quoted(denied))
	}
	return err
}

func (h Here) mirrorsOwn(topic string) bool {
	m, is := h.Mirrors[topic]
	return is && !m.OtherLink
}

func (f *findings) shareGroups(here Here, there There) {
	var startsOnly []string
	for group, g := range there.Shares {
		if !here.SyncsGroup(group) || !slices.ContainsFunc(there.Groups[group], here.mirrorsOwn) {
			continue
		}
		f.shareLimits(here, group, g, there.GroupConfigs[group])
		if g.StartsOnly {
			startsOnly = append(startsOnly, group)
		}
		var idle []string
		for _, tp := range g.Undecided {
			if here.mirrorsOwn(tp.Topic) {
				idle = append(idle, tp.String())
			}
		}
		slices.Sort(idle)
		if len(idle) > 0 {
			f.add(Warning, "SHARE_GROUP_WITHOUT_POSITION", group, "stop its consumers, and set its offsets on the source with kafka-share-groups.sh "+
				"--reset-offsets", "The source has stored no position for %s yet. So that no job is skipped, the group would get all records there, "+
				"also old ones.", brief.List(idle, 5))
		}
	}
	if len(startsOnly) > 0 {
		f.add(Warning, "SHARE_STATE_NOT_READ", "", "give the link's user READ on the topic "+kafka.ShareStateTopic, "Only the start offsets of the "+
			"share groups %s are synced. They would get finished records again that follow an unfinished one.", brief.Quoted(startsOnly))
	}
}

// shareLimits finds a group that would give up on records here which it finishes on the source. Equal group configs do not rule that out, because
// each broker has its own defaults, and limits the values of a group.
func (f *findings) shareLimits(here Here, group string, g ShareGroup, set map[string]string) {
	if here.GroupValues == nil || here.GroupConfigs == nil {
		return
	}
	synced := offsetplan.SyncGroupConfigs(here.GroupConfigs(group, set), false).Here
	values := here.GroupValues(synced)
	var lower, fixes []string
	for _, name := range []string{"record.lock.duration.ms", "delivery.count.limit"} {
		key := "share." + name
		want, err := strconv.ParseInt(g.Values[key], 10, 64)
		if err != nil || values.Int(key) >= want {
			continue
		}
		lower = append(lower, fmt.Sprintf("%s is %d on this cluster, and %d on the source", key, values.Int(key), want))
		wanted := map[string]string{key: g.Values[key]}
		if here.GroupValues(wanted).Int(key) < want {
			fixes = append(fixes, fmt.Sprintf("group.share.max.%s=%d for the brokers", name, want))
		}
		if synced[key] != wanted[key] {
			fixes = append(fixes, fmt.Sprintf("%s=%d for the group", key, want))
		}
	}
	if len(lower) > 0 {
		f.add(Error, "SHARE_LIMIT_LOWER", group, "on this cluster, set "+strings.Join(fixes, " and "),
			"The group would give up on slow or failing records earlier: %s.", strings.Join(lower, "; "))
	}
}

func (f *findings) groupConfigs(here Here, there There) {
	if here.GroupConfigs == nil { // the link was deleted
		return
	}
	for group, configs := range there.GroupConfigs {
		g := here.GroupConfigs(group, configs)
		g.Here = offsetplan.SyncGroupConfigs(g, false).Here // the next sync may be due
		if names := g.Differing(); len(names) > 0 {
			f.add(Warning, "GROUP_CONFIG_DIFFERS", group, "remove the values that were set on this cluster, so that the link can copy them",
				"The group has another value on this cluster than on the source, or hawser does not accept that value: %s.", strings.Join(names, ", "))
		}
		if topic := g.There[deadLetters]; topic != "" {
			f.add(Error, "DEAD_LETTER_TOPIC", group, "let the application write its failed records to that topic, or acknowledge this",
				"Hawser would not copy the records that the group rejects or gives up to topic '%s'.", topic)
		}
	}
}

// sharedGroups finds filters that overlap with those of another link. This cluster has only one group with a name.
func (f *findings) sharedGroups(here Here, there There) {
	if here.AlsoSynced == nil {
		return
	}
	byLink := map[string][]string{}
	for group, topics := range there.Groups {
		if here.SyncsGroup(group) && slices.ContainsFunc(topics, here.mirrorsOwn) {
			for _, link := range here.AlsoSynced(group) {
				byLink[link] = append(byLink[link], group)
			}
		}
	}
	for link, groups := range byLink {
		f.add(Warning, "GROUP_FILTERS_OVERLAP", link, "narrow --sync-groups on one of the links, give one a prefix with consumer.group.prefix.enable=true, "+
			"or acknowledge this", "The group filters of that link also match %s. If both links sync a group, it is one group on this cluster. While it has "+
			"members on this cluster, neither link syncs its offsets.", brief.Quoted(groups))
	}
}

// unsupported names what the source has enabled. No request shows whether a client uses it.
func (f *findings) unsupported(there There) {
	u := there.Unsupported
	if u.TwoPhaseCommit {
		f.add(Warning, "TWO_PHASE_COMMIT", "", "acknowledge this if no producer sets transaction.two.phase.commit.enable",
			"The source allows two-phase commit. Producers that use it could not start on hawser, and a failover aborts prepared transactions.")
	}
	if u.DelegationTokens {
		f.add(Warning, "DELEGATION_TOKENS", "", "give those applications a password or a certificate, and acknowledge this",
			"The source issues delegation tokens. Applications that log in with one, such as Spark, could not connect to hawser.")
	}
	for _, name := range u.Subscriptions {
		f.add(Warning, "CLIENT_TELEMETRY", name, "collect the metrics from the applications themselves, or acknowledge this",
			"The source requests metrics from clients. They would keep working on hawser, but send none.")
	}
}
