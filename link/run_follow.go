package link

import (
	"maps"
	"reflect"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/recopy"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// follow starts and ends links to match a metadata image, and wakes the links that have changed. It ignores an image that is older than the
// last one. Otherwise, a late watch would end a link that was just created.
func (ls *Links) follow(img *meta.Image) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.closed || ls.ctx == nil || ls.followed != nil && img.Revision < ls.followed.Revision {
		return
	}
	told, all := news(ls.followed, img)
	ls.followed = img
	ls.Courses().Follow(img)
	for id, r := range ls.running {
		if img.Links[id] == nil {
			delete(ls.running, id)
			ctx := ls.ctx
			ls.wait.Go(func() {
				r.close()
				recopy.Sweep(ctx, ls.broker, id)
			})
		}
	}
	before := maps.Clone(ls.running)
	for id, rec := range img.Links {
		if ls.running[id] == nil {
			ls.running[id] = newRunner(ls, img, rec)
		}
		if stored.IsReplaced(rec) {
			ls.running[id].retire()
		}
	}
	ls.memory.Store(max(ls.env.MemoryMax/int64(max(len(ls.running), 1)), linkMemoryLeast))
	for id, r := range ls.running {
		switch {
		case before[id] == nil:
			r.start(ls.ctx, ls.coordinates(id))
		case all || told[id]:
			r.Wake()
		}
	}
}

// linkMemoryLeast is the minimum memory of a link in bytes, for any number of links.
const linkMemoryLeast = 4 << 20

// news returns the links that changed between two images, or all. If 1,000 links checked all mirror topics after every change, creating them
// would take minutes.
func news(old, img *meta.Image) (links map[kafka.TopicID]bool, all bool) {
	if old == nil || old.Restore != img.Restore || len(old.Links) != len(img.Links) { // each link's share of the memory changes
		return nil, true
	}
	links = map[kafka.TopicID]bool{}
	differing(old.Links, img.Links, func(id kafka.TopicID, _ *meta.Link) { links[id] = true })
	differing(old.Mirrors, img.Mirrors, func(_ kafka.TopicID, rec *meta.Mirror) { links[rec.Link] = true })
	of := func(topic kafka.TopicID) (mirrored bool) {
		for _, rec := range []*meta.Mirror{old.Mirrors[topic], img.Mirrors[topic]} {
			if rec != nil {
				links[rec.Link], mirrored = true, true
			}
		}
		return mirrored
	}
	differing(old.Topics, img.Topics, func(id kafka.TopicID, _ *meta.Topic) {
		if !of(id) {
			all = true // any link may have waited for this change
		}
	})
	differing(old.Partitions, img.Partitions, func(id kafka.TopicID, states *meta.Partitions) {
		if !states.CopyOf.IsZero() {
			id = states.CopyOf
		}
		of(id)
	})
	return links, all
}

// differing calls f with the old and the new version of each changed record. Unchanged records have the same pointer in both images.
func differing[R any](old, img map[kafka.TopicID]*R, f func(kafka.TopicID, *R)) {
	if reflect.ValueOf(old).Pointer() == reflect.ValueOf(img).Pointer() {
		return
	}
	for id, rec := range img {
		if old[id] != rec {
			f(id, rec)
		}
	}
	for id, rec := range old {
		if img[id] != rec {
			f(id, rec)
		}
	}
}
