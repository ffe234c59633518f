// Package window keeps the recovery window of a link: checkpoints of its mirror topics and their group offsets, and the limits below which
// their leaders may delete and compact. Package link runs a Keeper for each link, and package rewind reads the checkpoints.
package window

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/share/ranges"
)

// Checkpoint is the state of mirror topics at one time. It has nothing that the source got later.
type Checkpoint struct {
	AtMs   int64                   `json:"-"` // Unix ms; 0 if there is no checkpoint
	Topics map[kafka.TopicID]Topic `json:"topics"`
}

// Topic is a mirror topic in a checkpoint.
type Topic struct {
	Parts  []Part   `json:"parts"`
	Groups []Commit `json:"groups,omitempty"` // by group and partition
	Shares []Share  `json:"shares,omitempty"` // the same
	// CaughtUpMs is when the topic last had all records of its source, in Unix ms: Never if that is unknown, and 0 if it was within lately. So
	// an idle topic does not change.
	CaughtUpMs int64 `json:"caught_up_ms,omitempty"`
}

const (
	// Never is the time of what has not happened.
	Never  = -1
	lately = 2 * time.Second
)

// Part is a mirror partition in a checkpoint.
type Part struct {
	Start  kafka.Offset `json:"s,omitempty"` // the source's log start
	Stable kafka.Offset `json:"l,omitempty"` // last stable offset
	End    kafka.Offset `json:"e,omitempty"` // high watermark
	// These three are those of the partition's entry. While they stay, so do the records below End.
	Truncations int64         `json:"t,omitempty"`
	Home        kafka.TopicID `json:"h,omitzero"`
	RefilledMs  int64         `json:"r,omitempty"`
}

// Commit is a committed offset on a topic.
type Commit struct {
	Group     string       `json:"g"`
	Partition int32        `json:"p,omitempty"`
	Offset    kafka.Offset `json:"o"`
	Metadata  string       `json:"m,omitempty"`
}

// Share is the state of a share group on a partition of a topic.
type Share struct {
	Group     string          `json:"g"`
	Partition int32           `json:"p,omitempty"`
	State     ranges.Snapshot `json:"s"`
}

// CompareShares orders by group and partition.
func CompareShares(a, b Share) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Partition, b.Partition))
}

// AddShares adds the states on a topic to those of each group.
func AddShares(byGroup map[string][]offsetplan.Share, topic string, list []Share) {
	for _, s := range list {
		byGroup[s.Group] = append(byGroup[s.Group], offsetplan.Share{TopicPartition: kafka.TopicPartition{Topic: topic, Partition: s.Partition}, Snapshot: s.State})
	}
}

// SortCommits sorts by group and partition.
func SortCommits(list []Commit) { slices.SortFunc(list, CompareCommits) }

// CompareCommits orders by group and partition.
func CompareCommits(a, b Commit) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Partition, b.Partition))
}

// CaughtUpMs returns a time up to which a topic has all records of its source, in Unix ms, or Never.
func (c Checkpoint) CaughtUpMs(topic kafka.TopicID) int64 {
	t, is := c.Topics[topic]
	if !is {
		return Never
	}
	return cmp.Or(t.CaughtUpMs, c.AtMs-lately.Milliseconds())
}

func (t Topic) equal(other Topic) bool {
	return t.CaughtUpMs == other.CaughtUpMs && slices.Equal(t.Parts, other.Parts) && slices.Equal(t.Groups, other.Groups) &&
		slices.EqualFunc(t.Shares, other.Shares, func(a, b Share) bool { return CompareShares(a, b) == 0 && a.State.Equal(b.State) })
}

// Live is what the leader of a mirror partition knows now.
type Live struct {
	Part
	LogStart, CleanedTo kafka.Offset
	// FreedTo, Compared and IsFull describe a buffer, as in partition.Offsets.
	FreedTo, Compared kafka.Offset `json:",omitempty"`
	IsFull            bool         `json:",omitempty"`
	CaughtUpMs        int64        // or Never
	KeptBytes         int64        `json:",omitempty"`
	Unusable          string       `json:",omitempty"` // why the other fields mean nothing
}

// Now is a checkpoint that is not stored, with more about each partition.
type Now struct {
	Checkpoint
	Live    leaders.Parts[Live]
	Members []string // groups with offsets on the topics, and members on this cluster
}

var liveQuery = leaders.Query[*Keeper, leaders.None, Live]{Name: "window.live",
	Here: func(_ context.Context, k *Keeper, led []leaders.Led, _ leaders.None) ([]Live, error) {
		img := k.Broker.Metadata.Image()
		return leaders.Each(led, func(l leaders.Led) Live { return k.live(img, l) }), nil
	}}

