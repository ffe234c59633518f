package config

import (
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
)

const (
	assignsAtOnce = "No effect. Accepted for compatibility with Kafka. hawser computes each assignment at once."
	noWarmUp      = "No effect. Accepted for compatibility with Kafka. hawser assigns no warm-up tasks."
	noDeadLetters = "No effect. Accepted for compatibility with Kafka. hawser does not write to dead-letter topics."
)

// groupKeys are the group configs of Apache Kafka 4.4 (KIP-848, KIP-932, KIP-1071).
func groupKeys() []Key {
	keys := slices.Concat(shareGroupKeys(), streamsGroupKeys())
	for _, kind := range groupKinds {
		keys = append(keys,
			Key{Name: kind + ".heartbeat.interval.ms", Type: Int, Default: "5000", BrokerKey: "group." + kind + ".heartbeat.interval.ms",
				Doc: "Heartbeat interval in ms for members of a " + kind + " group. It must be in the range of the broker's group." + kind +
					".min and max configs."}.with(atLeast(1)),
			Key{Name: kind + ".session.timeout.ms", Type: Int, Default: "45000", BrokerKey: "group." + kind + ".session.timeout.ms",
				Doc: "Time in ms without a heartbeat after which a member is removed from a " + kind + " group. It must be in the range of the " +
					"broker's group." + kind + ".min and max configs."}.with(atLeast(1)),
			Key{Name: kind + ".assignment.interval.ms", Type: Int, Default: "1000", BrokerKey: "group." + kind + ".assignment.interval.ms",
				Idle: true, Doc: assignsAtOnce}.with(atLeast(0)),
			Key{Name: kind + ".assignor.offload.enable", Type: Bool, Default: "true", Idle: true, Internal: true, Doc: assignsAtOnce})
	}
	return keys
}

// groupKinds are the kinds of groups in which the broker assigns.
var groupKinds = []string{"consumer", "share", "streams"}

func shareGroupKeys() []Key {
	return []Key{
		{Name: "errors.deadletterqueue.copy.record.enable", Type: Bool, Default: "false", Idle: true, Doc: noDeadLetters},
		{Name: "errors.deadletterqueue.topic.name", Type: String, Idle: true, Doc: noDeadLetters, Check: checkDeadLetterTopic,
			Allowed: "a topic name, or empty"},
		{Name: "share.auto.offset.reset", Type: String, Default: "latest", Allowed: "latest, earliest, by_duration:PnDTnHnMn.nS",
			Check: func(text string) error { _, _, err := ShareReset(text); return err },
			Doc:   "Where a share group starts in a partition for which it has no start offset."},
		Key{Name: "share.delivery.count.limit", Type: Int, Default: "5", BrokerKey: "group.share.delivery.count.limit",
			Doc: "Number of deliveries after which a share group gives up on a record."}.with(atLeast(2)),
		Key{Name: "share.isolation.level", Type: String, Default: "read_uncommitted",
			Doc: "With read_committed, a share group gets no records of open or aborted transactions."}.with(oneOf("read_committed", "read_uncommitted")),
		Key{Name: "share.partition.max.record.locks", Type: Int, Default: "2000", BrokerKey: "group.share.partition.max.record.locks",
			Doc: "Maximum number of records that a share group has in flight in one partition."}.with(atLeast(100)),
		Key{Name: "share.record.lock.duration.ms", Type: Int, Default: "30000", BrokerKey: "group.share.record.lock.duration.ms",
			Doc: "Time in ms that a member of a share group has to acknowledge a record, before it is delivered again."}.with(atLeast(1000)),
		{Name: "share.renew.acknowledge.enable", Type: Bool, Default: "true", Doc: "Allows members of a share group to renew the locks of their records."},
	}
}

func streamsGroupKeys() []Key {
	return []Key{
		Key{Name: "streams.acceptable.recovery.lag", Type: Long, Default: "10000", Idle: true, Internal: true, Doc: noWarmUp}.with(atLeast(0)),
		Key{Name: "streams.assignor.name", Type: String, Default: "sticky", Idle: true,
			Doc: "No effect. Accepted for compatibility with Kafka. There is only one assignor."}.with(stickyAssignor),
		Key{Name: "streams.initial.rebalance.delay.ms", Type: Int, Default: "3000", BrokerKey: "group.streams.initial.rebalance.delay.ms",
			Doc: "Time in ms that an empty streams group waits for more members before it assigns tasks."}.with(atLeast(0)),
		Key{Name: "streams.num.standby.replicas", Type: Int, Default: "0", BrokerKey: "group.streams.num.standby.replicas",
			Doc: "Number of standby tasks for each task with state, up to the broker's group.streams.max.standby.replicas."}.with(atLeast(0)),
		Key{Name: "streams.num.warmup.replicas", Type: Int, Default: "2", Idle: true, Internal: true, Doc: noWarmUp}.with(atLeast(0)),
		Key{Name: "streams.rack.aware.assignment.tags", Type: List, BrokerKey: "group.streams.rack.aware.assignment.tags",
			Doc: "Client tags, such as zone, in which the copies of a task should differ."}.with(distinctNames),
		Key{Name: "streams.task.offset.interval.ms", Type: Int, Default: "60000", Idle: true, Internal: true, Doc: noWarmUp}.with(atLeast(1)),
	}
}

