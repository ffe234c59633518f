package permits

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// Kafka is a cluster as a super user sees it. Each change has taken effect when its call returns.
type Kafka interface {
	ACLs() []aclplan.ACL
	Grant(...aclplan.ACL)
	Revoke(...aclplan.ACL)
	// Create gives a topic records, a group an offset on a topic, or an ID a producer. The log of Trimmed starts above 0.
	Create(r Resource, topic string)
	Delete(topic string)
}

// World has two clusters without ACLs, and a hawser that is a super user of the source. It calls Judge.Check for each change of the target's
// ACLs, at the latest before its next method returns.
type World interface {
	Source() Kafka
	Target() Kafka
	// Link returns when the target has caught up with these topics.
	Link(topics []string)
	Promote(topic string)
	// Unlink finishes the move or gives it up, and deletes hawser's topics.
	Unlink()
	// Await lets the syncs run, and fails unless the answers of the target then pass a test.
	Await(test func(allows func(Question) bool) error)
	Note(format string, args ...any)
}

// Plot is what a world must know before it starts its clusters.
type Plot struct {
	Seed                   uint64
	SourceOpen, TargetOpen bool
	// InUse says that the target has resources of its own. NoLocks is for a world that only copies ACLs.
	InUse, NoLocks bool
	// Networks gives some ACLs of the source a network as their host. SourceOld and TargetOld say that a cluster matches none.
	Networks, SourceOld, TargetOld bool
}

// PlotOf gives four seeds in a row all kinds of clusters.
func PlotOf(seed uint64) Plot {
	return Plot{Seed: seed, TargetOpen: seed%2 == 0, SourceOpen: seed%4 >= 2, InUse: seed%7 != 6}
}

// WithNetworks is for a world that can choose the versions of its clusters.
func (p Plot) WithNetworks() Plot {
	p.Networks = p.Seed%5 > 0
	p.SourceOld = p.Seed%5 == 1
	p.TargetOld = p.Seed%3 > 0
	return p
}

// Trimmed is a topic whose lock must keep out consumers for a while.
const Trimmed = "shop.orders"

// Reads has the topic of each group of the source.
var Reads = map[string]string{"billing": Trimmed, "shop.mail": "clicks"}

// patterns has the names in random ACLs. Some cover resources of both clusters.
var patterns = map[string][]string{
	Topic:   {"*", "*", "shop.*", "shop.o*", "cl*", Trimmed, Trimmed, "shop.carts", "clicks", "theirs"},
	Group:   {"*", "shop.*", "billing", "shop.mail", "audit"},
	ID:      {"*", "shop.*", "shop.tx", "ledger"},
	Cluster: {theCluster.Name},
}

type story struct {
	World
	Plot
	judge        *Judge
	dice, hosts  *rand.Rand
	own, brought []Resource
	left, moved  []string      // topics
	ownersACLs   []aclplan.ACL // of the target, before the move
}

// Run moves three topics while the ACLs of the source change. Most stories give the move up, and begin again.
func Run(plot Plot, w World, j *Judge) {
	s := &story{World: w, Plot: plot, judge: j, dice: rand.New(rand.NewPCG(plot.Seed, 101)), left: []string{Trimmed, "shop.carts", "clicks"}}
	s.hosts = rand.New(rand.NewPCG(plot.Seed, 102))
	s.dice.Shuffle(len(s.left), func(a, b int) { s.left[a], s.left[b] = s.left[b], s.left[a] })
	s.furnishSource()
	s.furnishTarget()
	s.ownersACLs = s.Target().ACLs()
	s.link()
	givesUpAt := s.dice.IntN(4)
	for n := 0; len(s.left) > 0; n++ {
		s.changeSource()
		if n == givesUpAt {
			s.beginAgain()
		}
		if s.dice.IntN(8) == 0 {
			s.addOwnTopic("shop.own" + s.left[0])
		}
		s.promote()
	}
	s.Unlink()
}

func oneOf[T any](dice *rand.Rand, list ...T) T { return list[dice.IntN(len(list))] }

// Entry returns an ACL. A name such as shop.* is a prefix.
func Entry(permission, user, operation, kind, name string) aclplan.ACL {
	a := aclplan.ACL{ResourceType: kind, Resource: name, PatternType: "LITERAL", Principal: "User:" + user, Host: "*", Operation: operation, Permission: permission}
	if prefix, is := strings.CutSuffix(name, "*"); is && prefix != "" {
		a.Resource, a.PatternType = prefix, "PREFIXED"
	}
	return a
}

