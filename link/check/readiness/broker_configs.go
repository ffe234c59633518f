package readiness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/obstacle"
)

// This file compares the limits and defaults of both clusters, and takes over those that config/kafka_configs.txt allows.

const (
	codeConfigDiffers = "CONFIG_DIFFERS"
	codeConfigHidden  = "CONFIG_HIDDEN"
	codeConfigMissing = "CONFIG_UNSUPPORTED"
	partBrokerConfigs = "broker configs"
	// addLine is followed by a line of a properties file.
	addLine = "add to the config of each hawser broker, and restart it: "
	// topicsSampled is how many topics are asked which configs the source has.
	topicsSampled = 20
)

// Brokers is what the brokers of the source say about themselves.
type Brokers struct {
	Count     int
	Addresses []string         // host:port, as the link's listener advertises them
	Configs   config.Described // nil if they cannot be read
	source.Age
	// AllowsUnlisted is allow.everyone.if.no.acl.found, or nil if that is unknown.
	AllowsUnlisted *bool
	// ForeignTopicConfigs are those that hawser does not know, sorted.
	ForeignTopicConfigs []string
}

func readBrokers(ctx context.Context, src Source, here Here, there *There) error {
	probe, err := src.Probe(ctx)
	if err != nil {
		return err
	}
	b := &there.Brokers
	b.Count = len(probe.Brokers)
	for _, broker := range probe.Brokers {
		b.Addresses = append(b.Addresses, broker.Address)
	}
	var formatsErr, topicsErr error
	b.Age, formatsErr = src.Age(ctx)
	b.ForeignTopicConfigs, topicsErr = readForeignConfigs(ctx, src, there.Topics)
	b.Configs, err = src.BrokerConfigs(ctx, probe.Brokers)
	b.AllowsUnlisted = readUnlisted(ctx, src, here, *there)
	if err == nil {
		there.Unsupported, err = src.Unsupported(ctx, b.Configs)
	}
	return cmp.Or(err, formatsErr, topicsErr)
}

