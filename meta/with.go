package meta

import (
	"fmt"
	"maps"

	"github.com/hawserio/hawser/kafka"
)

// With is the image as it would be after changes to topics, partitions, mirrors and pushes. It is for previews and the simulator. Like
// Update it answers ErrConflict if a record that the changes want to keep does not exist, or if a topic's name is taken.
func (img *Image) With(changes []Change) (*Image, error) {
	next := *img
	next.Revision++
	next.Topics, next.TopicIDs = maps.Clone(img.Topics), maps.Clone(img.TopicIDs)
	next.Partitions, next.Mirrors = maps.Clone(img.Partitions), maps.Clone(img.Mirrors)
	next.Pushes = maps.Clone(img.Pushes)
	next.Fences, next.Outages, next.Histories = maps.Clone(img.Fences), maps.Clone(img.Outages), maps.Clone(img.Histories)
	next.AccessPages = maps.Clone(img.AccessPages)
	next.Switchovers = maps.Clone(img.Switchovers)
	for _, c := range changes {
		id, err := kafka.ParseTopicID(c.key.id)
		if err != nil {
			return nil, fmt.Errorf("change metadata without a store: %w", err)
		}
		switch v := c.value.(type) {
		case *Topic:
			if other, is := img.TopicIDs[v.Name]; is && other != id {
				return nil, fmt.Errorf("%s: %w", c.name.path(), errNameTaken)
			}
			next.Topics[id], next.TopicIDs[v.Name] = v, id
		case *Partitions:
			next.Partitions[id] = v
		case *Link:
			next.Links, next.LinkIDs = maps.Clone(next.Links), maps.Collect(maps.All(next.LinkIDs))
			next.Links[id], next.LinkIDs[v.Name] = v, id
		case *Mirror:
			next.Mirrors[id] = v
		case *Push:
			next.Pushes[id] = v
		case *Fence:
			next.Fences[id] = v
		case *Outage:
			next.Outages[id] = v
		case *AccessPage:
			next.AccessPages[id] = v
		case *History:
			next.Histories[id] = v
		case *Replay:
			next.Replays = maps.Clone(next.Replays)
			next.Replays[id] = v
		case *Switchover:
			next.Switchovers[id] = v
		case nil:
			if err := next.drop(img, id, c); err != nil {
				return nil, err
			}
		default:
			return nil, fmt.Errorf("change metadata without a store: BUG: %s is none of the records that are known here", c.key.path())
		}
	}
	return &next, nil
}

// drop removes what a change without a value means, or looks whether it exists.
func (img *Image) drop(before *Image, id kafka.TopicID, c Change) error {
	is := map[string]bool{kindTopic: before.Topics[id] != nil, kindPartitions: before.Partitions[id] != nil,
		kindMirror: before.Mirrors[id] != nil, kindLink: before.Links[id] != nil, kindPush: before.Pushes[id] != nil}[c.key.kind]
	switch {
	case c.keep && !is:
		return fmt.Errorf("%s was deleted: %w", c.key.path(), ErrConflict)
	case c.keep:
	case c.key.kind == kindTopic:
		delete(img.Topics, id)
		delete(img.TopicIDs, c.name.id)
	case c.key.kind == kindPartitions:
		delete(img.Partitions, id)
	case c.key.kind == kindMirror:
		delete(img.Mirrors, id)
	case c.key.kind == kindPush:
		delete(img.Pushes, id)
	case c.key.kind == kindFence:
		delete(img.Fences, id)
	case c.key.kind == kindOutage:
		delete(img.Outages, id)
	case c.key.kind == kindAccessPage:
		delete(img.AccessPages, id)
	case c.key.kind == kindHistory:
		delete(img.Histories, id)
	}
	return nil
}
