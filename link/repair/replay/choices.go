package replay

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/stored"
)

// The held-back records of a topic are one open choice. Only its owner ends it (rule H6).

// Choice says what the held-back records of a topic would do.
type Choice struct {
	Topic       string
	Quarantines []string // none in a dry run, before the first record is held back
	// Unread counts those of Records that some reader may lack.
	Records, Unread int64
	// These count records by group. It has not committed those of Lack, and has committed those of Twice. Unsure ones can be either.
	Lack, Twice, Unsure map[string]int64
	// TwiceUnread is the part of Twice that is in Unread. InPlace has the records that a group gets at their old offsets.
	TwiceUnread, InPlace map[string]int64
	Unseen               bool // there may be readers without a group
	// SourceReplaced says that a failback would delete the records on the source of a move. Otherwise, they stay there also if they are not delivered.
	SourceReplaced bool
	// OlderKeys counts the keys that would get an older value. It is unknown if Uncounted is set.
	OlderKeys int64
	Uncounted bool

	hasTransactions bool
}

func (c *Choice) add(n note) {
	count := func(counts *map[string]int64, groups []string) {
		if *counts == nil {
			*counts = map[string]int64{}
		}
		for _, group := range groups {
			(*counts)[group]++
		}
	}
	c.Records++
	if n.Unread() {
		c.Unread++
		count(&c.TwiceUnread, n.Have)
	}
	c.Unseen = c.Unseen || n.Unseen
	c.hasTransactions = c.hasTransactions || n.InTransaction
	count(&c.Lack, n.Lack)
	count(&c.Twice, n.Have)
	count(&c.Unsure, n.Unsure)
	count(&c.InPlace, n.InPlace)
}

// tally adds held-back records to the choice of their topic.
func (r *repairRun) tally(topic string, notes []note, how func(*Choice)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.choices[topic] == nil {
		r.choices[topic] = &Choice{Topic: topic}
	}
	for _, n := range notes {
		r.choices[topic].add(n)
	}
	how(r.choices[topic])
}

// foresee counts records that a dry run would hold back.
func (p *pieceRun) foresee(records []batch.Record, notes []note) {
	before := p.outdatedKeys.count
	for _, r := range records {
		if r.Key != nil && p.sieve.marked(r.Key) && p.outdatedKeys.count < keysMax {
			p.outdatedKeys.add(r.Key)
		}
	}
	p.repair.tally(p.job.Topic, notes, func(c *Choice) { c.OlderKeys += int64(p.outdatedKeys.count - before) })
}

// listChoices reads the records that wait. It has its own time, and then leaves the keys uncounted.
func (r *repairRun) listChoices(ctx context.Context) {
	if r.hasListed || r.out.More && !r.ValidateOnly {
		return
	}
	r.hasListed = true
	r.ledger = newLedger(r.Broker.Metadata.Image(), r.link)
	r.until = r.Broker.Now().Add(workTime)
	var steps []step
	for _, name := range r.names() {
		if r.decision(name) != undecided && r.ValidateOnly {
			delete(r.choices, name)
			continue
		}
		for _, d := range r.heldDebts(name) {
			r.tally(name, nil, func(c *Choice) { c.Quarantines = append(c.Quarantines, d.Origin) })
			for _, o := range d.parts {
				steps = append(steps, step{debt: d, owed: o})
			}
		}
	}
	leaders.AtOnce(r.Broker, len(steps), repairsAtOnce, func(i int) { r.weigh(ctx, steps[i].debt, steps[i].owed) })
	for _, name := range slices.Sorted(maps.Keys(r.choices)) {
		r.choices[name].SourceReplaced = r.wouldReplace(name)
		r.out.Choices = append(r.out.Choices, *r.choices[name])
	}
	r.tellSplit()
}

