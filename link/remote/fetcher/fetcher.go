// Package fetcher copies records from source partitions to mirror partitions. It decides where to continue, how much to request and when to wait.
// Package progress starts one Pool for each link and tells it which partitions to fetch. The package does not depend on the states of mirror
// topics or on metadata. It reports what it finds.
package fetcher

import (
	"context"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/partition"
)

// Source is the source cluster. link/remote/source implements it.
type Source interface {
	// Leaders returns the leaders of the topic's partitions with their epochs, and the id of the topic (zero if the source has none). With
	// refresh, it asks the source again.
	Leaders(ctx context.Context, topic string, refresh bool) (Leaders, error)
	// AllLeaders is Leaders for many topics, in one round trip. Each topic is in one of the results.
	AllLeaders(ctx context.Context, topics []string, refresh bool) (map[string]Leaders, map[string]error)
	// RecentLeaders returns the leaders of a topic without a request, if a response with all topics has had them within this time.
	RecentLeaders(topic string, within time.Duration) (Leaders, bool)
	// Session opens a fetch session to a broker on its own connection.
	Session(ctx context.Context, broker int32) (Session, error)
	// EpochEnd sends OffsetForLeaderEpoch to the leader of the partition.
	EpochEnd(ctx context.Context, tp kafka.TopicPartition, current, wanted kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset, error)
	// ListOffset sends ListOffsets to the leader. spec is -2 for the earliest offset, -1 for the latest one, or a time in Unix ms.
	ListOffset(ctx context.Context, tp kafka.TopicPartition, spec int64) (kafka.Offset, error)
	// LastStable returns the last stable offset of the leader (ListOffsets with read_committed).
	LastStable(ctx context.Context, tp kafka.TopicPartition) (kafka.Offset, error)
}

// Leaders is a topic in the metadata of the source.
type Leaders struct {
	TopicID kafka.TopicID
	List    []Leader // by partition
}

// Leader is the leader of a partition. Broker is -1 if there is none.
type Leader struct {
	Broker int32
	Epoch  kafka.LeaderEpoch
}

// Session sends the fetches of one connection. They are incremental if the source supports it (KIP-227), so a thousand idle partitions need only
// a small request.
type Session interface {
	// Fetch changes the set of partitions (wanted is the whole set with positions) and sends one request. The response contains only partitions
	// that have changed. After a Fetch of nothing, which sends no request, it contains all. Batches in the response belong to the caller, or to
	// the owner of Ask.Memory. The caller can change wanted afterwards. After an error, close the session: it may not work any more.
	Fetch(ctx context.Context, wanted []Want, ask Ask) ([]Fetched, error)
	// Greet opens the connection, and waits for a response that has no partitions.
	Greet(ctx context.Context) error
	// RoundTrip returns how long the broker takes for a response without work, 0 if unknown.
	RoundTrip() time.Duration
	// Close closes the connection, and frees the session on the broker without waiting for that. A running Fetch returns.
	Close()
}

// Ask has the limits of a fetch.
type Ask struct {
	MaxWait  time.Duration // how long the source waits for MinBytes
	MinBytes int
	MaxBytes int // of the complete response; one batch can be larger
	// Memory is where a large response can be stored, nil for none. The batches in the response then use this memory. Use it for another Fetch
	// only when they are no longer needed, and never after an error.
	Memory *Memory
	// Arrived is called with the number of bytes of each read from the connection. nil for no count.
	Arrived func(bytes int)
	// Pipelined sends the request without waiting for earlier responses. Up to PipelineMost such fetches can run at once. The response has all wanted
	// partitions. Set it for all fetches of a Session, or for none.
	Pipelined bool
	// Withheld, if not nil, is set if the source has left everything out of the response because of a quota.
	Withheld *bool
	// Changed, if not nil, has the indexes of the only wanted partitions whose positions can differ from the last Fetch, rising.
	Changed []int
}

// PipelineMost is the maximum number of running fetches on one connection.
const PipelineMost = 2

// Want is a partition to fetch.
type Want struct {
	TopicPartition kafka.TopicPartition
	TopicID        kafka.TopicID
	Offset         kafka.Offset
	LastEpoch      kafka.LeaderEpoch // epoch of the last batch of the mirror, so that the source can report a divergence (KIP-595)
	CurrentEpoch   kafka.LeaderEpoch // leader epoch of the source, as far as known
	MaxBytes       int
}

// Fetched is the response for one partition.
type Fetched struct {
	TopicPartition kafka.TopicPartition
	Offset         kafka.Offset // the requested offset
	Err            error        // kafka.Error
	HighWatermark  kafka.Offset // of the source, -1 if it is not in the response
	LogStart       kafka.Offset // of the source, -1 if it is not in the response
	LastStable     kafka.Offset // of the source, -1 if it is not in the response
	Diverging      bool
	Batches        batch.Batches // can end with an incomplete batch

	asOf   time.Time // the source made the response at this time or later
	walked *parsed   // result of parse, after the first call
	more   bool      // other partitions of the response are appended next
}

