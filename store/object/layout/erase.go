package layout

import (
	"slices"
	"strings"
)

// Impure lists the objects that files need, but that may also have deleted bytes, oldest first. That includes all flushes, because the
// tree does not say how much of one is entries.
func (t *Tree) Impure() (list []ObjectID) {
	for id, o := range t.objects {
		content := o.Size
		if IsGuarded(o.Key) {
			content = ContentBytes(o.Size)
		}
		if o.Live > 0 && (o.Live < content || strings.HasPrefix(o.Key, "wal/")) {
			list = append(list, id)
		}
	}
	slices.Sort(list)
	return list
}

// PlanErase splits objects into those for the next merge and the others. It leaves out those that are gone or cannot be read.
func (t *Tree) PlanErase(list []ObjectID) (now, later []ObjectID) {
	list = slices.DeleteFunc(slices.Clone(list), func(id ObjectID) bool { o := t.objects[id]; return o == nil || o.Live == 0 || o.damaged })
	if len(list) == 0 {
		return nil, nil
	}
	n := len(t.oldest(list))
	return list[:n], list[n:]
}
