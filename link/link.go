// Package link implements cluster links and the commands to their mirror topics. It connects the parts of each link, which are its subpackages.
// Packages rest and handler call it through package broker. The packages in link/state decide what each command and event does.
package link

import (
	"strings"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/mirroring/create"
	"github.com/hawserio/hawser/link/mirroring/progress"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/switchover/failover"
	"github.com/hawserio/hawser/link/switchover/rolechange"
	"github.com/hawserio/hawser/rest/api"
)

// What the callers of this package name of its parts.
type (
	Error       = failure.Error
	Kind        = failure.Kind
	CreateSpec  = create.LinkSpec
	MirrorSpec  = create.MirrorSpec
	SourceTopic = create.SourceTopic
)

// The kinds of an Error.
const (
	BadRequest  = failure.BadRequest
	NotFound    = failure.NotFound
	Exists      = failure.Exists
	InUse       = failure.InUse
	WrongState  = failure.WrongState
	Unreachable = failure.Unreachable
	Forbidden   = failure.Forbidden
	Internal    = failure.Internal
)

// Info describes a link.
type Info struct {
	Name            string
	ID              string // 22 characters
	RemoteClusterID string
	Mode            string   // DESTINATION, SOURCE, BIDIRECTIONAL
	Connection      string   // OUTBOUND, INBOUND
	Topics          []string // mirror topics, sorted
	State           string   // ACTIVE, FAILED, UNAVAILABLE, PAUSED, UNKNOWN
	Err             string   // link_error
	ErrText         string
	// Of the link on the other cluster, if there must be one: its link_state, or the error code if that is unknown; its connection.mode; and the
	// text of the error.
	RemoteState, RemoteConnection, RemoteText string
	Waiting, Lent                             int // reverse connections, on either cluster: waiting to be used, and in use
	Tasks                                     []Task
	Categories                                map[string]int32 // mirror partitions by PAUSED, IN_ERROR, PENDING, ACTIVE, NOT_APPLICABLE
	Fetches                                   event.Times      `json:"-"` // of this broker: fetches that brought records, from the request to the whole answer
	Clients                                   string           // SOURCE or HERE: where the link sends clients. Empty if it does not, or has not decided
	Outage                                    *outage.Info     // nil if no topic of the link accepts writes here
	RehearsedMs                               int64            // when the last successful rehearsal ended, in Unix ms; 0 for never
	Warnings                                  []string         // from Create alone: what works only within limits
	SourceTopics                              []SourceTopic    // from Create alone, if its command asks for them
	Move                                      *api.MovePlan    `json:",omitempty"` // the same
}

// Task describes a task of a link.
type Task struct {
	Name   string // AclSync, AutoCreateMirror, ConsumerOffsetSync, TopicConfigsSync, and QuotaSync and SchemaSync if they are on
	State  string
	Errors []Coded
}

// Coded is an error code of docs/codes.md with its message.
type Coded struct{ Code, Text string }

// ConfigEntry is one config of a link; Value is nil where unset or sensitive.
type ConfigEntry struct {
	Name      string
	Value     *string
	Default   bool
	ReadOnly  bool
	Sensitive bool
}

// AlterConfig sets a config, or with a nil Value sets it back to its default.
type AlterConfig = settings.Change

// MirrorInfo describes a mirror topic.
type MirrorInfo struct {
	Link, Topic, SourceTopic string
	Partitions               int32
	Lags                     []Lag  // by partition
	Status                   string // the computed mirror_status
	Err                      string // mirror_topic_error
	ErrText                  string
	StateMs                  int64
	TransitionErrors         []Coded
	Selected                 bool `json:",omitempty"` // by the link's filters, so the link creates it again after a deletion
	// Stranded is how many records the source of a STOPPED topic has beyond the stop, at most. It is nil if that is unknown.
	Stranded *int64
	// GoneBack has the groups that continue a STOPPED topic where the source had lost records.
	GoneBack []string `json:",omitempty"`
	// Window is nil without a recovery window. Recovered is nil unless the last failover chose its state.
	Window    *WindowInfo
	Recovered *Recovered
	// Target is the link on whose other cluster a stopped topic opens. It is empty if that is this cluster.
	Target string `json:",omitempty"`
	// OnTarget is set until the topic has opened on the target of its link.
	OnTarget *api.TargetCopy `json:",omitempty"`
	OfPair   bool            `json:",omitempty"`
	// LiveOn, CopyOn and Missing are as in api.TopicRow.
	LiveOn, CopyOn string       `json:",omitempty"`
	Missing        *api.Missing `json:",omitempty"`

	storing bool // all partitions accept writes, and that is being stored
}

