package mirror

// Reason is an error code of a mirror topic or a state transition. The REST API shows it in mirror_topic_error.
type Reason string

// The error codes.
const (
	NoError                    Reason = "NO_ERROR"
	SourceTopicMayBeDeleted    Reason = "SOURCE_TOPIC_MAY_BE_DELETED"
	SourceTopicIDChanged       Reason = "SOURCE_TOPIC_ID_CHANGED"
	SourcePartitionsDecreased  Reason = "SOURCE_PARTITIONS_DECREASED"
	NonMonotonicSourceEpoch    Reason = "NON_MONOTONIC_SOURCE_EPOCH"
	NonMonotonicLogAppendEpoch Reason = "NON_MONOTONIC_LOG_APPEND_EPOCH"
	UnexpectedTruncation       Reason = "UNEXPECTED_TRUNCATION"
	UnsupportedMessageFormat   Reason = "UNSUPPORTED_MESSAGE_FORMAT"
	IllegalState               Reason = "ILLEGAL_STATE"
	UnsupportedMirrorState     Reason = "UNSUPPORTED_MIRROR_STATE"
	Authentication             Reason = "AUTHENTICATION_ERROR"
	Authorization              Reason = "AUTHORIZATION_ERROR"
	TLSError                   Reason = "TLS_ERROR"
	BrokerAuthentication       Reason = "BROKER_AUTHENTICATION_ERROR"
	BrokerAuthorization        Reason = "BROKER_AUTHORIZATION_ERROR"
	Misconfiguration           Reason = "MISCONFIGURATION_ERROR"
	Unresolvable               Reason = "UNRESOLVABLE_BOOTSTRAP_ERROR"
	TCPConnectionFailed        Reason = "BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR"
	Timeout                    Reason = "TIMEOUT_ERROR"
	SourceUnreachable          Reason = "SOURCE_UNREACHABLE"
	BrokerUnavailable          Reason = "BROKER_UNAVAILABLE"
	NoProgress                 Reason = "NO_PROGRESS"
	CorruptBatch               Reason = "CORRUPT_BATCH"
	OverlappingBatch           Reason = "OVERLAPPING_BATCH"
	StorageError               Reason = "STORAGE_ERROR"
	NoRoom                     Reason = "NO_ROOM"
	DeletionsMissed            Reason = "DELETIONS_MAY_BE_MISSING"
	LagNotZero                 Reason = "MIRROR_LAG_NOT_ZERO"
	ConsumerGroupInUse         Reason = "CONSUMER_GROUP_IN_USE_ERROR"
	PolicyViolation            Reason = "POLICY_VIOLATION_ERROR"
	TopicExists                Reason = "TOPIC_EXISTS_ERROR"
	ClientsStay                Reason = "CLIENTS_STAY"
	ForwardedNotMirrored       Reason = "FORWARDED_NOT_MIRRORED"
	NoBootstrapListener        Reason = "BOOTSTRAP_NO_LISTENER"
	InvalidTopic               Reason = "INVALID_TOPIC"
	InvalidRequest             Reason = "INVALID_REQUEST_ERROR"
	UnknownTopicOrPartition    Reason = "UNKNOWN_TOPIC_OR_PARTITION_ERROR"
	SecurityDisabled           Reason = "SECURITY_DISABLED_ERROR"
	ACLLimitExceeded           Reason = "ACL_LIMIT_EXCEEDED"
	LinkNotFound               Reason = "LINK_NOT_FOUND_ERROR"
	RemoteLinkNotFound         Reason = "REMOTE_LINK_NOT_FOUND_ERROR"
	RemoteMirrorNotFound       Reason = "REMOTE_MIRROR_NOT_FOUND_ERROR"
	InUseByRestore             Reason = "PLEDGED_TO_RESTORE"
	ReleasedFromRestore        Reason = "PLEDGE_WITHDRAWN"
	TargetDiffers              Reason = "TARGET_DIFFERS"
	TargetMayBeLive            Reason = "TARGET_MAY_BE_LIVE"
	TargetUnreachable          Reason = "TARGET_UNREACHABLE"
	LinkNotReady               Reason = "LINK_NOT_READY"
	ReadersLeft                Reason = "READERS_LEFT_BEHIND"
	ReadersIdle                Reason = "READERS_NOT_MOVED"
	GroupAhead                 Reason = "GROUP_AHEAD"
	UnreadNotMirrored          Reason = "UNREAD_NOT_MIRRORED"
	GroupNotSynced             Reason = "GROUP_NOT_SYNCED"
	DiffersFromSource          Reason = "DIFFERS_FROM_SOURCE"
	ACLsShared                 Reason = "ACLS_SHARED"
	SavingRecords              Reason = "SAVING_RECORDS"
	TransactionsMayTear        Reason = "TRANSACTIONS_MAY_TEAR"
	PushedRecordsTruncated     Reason = "PUSHED_RECORDS_TRUNCATED"
	RegistryUnavailable        Reason = "SCHEMA_REGISTRY_UNAVAILABLE"
	RegistryUnsuitable         Reason = "SCHEMA_REGISTRY_UNSUITABLE"
	SchemaRefused              Reason = "SCHEMA_REFUSED"
	SchemaIDConflict           Reason = "SCHEMA_ID_CONFLICT"
	Suppressed                 Reason = "SUPPRESSED_ERRORS"
	InternalError              Reason = "INTERNAL_ERROR"
	Unknown                    Reason = "UNKNOWN"
)

