package roleplan

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
)

// RoleChangeID names a reversal or a restore: the id of the topic on the cluster that started it, and a number that counts the role changes of that
// topic (rule R1). All records and messages of the role change contain it.
func RoleChangeID(topic kafka.TopicID, n int64) string {
	return topic.String() + "/" + strconv.FormatInt(n, 10)
}

// ParseRoleChangeID parses an id of RoleChangeID.
func ParseRoleChangeID(id string) (kafka.TopicID, int64, error) {
	text, number, is := strings.Cut(id, "/")
	if !is {
		return kafka.TopicID{}, 0, fmt.Errorf("%q is not the id of a reversal or restore", id)
	}
	topic, err := kafka.ParseTopicID(text)
	if err != nil {
		return kafka.TopicID{}, 0, fmt.Errorf("%q is not the id of a reversal or restore: %w", id, err)
	}
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil || n < 1 {
		return kafka.TopicID{}, 0, fmt.Errorf("%q is not the id of a reversal or restore: the number is not valid", id)
	}
	return topic, n, nil
}

// Word is the state of a reversal, as the mirror's cluster reports it to the source's cluster.
type Word uint8

// The states. The zero value means no response.
const (
	Silent          Word = iota // no response, because the cluster is unreachable or rejected the request
	Live                        // in progress
	Dead                        // ended without a change of roles, and the topic there is still read-only
	Completed                   // STOPPED there because of this reversal, after the hand-over
	CompletedPaused             // the same, and the new mirror topic begins paused
	Aborted                     // STOPPED there, or stopping, for another reason
	Unheard                     // unknown there, because the topic or its record was deleted
)

var wordNames = [...]string{
	Silent: "SILENT", Live: "LIVE", Dead: "DEAD", Completed: "COMPLETED", CompletedPaused: "COMPLETED_PAUSED", Aborted: "ABORTED",
	Unheard: "UNKNOWN",
}

// String returns the text in messages.
func (w Word) String() string {
	if int(w) < len(wordNames) {
		return wordNames[w]
	}
	return fmt.Sprintf("WORD_%d", uint8(w))
}

// ParseWord parses the text in a message. An unknown text means no response.
func ParseWord(text string) Word {
	for w, name := range wordNames {
		if name == text {
			return Word(w)
		}
	}
	return Silent
}

// Final reports whether an error code of the other cluster is a definite answer. Errors of its log or network are temporary. If it does not know a
// topic, the topic is gone, although Kafka's clients would retry this error.
func Final(code kafka.ErrorCode) bool {
	switch code {
	case kafka.UnknownTopicOrPartition, kafka.UnknownTopicID:
		return true
	case kafka.UnknownServerError, kafka.ReassignmentInProgress, kafka.FencedStateEpoch:
		return false
	}
	return !code.Retriable()
}

// RoleChangeFacts has the last role change in the record of a topic.
type RoleChangeFacts struct {
	State       mirror.State
	Topic       kafka.TopicID
	RoleChanges int64  // number of role changes that the topic has started
	ID          string // of the last role change
	Over        bool   // it ended without a change of roles (KillReversal)
	Handed      bool   // the source has handed over, so STOPPING and STOPPED complete the reversal
	Paused      bool   // the new mirror topic begins paused
	Recorded    bool   // the topic has a mirror record
	// Stopped is the number of role changes that the topic had started when it last became a regular topic. It may have accepted writes since.
	Stopped int64
}

// Speak returns the state of the reversal id on the mirror's cluster (rules R1, R4). It returns Dead only after the record of the mirror topic says
// so.
func Speak(f RoleChangeFacts, id string) Word {
	topic, n, err := ParseRoleChangeID(id)
	if err != nil || !f.Recorded || topic != f.Topic || n > f.RoleChanges {
		return Unheard
	}
	current := f.ID == id && !f.Over
	dead := Dead
	if n <= f.Stopped {
		// It has been a regular topic since, perhaps because it completed this reversal, and is a mirror of another topic now.
		dead = Aborted
	}
	if plant.On("completed-called-aborted") {
		dead = Dead
	}
	switch f.State {
	case mirror.PendingSynchronize, mirror.PendingHandOver:
		if current {
			return Live
		}
		return dead // it was an earlier reversal, and another one is in progress
	case mirror.Stopping:
		if current && f.Handed {
			return Live
		}
		return Aborted
	case mirror.Stopped:
		switch {
		case current && f.Handed && f.Paused:
			return CompletedPaused
		case current && f.Handed:
			return Completed
		}
		return Aborted
	case mirror.Active, mirror.Paused, mirror.PendingStopped, mirror.Failed:
		return dead
	}
	// The topic is in another role change now, and may have accepted writes before.
	return Aborted
}