// tellSplit is for a choice that may deliver only a part of a transaction. A held-back record no longer has its producer, so that is not certain.
func (r *repairRun) tellSplit() {
	var rest []string
	for _, c := range r.out.Choices {
		if c.hasTransactions {
			rest = append(rest, c.Topic)
		}
	}
	if r.deliversTransactions.Load() && len(rest) > 0 {
		r.warn("These records were written in transactions, whose other parts may still be held back in %s. To keep the transactions whole, deliver "+
			"those too.", explain.List(rest))
	}
}

// wouldReplace reports whether a moved topic can return only as a new copy. The source keeps its own records only in a topic that is not compacted,
// and only where the target has markers.
func (r *repairRun) wouldReplace(name string) bool {
	topic := r.img.TopicByName(name)
	if topic != nil && r.img.Mirrors[topic.ID] != nil && stored.OverlapOf(r.img, r.img.Mirrors[topic.ID]) != nil || r.isReplaced(name) {
		return true
	}
	if topic == nil || !stored.Pushed(stored.MovePush(r.img, r.img.Mirrors[topic.ID])) {
		return false
	}
	m := r.img.Mirrors[topic.ID]
	for p := range topic.Partitions {
		stop := stored.StopOf(r.img, topic.ID, p)
		end := max(r.readTo[kafka.PartitionID{Topic: topic.ID, Partition: p}], stored.ReplayOf(r.img, topic.ID, p, m.SourceTopicID, stop).Done.Next)
		if end > max(stop, 0) && (end > stored.MarkersEnd(r.img, m, p) || configplan.Compacts(topic.Configs[cleanupPolicy])) {
			return true
		}
	}
	return false
}

// noteRead keeps how far the source has records, which a dry run does not store.
func (p *pieceRun) noteRead(end kafka.Offset) {
	if p.job.moved == nil || p.job.quarantine != nil {
		return
	}
	r, id := p.repair, kafka.PartitionID{Topic: p.job.topic.ID, Partition: p.partition}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.readTo[id] = max(r.readTo[id], end)
}

// weigh adds one partition of a quarantine topic to its choice. Records that it cannot read count as those of unknown readers.
func (r *repairRun) weigh(ctx context.Context, d *debt, o *owed) {
	p := &pieceRun{partitionRun: &partitionRun{run: r.run, ctx: ctx, job: d.job, span: o.span}, repair: r, debt: d, owed: o}
	tail, _ := stored.TailOf(d.aside.Tails, o.partition)
	next := stored.ReplayOf(r.img, r.img.TopicIDs[d.Topic], o.partition, d.origin, 0).Done.Next
	keys := &sieve{scanned: noEnd, restated: kafka.NoOffset, blind: true}
	err := p.openOrigin()
	if err == nil {
		defer p.close()
		err = p.origin.committed(next, tail.End).Batches(func(b batch.Batch) (bool, error) {
			records, err := recordsOf(b)
			done := countBelow(records, next)
			notes := takeNotes(records)[done:]
			for i, record := range records[done:] {
				keys.hold(record.Key, notes[i])
			}
			r.tally(d.Topic, notes, func(*Choice) {})
			next += kafka.Offset(len(notes))
			return keys.count < keysMax, cmp.Or(err, p.inTime())
		})
	}
	counted := err == nil && next >= tail.End && (keys.count == 0 || keys.scanned >= 0 && d.Err == nil && p.openLive() == nil && p.catchUp(keys) == nil)
	r.tally(d.Topic, nil, func(c *Choice) {
		unknown := int64(max(tail.End-next, 0))
		c.Records += unknown
		c.Unread += unknown
		c.Unseen = c.Unseen || unknown > 0
		c.OlderKeys += keys.countMarked()
		c.Uncounted = c.Uncounted || !counted
	})
}

// hold adds the key of a held-back record, for which the live log counts from the time of its note on.
func (s *sieve) hold(key []byte, n note) {
	if key == nil {
		return
	}
	s.add(key)
	s.scanned = min(s.scanned, n.Since)
	if n.outdated {
		s.mark(key)
	}
}

