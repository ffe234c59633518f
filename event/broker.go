package event

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// BrokerReady means that all ports are open.
type BrokerReady struct {
	NodeID    int32
	ClusterID string
	Listeners string
	HTTP      string
	Took      time.Duration
}

func (e BrokerReady) String() string {
	return fmt.Sprintf("Broker %d of cluster %s is ready at %s after %v.", e.NodeID, e.ClusterID, e.Listeners, e.Took.Round(time.Millisecond))
}

func (e BrokerReady) Line() Line {
	return line("broker_ready", slog.LevelInfo).with(slog.Int64("node_id", int64(e.NodeID)), slog.String("cluster_id", e.ClusterID),
		slog.String("listeners", e.Listeners), slog.String("http", e.HTTP), slog.Duration("took", e.Took))
}

// BrokerStopping means that the broker got the command to stop.
type BrokerStopping struct{ Reason string }

func (e BrokerStopping) String() string { return "Broker is stopping" + because(e.Reason) + "." }

func (e BrokerStopping) Line() Line {
	return line("broker_stopping", slog.LevelInfo).with(slog.String("reason", e.Reason))
}

// CertificateExpires means that a certificate must be renewed.
type CertificateExpires struct {
	Of      string // for example "listener SSL" or "link east"
	At, Now time.Time
}

func (e CertificateExpires) String() string {
	if e.At.Before(e.Now) {
		return fmt.Sprintf("The certificate of %s has expired on %s. Replace it.", e.Of, e.At.UTC().Format(time.DateOnly))
	}
	return fmt.Sprintf("The certificate of %s ends in %d days, on %s. Replace it before that.", e.Of, int(e.At.Sub(e.Now).Hours()/24),
		e.At.UTC().Format(time.DateOnly))
}

func (e CertificateExpires) Line() Line {
	return line("certificate_expires", slog.LevelWarn).with(slog.String("of", e.Of), slog.Time("at", e.At))
}

// TopicCreated means that a topic was created.
type TopicCreated struct {
	Topic, ID  string
	Partitions int32
}

func (e TopicCreated) String() string {
	if e.Partitions == 1 {
		return fmt.Sprintf("Topic %s was created with one partition.", e.Topic)
	}
	return fmt.Sprintf("Topic %s was created with %d partitions.", e.Topic, e.Partitions)
}

func (e TopicCreated) Line() Line {
	return line("topic_created", slog.LevelInfo).of("", e.Topic).with(slog.String("topic_id", e.ID),
		slog.Int64("partitions", int64(e.Partitions)))
}

// TopicDeleted means that a topic was deleted.
type TopicDeleted struct{ Topic, ID string }

func (e TopicDeleted) String() string { return fmt.Sprintf("Topic %s was deleted.", e.Topic) }

func (e TopicDeleted) Line() Line {
	return line("topic_deleted", slog.LevelInfo).of("", e.Topic).with(slog.String("topic_id", e.ID))
}

// TopicUndeleted means that a deleted topic is back, with the name Topic.
type TopicUndeleted struct{ Topic, ID string }

func (e TopicUndeleted) String() string { return fmt.Sprintf("Topic %s was undeleted.", e.Topic) }

func (e TopicUndeleted) Line() Line {
	return line("topic_undeleted", slog.LevelInfo).of("", e.Topic).with(slog.String("topic_id", e.ID))
}

// PartitionOutOfService means that a partition is offline: it cannot be read or written on this broker.
type PartitionOutOfService struct {
	Topic     string
	Partition int32
	Err       error
}

func (e PartitionOutOfService) String() string {
	return fmt.Sprintf("Partition %s-%d is offline: %v", e.Topic, e.Partition, e.Err)
}

func (e PartitionOutOfService) Line() Line {
	return line("partition_out_of_service", slog.LevelWarn).of("", e.Topic).in(e.Partition).with(slog.Any("err", e.Err))
}

// PartitionInService means that an offline partition works again.
type PartitionInService struct {
	Topic     string
	Partition int32
}

func (e PartitionInService) String() string {
	return fmt.Sprintf("Partition %s-%d is online again.", e.Topic, e.Partition)
}

func (e PartitionInService) Line() Line {
	return line("partition_in_service", slog.LevelInfo).of("", e.Topic).in(e.Partition)
}

// RecoveryFound describes how a log was recovered after the broker had stopped without a shutdown.
type RecoveryFound struct {
	Topic     string
	Partition int32
	Offset    kafka.Offset // the end of the log afterwards
	TornBytes int64        // removed bytes of a write that was not synced
	Scanned   int64        // checked bytes
	Rebuilt   int          // rebuilt indexes
	// StartLost means that the log start was lost. It is now the start of the oldest segment.
	StartLost bool
}

func (e RecoveryFound) String() string {
	if e.StartLost {
		return fmt.Sprintf("The checkpoint of log %s-%d was lost or damaged and was created again up to offset %d. Deleted records of the oldest "+
			"segment may be readable again. %d bytes that were not synced to disk were removed.", e.Topic, e.Partition,
			e.Offset, e.TornBytes)
	}
	if e.TornBytes == 0 {
		return fmt.Sprintf("Log %s-%d was recovered after an unclean shutdown, up to offset %d. No data was lost.", e.Topic, e.Partition,
			e.Offset)
	}
	return fmt.Sprintf("Log %s-%d was recovered up to offset %d. %d bytes that were not synced to disk were removed.", e.Topic, e.Partition,
		e.Offset, e.TornBytes)
}

func (e RecoveryFound) Line() Line {
	level := slog.LevelInfo
	if e.TornBytes > 0 || e.StartLost {
		level = slog.LevelWarn
	}
	return line("recovery_found", level).of("", e.Topic).in(e.Partition).at(e.Offset, kafka.NoEpoch).
		with(slog.Int64("torn_bytes", e.TornBytes), slog.Int64("scanned_bytes", e.Scanned), slog.Int("rebuilt", e.Rebuilt))
}

// DirectorySetAside means that a log directory was moved away because its topic is unknown but was not deleted (rule D7).
type DirectorySetAside struct{ From, To string }

func (e DirectorySetAside) String() string {
	return fmt.Sprintf("Log directory %s does not belong to a known topic and was renamed to %s.", e.From, e.To)
}

func (e DirectorySetAside) Line() Line {
	return line("directory_set_aside", slog.LevelWarn).with(slog.String("from", e.From), slog.String("to", e.To))
}

// MetadataReadOnly means that ordinary metadata changes are now rejected, or accepted again.
type MetadataReadOnly struct {
	ReadOnly              bool
	UsedBytes, QuotaBytes int64
}

func (e MetadataReadOnly) String() string {
	if !e.ReadOnly {
		return "Metadata can be changed again. There is enough space."
	}
	return fmt.Sprintf("Metadata cannot be changed. %d of %d bytes are used.", e.UsedBytes, e.QuotaBytes)
}

func (e MetadataReadOnly) Line() Line {
	level := slog.LevelInfo
	if e.ReadOnly {
		level = slog.LevelWarn
	}
	return line("metadata_read_only", level).
		with(slog.Bool("read_only", e.ReadOnly), slog.Int64("used_bytes", e.UsedBytes), slog.Int64("quota_bytes", e.QuotaBytes))
}