// SpeakOfCompleted returns the state of a reversal that was completed, for any later state of the topic. The old source can still become its
// mirror. kept is false if common records were truncated since. Then an operator must decide, because a source is never truncated in a reversal
// (rule R1).
func SpeakOfCompleted(paused, kept bool) Word {
	if plant.On("cut-completion-told") {
		kept = true
	}
	switch {
	case !kept:
		return Aborted
	case paused:
		return CompletedPaused
	}
	return Completed
}

// SpeakOfRestore returns the state of the last restore, for the cluster whose topic it uses.
func SpeakOfRestore(state mirror.State) Word {
	if state == mirror.PendingSetup || state == mirror.PendingRestore {
		return Live
	}
	return Dead
}

// Hear returns the event for the source topic of a reversal after a response of the mirror's cluster. ends reports whether the stop points in the
// response equal the frozen ends in each partition. is is false if there is nothing to do. problem is for the operator. Its Code is empty if there
// is none.
func Hear(state mirror.State, w Word, ends bool) (e mirror.Event, is bool, problem mirror.Problem) {
	switch w {
	case Live:
		return 0, false, mirror.Problem{}
	case Dead:
		return mirror.PeerDead, true, mirror.Problem{}
	case Completed, CompletedPaused:
		switch {
		case state != mirror.HandedOver:
			return 0, false,
				mirror.Problem{Code: string(mirror.IllegalState),
					Text: "the mirror topic reports a completed reversal, but this topic was not handed over. To write to this cluster, fail " +
						"over this topic. To mirror the other topic, restore this one"}
		case !ends:
			return 0, false,
				mirror.Problem{Code: string(mirror.IllegalState),
					Text: "the mirror topic stopped at other offsets than this topic. To write to this cluster, fail over this topic. To " +
						"mirror the other topic, restore this one"}
		case w == CompletedPaused:
			return mirror.PeerCompletedPaused, true, mirror.Problem{}
		}
		return mirror.PeerCompleted, true, mirror.Problem{}
	case Aborted:
		return 0, false,
			mirror.Problem{Code: string(mirror.IllegalState),
				Text: "the mirror topic was failed over, which ended the reversal. Truncate and restore this topic to mirror that one, " +
					"or fail over this topic to write to it as well"}
	case Unheard:
		return 0, false, mirror.Problem{Code: "REMOTE_MIRROR_NOT_FOUND_ERROR",
			Text: "the other cluster does not know the reversal, because its mirror topic was deleted or created again. Fail over this topic to write " +
				"to it"}
	}
	return 0, false, mirror.Problem{Code: string(mirror.SourceUnreachable),
		Text: "the other cluster does not report the state of the reversal. If it does not recover, fail over this topic"}
}

// SideFacts has the facts about a topic that the other cluster wants to freeze, or to use for a restore.
type SideFacts struct {
	Topic      string
	State      mirror.State // Stopped for a topic without a mirror record
	HeldFor    string       // the restore that uses the topic, "" for none
	To         string       // the cluster of that restore
	RoleChange string       // the current role change of the topic
	Ended      []string     // reversals of the other cluster that a failover here has ended
}

// Bound returns which restore uses the topic, and what to do.
func (f SideFacts) Bound() string {
	a := mirror.Activities{Topic: f.Topic}
	a.Add(mirror.Held, f.HeldFor+" of cluster "+f.To)
	return a.Refusal(mirror.Held)
}

// EndedMax is the maximum number of ended reversals that a topic remembers, one for each mirror topic.
const EndedMax = 16