func (s *story) draw(users ...string) aclplan.ACL {
	kind := oneOf(s.dice, Topic, Topic, Topic, Topic, Group, Group, ID, Cluster)
	operation := oneOf(s.dice, append([]string{"ALL", operations[kind][0]}, operations[kind]...)...)
	return Entry(oneOf(s.dice, "ALLOW", "ALLOW", "DENY"), oneOf(s.dice, users...), operation, kind, oneOf(s.dice, patterns[kind]...))
}

func (s *story) drawForSource() aclplan.ACL {
	a := s.draw("app", "app", "app", "web", "web", "web", "*", "*", Hawser)
	if s.Networks {
		a.Host = oneOf(s.hosts, "*", "*", "*", "*", ownNetwork, otherNetwork)
	}
	return a
}

func (s *story) furnishSource() {
	for _, name := range s.left {
		s.brought = append(s.brought, Resource{Topic, name})
	}
	s.brought = append(s.brought, Resource{Group, "billing"}, Resource{Group, "shop.mail"}, Resource{ID, "shop.tx"})
	for _, r := range s.brought {
		s.Source().Create(r, Reads[r.Name])
	}
	var list []aclplan.ACL
	for range oneOf(s.dice, 2, 6, 14) {
		list = append(list, s.drawForSource())
	}
	if s.dice.IntN(2) == 0 { // a DENY that equals one of a lock
		operation := oneOf(s.dice, "READ", "WRITE")
		list = append(list, Entry("ALLOW", "web", operation, Topic, oneOf(s.dice, "*", "shop.*")), Entry("DENY", "web", operation, Topic, Trimmed))
	}
	if s.Seed%8 == 2 { // both clusters are open, and random ACLs rarely leave a topic so
		list = slices.DeleteFunc(list, func(a aclplan.ACL) bool { return a.AppliesTo(Trimmed) })
	}
	s.Note("the source has %v", list)
	s.Source().Grant(list...)
}

func (s *story) furnishTarget() {
	if s.InUse {
		s.own = []Resource{{Topic, oneOf(s.dice, "theirs", "shop.salaries")}, {Group, oneOf(s.dice, "audit", "shop.payroll")},
			{ID, oneOf(s.dice, "ledger", "shop.pay")}}
	}
	there := Rules{Open: s.TargetOpen}
	for range oneOf(s.dice, 0, 2, 5) {
		there.ACLs = append(there.ACLs, s.draw("app", "web", "local"))
	}
	need := func(user string, r Resource, name string) {
		if listed, _, _ := there.match(Question{Resource: r}); listed || !there.Open {
			there.ACLs = append(there.ACLs, Entry("ALLOW", user, "ALL", r.Kind, name))
		}
	}
	for _, r := range s.own {
		s.Target().Create(r, s.own[0].Name)
		need("local", r, r.Name)
	}
	need("boss", theCluster, theCluster.Name)
	need(Hawser, theCluster, theCluster.Name)
	need(Hawser, Resource{Topic, topicplan.ScratchPrefix}, topicplan.ScratchPrefix+"*")
	seesAll := !s.TargetOpen && s.dice.IntN(3) > 0
	for _, r := range s.brought {
		if seesAll {
			need(Hawser, r, "*")
		} else if r.Kind != ID {
			need(Hawser, r, r.Name)
		}
	}
	s.Note("%+v: the target has %v and %v", s.Plot, s.own, there.ACLs)
	s.Target().Grant(there.ACLs...)
}

func (s *story) source() Rules { return Rules{s.Source().ACLs(), s.SourceOpen, s.SourceOld} }
func (s *story) target() Rules { return Rules{s.Target().ACLs(), s.TargetOpen, s.TargetOld} }

func (s *story) link() {
	s.judge.Begin(s.source(), s.target(), s.own, s.brought)
	s.Link(s.left)
	s.rest()
}

// rest gives the source's ACLs their time to arrive. Earlier ones are no excuse afterwards.
func (s *story) rest() {
	j, locked := s.judge, s.left
	if s.NoLocks {
		locked = nil
	}
	s.Await(func(allows func(Question) bool) error {
		return cmp.Or(j.atRest(allows, locked), j.Check(s.Target().ACLs(), allows))
	})
	j.change(func() {
		j.sources = j.sources[len(j.sources)-1:]
		for _, name := range locked {
			j.locked[name] = true
		}
	})
}

