package fetchplan

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
)

// Fault is what prevents mirroring of a partition. link/remote/fetcher reports these faults.
type Fault string

// The faults.
const (
	NoFault           Fault = ""
	SourceUnreachable Fault = "SOURCE_UNREACHABLE"
	SourceAuth        Fault = "SOURCE_AUTHENTICATION"
	SourceDenied      Fault = "SOURCE_AUTHORIZATION"
	TopicMissing      Fault = "SOURCE_TOPIC_MAY_BE_DELETED"
	TopicIDChanged    Fault = "SOURCE_TOPIC_ID_CHANGED"
	PartitionsFewer   Fault = "SOURCE_PARTITIONS_DECREASED"
	EpochWentBack     Fault = "NON_MONOTONIC_SOURCE_EPOCH"
	AppendEpochBack   Fault = "NON_MONOTONIC_LOG_APPEND_EPOCH"
	Truncated         Fault = "UNEXPECTED_TRUNCATION"
	Halted            Fault = "LOST_RECORDS_NOT_SAVED"
	OldFormat         Fault = "UNSUPPORTED_MESSAGE_FORMAT"
	CorruptBatch      Fault = "CORRUPT_BATCH"
	OverlappingBatch  Fault = "OVERLAPPING_BATCH"
	NoProgress        Fault = "NO_PROGRESS"
	TargetOffline     Fault = "TARGET_OUT_OF_SERVICE"
	TargetFull        Fault = "TARGET_FULL"
	TargetFailed      Fault = "TARGET_FAILED"
)

// patience is how long a fault can last before the mirror topic fails.
type patience uint8

const (
	noLimit        patience = iota // recovers automatically or by an operator, and never fails the mirror topic
	retryTimeout                   // cluster.link.retry.timeout.ms
	metadataSettle                 // until old metadata on the source must have been updated
	notAtAll
)

// metadataSettleMax limits the wait for a source broker with old metadata. A shorter cluster.link.retry.timeout.ms applies instead.
const metadataSettleMax = 30 * time.Second

type faultRule struct {
	patience patience
	code     string
}

// faultRules has the consequences of each fault.
var faultRules = map[Fault]faultRule{
	SourceUnreachable: {noLimit, string(mirror.SourceUnreachable)},
	SourceAuth:        {noLimit, string(mirror.Authentication)},
	SourceDenied:      {retryTimeout, string(mirror.Authorization)},
	TopicMissing:      {retryTimeout, string(mirror.SourceTopicMayBeDeleted)},
	TopicIDChanged:    {notAtAll, string(mirror.SourceTopicIDChanged)},
	PartitionsFewer:   {metadataSettle, string(mirror.SourcePartitionsDecreased)},
	EpochWentBack:     {metadataSettle, string(mirror.NonMonotonicSourceEpoch)},
	AppendEpochBack:   {notAtAll, string(mirror.NonMonotonicLogAppendEpoch)},
	Truncated:         {notAtAll, string(mirror.UnexpectedTruncation)},
	Halted:            {noLimit, string(mirror.UnexpectedTruncation)},
	OldFormat:         {notAtAll, string(mirror.UnsupportedMessageFormat)},
	CorruptBatch:      {noLimit, string(mirror.CorruptBatch)},
	OverlappingBatch:  {retryTimeout, string(mirror.OverlappingBatch)},
	NoProgress:        {noLimit, string(mirror.NoProgress)},
	TargetOffline:     {noLimit, string(mirror.StorageError)},
	TargetFull:        {noLimit, string(mirror.NoRoom)},
	TargetFailed:      {noLimit, string(mirror.InternalError)},
}

// ruleOf returns the rule of a fault. An unknown fault counts as an internal error.
func ruleOf(f Fault) faultRule {
	if rule, known := faultRules[f]; known {
		return rule
	}
	return faultRule{noLimit, string(mirror.InternalError)}
}

// CanFail reports whether a mirror topic fails if the fault lasts.
func CanFail(f Fault) bool { return ruleOf(f).patience != noLimit }

// CodeOf returns the error code of a fault.
func CodeOf(f Fault) string { return ruleOf(f).code }

// Judgement is the consequence of a fault, from the least severe one on.
type Judgement uint8

// The consequences.
const (
	Well        Judgement = iota
	Wait                  // shown as an error; tried again
	Unavailable           // the source was unreachable for too long
	Fail                  // the mirror topic becomes FAILED
)

// PartitionFault is the fault of one partition.
type PartitionFault struct {
	Partition int32
	Fault     Fault
	Since     time.Time
	Text      string
}

// Limits has the time limits of the link.
type Limits struct {
	Retry       time.Duration // cluster.link.retry.timeout.ms
	Unreachable time.Duration // availability.check.ms x threshold
	// Protects says that the link is a standby. Nobody watches one, so it waits for a missing permission without a limit.
	Protects bool
}

// Judged is the fault of a topic and its consequence.
type Judged struct {
	Judgement Judgement
	Problem   mirror.Problem
	Partition int32
	Until     time.Time // when the mirror topic would fail, zero for never
}

// JudgeFault decides about the fault of one partition at the time now.
func JudgeFault(f PartitionFault, now time.Time, lim Limits) Judged {
	if f.Fault == NoFault {
		return Judged{}
	}
	rule := ruleOf(f.Fault)
	if f.Fault == SourceDenied && lim.Protects {
		rule.patience = noLimit
	}
	text := cmp.Or(f.Text, string(f.Fault))
	if f.Fault == TopicMissing && !lim.Protects { // a standby sets such a topic aside by itself
		text = strings.TrimSuffix(text, ".") + ". If the topic was deleted on purpose, delete its mirror topic too, or fail that over to keep its records"
	}
	j := Judged{Judgement: Wait, Partition: f.Partition, Problem: mirror.Problem{Code: rule.code, Text: fmt.Sprintf("partition %d: %s", f.Partition, text)}}
	switch rule.patience {
	case noLimit:
		if f.Fault == SourceUnreachable && now.Sub(f.Since) >= lim.Unreachable {
			j.Judgement = Unavailable
		}
		return j
	case retryTimeout:
		j.Until = f.Since.Add(lim.Retry)
	case metadataSettle:
		j.Until = f.Since.Add(min(lim.Retry, metadataSettleMax))
	case notAtAll:
		j.Until = f.Since
	}
	if !now.Before(j.Until) {
		j.Judgement = Fail
	}
	return j
}

// JudgeFaults decides about a topic by its most severe fault. Among equal ones, the lowest partition counts.
func JudgeFaults(list []PartitionFault, now time.Time, lim Limits) Judged {
	var worst Judged
	for _, f := range list {
		if j := JudgeFault(f, now, lim); j.Judgement > worst.Judgement {
			worst = j
		}
	}
	return worst
}

// MayResume reports whether a FAILED mirror topic may continue. Its source topic must have the same id as before (or neither has one), and at
// least as many partitions. The fetcher compares the last batches before it appends anything, and fails the mirror topic again if they differ.
func MayResume(mirrored, source kafka.TopicID, mirrorPartitions, sourcePartitions int32) bool {
	return mirrored == source && sourcePartitions >= mirrorPartitions
}
