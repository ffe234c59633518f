// Package meta stores topics, partition roles, links, mirrors and configs in an embedded or external etcd. broker opens it. link,
// handler and rest read its Image and write through Update. Consumer offsets and transactions are in the log instead.
package meta

import (
	"encoding/json"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// Cluster is the identity of this cluster. The incarnation and the producer prefix change after a restore and with --from-copy
// (rule P3).
type Cluster struct {
	ID             string `json:"id"`              // Kafka's cluster.id, 22 characters
	Incarnation    string `json:"incarnation"`     // 22 characters
	ProducerPrefix uint32 `json:"producer_prefix"` // 31 bits, never 0: the high half of the producer ids handed out
}

// Topic is a stored topic. Configs has only the values that were set, under Kafka's names. Package config has the defaults.
type Topic struct {
	ID                kafka.TopicID     `json:"id"`
	Name              string            `json:"name"`
	Partitions        int32             `json:"partitions"`
	ReplicationFactor int16             `json:"replication_factor"`
	Configs           map[string]string `json:"configs,omitempty"`
	CreatedMs         int64             `json:"created_ms"` // Unix ms
	// Origin is the last source of the topic over a deleted link, or nil. A mirror record, if there is one, is newer.
	Origin *Origin `json:"origin,omitempty"`
	// ShownID is the ID that clients see, if it is not ID: that of the topic's source. Directories and records use ID, because a mirror topic can
	// be deleted and created again.
	ShownID kafka.TopicID `json:"shown_id,omitzero"`
	// UndeletedMs is when the topic was last undeleted, in Unix ms, or 0.
	UndeletedMs int64 `json:"undeleted_ms,omitempty"`
	// Aside is set for a quarantine topic of a protecting link. A topic that returns keeps it until it has its group offsets.
	Aside *Aside `json:"aside,omitempty"`
}

// Origin remains after a mirror record is deleted (rule T4). With the lineages of the partitions, it allows a restore over a later
// link.
type Origin struct {
	Cluster   string        `json:"cluster"` // of the topic that was mirrored
	Topic     kafka.TopicID `json:"topic"`
	Name      string        `json:"name"`
	StoppedMs int64         `json:"stopped_ms"` // Unix ms at which the mirror was stopped
	// ReleasedHold and Ancestors are as in Mirror.
	ReleasedHold *Hold      `json:"withdrawn,omitempty"`
	Ancestors    []Ancestor `json:"kin,omitempty"`
}

// Role is what a partition is open for. Stored by name.
type Role string

// The roles. A partition is open for at most one of Append and AppendMirrored.
const (
	RoleOpen   Role = "open"   // producers append
	RoleMirror Role = "mirror" // a fetcher appends the source's bytes
	RoleFrozen Role = "frozen" // nobody appends: a reversal or a stop is under way
)

// Partition is the complete state of one partition. Only its leader writes it, and only if the version that it read is still current
// (rules M1, M2).
type Partition struct {
	Role Role `json:"role"`
	// Generation rises with each change of role, truncation or jump; an append that
	// names another one is refused (rule D3).
	Generation int64 `json:"generation"`
	// Epoch is the published leader epoch: at least every epoch in the log, never
	// falling, and strictly greater after every truncation of a visible offset (rules E2-E4).
	Epoch kafka.LeaderEpoch `json:"epoch"`
	// Stop is where a mirror stopped, written once per stop, never recomputed (rule D1).
	Stop *StopPoint `json:"stop,omitempty"`
	// ShownStart is the log start for clients, unless the partition is a mirror. The records below it are kept only for a repair (rule K8).
	ShownStart kafka.Offset `json:"shown_start,omitempty"`
	// PurgedTo is the highest offset that DeleteRecords has asked for since mirroring last stopped. Retention never sets it. It needs Level.
	PurgedTo kafka.Offset `json:"purged_to,omitempty"`
	// Frozen is the end stated for a reversal, written once (rule R3).
	Frozen *Freeze `json:"frozen,omitempty"`
	// Truncations counts truncations of visible offsets.
	Truncations int64 `json:"truncations,omitempty"`
	// Cuts lists epochs that a truncation removed, for OffsetForLeaderEpoch (rule E1).
	Cuts []Cut `json:"cuts,omitempty"`
	// Cutting is set while a stored truncation may be incomplete. The log must be truncated to this end offset before the next append.
	Cutting *kafka.Offset `json:"cutting,omitempty"`
	// Replacing is set while a failback gives the records the bytes of their source.
	Replacing *Replacing `json:"replacing,omitempty"`
	// Jumps lists the gaps where the source had deleted records before they were mirrored (rules D4, D5), in rising order. Gaps below the
	// log start are dropped.
	Jumps []Jump `json:"jumps,omitempty"`
	// Freed has the records that only the target of the link has, from the log start to the buffer start (rule U1). RefilledMs is the Unix time in
	// ms at which the log was last emptied to fetch such records again (rule U5). Both need Level, and so do the next two fields.
	Freed      OffsetRange `json:"freed,omitzero"`
	RefilledMs int64       `json:"refilled_ms,omitempty"`
	KnownEnds  []KnownEnd  `json:"known_ends,omitempty"`
	// FreedMarkers has the last transaction markers below the buffer start, the oldest first (rule U8).
	FreedMarkers []FreedMarker `json:"freed_markers,omitempty"`
	// Lineage is who minted the epochs of this log (rule T4), rising.
	Lineage []Lineage `json:"lineage,omitempty"`
	// Home is the id of the log in the store: zero for the topic's own, or that of the copy that has replaced it (rule T3). Left is the
	// previous home, until its directory is removed.
	Home kafka.TopicID  `json:"home,omitzero"`
	Left *kafka.TopicID `json:"left,omitempty"`
	// Leader is the broker that has the partition's files, and Life the run of that broker which may change them and this entry. With
	// embedded storage, Life is 0: the one broker has all partitions.
	Leader int32 `json:"leader,omitempty"`
	Life   int64 `json:"life,omitempty"`
	// Target is the broker that the partition is to move to; nil if it stays.
	Target *int32 `json:"target,omitempty"`
	// Handover says where the leader has left the file lists for Target. It has closed the partition.
	Handover json.RawMessage `json:"handover,omitempty"`
	// New is set until the partition has had a second life. Only a new partition may have no directory.
	New bool `json:"new,omitempty"`
	// Undeleted is the first epoch after the topic was last undeleted, or 0. A transaction from an earlier one may have missed its marker.
	Undeleted kafka.LeaderEpoch `json:"undeleted,omitempty"`
}

// KnownEnd is a transaction that has ended on the source, although its marker was not mirrored yet (rule U4).
type KnownEnd struct {
	Producer kafka.ProducerID `json:"producer"`
	First    kafka.Offset     `json:"first"`
	Aborted  bool             `json:"aborted,omitempty"`
}

// FreedMarker is the end of a transaction in the freed records.
type FreedMarker struct {
	Producer kafka.ProducerID `json:"producer"`
	// AtMs is the timestamp of the marker, or 0 if only records were freed, and the marker follows the buffer start.
	AtMs int64 `json:"at_ms,omitempty"`
	// HasRecords is false if the transaction was aborted, or has written nothing to the partition.
	HasRecords bool `json:"has_records,omitempty"`
}

// HasFreed reports whether the log lacks records above its log start.
func (p *Partition) HasFreed() bool { return p.Freed.From < p.Freed.To }

// HeldBy reports whether a run of a broker may open and change the partition.
func (p *Partition) HeldBy(life int64) bool { return life == 0 || p.Life == life && p.Handover == nil }

// GapEnd is the lowest offset for the next record of a producer, or 0 if no failover has left a gap.
func (p *Partition) GapEnd() kafka.Offset {
	if p.Stop == nil || p.Role == RoleMirror {
		return 0
	}
	return p.Stop.GapEnd
}

// TruncatedTo returns the lowest offset to which a partition was truncated after its first n truncations. is is false if it was not.
func (p Partition) TruncatedTo(n int64) (lowest kafka.Offset, is bool) {
	later := p.Truncations - n
	if later <= 0 {
		return 0, false
	}
	if later > int64(len(p.Cuts)) {
		return 0, true // the entry has forgotten where
	}
	cuts := p.Cuts[int64(len(p.Cuts))-later:]
	lowest = cuts[0].Kept()
	for _, cut := range cuts {
		lowest = min(lowest, cut.Kept())
	}
	return lowest, true
}

// LogID is where the store keeps the log of a topic's partition.
func (p *Partition) LogID(id kafka.PartitionID) kafka.PartitionID {
	if !p.Home.IsZero() {
		id.Topic = p.Home
	}
	return id
}

// Dirs lists the directories that the store may have for a topic's partition.
func (p *Partition) Dirs(id kafka.PartitionID) []kafka.PartitionID {
	ids := []kafka.PartitionID{id, p.LogID(id)}
	if p.Left != nil {
		ids = append(ids, kafka.PartitionID{Topic: *p.Left, Partition: id.Partition})
	}
	slices.SortFunc(ids, func(a, b kafka.PartitionID) int { return slices.Compare(a.Topic[:], b.Topic[:]) })
	return slices.Compact(ids)
}

// Jump is a gap in the offsets, between From and To. Transactions that were open at From count as aborted, without a marker.
type Jump struct {
	From kafka.Offset `json:"from"`
	To   kafka.Offset `json:"to"`
	// Reset says that what lay below To was removed as well: the log starts at To.
	Reset bool `json:"reset,omitempty"`
}

// StopPoint is the offset (exclusive end) and source leader epoch at which a mirror stopped.
type StopPoint struct {
	Offset kafka.Offset      `json:"offset"`
	Epoch  kafka.LeaderEpoch `json:"epoch"`
	Link   string            `json:"link"` // id of the link it stopped from
	// LastBatches is the last 64 batches at most below Offset, newest last (rule T5).
	LastBatches []Fingerprint `json:"last_batches,omitempty"`
	// AwayMs is for how long, in ms, the mirror had not held all records of its source when it stopped. Retention does not count
	// this time for the records below Offset.
	AwayMs int64 `json:"away_ms,omitempty"`
	// GapEnd is the first offset for records of this cluster, if the failover left a gap for those that only the source has. Otherwise, it is 0.
	GapEnd kafka.Offset `json:"gap_end,omitempty"`
	// Marked says that the last offset of the gap gets a marker.
	Marked bool `json:"marked,omitempty"`
	// Returned is set if a failover has interrupted a failback. The source had got the records below it, and the gap begins there.
	Returned kafka.Offset `json:"returned,omitempty"`
	// Commits are the producers whose open transaction gets a COMMIT marker. All others are aborted.
	Commits []kafka.ProducerID `json:"commits,omitempty"`
}

// Fingerprint identifies a batch.
type Fingerprint struct {
	Base  kafka.Offset      `json:"base"`
	Epoch kafka.LeaderEpoch `json:"epoch"`
	CRC   uint32            `json:"crc"`
}

// Freeze is a frozen end (exclusive) stated for a reversal.
type Freeze struct {
	Reversal string       `json:"reversal"`
	End      kafka.Offset `json:"end"`
}

// Cut says that epochs above Last and up to Highest were removed above Offset (exclusive end of what is common).
type Cut struct {
	Offset kafka.Offset        `json:"offset"`
	Last   kafka.LeaderEpoch   `json:"last"`
	Dead   []kafka.LeaderEpoch `json:"dead"`
	AtMs   int64               `json:"at_ms"`
	// Replaced says that a failback has put other bytes there. The records below Same have kept their offsets (rule F9).
	Replaced bool         `json:"replaced,omitempty"`
	Same     kafka.Offset `json:"same,omitempty"`
}

// Kept is the exclusive end of the offsets that name the same records as before.
func (c Cut) Kept() kafka.Offset {
	if c.Replaced {
		return c.Same
	}
	return c.Offset
}

// Replacing describes a log whose new bytes are still being appended. Ends are exclusive.
type Replacing struct {
	Same      kafka.Offset `json:"same"`                 // the end that consumers see meanwhile
	End       kafka.Offset `json:"end"`                  // of the new bytes
	CleanedTo kafka.Offset `json:"cleaned_to,omitempty"` // of the old ones (rule T2)
}

// Lineage names the cluster that wrote the batches from Start to the next entry, and the epoch of the first one (NoEpoch if it was not
// known yet). Batches below the first entry came from the source of the first link. A topic that was never a mirror needs no entries.
type Lineage struct {
	Start   kafka.Offset      `json:"start"`
	Epoch   kafka.LeaderEpoch `json:"epoch"`
	Cluster string            `json:"cluster"`
}

// Partitions is the partitions of one topic, packed into one record (rule M2).
type Partitions struct {
	Topic kafka.TopicID `json:"topic"`
	List  []Partition   `json:"list"` // by partition number
	// CopyOf is the topic that this is a copy of (rule T3); zero for the partitions of a topic.
	CopyOf kafka.TopicID `json:"copy_of,omitzero"`
}

// Link is a cluster link. Its id, name, mode, connection mode, prefix and remote
// cluster never change after it was made.
type Link struct {
	ID              kafka.TopicID     `json:"id"` // 16 random bytes, shown as 22 characters
	Name            string            `json:"name"`
	RemoteClusterID string            `json:"remote_cluster_id"`
	Configs         map[string]string `json:"configs"` // only what was set; plain values
	Secrets         map[string]Secret `json:"secrets"` // only what was set; sensitive values
	CreatedMs       int64             `json:"created_ms"`
	PausedMs        int64             `json:"paused_ms,omitempty"` // Unix ms at which the link was paused; 0 for not, or not known
	// PushedACLs are the ACLs that the link has created on its target, as copies of this cluster's.
	PushedACLs []ACL `json:"pushed_acls,omitempty"`
	// SharedACLs are ALLOWs that the target of a move has on its own, and that the source has had too. They need LongMoves.
	SharedACLs []ACL `json:"shared_acls,omitempty"`
	// RevokedACLs are ALLOWs of a move's source that its target had lost when their topic or group returned (rule G17). They need Revocations.
	RevokedACLs []ACL `json:"revoked_acls,omitempty"`
	// This cluster has each ACL and quota only once, for the link that has copied it first. AlsoACLs and AlsoQuotas have those that the source of
	// this link has too, if one of the two links is a pair. They need Level.
	AlsoACLs   []ACL   `json:"also_acls,omitempty"`
	AlsoQuotas []Quota `json:"also_quotas,omitempty"`
	// Declared has the topics of a move that its target had when it was planned, sorted (rule F34). It needs DeclaredTopics.
	Declared []string `json:"declared,omitempty"`
	// SeenEmpty has the mirror topics that were seen without records on both Kafkas of a move (rule F34). It needs DeclaredTopics.
	SeenEmpty []kafka.TopicID `json:"seen_empty,omitempty"`
	// PushedQuotas is the same for client quotas.
	PushedQuotas []PushedQuota `json:"pushed_quotas,omitempty"`
	// Owners is set in the link to the standby of a pair.
	Owners *Owners `json:"owners,omitempty"`
	// CreatedWith is the migration whose creation has created this link as its target. They are deleted together.
	CreatedWith kafka.TopicID `json:"created_with,omitzero"`
	// Returns has the last failback of each moved topic, by name. Replace the map to change it.
	Returns map[string]*TopicReturn `json:"returns,omitempty"`
	// Pair is set from the first push on, if the target is the standby of the source. It needs Pairs.
	Pair *Pair `json:"pair,omitempty"`
	// Swapped says that the target which the user has typed for a pair is live. The two links then have each other's connections in their Configs
	// and Secrets. It needs Pairs, as do the next two.
	Swapped bool `json:"swapped,omitempty"`
	// Reversal is set while the links that this one and its target have replaced still exist. Each of those names its successor in ReplacedBy.
	Reversal   *Reversal     `json:"reversal,omitempty"`
	ReplacedBy kafka.TopicID `json:"replaced_by,omitzero"`
	// ReturnOf is set in the two hidden links that carry out the Returns of a move.
	ReturnOf kafka.TopicID `json:"return_of,omitzero"`
	// Clients is the link/state/apps.Side that clients were last sent to. It is empty if the link has never moved clients.
	Clients string `json:"clients,omitempty"`
	// Rehearsals are the clones that read its mirror topics. RehearsedMs is when the last one ended with a report, in Unix ms, or 0.
	Rehearsals  []Rehearsal `json:"rehearsals,omitempty"`
	RehearsedMs int64       `json:"rehearsed_ms,omitempty"`
	// Protected remembers --protect once the configs no longer show it.
	Protected bool `json:"protected,omitempty"`
	// SetsAside is set once the link has set aside the deleted topics that an earlier version had kept. Only later ones expire.
	SetsAside bool `json:"sets_aside,omitempty"`
	// HoldsRecords is set once the link keeps records although their topic has a config that deletes them.
	HoldsRecords bool `json:"holds_records,omitempty"`
	// Unanswered is nil unless a change of the other cluster got no answer in the last minutes.
	Unanswered *LateChanges `json:"unanswered,omitempty"`
	// SeenReleases has the IDs of the marks of 'hawser link release' on the source that concern no later failover, sorted.
	SeenReleases []string `json:"seen_releases,omitempty"`
	// MassDeletion is set until it is repaired or given up, or a failover has undone it.
	MassDeletion *MassDeletion `json:"mass_deletion,omitempty"`
	// OffsetsLog is nil until something has happened to the copy of the source's __consumer_offsets.
	OffsetsLog *OffsetsLog `json:"offsets_log,omitempty"`
	// Brokers lets a protecting link reach its source after the bootstrap servers are retired.
	Brokers []KnownBrokers `json:"brokers,omitempty"`
	// Earlier is nil unless mirror topics start at the end.
	Earlier *EarlierTopics `json:"earlier,omitempty"`
	// Schemas is nil until schema sync has run.
	Schemas *SchemaSync `json:"schemas,omitempty"`
}

// Mirror is a mirror topic, or what was one: STOPPED mirrors stay while their link exists.
type Mirror struct {
	Topic         kafka.TopicID `json:"topic"` // the mirror topic on this cluster
	Link          kafka.TopicID `json:"link"`
	SourceTopic   string        `json:"source_topic"`
	SourceTopicID kafka.TopicID `json:"source_topic_id"` // zero where the source has none
	State         string        `json:"state"`           // link/state/mirror's name of the stored state
	Paused        bool          `json:"paused"`          // the pause order, where it is no state of its own
	StateMs       int64         `json:"state_ms"`        // Unix ms at which State was stored
	Error         string        `json:"error,omitempty"` // a mirror_topic_error name
	ErrorText     string        `json:"error_text,omitempty"`
	StartSpec     string        `json:"start_spec"` // mirror.start.offset.spec when it was made
	// AppearedMs is a Unix time in ms at which the source did not have the topic yet, or 0 if the link knows none.
	AppearedMs int64 `json:"appeared_ms,omitempty"`
	// SawFirstEpoch says that no partition of the source had left its first leader epoch when the mirror topic was created, or that the
	// source topic is younger than the link. It needs Level.
	SawFirstEpoch bool `json:"saw_first_epoch,omitempty"`
	// Ancestors are the topics, beside the source, whose history this one's is: what the source was copied from when the mirror was made, and
	// what this one followed before. Each may be restored from this one, as from any mirror (rule T10). At most AncestorsMax.
	Ancestors []Ancestor `json:"kin,omitempty"`
	// RoleChange is the reversal or restore that the topic is in, or was in last. RoleChanges counts those that were started here.
	RoleChange  *RoleChange `json:"turn,omitempty"`
	RoleChanges int64       `json:"turns,omitempty"`
	// RoleChangesStopped is RoleChanges when the topic last became a regular topic. After those role changes, it may have been written to.
	RoleChangesStopped int64 `json:"turns_stopped,omitempty"`
	// Completed are reversals that this side completed, by the link they went over, before the next role change: the old source of each
	// may not have heard of it yet (rule R1). The last of each link, at most CompletedMax.
	Completed []Completed `json:"completed,omitempty"`
	// Ended are the last reversals of each side that a failover of this topic ended. The other side may not have heard of it yet and ask to freeze the
	// topic again. See link/state/roleplan.WithEnded.
	Ended []string `json:"ended,omitempty"`
	// Hold is set while another cluster's topic is being restored from this one.
	Hold *Hold `json:"pledge,omitempty"`
	// ReleasedHold is the last hold that an operator ended; SinceMs is when. Neither that restore nor an earlier one of its topic gets
	// one again.
	ReleasedHold *Hold `json:"withdrawn,omitempty"`
	// LastSourceFetchOffset by partition, written when it stops; -1 for never.
	LastSourceFetchOffset []kafka.Offset `json:"last_source_fetch_offset,omitempty"`
	// LastStop is what was known of the source when mirroring stopped last; nil where it never did, or where an older version stored that.
	LastStop *LastStop `json:"last_stop,omitempty"`
	// Promoted says that a promotion of this topic has stopped it, and no failover.
	Promoted bool `json:"promoted,omitempty"`
	// NoFence says that the last promotion was asked not to fence the source. It needs Level.
	NoFence bool `json:"no_fence,omitempty"`
	// Undone says when hawser has last undone each kind of change on the standby of a pair, in Unix ms. It needs Level.
	Undone map[string]int64 `json:"undone,omitempty"`
	// Move is nil unless the link had a target when the topic stopped.
	Move *Move `json:"move,omitempty"`
	// UnfencedMs is the Unix time in ms at which a release of this single topic was found. It counts until the state changes.
	UnfencedMs int64 `json:"unfenced_ms,omitempty"`
	// Gap is how many offsets the last failover leaves unused in each partition.
	Gap int64 `json:"gap,omitempty"`
	// Gaps has that number by partition, if they differ. Gap is then the largest. It needs ShortGaps.
	Gaps []int64 `json:"gaps,omitempty"`
	// HeldMs is the Unix time in ms since which a promotion holds the writes that the topic would forward, or 0 (rule W1).
	HeldMs int64 `json:"held_ms,omitempty"`
	// Window is set while the topic has checkpoints. Rewind is what its last failover removes, or has removed.
	Window *Window `json:"window,omitempty"`
	Rewind *Rewind `json:"rewind,omitempty"`
	// Halted has the lost log ends that are not copied, until their topic is set aside.
	Halted []Tail `json:"halted,omitempty"`
	// Spared is set while a deletion of the source waits. Released has the offsets below which deletions wait no longer, by partition.
	Spared   *Spared `json:"spared,omitempty"`
	Released []Mark  `json:"released,omitempty"`
	// Replaced has the changes of configs, oldest first, since the first one whose deletions still wait.
	Replaced []Replaced `json:"replaced,omitempty"`
	// Repeated has the configs whose wait an urgent switch of a pair has ended. The standby gets them even if the source is silent. It needs Level.
	Repeated []string `json:"repeated,omitempty"`
	// Unmirrored has earlier outages whose records were neither repaired nor given up when the last failback ended, oldest first.
	Unmirrored []Unmirrored `json:"unmirrored,omitempty"`
	// Seam is set if the topic begins in the middle of its source, because the target of its link has the older records. It needs Seams.
	Seam *Seam `json:"seam,omitempty"`
	// OnlyOnSource and OnlyOnTarget have the records that one Kafka of a link with a target has kept after a failover, and where the other one has
	// only markers. They are sorted by partition and offset, and need Seams.
	OnlyOnSource []KeptRange `json:"only_on_source,omitempty"`
	OnlyOnTarget []KeptRange `json:"only_on_target,omitempty"`
	// Unfetched has, for each partition, the freed offset from which the source has records that the target lacks, or NoOffset. After a
	// failover, those count as unmirrored. It needs Level.
	Unfetched []kafka.Offset `json:"unfetched,omitempty"`
	// Overlap is set while the standby of a pair has a topic of this name that cannot be continued.
	Overlap *Overlap `json:"overlap,omitempty"`
	// Lost counts records that the source removed before they were mirrored, by partition.
	Lost []int64 `json:"lost,omitempty"`
	// Lowered has, by partition, the value of Partition.Truncations up to which committed offsets were lowered.
	Lowered map[int32]int64 `json:"lowered,omitempty"`
	// DatedCommits has the commits of the source that offset sync has set back, because they can be about lost records.
	DatedCommits []DatedCommit `json:"dated_commits,omitempty"`
	// DoubtfulGroups are groups of the source that keep their commits, although those can be about lost records. They are sorted.
	DoubtfulGroups []string `json:"doubtful_groups,omitempty"`
	// CaughtUpMs is the Unix time in ms at which a mirror of a compacted topic was last caught up, or 0.
	CaughtUpMs int64 `json:"level_ms,omitempty"`
	// Missed is the text of DELETIONS_MAY_BE_MISSING while another error is shown: the mirror lacks the deletions still.
	Missed string `json:"missed,omitempty"`
	// Recopy is set while the topic is copied again because deletions may be missing.
	Recopy *Recopy `json:"recopy,omitempty"`
	// Shape is that of the source topic, when config sync last read it. Only a link that keeps deleted topics or has a target stores it.
	Shape *Shape `json:"shape,omitempty"`
	// Copied has the values that the link has written of the configs that a user can override. Overrides has the configs of users.
	Copied    map[string]string `json:"copied,omitempty"`
	Overrides map[string]string `json:"overrides,omitempty"`
}

// LastStop tells what a mirror lacked when it was stopped, by partition. -1 is unknown.
type LastStop struct {
	AtMs       int64          `json:"at_ms"`       // Unix ms at which the stop was decided
	SourceEnds []kafka.Offset `json:"source_ends"` // the source's high watermarks when last heard, exclusive
	Lags       []int64        `json:"lags"`        // records that the source had and the mirror did not
	RPOMs      []int64        `json:"rpo_ms"`      // AtMs minus the last moment at which all that the source had was in the mirror
}

// Ancestor identifies a topic: its id, and the cluster that assigned it.
type Ancestor struct {
	Cluster string        `json:"cluster"`
	Topic   kafka.TopicID `json:"topic"`
}

// AncestorsMax bounds what is remembered of a topic's ancestors.
const AncestorsMax = 16

// Recopy is a copy of a mirror's partitions beside them, which takes their places one by one (rule T3).
type Recopy struct {
	// ID is the id of the copy's partition entries and logs. No topic has this id. An entry is obsolete once the topic's partition has ID
	// as its home.
	ID      kafka.TopicID `json:"id"`
	SinceMs int64         `json:"since_ms"` // Unix ms at which it began: deletions from then on are seen
	// Damaged says that only partitions are copied whose logs are damaged.
	Damaged bool `json:"damaged,omitempty"`
}

// RoleChange is a reversal or a restore, on either cluster. What its steps find out is stored once (rule D9).
type RoleChange struct {
	ID      string `json:"id"`                // link/state/roleplan.RoleChangeID; also the name under which partitions are frozen
	Restore bool   `json:"restore,omitempty"` // else a reversal
	Paused  bool   `json:"paused,omitempty"`  // the new mirror begins paused
	Over    bool   `json:"over,omitempty"`    // ended without a change of roles
	Handed  bool   `json:"handed,omitempty"`  // reversal, mirror's side: the source handed over
	Plain   bool   `json:"plain,omitempty"`   // the topic had no mirror record before: it is removed if the roles do not change
	SinceMs int64  `json:"since_ms"`          // Unix ms at which it was started, or heard of
	From    string `json:"from,omitempty"`    // restore: the other side's reversal that the topic was frozen for before
	// Release is set from the restore's command on, until the hold is known to be gone.
	Release bool `json:"release,omitempty"`
	// Ends are the frozen ends that the source stated (mirror's side), by partition, exclusive.
	Ends []kafka.Offset `json:"ends,omitempty"`
	// Cuts are what the restore does to each partition.
	Cuts []RestoreCut `json:"cuts,omitempty"`
	// Quarantine is the topic that keeps the tails.
	Quarantine string `json:"quarantine,omitempty"`
	// Superseded says that the other cluster has begun a restore from this topic since. It needs OrdersRestores.
	Superseded bool `json:"superseded,omitempty"`
}

// CompletedMax bounds how many links' completed reversals a record keeps.
const CompletedMax = 8

// Completed is a reversal that was completed on the mirror's side.
type Completed struct {
	ID     string         `json:"id"` // link/state/roleplan.RoleChangeID
	Link   kafka.TopicID  `json:"link"`
	Paused bool           `json:"paused,omitempty"` // the old source begins paused
	Ends   []kafka.Offset `json:"ends"`             // by partition, exclusive: the frozen ends, at which this side stopped
}

// RestoreCut is what a restore does to one partition.
type RestoreCut struct {
	To   kafka.Offset `json:"to"`   // exclusive end of what stays; NoOffset: emptied and copied again
	Tail kafka.Offset `json:"tail"` // what is quarantined is [Tail, End)
	// Groups is where group offsets above are taken back to, at most Tail.
	Groups kafka.Offset `json:"groups"`
	End    kafka.Offset `json:"end"`            // the frozen end
	Kept   bool         `json:"kept,omitempty"` // the tail is in the quarantine, durably
}

// Hold says that the topic stays as it is while topic Topic of cluster Cluster is restored from it (rule T1).
type Hold struct {
	ID      string        `json:"id"` // link/state/roleplan.RoleChangeID
	Topic   kafka.TopicID `json:"topic"`
	Name    string        `json:"name"` // of that topic
	Cluster string        `json:"cluster"`
	SinceMs int64         `json:"since_ms"`
}
