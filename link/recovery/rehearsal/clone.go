// Package rehearsal is the part of a rehearsal that runs on the cluster with the mirror topics. It describes a clone, keeps the topics from
// deleting what the clone shows, and reads their records for it. Package link calls it on any broker. It changes no mirror topic.
package rehearsal

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Format is the version of Clone, Read and Records. Both sides must have the same.
const Format = 1

// Request selects the topics of a clone, their state, and the listener whose logins it requires.
type Request struct {
	Pattern  string
	State    rewind.Request
	Listener string
}

// Clone is the cluster that a failover would leave.
type Clone struct {
	Format int
	Topics []Topic
	ACLs   []*meta.ACL
	Users  []User
	Quotas []*meta.Quota
	Groups map[string]map[string]string // dynamic configs, by their key in meta.Image.Configs
	Broker Broker
}

// Broker has the configs that decide how clients are treated.
type Broker struct {
	Listener, Protocol string
	Settings           map[string]string
	Secrets            []string // names of the configs that are left out, because they are sensitive
}

// User is meta.Scram in clear text.
type User struct {
	Name, Mechanism            string
	Iterations                 int32
	Salt, StoredKey, ServerKey []byte
	Plain                      bool `json:",omitempty"`
}

// Topic is a topic of a clone.
type Topic struct {
	ID, Shown         kafka.TopicID // of the mirror topic, and the ID that its clients see
	Name              string
	ReplicationFactor int16
	Configs           map[string]string
	Gap               int64
	Parts             []Part
	Groups            []window.Commit
	Shares            []window.Share `json:",omitempty"`
}

// Part is a partition of a clone. The records from Start to Base stay in the mirror. Those from there to Fork belong to open transactions, so
// the clone copies them, and ends the transactions as a failover does.
type Part struct {
	Start, Base kafka.Offset
	History
	Epoch   kafka.LeaderEpoch
	Epochs  []kafka.EpochStart `json:",omitempty"` // below Base
	Commits []kafka.ProducerID `json:",omitempty"`
}

// History identifies the records of a mirror partition below Fork.
type History struct {
	Fork        kafka.Offset
	Truncations int64         `json:",omitempty"`
	Home        kafka.TopicID `json:",omitzero"`
}

var epochsQuery = leaders.Query[*local.Broker, leaders.None, Part]{Name: "rehearsal.epochs",
	Here: func(_ context.Context, _ *local.Broker, led []leaders.Led, _ leaders.None) ([]Part, error) {
		return leaders.Each(led, func(l leaders.Led) Part { return Part{Epoch: l.Offsets().Epoch, Epochs: l.Epochs()} }), nil
	}}

// Describe returns the clone for a plan, without the broker's configs.
func Describe(ctx context.Context, b *local.Broker, mirrors []stored.Mirror, p *rewind.Plan) (Clone, error) {
	epochs, err := epochsQuery.Await(ctx, b, leaders.Of(mirrors...), leaders.None{})
	if err != nil {
		return Clone{}, err
	}
	img := b.Metadata.Image()
	c := Clone{Format: Format, ACLs: slices.Collect(maps.Values(img.ACLs)), Quotas: slices.Collect(maps.Values(img.Quotas)),
		Groups: maps.Clone(img.Configs)}
	maps.DeleteFunc(c.Groups, func(entity string, _ map[string]string) bool { return !strings.HasPrefix(entity, "group:") })
	for _, s := range img.Scrams {
		c.Users = append(c.Users, User{s.User, s.Mechanism, s.Iterations, []byte(s.Salt.Reveal()), []byte(s.StoredKey.Reveal()),
			[]byte(s.ServerKey.Reveal()), s.Plain})
	}
	for _, m := range mirrors {
		planned := p.Topics[m.Topic.ID]
		t := Topic{ID: m.Topic.ID, Shown: m.Topic.Shown(), Name: m.Topic.Name, ReplicationFactor: m.Topic.ReplicationFactor, Configs: m.Topic.Configs,
			Gap: p.Gap, Groups: planned.Groups, Shares: planned.Shares}
		for n, cut := range planned.Parts {
			live, part := p.Now.Live[m.Topic.ID][int32(n)], epochs[m.Topic.ID][int32(n)]
			part.Start, part.Base, part.Commits = max(live.LogStart, live.FreedTo), planned.Stable[n], cut.Commits
			part.History = History{cut.To, live.Truncations, live.Home}
			part.Epochs = slices.DeleteFunc(slices.Clone(part.Epochs), func(e kafka.EpochStart) bool { return e.Start >= part.Base })
			t.Parts = append(t.Parts, part)
		}
		c.Topics = append(c.Topics, t)
	}
	return c, nil
}

// Methods lists the calls of this package.
func Methods() []leaders.Method[*local.Broker] {
	return []leaders.Method[*local.Broker]{epochsQuery, readQuery}
}
