package plan

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/kafka"
)

// Target is a topic on the cluster that a push writes to.
type Target struct {
	Exists     bool
	ID         kafka.TopicID
	Partitions int32
	Replicas   int16
	Configs    map[string]string // effective values
	Set        map[string]string // those that are set on the topic
	Denied     []string          // operations on it that the push may not perform, as far as the cluster tells
	// DeniedIfCreated is Denied for a topic that does not exist.
	DeniedIfCreated []string
}

// Names of topic configs.
const (
	cleanupPolicy   = "cleanup.policy"
	MaxMessageBytes = "max.message.bytes"
	TimestampType   = "message.timestamp.type"
)

// CopyConfigs returns the configs that the target's topic needs while records are copied, where they differ from the effective ones. With them,
// Kafka keeps the bytes and timestamps of each batch, and removes no record before it was compared. own has the configs of this cluster's topic.
// A topic that the push has created does not compact, because Kafka would refuse fillers and DeleteRecords. For other topics, the cleaner is only
// delayed: if someone else restored their retention without their policy, they would lose records.
func CopyConfigs(effective, own map[string]string, created bool) map[string]string {
	want := map[string]string{
		TimestampType: "CreateTime", "compression.type": "producer",
		timestampBefore: unlimited, timestampAfter: unlimited, timestampDifference: unlimited,
	}
	compacts := Compacts(effective[cleanupPolicy])
	if compacts && !created && (own[cleanupPolicy] == "" || Compacts(own[cleanupPolicy])) {
		want["min.compaction.lag.ms"], want["max.compaction.lag.ms"] = unlimited, unlimited
	} else if compacts {
		want[cleanupPolicy] = "delete"
	}
	if want[cleanupPolicy] != "" || strings.Contains(effective[cleanupPolicy], "delete") {
		want[retentionMs], want[retentionBytes] = "-1", "-1"
	}
	if largest := BatchMax(own); largest > BatchMax(effective) {
		want[MaxMessageBytes] = strconv.Itoa(largest)
	}
	maps.DeleteFunc(want, func(name, value string) bool {
		now, known := effective[name]
		return !known || now == value || now == nearlyEndlessMs && name == retentionMs
	})
	return want
}

// TimestampConfigs returns those of CopyConfigs with which a topic keeps old timestamps.
func TimestampConfigs(effective map[string]string) map[string]string {
	want := CopyConfigs(effective, nil, false)
	maps.DeleteFunc(want, func(name, _ string) bool {
		return name != TimestampType && name != timestampBefore && name != timestampDifference
	})
	return want
}

// AgeLimit returns how old a record can be for a topic with these configs, in ms. It is empty if they do not say.
func AgeLimit(effective map[string]string) string {
	value, _ := sourceValue(effective, timestampBefore)
	return value
}

// Precaution reports whether a copy can do without one of CopyConfigs. At worst, the target then refuses a batch or compresses it again.
func Precaution(name string) bool {
	return slices.Contains([]string{"compression.type", timestampBefore, timestampAfter, timestampDifference}, name)
}

// SetSingly gives a topic as many configs as it accepts, after it has refused them together. set changes some. It returns the refusals. policy is
// the cleanup.policy that the topic must get, also if want has nil for that.
func SetSingly(want map[string]*string, policy string, set func(map[string]*string) (refusal error)) map[string]error {
	rank := map[string]int{cleanupPolicy: 1, retentionMs: 2, retentionBytes: 2}
	names := slices.SortedStableFunc(slices.Values(slices.Sorted(maps.Keys(want))), func(a, b string) int { return rank[a] - rank[b] })
	refused := map[string]error{}
	for pass := range 2 { // a value can be valid only after another one
		for _, name := range names {
			if pass > 0 && refused[name] == nil {
				continue
			}
			one := map[string]*string{name: want[name]}
			if rank[name] == 2 && refused[cleanupPolicy] != nil { // retention would delete what compaction must keep
				refused[name] = refused[cleanupPolicy]
			} else {
				refused[name] = set(one)
			}
			// Confluent Cloud goes from delete to compact,delete only by way of compact.
			if name == cleanupPolicy && refused[name] != nil && strings.Contains(policy, ",") && set(map[string]*string{name: new("compact")}) == nil {
				refused[name] = set(one)
			}
		}
	}
	maps.DeleteFunc(refused, func(_ string, err error) bool { return err == nil })
	return refused
}

