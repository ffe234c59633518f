package mirror

import (
	"strings"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
)

// Command is what an operator, or the other cluster, asks of a topic.
type Command uint8

// The commands.
const (
	Pause Command = iota // or resume
	Promote
	Failover
	Rewind // a failover that chooses its state
	Reverse
	Freeze // the other cluster reverses its mirror of this topic
	Restore
	Hold // the other cluster restores its topic from this one
	Failback
	Fence // or unfence. The topic must also have left its source, or be about to
	Push
	Grow // add partitions
	Delete
	numCommands
)

// Activity is something that a topic is, or takes part in. A topic can have several. The first one that refuses a command explains the refusal.
type Activity uint8

// The activities.
const (
	Internal    Activity = iota
	Staging              // a failback is filling this quarantine topic, or reading it
	Quarantine           // it keeps records that a procedure has removed
	Returning            // read-only for its failback
	FailingBack          // in a failback, and still writable
	Unfinished           // partitions are still frozen for a reversal or restore that has ended
	Unreleased           // its restore has ended, and the other cluster still holds its topic for that
	Held                 // the other cluster restores its topic from this one
	Unopened             // STOPPED, but partitions were offline then. A role change would remove the error that gets them opened
	Rewinding            // a failover is removing records
	Changing             // being stopped, reversed or restored
	Mirroring            // also if it is paused, has failed, or waits for its promotion
	Moved                // it has stopped for the target of its link
	Pushed
	SourceFenced
	Rehearsed
	numActivities
)

// permit is a cell of the table of activities. Zero means that the cell is missing.
type permit uint8

const (
	yes permit = iota + 1
	wrn        // allowed with a warning
	not
)

// permits says what each activity allows. A command that is an Event must pass the table of states too.
var permits = [numActivities][numCommands]permit{
	// Pause, Promote, Failover, Rewind, Reverse, Freeze, Restore, Hold, Failback, Fence, Push, Grow, Delete
	Internal:     {yes, yes, yes, yes, not, not, not, not, not, not, not, yes, yes},
	Staging:      {not, not, not, not, not, not, not, not, not, not, not, not, not},
	Quarantine:   {not, not, not, not, not, not, not, not, not, not, not, not, yes},
	Returning:    {not, not, wrn, not, not, not, not, not, yes, not, yes, not, not},
	FailingBack:  {not, not, wrn, not, not, not, not, not, yes, not, yes, yes, not},
	Unfinished:   {yes, yes, yes, yes, not, yes, not, yes, not, yes, yes, yes, yes},
	Unreleased:   {yes, yes, yes, yes, not, yes, yes, yes, yes, yes, yes, yes, yes},
	Held:         {not, not, yes, not, not, not, not, yes, not, yes, yes, yes, not},
	Unopened:     {yes, yes, yes, yes, not, not, not, yes, not, yes, yes, yes, yes},
	Rewinding:    {not, yes, yes, yes, not, not, not, not, not, yes, not, not, yes},
	Changing:     {yes, yes, yes, not, yes, yes, yes, not, not, yes, yes, not, yes},
	Mirroring:    {yes, yes, yes, yes, yes, not, not, not, not, yes, yes, not, yes},
	Moved:        {yes, yes, yes, not, not, not, not, not, not, yes, yes, not, yes},
	Pushed:       {yes, yes, yes, wrn, yes, yes, wrn, yes, yes, yes, yes, yes, not},
	SourceFenced: {yes, yes, yes, yes, yes, yes, wrn, yes, yes, yes, yes, yes, yes},
	Rehearsed:    {yes, wrn, wrn, wrn, wrn, yes, yes, yes, yes, yes, yes, yes, yes},
}

// explanation has the texts of an activity. TOPIC stands for the name of the topic, and DETAIL for what Activities.Add was given.
type explanation struct {
	is, remedy, warning string
	passes              bool // it ends by itself, so the other cluster repeats its request
}

const (
	awaitFailback = "Wait until it is complete, or cancel it with 'hawser mirror failback TOPIC --cancel'."
	endsFailback  = "The failover ends the topic's failback. If that has made the source writable already, stop the producers there."
)