// decision is what an owner has chosen.
type decision int

const (
	undecided decision = iota
	deliverUnread
	deliverAll
	discard
)

func (cmd Repair) patterns() map[decision][]string {
	return map[decision][]string{deliverUnread: cmd.DeliverUnread, deliverAll: cmd.DeliverAll, discard: cmd.Discard}
}

// Decides reports whether the command ends choices. It repairs nothing else then, so it cannot decide about records that nobody has seen. An
// empty list counts: a program that has nothing to discard must not start a repair by that.
func (cmd Repair) Decides() bool {
	return cmd.DeliverUnread != nil || cmd.DeliverAll != nil || cmd.Discard != nil
}

func (r *repairRun) decision(topic string) decision { return r.decided[topic] }

// readDecisions resolves the names and patterns of the command. A name of a topic is never a pattern, although it can have dots.
func (r *repairRun) readDecisions() error {
	names := r.names()
	r.decided = map[string]decision{}
	for _, what := range []decision{deliverUnread, deliverAll, discard} {
		for _, text := range r.cmd.patterns()[what] {
			if slices.Contains(names, text) {
				text = regexp.QuoteMeta(text)
			}
			pattern, err := regexp.Compile("^(?:" + text + ")$")
			if err != nil {
				return Refusal(fmt.Sprintf("'%s' is neither a topic of link '%s' nor a regular expression. Nothing was changed.", text, r.link.Name))
			}
			if !slices.ContainsFunc(names, pattern.MatchString) {
				return Refusal(fmt.Sprintf("No topic of link '%s' matches '%s'. Nothing was changed.", r.link.Name, text))
			}
			for _, name := range names {
				if !pattern.MatchString(name) || len(r.heldDebts(name)) == 0 {
					continue
				}
				if other := r.decided[name]; other != undecided && other != what {
					return Refusal(fmt.Sprintf("The command has two choices for topic '%s'. Nothing was changed.", name))
				}
				r.decided[name] = what
			}
		}
	}
	return nil
}

// decide carries out the choices of the command. The quarantine topics stay for the link's hold.
func (r *repairRun) decide(ctx context.Context) error {
	var delivered, discarded []*debt
	for _, name := range slices.Sorted(maps.Keys(r.decided)) {
		for _, d := range r.heldDebts(name) {
			var records kafka.Offset
			for _, t := range d.aside.Tails {
				records += t.End
			}
			if err := r.cover(r.decided[name], d.Origin, records); err != nil {
				return err
			}
			r.out.Quarantines = append(r.out.Quarantines, d.Origin)
			d.unreadOnly = r.decided[name] == deliverUnread
			if r.decided[name] == discard {
				discarded = append(discarded, d)
			} else {
				delivered = append(delivered, d)
			}
		}
	}
	if err := r.beginChoices(ctx, slices.Concat(discarded, delivered)); err != nil {
		return err
	}
	if err := r.reportChoices(ctx, discarded); err != nil {
		return fmt.Errorf("add the choices to the report: %w", err)
	}
	for _, d := range discarded {
		r.line("Discard", "%s of %s. %s keeps them until protection.hold.ms has passed", explain.Count(int(d.aside.Held(r.img)), debtWords[heldBack]), d.Topic, d.Origin)
		r.out.Topics = append(r.out.Topics, d.Topic)
		if r.ValidateOnly {
			continue
		}
		if err := aside.Settle(ctx, r.Broker, r.link.ID, d.aside.Topic); err != nil {
			return fmt.Errorf("store the choice for topic '%s': %w", d.Topic, err)
		}
	}
	if err := r.readLimits(ctx, delivered); err != nil {
		return err
	}
	r.pay(ctx, delivered)
	if err := r.reportChoices(ctx, delivered); err != nil {
		return fmt.Errorf("add the choices to the report: %w", err)
	}
	return r.settle(ctx, delivered)
}