// Explained is an error code with its cause and remedy.
type Explained struct {
	Reason Reason
	Cause  string
	Remedy string
}

// reasons has all error codes, in the order of the docs.
var reasons = []Explained{
	{NoError, "There is no error.", "Nothing to do."},
	{SourceTopicMayBeDeleted, "The source topic is missing. After cluster.link.retry.timeout.ms, the mirror topic becomes FAILED.",
		"If the source topic was deleted, fail over or delete the mirror topic. If the source topic exists again, resume the mirror topic."},
	{SourceTopicIDChanged, "The source topic was deleted and created again with the same name. No records of the new topic were copied.",
		"To keep the old copy, fail over the mirror topic. To copy the new source topic, delete the mirror topic and create it again."},
	{SourcePartitionsDecreased, "The source topic has fewer partitions than the mirror topic. It was deleted and created again.",
		"To keep the old copy, fail over the mirror topic. To copy the new source topic, delete the mirror topic and create it again."},
	{NonMonotonicSourceEpoch, "The leader epoch of the source decreased. The source was restored from an older state.",
		"Compare both logs. If the source is correct again, resume the mirror topic. Otherwise, fail it over."},
	{NonMonotonicLogAppendEpoch, "A fetched batch has a lower leader epoch than the one before it.",
		"Check the source log. Then fail over the mirror topic, or create it again."},
	{UnexpectedTruncation,
		"The source log is shorter than the mirror topic or has different records, and no leader change explains this. Or the link cannot " +
			"save the lost records.",
		"See 'hawser link status', and find out which records the source lost. Then fail over the mirror topic, or create it again."},
	{UnsupportedMessageFormat, "The source log has records in message format v0 or v1. They have no offsets, epochs and CRC that can be copied.", "Wait until the source has rewritten or deleted this data, then create the mirror topic again. To keep the current copy, fail " +
		"over the mirror topic."},
	{IllegalState, "The stored state of the mirror topic is inconsistent.", "Report this error with the broker log. To use the copy as a regular topic, " +
		"fail it over."},
	{UnsupportedMirrorState, "The mirror topic is in a state that this version of hawser does not support.", "Run the newer version of hawser that stored this state."},
	{Authentication, "The source cluster rejected the credentials of the link.",
		"Change sasl.jaas.config (or the client certificate) on the link, or correct the user on the source cluster."},
	{Authorization, "The link's principal needs READ and DESCRIBE_CONFIGS on the source topic, or DESCRIBE on the consumer group.",
		"Grant the permission on the source cluster. Mirroring then continues automatically. If the mirror topic is FAILED, resume it."},
	{TLSError, "The TLS handshake with the source failed.", "Change ssl.truststore.certificates, the client certificate or the port in the link " +
		"configs."},
	{BrokerAuthentication, "This cluster rejected the credentials in the link's local.* configs.",
		"Change local.listener.name, local.security.protocol, local.sasl.jaas.config or the local.ssl.* configs. Do this on the cluster that opens " +
			"the connections."},
	{BrokerAuthorization, "The principal in the link's local.* configs does not have the permissions on this cluster that the other cluster needs.",
		"Grant these permissions on this cluster: READ and DESCRIBE_CONFIGS on the topics, and DESCRIBE on the cluster."},
	{Misconfiguration, "The link configuration is not valid. It points to the wrong cluster or has a value that cannot be used.",
		"Change the link configs as described in the message."},
	{Unresolvable, "The host names in bootstrap.servers cannot be resolved.", "Correct bootstrap.servers or DNS."},
	{TCPConnectionFailed, "Cannot connect to the addresses in bootstrap.servers, or to the advertised address of a broker.",
		"Open the port, or start the source cluster, but fail over first if it may have lost data. " +
			"If the source advertises addresses that this cluster cannot reach, set bootstrap.address.map."},
	{Timeout, "The source cluster did not respond in time.", "Check the network and the load of the source cluster. If the connection is slow, increase " +
		"request.timeout.ms."},
	{SourceUnreachable, "The leader of the partition on the source cluster does not respond.",
		"Mirroring continues automatically when this broker responds or another broker becomes the leader."},
	{BrokerUnavailable, "A broker of this cluster does not respond, or a partition is moving to another broker.",
		"The link continues automatically when another broker has taken over. If the error persists, run hawser broker list."},
	{NoProgress, "The source has records that are not mirrored, but no records have arrived for 45 s.",
		"Check the load of the source, the network and the log of this broker. Mirroring continues automatically when records arrive."},
	{CorruptBatch, "The source sent a batch with a wrong checksum. The batch was not stored.",
		"The batch is fetched again automatically. Check the disk of the partition leader on the source cluster."},
	{OverlappingBatch, "The source sent a batch that overlaps records already mirrored. The batch was not stored.",
		"Check the source log. It contains two diverged histories."},
	{StorageError, "This broker could not read, write or sync the log of the partition. The partition is offline. Other partitions are not affected.",
		"A damaged partition of a mirror topic is copied from the source again automatically. For other causes, or if the source is lost, follow the " +
			"instructions in the message (docs/offline.md)."},
	{NoRoom, "Hawser has no room for more records. Either its volume is full, or the target of the link has not taken the records in its buffer.",
		"Make the target work again, or free or add disk space. Mirroring then continues automatically."},
	{DeletionsMissed, "This mirror of a compacted topic was behind its source for longer than delete.retention.ms. The source may have removed " +
		"tombstones and transaction markers that were not mirrored. Deleted keys may still be on this cluster. If you stop the mirror now, a committed " +
		"transaction may count as aborted, or an aborted one as committed.",
		"If the message says that the topic is being copied again, wait: this error then clears automatically. If the message says that there is no " +
			"room, add disk space. If mirror.recopy.enable is false, set it to true, or check the copy with hawser mirror verify. The error stays " +
			"until the topic has been copied again."},
	{LagNotZero, "The source has records that are not mirrored yet, or an open transaction. A promotion also waits until the source has " +
		"had no new record for 5 s (promote.quiet.ms).",
		"Stop the producers and end the transactions on the source cluster. To stop mirroring without waiting, use failover."},
	{ConsumerGroupInUse, "The group has members on this cluster, but still runs or was reset on the source. In a failback, it has members on the source.",
		"Stop those consumers, or exclude the group in consumer.offset.group.filters."},
	{PolicyViolation, "This cluster does not accept a config value of the source topic.",
		"Change the value on the source, or leave the config out of topic.config.sync.include."},
	{TopicExists, "A topic with this name already exists, and it is not a mirror topic of this link.",
		"Delete the existing topic, or exclude the source topic in the filters."},
	{InvalidTopic, "The name of the mirror topic would not be a valid topic name.",
		"Create a link with a shorter prefix, or exclude the topic in the filters."},
	{InvalidRequest, "The request is not valid.", "Follow the instructions in the message."},
	{UnknownTopicOrPartition, "The topic or partition does not exist.", "Create it on the source cluster, or delete the mirror topic."},
	{SecurityDisabled, "The source has no authorizer, so it has no ACLs.",
		"Set acl.sync.enable to false, or configure an authorizer on the source cluster."},
	{ACLLimitExceeded, "This cluster has reached its maximum number of ACLs.", "Change acl.filters so that fewer ACLs match."},
	{LinkNotFound, "The link does not exist on this cluster.", "Create the link, or correct its name."},
	{RemoteLinkNotFound, "The other cluster has no link with this name.", "Create the link on the other cluster."},
	{RemoteMirrorNotFound, "The other cluster has no mirror of this topic.", "Create a mirror topic on the other cluster, or do not reverse this topic."},
	{InUseByRestore, "The other cluster is restoring its topic from this topic. Until that is complete, this topic accepts writes, but you cannot restore, " +
		"reverse or delete it.", "Wait until the restore is complete, or fail over the topic on the other cluster. If " +
		"that cluster is gone for good, run hawser mirror failover --release-from-restore on this cluster."},
	{ReleasedFromRestore, "An operator of the other cluster ended this restore because this cluster seemed to be gone. This cluster has removed no records.", "Fail over this topic. It is then writable again, with the same records as before. " +
		"You can restore it again if the topic on the other cluster is still STOPPED."},
	{TargetDiffers, "The topic that a push or a failback writes to has other records than it should. Someone else has written to it, or it has " +
		"lost records. Kafka cannot truncate, so its offsets cannot be corrected.",
		"Stop the other writers. Run a failback again with --translate-offsets or --recreate. For a push or a move, first save the records that " +
			"only the target has, and then delete its topic. A move then copies the topic again by itself. Create any other push again."},
	{TargetMayBeLive, "Hawser was away, and the topic of a move has lost its lock on the target, or has records of others there.",
		"Run 'hawser push create' to go on with its move, or 'hawser push complete' to leave it to the target."},
	{TargetUnreachable, "A leader, a coordinator or too many replicas on the target of a move are not available, as during a restart.",
		"The move continues automatically when they are. If the error persists, check the brokers of the target."},
	{PushedRecordsTruncated, "A pushed topic was truncated below the records that the target has already.",
		"Delete the target's topic, and create the push again."},
	{ClientsStay, "A command warns that the link keeps sending clients to the source.",
		"Move all mirror topics of the link, or run `hawser link switch`."},
	{ForwardedNotMirrored, "A failover warns that the mirror topic lacks forwarded records that were acknowledged.",
		"If the source is alive, resume and promote the topic instead. To prevent this, set `produce.forward.strict`."},
	{NoBootstrapListener, "A command warns that no listener of this cluster can serve the bootstrap address.",
		"Add a listener with the security protocol of the source, or correct `client.bootstrap.local.listener`."},
	{LinkNotReady, "A dry run warns that the last check of the link has found errors.", "Run `hawser link check`, and fix or acknowledge them."},
	{ReadersLeft, "A promotion warns that groups still run on the source, or may. They get no new records there.", "Move them to this cluster."},
	{ReadersIdle, "The dry run of a promotion names groups that have offsets on the source, but no members.", "Start them on this cluster."},
	{GroupAhead, "A group has read further on this cluster than on the source, and continues there.",
		"If that was only a test, delete the group on this cluster. The link then syncs it again."},
	{UnreadNotMirrored, "A group has not read records from before the start of the mirror topic.", "Let it catch up on the source first."},
	{GroupNotSynced, "A promotion names groups that have offsets on the source, which the link does not sync.",
		"Sync them before the promotion, or set their offsets on this cluster."},
	{DiffersFromSource, "A promotion names configs that differ, a compacted topic without its beginning, or offsets that it deletes.",
		"If applications need the state of the source, correct it before they move."},
	{ACLsShared, "A promotion names ACLs that also apply to mirror topics, and so are still synced from the source.",
		"Create them on this cluster before you delete them on the source."},
	{SavingRecords, "A failover copies the records that it removes to a quarantine topic.", "Wait, or repeat the command with `--discard-tail`."},
	{TransactionsMayTear, "A failover warns that transactions can end up committed in only some of their partitions.",
		"While the source works, give the link's user READ on `__transaction_state` and `__consumer_offsets`."},
	{RegistryUnavailable, "A schema registry does not answer, or refuses the login.",
		"Start it, or correct its schema.sync.* configs. The link tries again by itself."},
	{RegistryUnsuitable, "A schema registry does not keep the IDs that it is given, or the target registry seems to be in use.",
		"Follow the instructions in the message. The target must be a registry of its own, with the mode IMPORT (docs/schemas.md)."},
	{SchemaRefused, "A schema registry has refused a schema, a deletion or a compatibility level.", "Correct the cause in the message."},
	{SchemaIDConflict, "One ID means different schemas in the two registries, so some records would be decoded wrongly.",
		"Delete one of the two schemas permanently. Its records can then no longer be decoded."},
	{Suppressed, "There are more errors than the list can show.", "Correct the listed errors first."},
	{InternalError, "An internal error occurred.", "Report this error with the broker log."},
	{Unknown, "The cause is unknown.", "Look for the cause in the error message and in the broker log. If the error persists, report it with both."},
}

// Reasons returns all error codes.
func Reasons() []Explained { return append([]Explained(nil), reasons...) }

// Explain returns the explanation of an error code. An unknown one is explained as UNKNOWN.
func Explain(r Reason) Explained {
	for _, e := range reasons {
		if e.Reason == r {
			return e
		}
	}
	return Explained{r, reasons[len(reasons)-1].Cause, reasons[len(reasons)-1].Remedy}
}