var explanations = [numActivities]explanation{
	Internal:    {is: "is internal", remedy: "Leave it out."},
	Staging:     {is: "has records that a failback is using", remedy: "Wait until the failback is complete."},
	Quarantine:  {is: "is a quarantine topic", remedy: "You can only read it or delete it."},
	Returning:   {is: "is in a failback, and read-only", remedy: awaitFailback, warning: endsFailback},
	FailingBack: {is: "is in a failback", remedy: awaitFailback, warning: endsFailback},
	Unfinished:  {is: "has an earlier reversal or restore in progress", remedy: "Try again in a moment.", passes: true},
	Unreleased: {is: "has ended a restore, which the other cluster does not know yet", remedy: "Try again when that cluster is reachable.",
		passes: true},
	Held: {is: "is in use by the restore DETAIL", remedy: "Wait until the restore is complete. If that cluster is gone for good, force a " +
		"failover of the topic with --release-from-restore (release_from_restore=true in REST)."},
	Unopened:  {is: "has partitions that were offline when it was stopped", remedy: "Try again when they accept records.", passes: true},
	Rewinding: {is: "is in a failover that removes records", remedy: "Wait until it is STOPPED."},
	Changing:  {is: "is being stopped, reversed or restored", remedy: "Leave it out, or wait until that has ended."},
	Mirroring: {is: "is a mirror topic that is not STOPPED", remedy: "Promote it or fail it over first."},
	Moved:     {is: "has stopped for the target of its link, and is read-only on this cluster", remedy: "Use the topic on the target."},
	Pushed: {is: "is being pushed over cluster link DETAIL", remedy: "Complete or delete the push first.",
		warning: "If the command removes records that were pushed, the push fails for good, and its target keeps them."},
	SourceFenced: {is: "has a fence on its source", warning: "The fence is lifted when the topic mirrors its source again."},
	Rehearsed:    {is: "belongs to a link with a rehearsal", warning: "A writable topic does not keep the records that the clone reads."},
}

// Activities is all that one topic takes part in.
type Activities struct {
	Topic   string
	has     [numActivities]bool
	details [numActivities]string
}

// Add notes an activity. detail names the restore or the link, if the text of the activity needs that.
func (a *Activities) Add(activity Activity, detail string) {
	a.has[activity], a.details[activity] = true, detail
}

// Refusal returns the text with which an activity refuses commands.
func (a Activities) Refusal(activity Activity) string {
	return a.explain(activity, explanations[activity].remedy)
}

func (a Activities) explain(activity Activity, then string) string {
	return strings.NewReplacer("TOPIC", a.Topic, "DETAIL", a.details[activity]).Replace("Topic 'TOPIC' " + explanations[activity].is + ". " + then)
}

// Allow returns an error with a Kafka error code if an activity refuses the command. Call it again in the transaction that stores the command.
func (a Activities) Allow(c Command) error {
	if plant.On("change-forgotten") {
		a.has[Unfinished], a.has[Unreleased] = false, false
	}
	for activity := range numActivities {
		if !a.has[activity] || permits[activity][c] != not {
			continue
		}
		code := kafka.InvalidRequest
		if explanations[activity].passes {
			code = kafka.ReassignmentInProgress
		}
		return kafka.Errorf(code, "%s", a.Refusal(activity))
	}
	return nil
}

// Warnings says what a command does to the activities that allow it.
func (a Activities) Warnings(c Command) (list []string) {
	for activity := range numActivities {
		if a.has[activity] && permits[activity][c] == wrn {
			list = append(list, a.explain(activity, explanations[activity].warning))
		}
	}
	return list
}

// Command returns the command of an event that an operator causes.
func (e Event) Command() Command {
	switch e {
	case PromoteAsked:
		return Promote
	case FailoverAsked, FailoverForced:
		return Failover
	case ReverseAsked:
		return Reverse
	case RestoreAsked:
		return Restore
	default:
		return Pause
	}
}