// WithEnded adds the reversal id, which a failover has ended. It replaces earlier reversals of the same mirror topic.
func WithEnded(ended []string, id string) []string {
	if _, _, err := ParseRoleChangeID(id); err != nil {
		return ended
	}
	list := slices.DeleteFunc(slices.Clone(ended), func(one string) bool { return noLater(one, id) })
	list = append(list, id)
	return list[max(0, len(list)-EndedMax):]
}

// hasEnded reports whether a failover has ended the reversal id. The other cluster may not know that yet, and ask again to freeze the topic.
func (f SideFacts) hasEnded(id string) bool {
	if plant.On("failover-undone") {
		return false
	}
	return slices.ContainsFunc(f.Ended, func(last string) bool { return noLater(id, last) })
}

// MayFreeze returns an error if the topic must not be frozen for a reversal of the other cluster (rules R4, R7, T1).
func MayFreeze(f SideFacts, id string) error {
	switch {
	case f.hasEnded(id):
		return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' was failed over, which ended this reversal. Start a new one to reverse the "+
			"topic.", f.Topic)
	case f.State == mirror.Stopped:
		return nil
	case (f.State == mirror.PendingMirror || f.State == mirror.HandedOver) && f.RoleChange == id:
		return nil
	case f.State == mirror.PendingMirror || f.State == mirror.HandedOver || f.State == mirror.Reopening:
		return kafka.Errorf(kafka.ReassignmentInProgress, "Topic '%s' is still read-only because of an earlier reversal.", f.Topic)
	case f.State == mirror.PendingSetup || f.State == mirror.PendingRestore:
		return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is being restored.", f.Topic)
	}
	return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is a mirror topic itself. Reverse or promote it first.", f.Topic)
}

// MayHandOver returns an error if a reversal must not be handed over (rule R2).
func MayHandOver(f SideFacts, id string) error {
	if (f.State == mirror.PendingMirror || f.State == mirror.HandedOver) && f.RoleChange == id {
		return nil
	}
	return kafka.Errorf(kafka.InvalidRequest, "The reversal %s has ended, so topic '%s' is no longer read-only for it.", id, f.Topic)
}

// HoldFacts has the facts about a STOPPED topic that is to be held unchanged while the other cluster restores its topic from it.
type HoldFacts struct {
	SideFacts
	Recorded      bool          // it is or was a mirror topic
	SourceTopicID kafka.TopicID // id of its source topic
	SourceCluster string
	Of            string     // if not Recorded: the cluster that it mirrored over another link, "" for none
	Ancestors     []Ancestor // the topics that it was copied from, over any number of clusters and links
	ReleasedHold  string     // the last restore from which an operator released it, "" for none
}

// Ancestor identifies a topic by its id and the cluster that assigned the id.
type Ancestor struct {
	Cluster string
	Topic   kafka.TopicID
}

// Direct reports whether this topic was mirrored from the given one over the same link as the request.
func (f HoldFacts) Direct(topic kafka.TopicID, cluster string) bool {
	return f.Recorded && f.SourceCluster == cluster && f.SourceTopicID == topic
}

// Related reports whether this topic was copied from the given one, directly or over other clusters (rules T6, T10). It compares ids, which are
// never used again. Lineages and the checksums of the last batches show where the logs diverge.
func (f HoldFacts) Related(topic kafka.TopicID, cluster string) bool {
	return f.Direct(topic, cluster) || slices.Contains(f.Ancestors, Ancestor{cluster, topic})
}

// ReleasedHold reports whether an operator has released the topic from the restore id, or from a later one of the same topic. Late messages of such
// a restore are rejected.
func ReleasedHold(withdrawn, id string) bool { return noLater(id, withdrawn) }

// noLater reports whether both ids are of the same topic, and id is not after last.
func noLater(id, last string) bool {
	of, end, err := ParseRoleChangeID(last)
	if err != nil {
		return false
	}
	topic, n, err := ParseRoleChangeID(id)
	return err == nil && topic == of && n <= end
}

