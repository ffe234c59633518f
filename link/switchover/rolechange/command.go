package rolechange

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// What commands ask the other cluster before they change anything. The error texts are for users.

// CheckReversal asks the source what it would say to a reversal. It returns the transactions that the source would wait for, and then abort.
func (r *Runner) CheckReversal(ctx context.Context, m stored.Mirror) ([]protocol.OpenTransaction, error) {
	if err := r.broker.checkOnline(ctx, m.Topic); err != nil {
		return nil, err
	}
	rq := protocol.FreezeRequest{RoleChange: roleplan.RoleChangeID(m.Topic.ID, m.Rec.RoleChanges+1), Topic: m.Rec.SourceTopicID, Mirror: m.Topic.ID,
		MirrorName: m.Topic.Name, Validate: true}
	answer, err := ask(ctx, r.other, protocol.Freeze, m.Rec.SourceTopic, rq.Encode(), protocol.DecodeFreezeAnswer)
	if err != nil {
		return nil, fmt.Errorf("Topic '%s' cannot be reversed now: %s", m.Topic.Name, errcode.PeerSays(err))
	}
	if answer.Partitions != m.Topic.Partitions {
		return nil, fmt.Errorf("Topic '%s' cannot be reversed now: the source topic has %d partitions, the mirror %d.", m.Topic.Name,
			answer.Partitions, m.Topic.Partitions)
	}
	return answer.Open, nil
}

// EndReversal asks the mirror's cluster to end the reversal of a topic that was handed over, so that the topic can be failed over (rule R2).
// An error says why the topic needs a forced failover.
func (r *Runner) EndReversal(ctx context.Context, m stored.Mirror) error {
	_, remote := r.other.clusters()
	ctx, cancel := context.WithTimeout(ctx, commandAskMax)
	defer cancel()
	switch word, _, err := r.other.askReversal(ctx, m, true); word {
	case roleplan.Dead:
		return nil
	case roleplan.Silent:
		return fmt.Errorf("Topic '%s' was handed over, and it is unknown whether it is writable on cluster %s. If that cluster is gone, "+
			"force the failover with --allow-two-writers (allow_two_writers=true in REST). The error was: %w", m.Topic.Name, remote, err)
	default:
		return fmt.Errorf("Topic '%s' was handed over, and may be writable on cluster %s, which reports the reversal as %v. To accept "+
			"writes on both clusters, force the failover with --allow-two-writers (allow_two_writers=true in REST).", m.Topic.Name, remote, word)
	}
}

// PlannedRestore is what a restore would do to a topic now.
type PlannedRestore struct {
	Source   string // the other cluster's topic
	SourceID kafka.TopicID
	Cuts     []fetchplan.Cut
	Records  []int64       // that are removed, by partition. It counts offsets, without the gap of a failover
	Gained   int64         // offsets that only the other cluster has
	Groups   []GroupOffset // that are lowered
	Open     []protocol.OpenTransaction
}

// Removed returns how many records the restore removes.
func (p *PlannedRestore) Removed() (sum int64) {
	for _, n := range p.Records {
		sum += n
	}
	return sum
}

// GroupOffset is a committed offset that a restore lowers from From to To. The group reads from To again.
type GroupOffset struct {
	Group     string
	Partition int32
	From, To  kafka.Offset
}

// PlanRestore finds the other cluster's topic, and what a restore would remove here.
func (r *Runner) PlanRestore(ctx context.Context, m stored.Mirror) (*PlannedRestore, error) {
	held, source, err := r.findMirror(ctx, m)
	if err != nil {
		return nil, err
	}
	rec := *m.Rec
	rec.SourceTopic, rec.SourceTopicID = source, held.Topic
	m.Rec = &rec
	cuts, theirs, err := r.findTruncations(ctx, m, held, nil)
	if err != nil {
		return nil, err
	}
	states, noStates := leaders.AwaitStates(ctx, r.broker.Broker, leaders.Of(m))
	open, noOpen := r.broker.open(ctx, m.Topic.Name)
	committed, noCommitted := leaders.AwaitCommitted(ctx, r.broker.Broker, m.Topic.Name)
	shares, noShares := leaders.Shares(ctx, r.broker.Broker, m.Topic.Name)
	if err := cmp.Or(noStates, noOpen, noCommitted, noShares); err != nil {
		return nil, err
	}
	found := &PlannedRestore{Source: source, SourceID: held.Topic, Cuts: cuts, Open: open}
	for p, c := range cuts {
		end := max(c.Tail, states[m.Topic.ID][int32(p)].End)
		gap := stored.Unused(r.broker.Metadata.Image(), kafka.TopicPartition{Topic: m.Topic.Name, Partition: int32(p)}, c.Tail, end)
		found.Records = append(found.Records, int64(end-c.Tail)-gap)
		found.Gained += int64(max(theirs[p].End-max(c.Groups, theirs[p].Start), 0))
	}
	for name, list := range committed {
		for _, c := range list {
			if p := c.TopicPartition.Partition; int(p) < len(cuts) && c.Offset > cuts[p].Groups {
				found.Groups = append(found.Groups, GroupOffset{Group: name, Partition: p, From: c.Offset, To: cuts[p].Groups})
			}
		}
	}
	for name, list := range shares {
		for _, s := range list {
			if p := s.Partition; int(p) < len(cuts) && s.Start > cuts[p].Groups {
				found.Groups = append(found.Groups, GroupOffset{Group: name, Partition: p, From: s.Start, To: cuts[p].Groups})
			}
		}
	}
	slices.SortFunc(found.Groups, func(a, b GroupOffset) int {
		if c := strings.Compare(a.Group, b.Group); c != 0 {
			return c
		}
		return int(a.Partition - b.Partition)
	})
	return found, nil
}

// findMirror finds the topic that mirrored this one: by the name in the record, else by this topic's name with the other link's prefix.
func (r *Runner) findMirror(ctx context.Context, m stored.Mirror) (protocol.HoldAnswer, string, error) {
	rq := protocol.HoldRequest{RoleChange: roleplan.RoleChangeID(m.Topic.ID, m.Rec.RoleChanges+1), Topic: m.Topic.ID, Name: m.Topic.Name, Validate: true}
	var names []string
	if m.Rec.SourceTopic != "" && m.Rec.Link == r.id {
		names = append(names, m.Rec.SourceTopic)
	}
	prefix, err := r.link.RemotePrefix(ctx)
	if err != nil {
		return protocol.HoldAnswer{}, "", err
	}
	names = append(names, prefix+m.Topic.Name)
	var answer protocol.HoldAnswer
	for _, name := range slices.Compact(names) {
		if answer, err = ask(ctx, r.other, protocol.Hold, name, rq.Encode(), protocol.DecodeHoldAnswer); err == nil {
			return answer, name, nil
		}
	}
	return answer, "", err
}
