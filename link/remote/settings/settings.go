// Package settings reads the configs of a link. They were checked by config's table before. Package link stores and changes them.
package settings

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/meta"
)

// Keys of the link configs that decide something in package link.
const (
	KeyMode             = "link.mode"
	KeyConnection       = "connection.mode"
	KeyPrefix           = "cluster.link.prefix"
	KeyPrefixAlias      = "link.prefix"
	KeyPaused           = "cluster.link.paused"
	KeyBootstrap        = "bootstrap.servers"
	KeyLocalListener    = "local.listener.name"
	KeySetupTimeout     = "reverse.connection.setup.timeout.ms"
	KeyAgents           = "agent.principals"
	KeyAddressMap       = "bootstrap.address.map"
	KeyOffsetSync       = "consumer.offset.sync.enable"
	KeyOffsetSyncMs     = "consumer.offset.sync.ms"
	KeyGroupFilters     = "consumer.offset.group.filters"
	KeyGroupPrefix      = "consumer.group.prefix.enable"
	KeyACLSync          = "acl.sync.enable"
	KeyACLSyncMs        = "acl.sync.ms"
	KeyACLFilters       = "acl.filters"
	KeyQuotaSync        = "quota.sync.enable"
	KeyQuotaSyncMs      = "quota.sync.ms"
	KeyQuotaFactor      = "quota.sync.factor"
	KeyAutoCreate       = "auto.create.mirror.topics.enable"
	KeyAutoCreateMs     = "auto.create.mirror.topics.interval.ms"
	KeyTopicFilters     = "auto.create.mirror.topics.filters"
	KeyConfigSyncMs     = "topic.config.sync.ms"
	KeyConfigInclude    = "topic.config.sync.include"
	KeyRecopy           = "mirror.recopy.enable"
	KeyStartSpec        = "mirror.start.offset.spec"
	KeyAvailabilityMs   = "availability.check.ms"
	KeyAvailabilityMax  = "availability.check.consecutive.failure.threshold"
	KeyRetryTimeout     = "cluster.link.retry.timeout.ms"
	KeyOffsetGap        = "failover.offset.gap"
	KeyPromoteQuiet     = "promote.quiet.ms"
	KeyTransactionGrace = "reverse.transaction.grace.ms"
)

// Settings is the configs of a link.
type Settings struct {
	Mode       string // link.mode
	Connection string // connection.mode
	Prefix     string
	Paused     bool
	Offsets    Offsets
	AutoCreate AutoCreate
	Configs    Configs
	ACLs       ACLs
	Quotas     Quotas
	Push       Push
	Health     Health
	StartSpec  string
	Recopy     bool // mirror.recopy.enable
	// TransactionGrace is how long a topic waits for open transactions before it becomes read-only in a reversal.
	TransactionGrace time.Duration
	PromoteQuiet     time.Duration // how long the source must have had no new records before a promotion ends
	CheckEvery       time.Duration // between two checks of readiness; 0 for none
	Acknowledged     []string      // findings of those checks
	Source           source.Config // how the link connects to the other cluster
	Local            Local
	Fetch            fetcher.Config
}

// Offsets is how committed offsets of consumer groups are synced.
type Offsets struct {
	Enabled     bool
	Period      time.Duration
	Filters     config.Filters
	GroupPrefix string // "" unless consumer.group.prefix.enable is set
}

// Wanted reports whether any offsets are synced.
func (o Offsets) Wanted() bool { return o.Enabled && !o.Filters.Empty() }

// AutoCreate is how mirror topics are created automatically.
type AutoCreate struct {
	Enabled bool
	Period  time.Duration
	Filters config.Filters
}

// Configs is how topic configs are synced.
type Configs struct {
	Period  time.Duration
	Include []string
}

// ACLs is how ACLs are synced.
type ACLs struct {
	Enabled bool
	Period  time.Duration
	Filters []config.ACLFilter
}

// Match reports whether acl.filters match an ACL.
func (s ACLs) Match(a aclplan.ACL) bool {
	return slices.ContainsFunc(s.Filters, func(f config.ACLFilter) bool {
		return f.Match(config.ACL{
			ResourceType: a.ResourceType, PatternType: a.PatternType, Name: a.Resource,
			Operation: a.Operation, Permission: a.Permission, Principal: a.Principal, Host: a.Host,
		})
	})
}

// OfTopics reports whether acl.filters have topicFilters.
func (s ACLs) OfTopics() bool { return len(s.Filters) > 0 && !s.Filters[0].Topics.Empty() }

// Quotas is how client quotas are synced.
type Quotas struct {
	Enabled bool
	Period  time.Duration
	Factor  float64
}

// Push is what a link with the mode PUSH syncs to its target. Such a link syncs nothing to this cluster.
type Push struct {
	Offsets Offsets
	ACLs    ACLs
	Quotas  Quotas
	// Move is the migration that names the link as its target, or zero. Only what that one has copied is synced then.
	Move kafka.TopicID
}