func (k *Keeper) live(img *meta.Image, l leaders.Led) Live {
	p, err := l.Log()
	if err != nil {
		return Live{Unusable: "is offline: " + err.Error()}
	}
	one, topic := Live{CaughtUpMs: Never}, img.Topics[l.ID.Topic]
	if topic != nil { // before the offsets, so that these include all that it promises
		if at := k.CaughtUp(topic, l.ID.Partition); !at.IsZero() {
			one.CaughtUpMs = at.UnixMilli()
		}
	}
	entry, at := p.Entry(), p.Offsets()
	if at.Role != meta.RoleMirror || at.Generation != entry.Generation {
		return Live{Unusable: "is being created, truncated or stopped"}
	}
	one.Part = Part{Start: p.SourceStart(), Stable: at.LastStable, End: at.HighWatermark, Truncations: entry.Truncations, Home: entry.Home,
		RefilledMs: entry.RefilledMs}
	if rec := img.Mirrors[l.ID.Topic]; rec != nil && rec.Spared != nil { // after a restart, the partition does not know it yet
		one.Start = max(one.Start, meta.MarkedOffset(rec.Spared.Starts, l.ID.Partition, entry.Truncations))
	}
	one.LogStart, one.CleanedTo, one.KeptBytes = at.LogStart, p.CleanedTo(), p.KeptBytes()
	one.FreedTo, one.Compared, one.IsFull = at.FreedTo, at.Buffer.Compared, at.Buffer.IsFull
	return one
}

// positions returns the groups and shares of each topic, and Now.Members.
func (k *Keeper) positions(ctx context.Context, mirrors []stored.Mirror) (topics map[kafka.TopicID]Topic, members []string, _ error) {
	positions, err := leaders.Positions(ctx, k.Broker, mirrors)
	if err != nil {
		return nil, nil, fmt.Errorf("read the offsets of groups: %w", err)
	}
	states, err := leaders.SharesOn(ctx, k.Broker, mirrors)
	if err != nil {
		return nil, nil, fmt.Errorf("read the state of share groups: %w", err)
	}
	shares := map[string][]Share{}
	for name, list := range states {
		for _, s := range list {
			shares[s.Topic] = append(shares[s.Topic], Share{name, s.Partition, s.Snapshot})
		}
	}
	commits := map[string][]Commit{}
	for _, p := range positions {
		topic := p.TopicPartition.Topic
		commits[topic] = append(commits[topic], Commit{p.Group, p.TopicPartition.Partition, p.Offset, p.Metadata})
		if p.Members {
			members = append(members, p.Group)
		}
	}
	topics = make(map[kafka.TopicID]Topic, len(mirrors))
	for _, m := range mirrors {
		t := Topic{Groups: commits[m.Topic.Name], Shares: shares[m.Topic.Name]}
		slices.SortFunc(t.Shares, CompareShares)
		SortCommits(t.Groups)
		topics[m.Topic.ID] = t
	}
	return topics, slices.Compact(slices.Sorted(slices.Values(members))), nil
}

// Look reads the present state of mirror topics. The checkpoint lacks those with a partition that is unusable or has no leader.
func (k *Keeper) Look(ctx context.Context, mirrors []stored.Mirror) (Now, error) {
	// Groups come first: an offset must not be ahead of what its consumer has written to other topics.
	topics, members, err := k.positions(ctx, mirrors)
	if err != nil {
		return Now{}, err
	}
	return k.addLogs(ctx, mirrors, topics, Now{Members: members})
}

// LookAtLogs is Look without the groups.
func (k *Keeper) LookAtLogs(ctx context.Context, mirrors []stored.Mirror) (Now, error) {
	return k.addLogs(ctx, mirrors, nil, Now{})
}

func (k *Keeper) addLogs(ctx context.Context, mirrors []stored.Mirror, topics map[kafka.TopicID]Topic, now Now) (Now, error) {
	now.Live, _ = liveQuery.Await(ctx, k, leaders.Of(mirrors...), leaders.None{}) // each topic is checked below
	now.Checkpoint = Checkpoint{AtMs: k.Broker.Now().UnixMilli(), Topics: make(map[kafka.TopicID]Topic, len(mirrors))}
	for _, m := range mirrors {
		if !now.Live.Every(m.Topic, func(l Live) bool { return l.Unusable == "" }) {
			continue
		}
		t := topics[m.Topic.ID]
		t.CaughtUpMs = now.AtMs
		for p := range m.Topic.Partitions {
			one := now.Live[m.Topic.ID][p]
			t.Parts, t.CaughtUpMs = append(t.Parts, one.Part), min(t.CaughtUpMs, one.CaughtUpMs)
		}
		if now.AtMs-t.CaughtUpMs <= lately.Milliseconds() {
			t.CaughtUpMs = 0
		}
		now.Topics[m.Topic.ID] = t
	}
	return now, ctx.Err()
}

// Methods lists the calls of this package.
func Methods() []leaders.Method[*Keeper] {
	return []leaders.Method[*Keeper]{liveQuery, arrivedQuery, appendQuery, atQuery, planQuery, trimQuery}
}
