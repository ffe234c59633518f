package access_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/test/permits"
)

func TestRandomMovesChangeNobodysAccess(t *testing.T) {
	first := tier.Rand(t).Uint64N(1 << 20)
	for n := range uint64(tier.Size("HAWSER_STORIES", 200, 20_000)) {
		plot := permits.PlotOf(first + n).WithNetworks()
		plot.SourceOld = false // package source deals with that
		plot.NoLocks = true
		w := &world{t: t, from: &cluster{names: access.Names{}}, to: &cluster{Rules: permits.Rules{Open: plot.TargetOpen, Old: plot.TargetOld}, names: access.Names{}}}
		permits.Run(plot, w, &w.judge)
	}
}

type cluster struct {
	permits.Rules
	names access.Names
}

func (c *cluster) ACLs() []aclplan.ACL { return slices.Clone(c.Rules.ACLs) }
func (c *cluster) Grant(list ...aclplan.ACL) {
	c.Rules.ACLs = append(aclplan.WithoutACLs(c.Rules.ACLs, list), list...)
}
func (c *cluster) Revoke(list ...aclplan.ACL) { c.Rules.ACLs = aclplan.WithoutACLs(c.Rules.ACLs, list) }

func (c *cluster) Create(r permits.Resource, _ string) {
	c.names[r.Kind] = append(c.names[r.Kind], r.Name)
}

func (c *cluster) Delete(topic string) {
	c.names[access.Topic] = slices.DeleteFunc(c.names[access.Topic], func(name string) bool { return name == topic })
}

// read returns what hawser may see.
func (c *cluster) read() access.Target {
	may := func(operation, kind, name string) bool {
		return c.Allows(permits.Question{User: permits.Hawser, Operation: operation, Resource: permits.Resource{Kind: kind, Name: name}})
	}
	t := access.Target{Principal: "User:" + permits.Hawser, Has: access.Names{}}
	p := access.Probes{Principal: t.Principal, ACLs: c.ACLs(), Describes: map[string]bool{}, Bound: new(true),
		ActsAsBroker: may("CLUSTER_ACTION", permits.Cluster, "kafka-cluster")}
	if !c.Open {
		p.Configs = config.Described{"allow.everyone.if.no.acl.found": {Value: "false"}}
	}
	for _, kind := range []string{access.Topic, access.Group, access.Transactional} {
		p.Describes[kind] = may("DESCRIBE", kind, access.ProbeName)
		t.Has[kind] = slices.DeleteFunc(slices.Clone(c.names[kind]), func(name string) bool { return kind != access.Group && !may("DESCRIBE", kind, name) })
	}
	t.Authorizer = p.Authorizer()
	return t
}

// world is a hawser that only decides, and sends the result.
type world struct {
	t        *testing.T
	from, to *cluster
	judge    permits.Judge
	move     access.Move
	copied   []aclplan.ACL
	diary    []string
}

func (w *world) Source() permits.Kafka { return w.from }
func (w *world) Target() permits.Kafka { return w.to }
func (w *world) Unlink()               { w.copied = nil }
func (w *world) Note(format string, args ...any) {
	w.diary = append(w.diary, fmt.Sprintf(format, args...))
}

func (w *world) must(err error) {
	if err != nil {
		w.t.Fatalf("%v\n%s", err, strings.Join(w.diary, "\n"))
	}
}

func (w *world) Link(topics []string) {
	w.move = access.Move{Brought: access.Names{access.Topic: slices.Clone(topics)},
		OnSource: access.Names{access.Group: w.from.names[access.Group], access.Transactional: w.from.names[access.Transactional]}}
	for group, topic := range permits.Reads {
		if slices.Contains(topics, topic) {
			w.move.Brought[access.Group] = append(w.move.Brought[access.Group], group)
		}
	}
	for kind, names := range w.move.Brought {
		w.to.names[kind] = append(w.to.names[kind], names...)
	}
}

func (w *world) Promote(topic string) {
	w.move.Brought[access.Topic] = slices.DeleteFunc(w.move.Brought[access.Topic], func(name string) bool { return name == topic })
	w.move.MovedTopics = append(w.move.MovedTopics, topic)
}

func (w *world) Await(test func(func(permits.Question) bool) error) {
	for rounds := 0; w.sync(); rounds++ {
		if rounds == 4 {
			w.must(fmt.Errorf("the decision still changes after %d rounds", rounds))
		}
	}
	w.must(test(w.to.Allows))
}

func (w *world) sync() (changed bool) {
	w.move.Target = w.to.read()
	wanted := access.Decide(access.Facts{Source: w.from.ACLs(), Seen: w.to.ACLs(), Copied: w.copied, Move: &w.move, LacksNetworks: w.to.Old}).Wanted
	var wish []footprint.Entry
	for need, list := range map[footprint.Need][]aclplan.ACL{footprint.Lift: w.copied, footprint.Set: wanted} {
		for _, a := range list {
			wish = append(wish, footprint.Entry{ACL: a, Owner: footprint.Owner{Kind: footprint.OfCopy}, Need: need})
		}
	}
	changes, _ := footprint.NextCopies(wish, aclplan.ACLSet(w.to.ACLs(), true), w.move.Principal)
	for _, c := range changes {
		w.Note("hawser creates %v, and deletes %v", c.Create, c.Delete)
		w.to.Grant(c.Create...)
		w.to.Revoke(c.Delete...)
		w.must(w.judge.Check(w.to.ACLs(), w.to.Allows))
	}
	w.copied = wanted
	return len(changes) > 0
}