// Health is how the link finds out that its source cluster is not available.
type Health struct {
	Period    time.Duration // between two checks
	Threshold int           // failed checks in a row
	Retry     time.Duration // how long an error of a topic may last
}

// Unreachable is how long the source cluster may be silent before it counts as unavailable.
func (h Health) Unreachable() time.Duration { return h.Period * time.Duration(max(h.Threshold, 1)) }

// Local is how a link connects to its own cluster. It does so to open connections for the other cluster.
type Local struct {
	Source              source.Config
	Listener            string
	Backoff, BackoffMax time.Duration
}

// All returns a link's configs with its secrets in clear text. Never log them.
func All(rec *meta.Link) map[string]string {
	set := maps.Clone(rec.Configs)
	if set == nil {
		set = map[string]string{}
	}
	for name, secret := range rec.Secrets {
		if !IsLogin(name) {
			set[name] = secret.Reveal()
		}
	}
	return set
}

// Split separates sensitive configs from the others.
func Split(set map[string]string) (plain map[string]string, secrets map[string]meta.Secret) {
	plain, secrets = map[string]string{}, map[string]meta.Secret{}
	for name, value := range set {
		if key, is := config.Link.Key(name); is && key.IsSecret(value) {
			secrets[name] = meta.NewSecret(value)
			continue
		}
		plain[name] = value
	}
	return plain, secrets
}

// IsTrue reads a boolean as Kafka does: in any case, and with spaces around it. This must match the check in config.
func IsTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }

// ModeOf returns link.mode, or its default.
func ModeOf(set map[string]string) string { return upper(set[KeyMode], protocol.Destination) }

// ConnectionOf returns connection.mode, or its default.
func ConnectionOf(set map[string]string) string { return upper(set[KeyConnection], protocol.Outbound) }

func upper(value, fallback string) string {
	if v := strings.ToUpper(strings.TrimSpace(value)); v != "" {
		return v
	}
	return fallback
}

// Bidirectional reports whether a link can mirror in both directions.
func Bidirectional(link *meta.Link) bool { return ModeOf(link.Configs) == protocol.Bidirectional }

// PrefixOf returns the prefix of mirror topics, which has two names.
func PrefixOf(set map[string]string) string {
	if p := set[KeyPrefix]; p != "" {
		return p
	}
	return set[KeyPrefixAlias]
}

// SyncedConfigs returns topic.config.sync.include, or its default.
func SyncedConfigs(link *meta.Link) []string {
	return reader{v: config.Link.Values(link.Configs)}.list(KeyConfigInclude)
}

// OffsetGap returns failover.offset.gap.
func OffsetGap(link *meta.Link) int64 {
	return reader{v: config.Link.Values(link.Configs)}.number(KeyOffsetGap, 0)
}

// HasOffsetGap reports whether the operator has set failover.offset.gap, also to 0.
func HasOffsetGap(link *meta.Link) bool { return strings.TrimSpace(link.Configs[KeyOffsetGap]) != "" }

// OffsetsOf returns which groups a link syncs, without the period. It opens no file.
func OffsetsOf(link *meta.Link) Offsets {
	r := reader{v: config.Link.Values(link.Configs)}
	o := Offsets{Enabled: r.on(KeyOffsetSync)}
	o.Filters, _ = config.ParseGroupFilters(r.text(KeyGroupFilters)) // they were checked when they were stored
	if r.on(KeyGroupPrefix) {
		o.GroupPrefix = PrefixOf(link.Configs)
	}
	return o
}

// FactorOf returns the factor by which a link multiplies quotas. The config is typed for one direction of a pair, so the other one divides by it.
// Otherwise, each drill would multiply the quotas again. link can be nil.
func (q Quotas) FactorOf(link *meta.Link) float64 {
	if link != nil && link.Swapped && q.Factor > 0 {
		return 1 / q.Factor
	}
	return q.Factor
}