func groupRules() (rules []rule) {
	for _, kind := range groupKinds {
		interval, session := kind+".heartbeat.interval.ms", kind+".session.timeout.ms"
		rules = append(rules, func(v Values) (fault string) {
			if v.Int(interval) >= v.Int(session) {
				return session + " must be greater than " + interval
			}
			return ""
		})
	}
	return rules
}

func checkDeadLetterTopic(name string) error {
	if strings.HasPrefix(name, "__") {
		return errorf("DLQ topic name must not start with '__'")
	}
	if err := kafka.CheckTopicName(name); err != nil && name != "" {
		return errorf("%s", *kafka.MessageOf(err))
	}
	return nil
}

var stickyAssignor = allow{"sticky", func(name string) error {
	if name != "sticky" {
		return errorf("'%.200s' is not a registered task assignor. Registered assignors are: [sticky].", name)
	}
	return nil
}}

var distinctNames = allow{"a list of different names", func(text string) error {
	items := splitList(text)
	if slices.Contains(items, "") || len(slices.Compact(slices.Sorted(slices.Values(items)))) < len(items) {
		return errorf("The list must not contain empty or duplicate items")
	}
	return nil
}}

// isoDuration is what Java's Duration.parse accepts, without negative numbers.
var isoDuration = regexp.MustCompile(`(?i)^\+?P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:[.,]\d{0,9})?)S)?)?$`)

// ShareReset reads a value of share.auto.offset.reset. ago is negative unless the value has a duration.
func ShareReset(text string) (earliest bool, ago time.Duration, err error) {
	if text == "earliest" || text == "latest" {
		return text == "earliest", -1, nil
	}
	iso, is := strings.CutPrefix(text, "by_duration:")
	parts := isoDuration.FindStringSubmatch(iso)
	if !is || parts == nil || strings.ContainsAny(iso[len(iso)-1:], "PTpt") {
		return false, -1, errorf("The value must be either 'earliest', 'latest' or of the format 'by_duration:<PnDTnHnMn.nS>'")
	}
	var sum float64
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		n, _ := strconv.ParseFloat(strings.Replace(parts[i+1], ",", ".", 1), 64) // a missing part is 0
		sum += n * float64(unit)
	}
	return false, time.Duration(min(sum, math.MaxInt64/2)), nil
}

// groupLimit names the broker configs that limit a group config. least is empty if there is only a maximum.
type groupLimit struct{ key, least, most string }

var groupLimits = func() []groupLimit {
	limits := []groupLimit{{key: "streams.num.standby.replicas", most: "group.streams.max.standby.replicas"}}
	add := func(kind string, names ...string) {
		for _, name := range names {
			limits = append(limits, groupLimit{kind + "." + name, "group." + kind + ".min." + name, "group." + kind + ".max." + name})
		}
	}
	for _, kind := range groupKinds {
		add(kind, "heartbeat.interval.ms", "session.timeout.ms", "assignment.interval.ms")
	}
	add("share", "record.lock.duration.ms", "delivery.count.limit", "partition.max.record.locks")
	return limits
}()

func (l groupLimit) of(broker Values) (least, most int64) {
	if l.least != "" {
		least = broker.Int(l.least)
	}
	return least, broker.Int(l.most)
}

// CheckGroupLimits returns an error if a config that is set for a group is outside the limits of the broker.
func CheckGroupLimits(own map[string]string, broker Values) error {
	var faults Faults
	v := Group.Values(own)
	for _, l := range groupLimits {
		least, most := l.of(broker)
		if n := v.Int(l.key); !v.IsDefault(l.key) && (n < least || n > most) {
			faults = append(faults, l.key+" must be in the range "+strconv.FormatInt(least, 10)+" to "+
				strconv.FormatInt(most, 10)+" inclusive. To allow more, change the broker's "+strings.TrimPrefix(l.least+" or "+l.most, " or "))
		}
	}
	if len(faults) == 0 {
		return nil
	}
	return faults
}

// GroupValues returns the configs that apply to a group: its own, or else those of the broker. Own values are kept within the limits of the
// broker, because those can have changed since.
func GroupValues(own map[string]string, broker ...map[string]string) Values {
	if len(own) > 0 {
		own = maps.Clone(own)
		v := Group.Values(own)
		for _, l := range groupLimits {
			if !v.IsDefault(l.key) {
				least, most := l.of(Broker.Values(broker...))
				own[l.key] = strconv.FormatInt(min(max(v.Int(l.key), least), most), 10)
			}
		}
	}
	return Values{table: Group, layers: []map[string]string{own}, broker: broker}
}