// Target is the mirror partition. partition.Partition implements it.
type Target interface {
	Offsets() partition.Offsets
	AppendMirrored(ctx context.Context, m partition.Mirrored) error
	FollowLogStart(ctx context.Context, generation int64, source kafka.Offset) error
	JumpTo(ctx context.Context, generation int64, offset kafka.Offset, keep bool) (lost int64, err error)
	TruncateMirror(ctx context.Context, generation int64, offset kafka.Offset, reason string) (kept kafka.Offset, err error)
	Epochs() []kafka.EpochStart
	EpochEnd(epoch kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset)
	RefineEpochs(generation int64, starts []kafka.EpochStart) error
	Compacts() bool
	Keeps() bool
	LastBatch() (batch.Batch, error)
	HeaderAt(at kafka.Offset) (batch.Batch, error)
}

// Saver keeps the records of a mirror partition that its source has lost. Package rescue implements it.
type Saver interface {
	// Saves reports whether Save must succeed before a truncation.
	Saves() bool
	// Save returns the topic that has the records from an offset on, durably. It is empty if none had to be saved. Save can be repeated.
	Save(ctx context.Context, generation int64, from kafka.Offset) (quarantine string, err error)
}

// Config has the limits of a pool, from the configs of the link.
type Config struct {
	Fetchers     int           // num.cluster.link.fetchers: connections per source broker
	MaxWait      time.Duration // replica.fetch.wait.max.ms
	MinBytes     int           // replica.fetch.min.bytes
	PartitionMax int           // replica.fetch.max.bytes
	ResponseMax  int           // replica.fetch.response.max.bytes
	RateMax      int64         // link.max.bytes.per.second, for all connections together; no limit if 0 or less
	BacklogMax   int64         // link.backlog.max.bytes.per.second; no limit if 0 or less
	MemoryMax    int64         // bytes of responses in memory, for all sessions of the pool together
	Backoff      time.Duration // replica.fetch.backoff.ms
	MetadataAge  time.Duration // metadata.max.age.ms
	KeepHoles    bool          // retention is not synced, so older records stay before a gap
	Pushed       bool          // the link has a target, which waits for the records
}

// Assignment is a partition to mirror.
type Assignment struct {
	Source   kafka.TopicPartition
	SourceID kafka.TopicID // topic id that the mirror has stored; zero for none
	Mirror   kafka.TopicPartition
	Target   Target
	Saver    Saver // nil for none
}

// Status is the state of one mirror partition.
type Status struct {
	SourceEnd    kafka.Offset    // last known high watermark of the source, -1 for unknown
	Compared     bool            // the source has the last batch of the mirror; false while the histories are compared
	SourceStart  kafka.Offset    // -1 for unknown
	LastFetched  kafka.Offset    // last fetched offset, -1 for none (last_source_fetch_offset in the REST API)
	LagRecords   int64           // SourceEnd minus the synced end of the mirror, at least 0; -1 for unknown
	LastContact  time.Time       // time of the last response without an error
	Silent       bool            // a response is late, so the current end of the source is unknown
	Fault        fetchplan.Fault // what prevents mirroring now
	Err          error           // describes Fault
	Since        time.Time       // when Fault began
	LostRecords  int64
	FetchedBytes int64
	Traffic      Traffic `json:",omitzero"`
	Backlog      Backlog `json:",omitzero"`
	// OffsetRate is the growth of the source's end per second, rather too high than too low. It is 0 only if it is unknown.
	OffsetRate float32 `json:",omitempty"`
	// CaughtUp is the last time at which the mirror had all records of the source, synced; zero for unknown (rule X3). Behind is when the oldest
	// missing record was first seen on the source; zero for none.
	CaughtUp, Behind time.Time
	// EndAsOf is when the source is last known to have ended at SourceEnd. That is before LastContact if a response was late or throttled.
	EndAsOf time.Time `json:",omitzero"`
	// Written is when the last record of a producer was fetched, or when fetching began. Markers and records of a push do not count.
	Written time.Time
	// GrewAfter is the last time after which the source is known to have got a record or marker. It is zero if this broker has not seen it grow.
	GrewAfter time.Time `json:",omitzero"`
	// LateAt is when records were last fetched that had waited on the source, and LateSince since when. Prompt records change neither.
	LateSince, LateAt time.Time `json:",omitzero"`
	// Unmirrored is how many forwarded records the mirror lacks at most, although they were acknowledged. Package progress sets it.
	Unmirrored int64
}

// EventKind is the kind of an event.
type EventKind string

// The kinds of events.
const (
	Failed    EventKind = "fault"  // a fault began
	Healed    EventKind = "healed" // the fault ended
	Lost      EventKind = "lost"   // the source deleted records before they were copied
	Truncated EventKind = "truncated"
	NoRoom    EventKind = "no room" // for more connections to the source. It is about no partition
)

// Event is something that the link must know immediately.
type Event struct {
	Mirror kafka.TopicPartition
	Kind   EventKind
	Fault  fetchplan.Fault
	Err    error
	From   kafka.Offset
	To     kafka.Offset
	Epoch  kafka.LeaderEpoch // for a truncation: the leader epoch of the source that caused it
	// Saved says that a truncation has asked the Saver first, and Quarantine is its answer.
	Saved      bool
	Quarantine string
}
