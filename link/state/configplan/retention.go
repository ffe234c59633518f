package configplan

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"
)

// A policy that forbids "no limit" may allow 100 years, or an exbibyte.
const NearlyEndlessMs, NearlyEndlessBytes = "3153600000000", "1152921504606846976"

// LimitOf returns a limit of retention. It is the highest number if there is no limit.
func LimitOf(configs map[string]string, name string) (limit int64, known bool) {
	limit, err := strconv.ParseInt(configs[name], 10, 64)
	if limit < 0 {
		limit = math.MaxInt64
	}
	return limit, err == nil
}

// Exceeds reports whether a limit is higher in the configs a than in b. It is false if either value is unknown.
func Exceeds(a, b map[string]string, name string) bool {
	first, knowsFirst := LimitOf(a, name)
	second, knowsSecond := LimitOf(b, name)
	return knowsFirst && knowsSecond && first > second
}

// Compacts reports whether a cleanup.policy includes compact.
func Compacts(policy string) bool { return strings.Contains(policy, "compact") }

// historyRetention is the shortest retention that Debezium accepts for its schema history without a warning.
const historyRetention = 5 * 365 * 24 * time.Hour

// IsSchemaHistory reports whether a topic looks like the schema history of Debezium, which can have any name. set has the configs that are set on
// the topic itself. retention.ms=-1 alone is no sign, because many ordinary topics have it.
func IsSchemaHistory(partitions int32, set map[string]string) bool {
	ms, err := strconv.ParseInt(set["retention.ms"], 10, 64)
	keepsAll := err == nil && (ms < 0 || ms >= historyRetention.Milliseconds()) && set["retention.bytes"] == "-1"
	return partitions == 1 && keepsAll && !Compacts(set["cleanup.policy"])
}

// DeletesMore reports whether a topic removes records with the new value of a config that it keeps with the old one. The deletions of such a
// change wait for the recovery window (rule K1).
func DeletesMore(name, before, after string) bool {
	switch name {
	case "cleanup.policy":
		gains := func(policy string) bool { return strings.Contains(after, policy) && !strings.Contains(before, policy) }
		return gains("delete") || gains("compact")
	case RetentionMs, RetentionBytes, "delete.retention.ms", "min.compaction.lag.ms":
		old, unset := strconv.ParseInt(before, 10, 64)
		now, err := strconv.ParseInt(after, 10, 64)
		return err == nil && now >= 0 && (unset != nil || old < 0 || now < old)
	}
	return false
}

// RemovesRecords reports whether DeletesMore can be true for a config.
func RemovesRecords(name string) bool { return DeletesMore(name, "", "1") || name == CleanupPolicy }

// SizeLimit returns the bytes at which a partition with these configs deletes its oldest records, or -1.
func SizeLimit(configs map[string]string) int64 {
	limit, err := strconv.ParseInt(configs[RetentionBytes], 10, 64)
	if deletes := strings.Contains(cmp.Or(configs[CleanupPolicy], "delete"), "delete"); err != nil || !deletes {
		return -1
	}
	return limit
}
