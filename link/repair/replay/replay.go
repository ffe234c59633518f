package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// 'hawser mirror replay' is the repair of the records of some topics. Nobody confirms a plan for it, so it restores no deleted topic, no purged
// record and no ACL. Its dry run also lists the records.

// listedBytes limits the keys, values and headers that a dry run lists.
const listedBytes = 16 << 20

// Command replays topics, or lists their records.
type Command struct {
	Link   string   // with no Topics, all topics of this link
	Topics []string // topics of a link, or quarantine topics
	// OverwriteKeys also writes the records of compacted topics whose keys have newer records.
	OverwriteKeys bool
	Configs       map[string]string // credentials that may write to a live source
	ValidateOnly  bool
	Limit         int // how many records a dry run lists
	// Permit returns an error if the caller may not read one topic, and write to another. nil allows all.
	Permit func(read, write string) error
}

// Outcome is what a command has done with one topic, or would do.
type Outcome struct {
	Topic string
	// Origin is the quarantine topic that has the records. It is empty for the source. OnSource says that the live topic is there.
	Origin   string
	OnSource bool
	OnTarget bool   `json:",omitempty"` // it is on the target of the link
	Parts    []Part // only those that lack records
	Held     int64  // records that wait for their owner's choice
	// More says that the time of the command has ended first. The next one continues.
	More     bool
	Err      error
	Warnings []string
}

// Part is the records that one partition lacks. Offsets are those of the origin, and To is exclusive. Records counts only the written ones.
type Part struct {
	Partition int32
	From, To  kafka.Offset
	Records   int64
	Listed    []batch.Record
}

// Records adds up the partitions.
func (o Outcome) Records() (n int64) {
	for _, p := range o.Parts {
		n += p.Records
	}
	return n
}

// replayRun is one command, which has a repair for each link. The mutex of the running repair guards it.
type replayRun struct {
	Command
	listed, listedSize int // records of a dry run, and their bytes
	outcomes           []Outcome
}