// ChangesCopy reports whether CopyConfigs decides about a config while records are copied.
func ChangesCopy(name string) bool {
	return strings.HasPrefix(name, "message.timestamp.") || strings.HasSuffix(name, ".compaction.lag.ms") ||
		slices.Contains([]string{cleanupPolicy, retentionMs, retentionBytes, MaxMessageBytes, "compression.type"}, name)
}

// BatchMax returns max.message.bytes, or Kafka's default.
func BatchMax(configs map[string]string) int {
	if n, err := strconv.Atoi(configs[MaxMessageBytes]); err == nil && n > 0 {
		return n
	}
	return 1048588
}

// CarriedConfigs returns the configs that are set on this cluster's topic and that the link syncs, where the target has other values. effective
// is nil for a topic that does not exist yet.
func CarriedConfigs(effective, own map[string]string, include []string) map[string]string {
	carried := map[string]string{}
	for _, name := range slices.Concat(Synced(include), Added(include)) {
		value, set := own[name]
		theirs, _ := sourceValue(effective, name)
		if _, known := effective[name]; set && (effective == nil || known && theirs != value) {
			carried[name] = value
		}
	}
	return carried
}

// Values in the ACLs of a lock.
const (
	aclAllow  = "ALLOW"
	aclWrite  = "WRITE"
	aclRead   = "READ"
	aclAll    = "ALL"
	everybody = "User:*"
)

func (a ACL) covers(topic string) bool {
	return a.ResourceType == aclTopic && (a.PatternType == aclLiteral && (a.Resource == topic || a.Resource == aclEvery) ||
		a.PatternType == aclPrefixed && strings.HasPrefix(topic, a.Resource))
}

// LetsWrite reports whether the entry allows a principal to write to a topic.
func (a ACL) LetsWrite(topic string) bool { return a.lets(aclWrite, topic) }

func (a ACL) lets(operation, topic string) bool {
	return a.covers(topic) && a.Permission == aclAllow && (a.Operation == operation || a.Operation == aclAll)
}

// Lock returns the new ACLs that keep everybody but one principal from writing to a topic, or why there are none. A DENY for everybody would
// also lock out that principal, so each writer gets its own. A topic without any ACL may be open to everybody (allow.everyone.if.no.acl.found),
// and the first ACL closes it.
func Lock(existing []ACL, topic, principal string) (lock []ACL, whyNot string) {
	return lockFor(aclWrite, existing, topic, principal)
}

func lockFor(operation string, existing []ACL, topic, principal string) (lock []ACL, whyNot string) {
	if principal == "" {
		return nil, "hawser cannot tell the principal of its credentials"
	}
	entry := ACL{ResourceType: aclTopic, Resource: topic, PatternType: aclLiteral, Principal: principal, Host: aclEvery,
		Operation: aclAll, Permission: aclAllow}
	if !slices.ContainsFunc(existing, func(a ACL) bool { return a.covers(topic) }) {
		return []ACL{entry}, ""
	}
	entry.Operation, entry.Permission = operation, aclDeny
	for _, a := range existing {
		if !a.lets(operation, topic) || a.Principal == principal {
			continue
		}
		if a.Principal == everybody {
			return nil, "an ACL lets everybody " + strings.ToLower(operation) + " (" + a.String() + ")"
		}
		entry.Principal = a.Principal
		if !slices.Contains(existing, entry) && !slices.Contains(lock, entry) {
			lock = append(lock, entry)
		}
	}
	slices.SortFunc(lock, func(a, b ACL) int { return cmp.Compare(a.Principal, b.Principal) })
	return lock, ""
}

// TargetGroup is a consumer group on the target.
type TargetGroup struct {
	Active bool     // it has members, so its offsets cannot be committed from outside
	Topics []string // that are assigned to them
	// Assigned has their partitions, as far as the protocol of the group tells.
	Assigned []kafka.TopicPartition
	Denied   bool // the push may not commit its offsets
	Hidden   bool // the push may not describe it, so its members are unknown
	// Share is set for a share group. It has start offsets instead of committed ones.
	Share bool
	// Streams is set for a streams group, unless its creation was interrupted.
	Streams bool
}
