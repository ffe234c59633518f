package switching

import (
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/board"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Verb is the kind of an action. One look at a link runs each at most once, so every look ends.
type Verb string

// Questions change nothing. Each fills the fields of Facts that its comment names.
const (
	Observe       Verb = "observe"        // Observed, without the source
	AskHere       Verb = "ask-here"       // Here
	Probe         Verb = "probe"          // fails if the source does not answer
	ProbeTarget   Verb = "probe-target"   // the same for the target
	ListSource    Verb = "list-source"    // Missing, Coming, Taken
	ListStandby   Verb = "list-standby"   // StandbyOwn
	AskRivals     Verb = "ask-rivals"     // Rivals
	AskTails      Verb = "ask-tails"      // Tails
	AskAhead      Verb = "ask-ahead"      // Ahead, Doubts
	Compare       Verb = "compare"        // Differences
	AskFence      Verb = "ask-fence"      // Fencing
	AskGroups     Verb = "ask-groups"     // ActiveGroups
	AskEnds       Verb = "ask-ends"       // Ends
	AwaitQuiet    Verb = "await-quiet"    // none: it ends when its topics have had their quiet time
	PlanCut       Verb = "plan-cut"       // Cut
	AskStandby    Verb = "ask-standby"    // Pushed, Lacking
	PlanOpening   Verb = "plan-opening"   // Opening, and in Refused the topics that a failback keeps closed
	AskReturning  Verb = "ask-returning"  // Returning
	AskOther      Verb = "ask-other"      // MirroredThere, Pairs
	PlanRestore   Verb = "plan-restore"   // Restores
	Identify      Verb = "identify"       // Cluster, NoAuthorizer
	DescribeThere Verb = "describe-there" // There
	Assess        Verb = "assess"         // Assessed
	PlanSchemas   Verb = "plan-schemas"   // SchemaLines
	PlanAccess    Verb = "plan-access"    // Access
	AskReaders    Verb = "ask-readers"    // Refused

	AskApplications  Verb = "ask-applications"   // Running
	AskUse           Verb = "ask-use"            // Use
	AskSinks         Verb = "ask-sinks"          // Sinks
	AskConnectors    Verb = "ask-connectors"     // Connectors
	AskDeletedGroups Verb = "ask-deleted-groups" // DeletedGroups
	CountStranded    Verb = "count-stranded"     // Refused has the topics that have got records on the source since their stop
	AskTransactions  Verb = "ask-transactions"   // Unended
	AskTargetUse     Verb = "ask-target-use"     // Use, Pushed
	IdentifyTarget   Verb = "identify-target"    // TargetCluster
)

// These actions change one of the clusters. Each can be repeated, and lists the topics that refuse it in Facts.Refused.
const (
	MirrorTopics   Verb = "mirror"         // by their names on the source
	MirrorStandby  Verb = "mirror-standby" // copies of an earlier hawser, without the source. It fills Observed again
	SyncBefore     Verb = "sync-before"    // configs and group offsets
	SyncLast       Verb = "sync-last"      // the same after AskEnds, and then a comparison of the records
	FenceTopics    Verb = "fence"          // fills Fencing.Refusal
	LiftFences     Verb = "lift-fences"
	ForgetFences   Verb = "forget-fences" // that have no ACL
	MoveUncopied   Verb = "move-uncopied" // topics of the outage that a released source lacks
	StopDrained    Verb = "stop-drained"  // without a gap
	StopTopics     Verb = "stop"
	StopAtCut      Verb = "stop-at-cut"
	FollowSource   Verb = "follow-source" // sets deleted topics aside, as the link does anyway. It fills Damage again, and Deleted
	BringBack      Verb = "bring-back"    // topics that were set aside
	RestoreACLs    Verb = "restore-acls"
	RepeatPurges   Verb = "repeat-purges" // on the standby of a pair, after saving their records
	ReplaceTails   Verb = "replace-tails" // gives topics an overlap, which ends with a new copy on the standby
	PromoteTopics  Verb = "promote"
	ReverseTopics  Verb = "reverse"
	RestoreTopics  Verb = "restore"
	ReplaceSource  Verb = "replace-source"
	BeginFailbacks Verb = "begin-failbacks" // fills Assessed
	KeepCopying    Verb = "keep-copying"    // topics accept writes, and are copied
	ReleaseMembers Verb = "release-members" // they commit, and wait for the switch
	HandOver       Verb = "hand-over"       // they become read-only
	Abandon        Verb = "abandon"
	CarryAccess    Verb = "carry-access" // fills Settled
	CleanUp        Verb = "clean-up"     // fills Undeleted
)

// Action is one thing for the loop to find out or to do.
type Action struct {
	Verb   Verb
	Topics []string
	// Incomplete has more topics for SyncLast, which may open without their last records.
	Incomplete []string
	// Within limits its time; 0 for the usual limit.
	Within time.Duration
	// Patient makes AskEnds wait out an election, and AskFence test the controller.
	Patient bool
	// Cached lets AskOther, AskUse and AskTargetUse return their last answers.
	Cached bool
	// Last makes AskStandby wait until the standby gets no more records.
	Last bool
	// Urgent makes RepeatPurges leave out what the guard has not stored yet.
	Urgent bool
	// AsOfMs and Consistent choose the state of PlanCut and StopAtCut.
	AsOfMs     int64
	Consistent bool
	Principal  string // of FenceTopics
	// The rest is for failbacks. Created has those of Topics that were created during the outage.
	Return  meta.Return
	Created []string
	Rebuilt bool
}

// Result is how an action has ended.
type Result struct {
	mirror.Problem // empty after a success
	Took           time.Duration
}

// Facts is what one look at a link has found so far.
type Facts struct {
	Results map[Verb]Result
	Refused map[Verb][]TopicText
	Observed
	Here  map[string]Local
	Ends  map[string]Ends
	Tails map[string]Tail
	// Missing has the topics that only the source has, under the names that they would have here. Coming has those that the link is about to
	// mirror, under their names there.
	Missing, Coming []string
	Taken           []string // topics that applications would mistake for those of the source
	StandbyOwn      []string // topics that the second Kafka of a pair keeps for itself
	Rivals          []string // a sentence for each other link that has closed topics of a pair on its source
	Ahead           []offsetplan.GroupGap
	Doubts          offsetplan.Doubts
	Differences     promoteplan.Differences
	Fencing         Fencing
	ActiveGroups    []string // on the source
	Cut             Cut
	Opening         Opening
	// Pushed has the log ends on the standby of a pair. Lacking has the topics of which this cluster has more.
	Pushed    map[kafka.TopicID][]kafka.Offset
	Lacking   []string
	Returning []string // topics that a failover brings back, sorted
	// Unended has the transactional IDs for which the source will still write a marker, by topic.
	Unended map[string][]string

	MirroredThere map[string]bool          // topics that another hawser mirrors from this one; nil if unknown
	Pairs         map[string]roleplan.Pair // topics that one of two hawsers has mirrored from the other; nil if unknown
	Restores      map[string]int64         // topics that can be restored from it, with the records that only this cluster has

	Cluster       string // that answers at the address of the source
	TargetCluster string // the same for the target
	NoAuthorizer  bool
	There         map[string]pushplan.Target // by their names here
	Assessed      []Assessment
	SchemaLines   []api.PlanLine
	Access        Access
	Settled       bool // all brokers of the source have the carried ACLs
	Undeleted     []TopicText
	Running       apps.Facts
	Use           Use
	Sinks         []string // of Flink, whose last checkpoint has a transaction
	Connectors    []string // that keep their positions in a mirror topic
	DeletedGroups []string // have had offsets at the failover, and have none here now
	Deleted       []string // mirror topics of which the source has said twice that it does not have them
}

// NewFacts returns the facts at the beginning of a look.
func NewFacts() *Facts { return &Facts{Results: map[Verb]Result{}, Refused: map[Verb][]TopicText{}} }

func (f *Facts) failed(v Verb) bool { return f.Results[v].Text != "" }

// TopicText is what another part of the link says about a topic.
type TopicText struct{ Topic, Text string }

// Observed is what the running link knows.
type Observed struct {
	At          time.Time
	Seen        map[string]Seen
	Health      mirror.LinkHealth
	Problem     mirror.Problem // of the last check of the connection. One failure counts, although the link stays ACTIVE until the third
	Throttled   bool           // by a quota of the source
	LastContact time.Time      // zero if unknown

	// CheckedMs is when the last check of the link read the source, or 0. Checking says that a newer one is on its way.
	CheckedMs int64
	Checking  bool
	Findings  []Finding
	// HiddenLogs has the internal topics that the source uses, but does not show.
	HiddenLogs []string
	// MayTear has the topics with transactions, if the link is set not to copy those internal topics.
	MayTear []string
	// Readers has the groups that the last check has found on the source, for the topics of a migration that it knows.
	Readers   map[string]promoteplan.Readers
	ReadersAt time.Time
	// Unpushed has how many offsets topics have got since their push was complete, by the ID of the push.
	Unpushed map[kafka.TopicID]int64
	// Target is nil for a link without one.
	Target *moveplan.TargetState
	// ReversalProblem says why the last step of a reversal has failed.
	ReversalProblem string
	// LastMissing is what the link has last known of the topics that only the source has.
	LastMissing     []string
	LastTaken       []string
	LastDeniesFence bool              // whether the last check has found that the link's own login may not change ACLs
	LastAuthorizer  *bool             // whether the source had one at the last check; nil if unknown
	Unselected      int               // topics of the source that the filters leave out
	FenceProblems   map[string]string // by source topic
	ChangedUsers    []string          // have other passwords since the failover
	Registry        Registry
	Damage          []loss.Finding
	Standby         pushplan.Standby
	Outlook         pushplan.Outlook // zero if unknown
	// TransactionLog describes the topic that a failback lets the source create for transactions, if any.
	TransactionLog string
	// LastGroups had members on the source when that was last live. Census is nil while the status lists no applications.
	LastGroups []string
	Census     *apps.Facts
}

func (o Observed) sourceIsDown() bool {
	return o.Problem.Code != "" && o.Health != mirror.LinkFailed && o.Health != mirror.LinkPaused
}

func (o Observed) sourceAnswers() bool { return o.Health == mirror.LinkActive && o.Problem.Code == "" }

// rpo returns the highest RPO of the topics that mirror the source. It is nil if one is unknown, or if there are none.
func (o Observed) rpo(topics []Topic) (most *time.Duration) {
	for _, t := range those(topics, Topic.mirrors) {
		switch one := o.Seen[t.Name].Mirror.RPO; {
		case one == nil:
			return nil
		case most == nil || *one > *most:
			most = one
		}
	}
	return most
}

// Unknown stands for a number that is not known.
const Unknown = -1

// Seen is what the running link knows of a topic.
type Seen struct {
	Problem  string              // why it does not follow its source, or does not reach its next state
	Paused   bool                // that is its problem
	Stranded int64               // records that only the source has; 0 also if that is unknown
	Outside  promoteplan.Outside // a part of those
	Reused   []apps.Reused
	// PassesFence says that the source has lately got records in spite of its fence.
	PassesFence bool

	// StrandedKnown says that the source was compared since the stop.
	StrandedKnown bool
	// Refuses says that a migrating topic has lately refused a producer here.
	Refuses bool
	// InTransaction says that a migrating topic has an open transaction.
	InTransaction bool
	// Comparing says that Stranded will be known in a moment, because the source has just come back.
	Comparing bool

	Backlog        Backlog
	Mirror         board.Mirror
	BytesPerSecond int64 // that the source gets; 0 also if that is unknown

	// Of its failback, if one is running or has failed in this outage:
	Stage   pushplan.Stage
	KeepsUp bool
	Lost    bool  // the source has lost records since it got them back
	Lag     int64 // or Unknown
	Left    *time.Duration
}

func (s Seen) lacksRoom() bool { return strings.HasPrefix(s.Problem, string(mirror.NoRoom)) }

// counted returns Stranded, or nil if that is unknown.
func (s Seen) counted() *int64 {
	if !s.StrandedKnown {
		return nil
	}
	return &s.Stranded
}

func (s Seen) behind(most time.Duration) bool { return s.Mirror.RPO == nil || *s.Mirror.RPO > most }

// Finding is an error of the link's check that was not acknowledged.
type Finding struct {
	Code, Subject, Text string
	Advice              Advice // empty unless one command fixes it
	Coming              bool   // it is about a topic that auto-mirroring will create
}

// Registry is the schema registry beside this cluster.
type Registry struct {
	URL string
	// Synced says that schema sync is on. Closed says that it has left the registry in the mode IMPORT.
	Synced, Closed bool
	// Unfinished says what a switch has not done yet to the registries. Problem is the error of schema sync.
	Unfinished, Problem string
}

// Local is the state of a topic's partitions on this cluster.
type Local struct {
	Known           bool   // each of them has a leader that has answered
	Unwritable      string // why one could not take records
	Transactional   bool
	OpenTransaction bool
	PurgeTooLarge   bool // hawser has freed purged records, and has no room to save them
}

// Ends compares the log ends of a topic on both clusters. The lists have partitions.
type Ends struct {
	Gone       bool    // the source has deleted the topic
	Unreadable []int32 // their ends are unknown
	Hidden     []int32 // have records above the high watermark, which no consumer can read
	Shorter    []int32 // the source has lost records
	Behind     []int32 // have readable records that are not on this cluster
	Written    bool    // it has got records within promote.quiet.ms
	Why        string  // the error of an unreadable partition
}

// Fencing says whether the source can be fenced.
type Fencing struct {
	NoAuthorizer, Denied, NoController bool
	Refusal                            string
	// NoWriters has the topics that no ACL lets anybody write to, sorted.
	NoWriters []string
}

// Cut is what a failover removes to reach its state.
type Cut struct {
	Offsets  int64
	AsOfMs   int64    // of the checkpoint
	Unproven []string // why transactions may still be torn
	Torn     bool     // some stay torn, to spare healthy topics
	NoLog    bool     // the link lacks a copy of an internal topic of the source, so no transaction is removed
	// Removed has Offsets by topic and partition. GroupsInDoubt names the groups that may have passed output of partitions that are far behind.
	Removed       map[string][]int64
	GroupsInDoubt string
	SetsBack      bool // a group goes back, because its output may be missing
}

// Assessment is what a failback would do to one topic.
type Assessment struct {
	pushplan.Found
	Topic    string
	Method   pushplan.Method
	Obstacle obstacle.Obstacle
	Shown    api.PushOutcome
}

func (a Assessment) refused() bool { return a.Shown.ErrorCode != 0 }

// Access is what a failback would do to the ACLs and quotas of the source, and what it cannot do to its users.
type Access struct {
	Unreadable bool // with these credentials
	Unrecorded bool // by the failover
	ACLs       aclplan.CarriedACLs
	Quotas     []string
	// NoACLs and NoQuotas say why the changes of this cluster do not return.
	NoACLs, NoQuotas         string
	ACLsDenied, QuotasDenied bool
	LostACLs, LostQuotas     bool // by an accident on the source
	// Users must be changed on the source, which has no SCRAM credentials for those in Lacking. NoUsers says why its users are unknown.
	Users, Lacking []string
	NoUsers        string
}

// asking is the part of a decision that asks for facts.
type asking struct {
	State
	*Facts
	// action is the first one whose result is missing. What is decided after it means nothing.
	action *Action
}

// needs reports whether the decision must wait for an action.
func (a *asking) needs(action Action) bool {
	if _, done := a.Results[action.Verb]; !done && a.action == nil {
		a.action = &action
	}
	return a.action != nil
}
