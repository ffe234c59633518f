package footprint

import (
	"maps"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Undo is the copy of the wish that the source keeps, so that it can be made live without this cluster (rule F15).
type Undo struct {
	Topics map[string]UndoTopic
	// Whole says that the link has a fence of its own, which has the Patterns.
	Whole    bool
	Patterns []meta.ACL
	// Principals has those of the failbacks with a lock, by login. Like is a topic whose number of replicas the undo gets.
	Principals map[string]string
	Like       string
}

// UndoTopic is what must be undone for one topic. It is stored as JSON.
type UndoTopic struct {
	ID   kafka.TopicID `json:"id"`
	ACLs []meta.ACL    `json:"acls,omitempty"` // of its lock and its fence
	// Changed and Temporary are those of meta.Push. Carried has the configs that were changed during the outage.
	Changed   map[string]meta.ChangedConfig `json:"changed,omitempty"`
	Temporary map[string][]string           `json:"temporary,omitempty"`
	Carried   map[string]string             `json:"carried,omitempty"`
	// Fillers says that it may have fillers between its records, and Purged that it may end with some (rule F12).
	Fillers bool `json:"fillers,omitempty"`
	Purged  bool `json:"purged,omitempty"`
	// Contested says that keys may have the values of unmirrored records.
	Contested bool `json:"contested,omitempty"`
}

// Final returns the changes that a release makes to the configs of the topic.
func (u UndoTopic) Final(t pushplan.Target) map[string]*string {
	final := Configs{Changed: u.Changed, Temporary: u.Temporary}.Restored(t)
	maps.DeleteFunc(final, func(name string, want *string) bool { return Has(t, name, want) })
	for name, value := range u.Carried {
		final[name] = &value
	}
	return final
}

// UndoName returns the topic of the link's undo, or "".
func (l Link) UndoName() (name string) {
	if f := stored.LinkFence(l.Image, l.ID); f != nil {
		return f.Undo
	}
	return UndoOf(l.Locking())
}

// UndoOf returns the undo that some failbacks have begun with, or "".
func UndoOf(pushes []*meta.Push) (name string) {
	for _, p := range pushes {
		name = max(name, p.Standby.Undo)
	}
	return name
}

// Undo returns the content of that topic. carried returns the configs that were changed for a topic during the outage.
func (l Link) Undo(carried func(*meta.Push) map[string]string) Undo {
	u := Undo{Topics: map[string]UndoTopic{}}
	if f := stored.LinkFence(l.Image, l.ID); f != nil {
		u.Whole, u.Patterns = true, f.ACLs
	}
	for _, f := range l.Fences() {
		if !l.ofMoved(f) {
			u.Topics[f.Name] = UndoTopic{ACLs: f.ACLs}
			u.Like = f.Name
		}
	}
	for _, p := range l.Locking() {
		name, merged, step := p.Target.Name, p.Merged(), stored.FillStep(p)
		u.Topics[name] = UndoTopic{ID: p.Target.ID, ACLs: With(u.Topics[name].ACLs, stored.PlanACLs(p.Target.Lock)...), Changed: p.Target.Changed,
			Temporary: merged.Temporary, Carried: carried(p), Fillers: step.MayShow() || step.Open() && stored.StageOf(p) == pushplan.Preparing,
			Purged: MayEndWithFillers(p), Contested: merged.LiveWins && merged.Contested && !p.Standby.Repaired}
		if Locks(p) {
			put(&u.Principals, p.Login, p.Principal)
		}
		if u.Like == "" || !p.Target.ID.IsZero() {
			u.Like = name
		}
	}
	return u
}

// MayEndWithFillers reports whether a failback writes fillers for deleted records, which it then deletes.
func MayEndWithFillers(p *meta.Push) bool {
	return stored.StandsBy(p) && (p.Standby.Purges || p.Target.Created) && stored.FillStep(p) == ""
}