// Run returns an outcome for each topic that was named, or that has something to tell. mayWrite can refuse the topics of a link.
func (r *Replayer) Run(ctx context.Context, cmd Command, mayWrite func(*meta.Link) error) ([]Outcome, error) {
	if !r.repairing.TryLock() {
		return nil, errRepairing
	}
	defer r.repairing.Unlock()
	ctx, cancel := context.WithTimeout(ctx, repairMax)
	defer cancel()
	replay := &replayRun{Command: cmd}
	img := r.Broker.Metadata.Image()
	byLink := replay.namesByLink(img)
	for _, name := range slices.Sorted(maps.Keys(byLink)) {
		// A quarantine topic can outlive its link.
		link := cmp.Or(img.LinkByName(name), &meta.Link{})
		one := r.newRepair(link, Repair{Configs: cmd.Configs, ValidateOnly: cmd.ValidateOnly})
		one.replay = replay
		err := one.check(ctx)
		if err == nil && name != "" {
			err = mayWrite(link)
		}
		if err == nil {
			err = one.replayAll(ctx, byLink[name])
		}
		if err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(replay.outcomes, func(a, b Outcome) int { return cmp.Compare(a.Topic, b.Topic) })
	return replay.outcomes, nil
}

// namesByLink returns the topics that the command may replay, and gives each other one an outcome with the reason.
func (r *replayRun) namesByLink(img *meta.Image) map[string][]string {
	names := r.Topics
	if len(names) == 0 {
		for _, m := range stored.Mirrors(img, img.LinkIDs[r.Link]) {
			if hasOldSide(img, m.Rec) {
				names = append(names, m.Topic.Name)
			}
		}
	}
	byLink := map[string][]string{}
	for _, name := range distinct(names) {
		j := &job{Outcome: Outcome{Topic: name}}
		j.Err = j.find(img, r.Command)
		if j.Err != nil {
			r.outcomes = append(r.outcomes, j.Outcome)
			continue
		}
		byLink[j.link] = append(byLink[j.link], name)
	}
	return byLink
}

// hasOldSide reports whether a topic has failed over, or has records in a quarantine topic.
func hasOldSide(img *meta.Image, m *meta.Mirror) bool {
	isSaved := func(a stored.Aside) bool { return len(a.Tails) > 0 && img.TopicIDs[a.Name] == m.Topic }
	return m.LastStop != nil || slices.ContainsFunc(stored.SetAside(img, m.Link), isSaved)
}

// find looks up the topic that a command names, and checks that it can take records.
func (j *job) find(img *meta.Image, cmd Command) error {
	name := j.Topic
	if meta.IsQuarantine(name) {
		j.Origin = name
		j.Topic, _ = img.OriginalOf(name)
	}
	if cmd.Permit != nil {
		if err := cmd.Permit(name, j.Topic); err != nil {
			return err
		}
	}
	for _, needed := range []string{name, j.Topic} {
		if img.TopicByName(needed) == nil {
			return fmt.Errorf("topic '%s' does not exist", needed)
		}
	}
	j.topic = img.TopicByName(j.Topic)
	j.mirror = img.Mirrors[j.topic.ID]
	if j.mirror != nil && img.Links[j.mirror.Link] != nil {
		j.link = img.Links[j.mirror.Link].Name
		j.OnSource = stored.NewMirror(j.mirror, nil).State.Live()
	}
	switch {
	case cmd.Link != "" && j.link != cmd.Link:
		return fmt.Errorf("the topic does not belong to link '%s'", cmd.Link)
	case j.link == "" && j.Origin == "":
		return errors.New("it is neither a quarantine topic nor a topic of a link")
	case j.link == "":
		return nil
	case j.Origin == "" && !hasOldSide(img, j.mirror):
		return errors.New("the topic has not failed over, and has lost no records. To replay a quarantine topic, name that")
	}
	return j.checkState(img)
}

// replayAll first delivers the held-back records that the command chooses, because those are the oldest.
func (r *repairRun) replayAll(ctx context.Context, names []string) error {
	var owed, removed []*debt
	for _, name := range r.repairedTopics(names) {
		owed = append(owed, r.recordDebts(name)...)
	}
	for _, name := range names {
		if !meta.IsQuarantine(name) {
			owed = append(owed, r.laterDebts(name)...)
		} else if !r.choosesHeld(name) && !r.isOwed(name) {
			removed = append(removed, r.removedDebt(name))
		}
	}
	if err := cmp.Or(r.decide(ctx), r.readLimits(ctx, removed)); err != nil {
		return err
	}
	r.pay(ctx, removed)
	if err := r.payRecords(ctx, owed); err != nil {
		return err
	}
	if r.deliversTransactions.Load() {
		r.listChoices(ctx)
	}
	r.addOutcomes(names)
	return nil
}

// repairedTopics returns the topics whose debts the names mean.
func (l ledger) repairedTopics(names []string) (topics []string) {
	for _, name := range names {
		if !meta.IsQuarantine(name) {
			topics = append(topics, name)
		} else if topic, _ := l.img.OriginalOf(name); l.isOwed(name) {
			topics = append(topics, topic)
		}
	}
	return distinct(topics)
}

func (r *repairRun) overwritesKeys(topic *meta.Topic) bool {
	return r.replay != nil && r.replay.OverwriteKeys && configplan.Compacts(topic.Configs[cleanupPolicy])
}

// choosesHeld reports whether a quarantine topic has held-back records. Whoever names it has chosen to deliver them.
func (r *repairRun) choosesHeld(quarantine string) bool {
	topic, _ := r.img.OriginalOf(quarantine)
	isHeld := slices.ContainsFunc(r.heldDebts(topic), func(d *debt) bool { return d.Origin == quarantine })
	if isHeld {
		r.decided[topic] = deliverAll
	}
	return isHeld
}

// isOwed reports whether the repair of its topic takes the records of a quarantine topic.
func (l ledger) isOwed(quarantine string) bool {
	topic, _ := l.img.OriginalOf(quarantine)
	return slices.ContainsFunc(l.recordDebts(topic), func(d *debt) bool { return d.Origin == quarantine })
}

// recordDebts returns the unmirrored and the lost records of a topic that exists.
func (l ledger) recordDebts(name string) []*debt {
	return slices.DeleteFunc(l.debtsOf(name, kafka.TopicID{}), func(d *debt) bool {
		isLostEnd := d.kind == lostEnd && d.into == nil && !d.obsolete
		return d.kind != unmirrored && !isLostEnd
	})
}

// payRecords is the part of a repair that writes records.
func (r *repairRun) payRecords(ctx context.Context, all []*debt) error {
	if err := r.findSinks(ctx, all); err != nil {
		return err
	}
	debts := r.askStopped(ctx, slices.Clone(all))
	for _, d := range all {
		if r.down != nil && !slices.Contains(debts, d) {
			d.Err = r.down
			r.report(d)
		}
	}
	if err := r.learn(ctx, debts); err != nil {
		return err
	}
	if err := cmp.Or(r.findLostSchemas(ctx, debts), r.readLimits(ctx, debts)); err != nil {
		return err
	}
	r.pay(ctx, debts)
	return r.settle(ctx, debts)
}

// noteLacking adds the written and the held-back records to the outcome of their debt. A dry run lists them while there is room.
func (p *pieceRun) noteLacking(decided []judged) {
	r := p.repair.replay
	if r == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, record := range decided {
		action := record.harm.Action()
		if action == delivery.Skip {
			continue
		}
		part := p.debt.partOf(p.partition, record.Offset)
		part.To = record.Offset + 1
		if action == delivery.Write {
			part.Records++
		} else {
			p.debt.Held++
		}
		if r.ValidateOnly && r.listed < r.Limit && r.listedSize <= listedBytes {
			r.listed++
			r.listedSize += sizeOf(record.Record)
			part.Listed = append(part.Listed, record.Record)
		}
	}
}

func (o *Outcome) partOf(partition int32, from kafka.Offset) *Part {
	i, exists := slices.BinarySearchFunc(o.Parts, partition, func(p Part, n int32) int { return cmp.Compare(p.Partition, n) })
	if !exists {
		o.Parts = slices.Insert(o.Parts, i, Part{Partition: partition, From: from})
	}
	return &o.Parts[i]
}

// addOutcomes also gives a named topic one if it lacks nothing.
func (r *repairRun) addOutcomes(names []string) {
	told := map[string]bool{}
	for _, d := range r.reported {
		o := d.Outcome
		o.Warnings = slices.Concat(o.Warnings, r.unwritten(d))
		if len(o.Parts)+len(o.Warnings) == 0 && o.Err == nil && !o.More {
			continue
		}
		o.Warnings = distinct(append(o.Warnings, r.generalWarnings()...))
		told[o.Topic], told[o.Origin] = true, true
		r.replay.outcomes = append(r.replay.outcomes, o)
	}
	for _, name := range names {
		j := &job{Outcome: Outcome{Topic: name}}
		if j.find(r.img, Command{}) != nil || told[name] {
			continue
		}
		if !meta.IsQuarantine(name) && len(r.heldDebts(name)) > 0 {
			j.warn("An earlier command has held records back. %s", r.howToChoose())
		}
		if len(r.replay.Topics)+len(j.Warnings) > 0 {
			r.replay.outcomes = append(r.replay.outcomes, j.Outcome)
		}
	}
}

func (r *repairRun) howToChoose() string {
	return fmt.Sprintf("To choose what happens to them, run 'hawser link repair %s'.", r.link.Name)
}

// unwritten says why records of a debt are held back or skipped.
func (r *repairRun) unwritten(d *debt) (texts []string) {
	for reason, n := range d.counts {
		why, records := delivery.Reason(reason), explain.Count(int(n), "record")
		switch {
		case n == 0 || why == delivery.Lacking:
		case why.Action() == delivery.Skip:
			texts = append(texts, fmt.Sprintf("The replay skips %s, because %s.", records, reasonWords[why]))
		default:
			texts = append(texts, fmt.Sprintf("The replay holds back %s, because %s. %s", records, reasonWords[why], r.howToChoose()))
		}
	}
	return texts
}

// generalWarnings returns those that do not begin with the name of a topic.
func (r *repairRun) generalWarnings() []string {
	return slices.DeleteFunc(slices.Clone(r.out.Warnings), func(text string) bool {
		topic, _, _ := strings.Cut(text, ": ")
		return r.img.TopicByName(topic) != nil
	})
}
