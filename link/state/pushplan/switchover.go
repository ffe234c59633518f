package pushplan

// Step is how far the failover of a whole link is, or its failback. Its name is stored and shown, so it never changes.
type Step string

// The steps, in their order.
const (
	StepFencing   Step = "FENCING"   // a planned failover fences the source, and waits for its last records
	StepPromoting Step = "PROMOTING" // it promotes or reverses the topics
	StepStopping  Step = "STOPPING"  // an emergency failover stops them
	StepHere      Step = "HERE"      // this cluster is live
	StepCopying   Step = "COPYING"   // a failback copies, while this cluster stays live
	StepSwitching Step = "SWITCHING" // all topics become read-only, and the rest is copied. This can still be undone
	StepOpening   Step = "OPENING"   // the source is live, and the topics become mirror topics
	// Between two hawser clusters, the old source follows the live one, and then takes the topics back.
	StepRestoring Step = "RESTORING"
	StepReversing Step = "REVERSING"
	StepEnded     Step = "ENDED"
)

// Open reports whether there is a switchover that has not ended.
func (s Step) Open() bool { return s != "" && s != StepEnded }

// LeftSource reports whether the source is not live, so that its ACLs, quotas and topics do not count.
func (s Step) LeftSource() bool {
	return s == StepStopping || s == StepHere || s.Returns()
}

// Returns reports whether the step belongs to a failback that writes to the source.
func (s Step) Returns() bool { return s == StepCopying || s == StepSwitching || s == StepOpening }

// Fences reports whether the source must be fenced although its topics are still mirrored.
func (s Step) Fences() bool { return s == StepFencing || s == StepPromoting || s == StepStopping }

// Found is what a command has found out about a topic, for the plan of a whole link.
type Found struct {
	Assessed      bool // otherwise its failback was running already, or the rest is unknown
	Exists, Known bool // as in PushFacts
	// NeedsMethod says that it was refused, but could return with another method. Passing says that the reason usually ends by itself.
	NeedsMethod, Passing bool
	// Unmirrored is how many offsets only the source has used for records, at most. Offsets is how many get copied.
	Unmirrored, Offsets int64
	Repaired            bool // a repair has decided about each of the unmirrored records
	// Transactional is how many of the unmirrored records stay, and were written in transactions. Lost is how many of the copied offsets the source
	// had before.
	Transactional, Lost int64
	Expired             []string // groups whose members are removed on the source
	Keys, Configs       int      // that get the values of this cluster
	Purges              bool     // as in meta.PushStandby
	RepeatsPurge        bool     // the source has records that were purged on this cluster, and loses them in the switch
	Widens, Fillers     bool
	Written             bool     // this cluster has had records of its own since the failover
	Groups              []string // whose offsets are committed
	Configured          []string // groups whose configs change
	Streams             []string // streams groups that are created
}