// LagUnknown is the lag of a partition whose source's end is not known now: the source has not responded lately, or ever.
const LagUnknown = progress.LagUnknown

// MaxLag is the lag of the partition that is furthest behind, or LagUnknown if that of any partition is unknown.
func MaxLag(lags []Lag) int64 {
	var most int64
	for _, l := range lags {
		if l.Records == LagUnknown {
			return LagUnknown
		}
		most = max(most, l.Records)
	}
	return most
}

// Lag is the lag and RPO of one mirror partition.
type Lag struct {
	Partition         int32
	Records           int64        // at least 0, or LagUnknown. Of a stopped mirror: when it stopped
	AtLeast           int64        // the last known lag. It equals Records if that is known
	Unmirrored        int64        // how many of these records were forwarded and acknowledged, at most
	LastSourceFetch   kafka.Offset // -1 for never
	Lost              int64
	State             string // ACTIVE, IN_ERROR, PAUSED …, for people
	Err               string
	SourceEnd         kafka.Offset    // the source's high watermark when last heard, exclusive; -1 for never
	FetchedBytes      int64           // since this broker last began to fetch the partition
	Traffic           fetcher.Traffic `json:"-"` // only for the check and the status of the link
	Backlog           fetcher.Backlog `json:"-"` // only for its status
	Written, EndAsOf  time.Time       `json:"-"` // as in fetcher.Status; only for its status
	GrewAfter         time.Time       `json:"-"` // the same
	LateSince, LateAt time.Time       `json:"-"` // the same
	LastContact       time.Time       // last answer of the source without error; zero for never
	// CaughtUp is the last time for which all records of the source are on this disk, or zero if unknown. Its age is the RPO. Behind is
	// when the oldest missing record was first seen at the source, or zero if none is missing.
	CaughtUp, Behind time.Time
	// RPO is the time for which a failover now could lose records; nil for unknown, as of a partition that never had all that its source
	// had. Of a stopped mirror: when it stopped.
	RPO *time.Duration
	// Recopy is how much of the partition has been copied again; nil if it is not copied again.
	Recopy *RecopyLag
}

// RecopyLag is how much of a partition has been copied again because deletions may be missing (rule T3).
type RecopyLag struct {
	State RecopyState
	// The copy has the records below Offset, and replaces the mirror partition when it reaches End. Both are exclusive.
	Offset, End kafka.Offset
}

// RecopyState is the progress of the new copy of a partition.
type RecopyState string

// The states of a partition's copy.
const (
	RecopyWaiting RecopyState = "WAITING" // other partitions of the link are copied first, or the topic is not fetched now
	RecopyCopying RecopyState = "COPYING"
	RecopyDone    RecopyState = "DONE" // the copy has replaced the mirror partition
)

// Verb is what a command does to mirror topics.
type Verb string

// The verbs, by their names in REST.
const (
	Promote            Verb = "promote"
	Failover           Verb = "failover"
	Pause              Verb = "pause"
	Resume             Verb = "resume"
	ReverseAndStart    Verb = "reverse-and-start-mirror"
	ReverseAndPause    Verb = "reverse-and-pause-mirror"
	TruncateAndRestore Verb = "truncate-and-restore"
)

// name is the verb in texts for users. Only the path in REST has the suffix.
func (v Verb) name() string { return strings.TrimSuffix(string(v), "-mirror") }

// verbEvents has the event of the state table for each verb.
var verbEvents = map[Verb]mirror.Event{
	Promote:            mirror.PromoteAsked,
	Failover:           mirror.FailoverAsked,
	Pause:              mirror.PauseAsked,
	Resume:             mirror.ResumeAsked,
	ReverseAndStart:    mirror.ReverseAsked,
	ReverseAndPause:    mirror.ReverseAsked,
	TruncateAndRestore: mirror.RestoreAsked,
}