// Read reads configs that have passed the table's check. The error says which of them cannot be used.
func Read(name string, set map[string]string) (Settings, error) {
	r := reader{v: config.Link.Values(set)}
	s := Settings{
		Mode:       ModeOf(set),
		Connection: ConnectionOf(set),
		Prefix:     PrefixOf(set),
		Paused:     r.on(KeyPaused),
		Offsets:    Offsets{Enabled: r.on(KeyOffsetSync), Period: r.millis(KeyOffsetSyncMs, 30*time.Second)},
		AutoCreate: AutoCreate{Enabled: r.on(KeyAutoCreate), Period: r.millis(KeyAutoCreateMs, 5*time.Minute)},
		Configs:    Configs{Period: r.millis(KeyConfigSyncMs, 5*time.Second), Include: r.list(KeyConfigInclude)},
		ACLs:       ACLs{Enabled: r.on(KeyACLSync), Period: r.millis(KeyACLSyncMs, 5*time.Second)},
		Quotas:     Quotas{Enabled: r.on(KeyQuotaSync), Period: r.millis(KeyQuotaSyncMs, 5*time.Second), Factor: r.v.Float(KeyQuotaFactor)},
		Health: Health{
			Period:    r.millis(KeyAvailabilityMs, 5*time.Second),
			Threshold: int(r.number(KeyAvailabilityMax, 3)),
			Retry:     r.millis(KeyRetryTimeout, 5*time.Minute),
		},
		StartSpec:        r.text(KeyStartSpec),
		Recopy:           r.on(KeyRecopy),
		PromoteQuiet:     r.millis(KeyPromoteQuiet, 5*time.Second),
		CheckEvery:       r.millis("check.interval.ms", 5*time.Minute),
		Acknowledged:     r.list("check.acknowledged"),
		TransactionGrace: r.millis(KeyTransactionGrace, 10*time.Second),
	}
	if r.on(KeyGroupPrefix) {
		s.Offsets.GroupPrefix = s.Prefix
	}
	if err := s.readFilters(r); err != nil {
		return s, err
	}
	if s.Mode == config.ModePush {
		s.Push = Push{Offsets: s.Offsets, ACLs: s.ACLs}
		s.Offsets.Enabled, s.ACLs.Enabled = false, false
	}
	if _, err := ParseStart(s.StartSpec); err != nil {
		return s, err
	}
	if err := checkClients(set); err != nil {
		return s, err
	}
	s.Fetch = readFetch(r, s.Configs.Include)
	var err error
	if s.Source, err = readSource(name, r); err != nil {
		return s, err
	}
	if s.Connection == protocol.Inbound {
		// The link opens no connections. Those that the other cluster opens are authenticated there.
		s.Source.Bootstrap, s.Source.Map, s.Source.Security = []string{AnyBroker}, nil, source.Security{}
		s.Source.DialTimeout = r.millis(KeySetupTimeout, 30*time.Second)
		return s, nil
	}
	return s, s.readLocal(r)
}

func (s *Settings) readFilters(r reader) (err error) {
	if s.Offsets.Filters, err = config.ParseGroupFilters(r.text(KeyGroupFilters)); err != nil {
		return err
	}
	if s.AutoCreate.Filters, err = config.ParseTopicFilters(r.text(KeyTopicFilters)); err != nil {
		return err
	}
	s.ACLs.Filters, err = config.ParseACLFilters(r.text(KeyACLFilters))
	return err
}

// AnyBroker is the address that stands for any broker of the other cluster if that cluster opens the connections.
const AnyBroker = "reversed-connection:0"

func readFetch(r reader, include []string) fetcher.Config {
	return fetcher.Config{
		Fetchers:     int(r.number("num.cluster.link.fetchers", 1)),
		MaxWait:      r.millis("replica.fetch.wait.max.ms", 500*time.Millisecond),
		MinBytes:     int(r.number("replica.fetch.min.bytes", 1)),
		PartitionMax: int(r.number("replica.fetch.max.bytes", 5<<20)),
		ResponseMax:  int(r.number("replica.fetch.response.max.bytes", 10<<20)),
		RateMax:      r.number("link.max.bytes.per.second", -1),
		BacklogMax:   r.number("link.backlog.max.bytes.per.second", -1),
		Backoff:      r.millis("replica.fetch.backoff.ms", time.Second),
		MetadataAge:  r.millis("metadata.max.age.ms", 10*time.Second),
		KeepHoles:    !configplan.FollowsLogStart(include),
		Pushed:       r.text(config.TargetLink) != "",
	}
}

// Specs of ListOffsets.
const (
	StartEarliest = -2
	StartLatest   = -1
)

// StartsLatest reports whether new mirror topics of a link begin at the end of their sources.
func StartsLatest(link *meta.Link) bool {
	start, err := ParseStart(Value(link.Configs, KeyStartSpec))
	return err == nil && start == StartLatest
}

// ParseStart reads mirror.start.offset.spec into a ListOffsets spec: -2 for earliest, -1 for latest, or Unix ms.
func ParseStart(spec string) (int64, error) {
	if strings.TrimSpace(spec) == "" {
		return StartEarliest, nil
	}
	start, err := config.ParseStartSpec(spec)
	switch {
	case err != nil:
		return 0, fmt.Errorf("%s cannot be %q: %w", KeyStartSpec, spec, err)
	case start.Latest:
		return StartLatest, nil
	case start.At.IsZero():
		return StartEarliest, nil
	}
	return start.At.UnixMilli(), nil
}

// Protects reports whether a link has the configs of a standby for its whole source. Other links share or migrate data, and raise no alarm.
func Protects(link *meta.Link) bool {
	isMove := strings.TrimSpace(link.Configs[config.TargetLink]) != "" // it can have a gap too
	return IsTrue(link.Configs[KeyAutoCreate]) && IsTrue(link.Configs[KeyOffsetSync]) && OffsetGap(link) > 0 && !isMove
}

// GroupPrefixOf returns what begins the names of a link's groups on this cluster.
func GroupPrefixOf(link *meta.Link) string {
	if IsTrue(link.Configs[KeyGroupPrefix]) {
		return PrefixOf(link.Configs)
	}
	return ""
}
