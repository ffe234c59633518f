package footprint

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Thing is something that hawser has on the other cluster, or is about to create there.
type Thing struct {
	Kind             Kind
	Topic            string // empty if it is not about one topic
	What, Why, Until string
	// Command removes it by hand. It lacks the address and the credentials.
	Command []string
}

// List returns all things of the link, for its operator.
func (l Link) List() (list []Thing) {
	for _, e := range l.Want(Patterns(l.Image, l.ID)) {
		if e.Need != Lift && e.Owner.Kind != OfCopy && e.Owner.Kind != ofOtherLink {
			why, until := l.explain(e)
			list = append(list, aclThing(e.Owner, e.ACL, why, until))
		}
	}
	for _, a := range Left(l.Image, l.ID) {
		list = append(list, aclThing(Owner{Kind: OfLeft}, a, "a link was deleted while it had a fence", "a failback of its topics has ended"))
	}
	for _, p := range stored.PushesOver(l.Image, l.ID) {
		list = append(list, configThings(p)...)
	}
	list = append(list, l.repairThings()...)
	if name := l.UndoName(); name != "" {
		list = append(list, Thing{Kind: OfUndo, What: "topic " + name + ", and the ACLs whose topics begin with that name",
			Why: "'hawser link release' needs it if this cluster is lost", Until: "the last fence or lock is gone",
			Command: []string{"kafka-topics.sh", "--delete", "--topic", name}})
	}
	return list
}

func aclThing(owner Owner, a aclplan.ACL, why, until string) Thing {
	return Thing{Kind: owner.Kind, Topic: owner.Topic, What: a.String(), Why: why, Until: until, Command: ACLCommand(aclplan.ACLChange{ACL: a, Remove: true})}
}

func (l Link) explain(e Entry) (why, until string) {
	switch {
	case e.Owner.Kind == OfPatterns:
		return "it also closes new topics, and serves as the lock of a failback", "the last fence or lock is gone"
	case e.Owner.Kind == OfFence && l.RoleOf(l.Image.Fences[meta.FenceID(l.ID, e.Owner.Topic)]) == Goes:
		return "the fence is being lifted", "the source has deleted it"
	case e.Owner.Kind == OfFence:
		return "producers belong on this cluster", "a failback ends, or 'hawser link unfence'"
	case e.ACL == aclplan.ReadAll(e.Owner.Topic):
		return "the lock must not keep consumers from an open topic", untilPushEnds
	case e.IsReadLock():
		return "consumers must not read fillers", "the cleaner has removed them"
	}
	return "another writer would end the copy", untilPushEnds
}

const (
	untilPushEnds = "the failback or push ends, or is canceled"
	unknownValue  = "a temporary value"
)

func configThings(p *meta.Push) (list []Thing) {
	for _, name := range slices.Sorted(maps.Keys(p.Target.Changed)) {
		var before *string
		if was := p.Target.Changed[name]; was.Set {
			before = &was.Value
		}
		list = append(list, Thing{Kind: OfConfig, Topic: p.Target.Name, Why: "the copy needs it", Until: untilPushEnds,
			What:    name + "=" + cmp.Or(strings.Join(p.Merged().Temporary[name], " or "), unknownValue),
			Command: ConfigCommand([]string{"--entity-type", "topics", "--entity-name", p.Target.Name}, name, before)})
	}
	return list
}

// Left returns the ACLs that the fences of deleted links have left on the other cluster of a link. They are not the user's.
func Left(img *meta.Image, id kafka.TopicID) []aclplan.ACL {
	link, left := img.Links[id], map[aclplan.ACL]bool{}
	for _, h := range img.Histories {
		if link != nil && h.Fence != nil && h.Cluster == link.RemoteClusterID {
			maps.Copy(left, aclplan.ACLSet(stored.PlanACLs(slices.Concat(h.Fence.ACLs, h.Fence.Patterns)), true))
		}
	}
	if len(left) == 0 {
		return nil
	}
	owned := stored.Locks(img, id)
	maps.DeleteFunc(left, func(a aclplan.ACL, _ bool) bool { return owned[a] })
	return slices.SortedFunc(maps.Keys(left), func(a, b aclplan.ACL) int { return cmp.Compare(a.String(), b.String()) })
}

// ACLCommand returns the words of Kafka's tool for a change.
func ACLCommand(change aclplan.ACLChange) []string {
	a, command, side := change.ACL, []string{"kafka-acls.sh", "--add"}, "--deny"
	if change.Remove {
		command = []string{"kafka-acls.sh", "--remove", "--force"}
	}
	if !a.Denies() {
		side = "--allow"
	}
	command = append(command, side+"-principal", a.Principal, side+"-host", a.Host, "--operation", strings.ReplaceAll(a.Operation, "_", ""))
	if a.ResourceType == "CLUSTER" {
		return append(command, "--cluster")
	}
	flags := map[string]string{"TOPIC": "--topic", "GROUP": "--group", "TRANSACTIONAL_ID": "--transactional-id",
		"DELEGATION_TOKEN": "--delegation-token", "USER": "--user-principal"}
	return append(command, flags[a.ResourceType], a.Resource, "--resource-pattern-type", a.PatternType)
}

// ConfigCommand is ACLCommand for a config of the entity that some flags name. A nil value removes it.
func ConfigCommand(entity []string, key string, value *string) []string {
	command := append([]string{"kafka-configs.sh", "--alter"}, entity...)
	if value == nil {
		return append(command, "--delete-config", key)
	}
	typed := *value
	if strings.Contains(typed, ",") {
		typed = "[" + typed + "]"
	}
	return append(command, "--add-config", key+"="+typed)
}

// Typed returns a command as a line for a shell.
func Typed(command []string, address string) string {
	command = slices.Insert(slices.Clone(command), 1, "--bootstrap-server", address, "--command-config", "admin.properties")
	for i, word := range command {
		command[i] = shellword.Quote(word)
	}
	return strings.Join(command, " ")
}