// Command is a command to mirror topics of one link.
type Command struct {
	Verb Verb
	// TwoWriters is for a failover. It fails over a topic that was handed over, although the topic may be writable on the other cluster.
	TwoWriters bool
	// Release is for a failover. It releases a topic that a restore uses.
	Release bool
	// NoFence is for a promotion or failover. It leaves the source writable.
	NoFence bool `json:",omitempty"`
	// Gap is for a failover. It is how many offsets stay unused for records that only the source has. nil: failover.offset.gap.
	Gap *int64 `json:",omitempty"`
	// OfWholeLink says that the command is a step of a switch of the whole link, whose failover to a target sizes its own gap.
	OfWholeLink bool `json:"-"`
	// Recovery is for a failover. It chooses the state that the topics have afterwards. nil: the newest one.
	Recovery *rewind.Request `json:",omitempty"`
	// KeepTorn is for a failover. It keeps the transactions of which only a part was mirrored.
	KeepTorn bool `json:",omitempty"`
	// Paused is for a restore. The restored mirror topic begins paused.
	Paused bool
	// ConfirmTruncated is for a restore. It is how many records the command may remove from topics that are, or may be, live on this cluster.
	ConfirmTruncated *int64 `json:",omitempty"`
	// Topics names topics, and Pattern is a regular expression that matches full names. With both, the command is for those of the named topics that match.
	Topics  []string
	Pattern string
	// ValidateOnly checks the command, and changes nothing.
	ValidateOnly bool
}

func (c Command) event() (mirror.Event, error) {
	event, is := verbEvents[c.Verb]
	if !is {
		return event, failure.OfRequest("Unknown command %q.", c.Verb)
	}
	return event, nil
}

// Outcome is what a command did, or would do, to one topic. Code is 0 for success.
type Outcome struct {
	Topic     string
	Code      int32 // HTTP-like, 400 for a wrong state
	Text      string
	Lags      []Lag
	Truncated *int64
	Parts     []Truncation
	Groups    []LoweredOffset   // of a truncate-and-restore: by group and partition
	Open      []OpenTransaction // of a failover: what it aborts, at most openShown
	Released  *ReleasedTopic    // of a forced failover of a regular topic
	Missing   []MissingACL      // of a dry run: missing permissions on the source cluster
	Waits     []Coded           // of a dry run of promote: what it would wait for, apart from the lag
	Warnings  []Coded           // of a command that makes the topic writable: problems that remain
	Offline   []Offline         // of a failover: the partitions that it leaves offline
	Unheard   *Coded            // of a dry run: why the source's end offsets are unknown; nil if they are known
	Recovered *Recovered        // of a failover that chooses its state
	Already   bool              // refused only because the mirror topic is STOPPED already
	// LinkWarnings are about all topics of a command together. Only one outcome has them.
	LinkWarnings []Coded `json:",omitempty"`
	// Gap is how many offsets a failover leaves unused in a partition, at most. Markers is how many a target gets for the whole topic.
	Gap, Markers int64 `json:",omitempty"`
	// NeedsConfirmation is for the dry run of a restore. Truncated counts toward Command.ConfirmTruncated.
	NeedsConfirmation bool `json:",omitempty"`
}

// Offline is a partition that does not accept records because its log cannot be used.
type Offline = failover.Offline

// OpenTransaction is a transaction that is open in a mirror's log, and which a failover ends with an ABORT
// marker whatever its coordinator on the source decided (rule P5).
type OpenTransaction struct {
	Partition int32
	Producer  kafka.ProducerID
	From      kafka.Offset // its first record; NoOffset where it is not known, as on the source
	ID        string       // its transactional id, of a reversal: the source waits for it, then aborts it
	Split     bool         // it is also open in a mirror topic that this command does not stop, and may still be committed there
}

// Truncation is one partition's part of a truncate-and-restore.
type Truncation struct {
	Partition   int32
	TruncatedTo kafka.Offset // exclusive end of what both sides have
	Records     int64        // number of offsets above it without the gap of a failover, which move to the quarantine topic
	FullCopy    bool         // what is below is copied again as well
	Why         string       // why it is
}

// LoweredOffset is a group's offset that a restore lowers: it reads from To again.
type LoweredOffset = rolechange.GroupOffset