// CheckHold returns an error if the restore id of topic on cluster must not use this topic (rules T1, T10). A release by an operator does not end
// the restore: its topic was writable before, and an operator must decide whether it becomes writable again. An earlier restore of the same topic
// does not prevent a new one. A topic has only one role change at a time, so the earlier one has ended, and its request arrived late.
func CheckHold(f HoldFacts, id string, topic kafka.TopicID, cluster string) error {
	if plant.On("released-hold-given") {
		f.ReleasedHold = ""
	}
	if plant.On("hold-for-anybody") {
		f.SourceTopicID, f.SourceCluster = topic, cluster
	}
	switch {
	case ReleasedHold(f.ReleasedHold, id):
		return kafka.Errorf(kafka.FencedStateEpoch, "An operator released topic '%s' from this restore, so the restore cannot continue. Fail over "+
			"the topic that is being restored. No records were removed from it, and you can restore it again.", f.Topic)
	case f.Related(topic, cluster):
		return f.checkHoldNow(id)
	case !f.Recorded && f.Of != "":
		return kafka.Errorf(kafka.UnknownTopicOrPartition, "Topic '%s' mirrored a topic of cluster %s over another cluster link, "+
			"and no record shows that it is a copy of this topic of cluster %s. %s", f.Topic, f.Of, cluster, instead)
	case !f.Recorded:
		return kafka.Errorf(kafka.UnknownTopicOrPartition, "Topic '%s' was never a mirror topic, so no topic can be restored from it.", f.Topic)
	}
	return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' was a mirror of an earlier topic with this name, which was deleted and created again. "+
		"%s", f.Topic, instead)
}

// instead is the solution if no topic can be restored from this one.
const instead = "To mirror this topic instead, save the records that only the other topic has. Then delete the other topic, and create it as a mirror of this one."

// checkHoldNow returns an error if the topic has the right history, but cannot be used for a restore now.
func (f HoldFacts) checkHoldNow(id string) error {
	switch {
	case f.State != mirror.Stopped:
		return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is %s, not STOPPED. Promote it or fail it over first, then restore.",
			f.Topic, mirror.Status(f.State, mirror.LinkActive, mirror.SourceReachable))
	case f.HeldFor != "" && f.HeldFor != id && !noLater(f.HeldFor, id):
		return kafka.Errorf(kafka.InvalidRequest, "%s", f.Bound())
	}
	return nil
}

// Drained reports whether a mirror has all records of the frozen source: its synced ends equal the frozen ones in each partition (rule R7). text
// says what is missing. beyond is set if the mirror has more than the source, which ends the reversal.
func Drained(ends, synced []kafka.Offset) (done, beyond bool, text string) {
	if len(ends) != len(synced) {
		return false, len(synced) > len(ends), fmt.Sprintf("the source has %d partitions, the mirror %d", len(ends), len(synced))
	}
	var missing int64
	for p, end := range ends {
		if synced[p] > end {
			return false, true, fmt.Sprintf("partition %d ends at offset %d on this cluster, but at %d on the source", p, synced[p], end)
		}
		missing += int64(end - synced[p])
	}
	if plant.On("drained-early") {
		missing = 0
	}
	if missing > 0 {
		return false, false, fmt.Sprintf("%d offsets are not mirrored yet", missing)
	}
	return true, false, ""
}

// OtherTail reports whether a mirror with the same end offset as the frozen source has different batches below it. This can happen if the source
// was restored and the mirror has not been compared since. Batches that may have been compacted on either side do not count.
func OtherTail(mirror, source fetchplan.LogFacts, end kafka.Offset) bool {
	if plant.On("tail-not-compared") || plant.On("drained-early") {
		return false
	}
	clean := max(mirror.CleanedTo, source.CleanedTo)
	mirror.Fingerprints, source.Fingerprints = fetchplan.FingerprintsFrom(mirror.Fingerprints, clean), fetchplan.FingerprintsFrom(source.Fingerprints, clean)
	if len(mirror.Fingerprints) == 0 || len(source.Fingerprints) == 0 {
		return false
	}
	_, _, same := fetchplan.FingerprintsAgree(mirror, source, end)
	return !same
}