func readForeignConfigs(ctx context.Context, src Source, topics []string) ([]string, error) {
	sample := slices.Sorted(slices.Values(topics))[:min(len(topics), topicsSampled)]
	if len(sample) == 0 {
		return nil, nil
	}
	found, err := src.TopicConfigs(ctx, sample)
	foreign := map[string]bool{}
	for _, topic := range found {
		for name := range topic.Values {
			if _, known := config.Topic.Key(name); !known && !strings.HasPrefix(name, "hawser.") { // a hawser describes its mirror topics so
				foreign[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(foreign)), err
}

// ReadBrokerConfigs returns the configs of the source's brokers.
func ReadBrokerConfigs(ctx context.Context, src Source) (config.Described, error) {
	probe, err := src.Probe(ctx)
	if err != nil {
		return nil, err
	}
	return src.BrokerConfigs(ctx, probe.Brokers)
}

// Takeover gives this cluster the limits and defaults of a source's brokers. New links, commands and checks all use it.
type Takeover struct {
	Broker
	Link   string
	Scope  config.Scope
	Logger *slog.Logger
	Audit  func(...event.AuditEntry) // nil for none
}

// Run returns a sentence with the changes, or "" if there are none.
func (t Takeover) Run(ctx context.Context, source config.Described, validateOnly bool) (string, error) {
	if t.Configs == nil {
		return "", errors.New("the configs of this broker are unknown")
	}
	changes := t.Configs().TakeOver(source, t.Scope)
	if len(changes) == 0 || plant.On("broker-configs-stay-behind") {
		return "", nil
	}
	if !validateOnly {
		if err := t.StoreConfigs(ctx, changes); err != nil {
			return "", err
		}
		if t.Audit != nil {
			t.Audit(event.AuditEntry{Verb: "sync-broker-configs", Link: t.Link, Configs: slices.Sorted(maps.Keys(changes))})
		}
		t.Logger.Info("took over broker configs of the source", "link", t.Link, "configs", strings.Join(asLines(changes), " "))
	}
	return "Takes over these broker configs of the source: " + strings.Join(asLines(changes), ", ") + ".", nil
}

func (c *Checker) takeover(here Here, unasked bool) Takeover {
	return Takeover{Broker: here.Broker, Link: here.Link, Scope: config.Scope{Shared: here.Shared, Unasked: unasked}, Logger: c.Logger, Audit: c.Audit}
}

// TakeOver is the Takeover that a command asks for.
func (c *Checker) TakeOver(ctx context.Context, src Source, validateOnly bool) (string, error) {
	if c.Here().hasStandby() { // no application comes to this cluster
		return "", nil
	}
	described, err := ReadBrokerConfigs(ctx, src)
	if err != nil {
		return "", err
	}
	return c.takeover(c.Here(), false).Run(ctx, described, validateOnly)
}

// followLimits raises the limits that the source has raised since --protect. It also serves links that a file has created.
func (c *Checker) followLimits(ctx context.Context, here Here, there There) {
	if !here.Protecting || here.Configs == nil || here.hasStandby() {
		return
	}
	if _, err := c.takeover(here, true).Run(ctx, there.Brokers.Configs, false); err != nil && ctx.Err() == nil {
		c.Logger.Warn("cannot take over broker configs of the source", "link", here.Link, "error", err)
	}
}

func asLines(configs map[string]string) (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		lines = append(lines, line(name, configs[name]))
	}
	return lines
}

func line(name, value string) string { return name + "=" + strings.ReplaceAll(value, `\`, `\\`) }

// severe returns Error for a difference that breaks the promise of a standby. A link that mirrors some topics has made no such promise.
func (h Here) severe(breaks bool) string {
	if breaks && h.Protecting {
		return Error
	}
	return Warning
}

func (f *findings) brokerConfigs(here Here, there There) {
	described := there.Brokers.Configs
	if here.Configs == nil || described == nil || plant.On("broker-configs-stay-behind") {
		return
	}
	own := here.Configs()
	values := own.Values()
	takeable := own.TakeOver(described, config.Scope{Shared: here.Shared})
	for _, c := range config.KafkaConfigs(config.Take, config.TakeMaximum, config.TakeMinimum, config.TakeIfHigher, config.Compare, config.CompareMaximum) {
		theirs, listed := described[c.Name]
		ours := values.Text(c.Name)
		if !listed || !theirs.Hidden && c.Serves(ours, theirs.Value) {
			continue
		}
		// Clients survive an idle connection that is closed earlier.
		refusesMore := c.Widens(ours, theirs.Value) > 0 && c.Name != "connections.max.idle.ms" || c.Name == "group.coordinator.rebalance.protocols"
		breaks := refusesMore && !isCapacity(c, theirs) || c.Name == "log.cleanup.policy"
		f.configDiffers(here.severe(breaks), c.Name, c.Name, ours, theirs)
		onlyCompared := c.Treatment == config.Compare || c.Treatment == config.CompareMaximum
		if breaks || theirs.Set || !onlyCompared {
			f.stayBehind(here)
		}
		_, can := takeable[c.Name]
		switch {
		case can && here.Protecting:
			f.fixWith(here.remedy(obstacle.Protect))
		case can && here.Purpose.TakesOver:
			f.fixWith(typed(here.update("--take-broker-configs")))
		case !config.Broker.Values(own.Dynamic...).IsDefault(c.Name):
			(*f)[len(*f)-1].Fix = "remove the dynamic broker config on this cluster, or change it to " + line(c.Name, theirs.Value)
		}
	}
	for _, c := range config.KafkaConfigs(config.CompareMissing) {
		if theirs := described[c.Name]; theirs.Hidden || theirs.Set && !c.Serves(c.Assumed, theirs.Value) {
			f.configMissing(Warning, c.Name, theirs)
			f.stayBehind(here)
		}
	}
	if !described.Complete() {
		f.add(Warning, "NOT_CHECKED", partBrokerConfigs, "compare the limits and logins of your service with hawser's config, and acknowledge this",
			"The source shows only %d of its broker configs.", len(described))
	}
}

// stayBehind makes the last finding an error of a migration, after which nobody could look the setting up any more.
func (f findings) stayBehind(here Here) {
	if here.Purpose.Moves {
		f[len(f)-1].Severity = Error
	}
}

// isCapacity reports whether only the operator of this cluster has sized a limit of the machine.
func isCapacity(c config.KafkaConfig, theirs config.Shown) bool {
	return c.Treatment == config.CompareMaximum && !theirs.Set
}

// configDiffers adds the finding for a config. setAs is its name in the config of this cluster.
func (f *findings) configDiffers(severity, name, setAs, ours string, theirs config.Shown) {
	switch {
	case theirs.Hidden:
		f.add(Warning, codeConfigHidden, name, "compare it with the config of the source, and acknowledge this",
			"The source sets %s, but hides its value. It is %q on this cluster.", name, ours)
	case theirs.Value == "" && name != "log.cleanup.policy":
		f.add(severity, codeConfigDiffers, name, "remove "+name+" from the config of each hawser broker, and restart it",
			"%s is not set on the source, and %q on this cluster.", name, ours)
	case config.Broker.CheckOne(name, theirs.Value) != nil:
		f.configMissing(severity, name, theirs)
	default:
		f.add(severity, codeConfigDiffers, name, addLine+line(setAs, theirs.Value), "%s is %q on the source, and %q on this cluster.", name, theirs.Value, ours)
	}
}

func (f *findings) configMissing(severity, name string, theirs config.Shown) {
	f.add(severity, codeConfigMissing, name, "acknowledge this if your applications work without it",
		"The source sets %s. Hawser cannot do the same.", strings.TrimSuffix(name+"="+theirs.Value, "="))
}

// requests names what the source accepts, and hawser does not.
func (f *findings) requests(there There) {
	if there.Brokers.OldFormats {
		f.add(Warning, "OLD_CLIENTS", "", "upgrade such clients, or acknowledge this if you have none",
			"The source serves clients that use the protocol of Kafka 0.10 or older (Produce 0 to 2, Fetch 0 to 3). They could not write or read on this cluster.")
	}
	if there.Brokers.OldCommits {
		f.add(Warning, "OLD_LAG_MONITORS", "", "upgrade such monitors to a version for Kafka 4.1, or acknowledge this if you have none",
			"The source is older than Kafka 4.1, and hawser stores commits as 4.1 does. Older monitors that read __consumer_offsets, such as Burrow, "+
				"would see no groups on this cluster.")
	}
	if names := there.Brokers.ForeignTopicConfigs; len(names) > 0 {
		f.add(Warning, "TOPIC_CONFIG_UNSUPPORTED", "", "acknowledge this if no application sets them",
			"Applications could not create or change topics with these configs of the source: %s.", brief.List(names, 10))
	}
}

// quotaTotals finds quotas that give a client less in total, because each broker applies them separately.
func (f *findings) quotaTotals(here Here, there There) {
	perBroker := false
	for _, limits := range there.Quotas {
		for name := range limits {
			perBroker = perBroker || name != "controller_mutation_rate"
		}
	}
	if !perBroker || here.QuotaFactor == 0 || here.CountBrokers == nil {
		return
	}
	brokers := here.CountBrokers()
	if needed := float64(there.Brokers.Count) / float64(brokers); here.QuotaFactor < needed {
		f.advise(Warning, "QUOTAS_SHRINK", "", here.set("quota.sync.factor", fmt.Sprintf("%g", math.Ceil(needed*100)/100)),
			"A quota counts for each broker. The source has %d, and this cluster has %d. So a client can be left with %.0f%% of its rate.",
			there.Brokers.Count, brokers, 100*here.QuotaFactor/needed)
	}
}