func (s *story) changeSource() {
	next, a, change := s.source(), s.drawForSource(), s.Source().Grant
	if len(next.ACLs) > 0 && s.dice.IntN(2) == 0 {
		a, change = oneOf(s.dice, next.ACLs...), s.Source().Revoke
		next.ACLs = aclplan.WithoutACLs(next.ACLs, []aclplan.ACL{a})
	} else {
		next.ACLs = append(next.ACLs, a)
	}
	if len(s.moved) > 0 && a.ResourceType != Topic { // groups and IDs no longer follow the source when their applications have moved
		return
	}
	s.Note("the source has %v: %v", a, slices.Contains(next.ACLs, a))
	s.judge.change(func() { s.judge.sources = append(s.judge.sources, next) })
	isRevokedID := a.ResourceType == ID && !a.Denies() && !slices.Contains(next.ACLs, a)
	if isRevokedID && !s.listsIDs(a) {
		s.judge.change(func() { s.judge.withheld.ACLs = append(s.judge.withheld.ACLs, a) })
	}
	change(a)
	s.rest()
}

// listsIDs reports whether the target lets hawser see the transactional IDs of an entry.
func (s *story) listsIDs(a aclplan.ACL) bool {
	return !slices.ContainsFunc([]string{a.Resource, "shop.", "shop.tx"}, func(name string) bool {
		q := Question{Hawser, "DESCRIBE", Resource{ID, name}}
		isCovered, _, _ := Rules{ACLs: []aclplan.ACL{a}}.match(q)
		return isCovered && !s.target().Allows(q)
	})
}

// give says that a resource belongs to the target from now on.
func (s *story) give(r Resource) {
	now, j := s.target(), s.judge
	s.own, s.brought = append(s.own, r), slices.DeleteFunc(s.brought, func(other Resource) bool { return other == r })
	j.change(func() { j.fixed[r], j.brought = now, slices.Clone(s.brought) })
}

// addOwnTopic creates only a topic that hawser can see. Otherwise, nothing tells it to preserve the access that a copied pattern gives.
func (s *story) addOwnTopic(name string) {
	if r := (Resource{Topic, name}); s.target().Allows(Question{Hawser, "DESCRIBE", r}) {
		s.Note("the target gets the topic %s", name)
		s.Target().Create(r, "")
		s.give(r)
	}
}

func (s *story) promote() {
	name := s.left[0]
	s.left, s.moved = s.left[1:], append(s.moved, name)
	s.Note("%s moves", name)
	s.judge.change(func() { delete(s.judge.locked, name) })
	s.Promote(name)
	s.rest()
	s.give(Resource{Topic, name})
}

// removeLock does what the guide demands for a copy that is deleted. It leaves the ACLs that the owner of either cluster has created.
// Hawser's own ALLOW stays beside any other ACL of the topic, because that would shut hawser out of a cluster that is open without ACLs.
func (s *story) removeLock(topic string) {
	pass, _ := aclplan.Lock(nil, topic, "User:"+Hawser)
	for _, a := range aclplan.WithoutACLs(s.Target().ACLs(), slices.Concat(s.ownersACLs, s.Source().ACLs())) {
		stops := a.Denies() && a.ResourceType == Topic && a.Resource == topic && (a.Operation == "WRITE" || a.Operation == "READ")
		if stops || a == aclplan.ReadAll(topic) {
			s.Target().Revoke(a)
		}
	}
	isOther := func(a aclplan.ACL) bool { return a != pass[0] && a.AppliesTo(topic) }
	if !slices.ContainsFunc(s.Target().ACLs(), isOther) && !slices.Contains(s.ownersACLs, pass[0]) {
		s.Target().Revoke(pass[0])
	}
}

// beginAgain also leaves the fences on the source that a lost hawser would.
func (s *story) beginAgain() {
	s.Note("the move is given up")
	s.judge.change(func() { clear(s.judge.locked) })
	s.Unlink()
	for _, name := range s.left {
		s.Target().Delete(name)
		s.removeLock(name)
	}
	for _, name := range s.moved {
		s.Source().Grant(aclplan.DenyAll(name))
		for group, topic := range Reads {
			if topic == name {
				s.give(Resource{Group, group})
			}
		}
	}
	s.link()
}
