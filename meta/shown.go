package meta

import (
	"maps"

	"github.com/hawserio/hawser/kafka"
)

// Shown returns the ID of a topic as clients see it.
func (t *Topic) Shown() kafka.TopicID {
	if t.ShownID.IsZero() {
		return t.ID
	}
	return t.ShownID
}

// TopicByAnyID returns the topic that has this ID or shows it, or nil.
func (img *Image) TopicByAnyID(id kafka.TopicID) *Topic {
	if t := img.Topics[id]; t != nil {
		return t
	}
	return img.Topics[img.shown[id]]
}

// topicsKind keeps the index of shown IDs up to date.
func topicsKind() kind {
	plain := mapped(func(i *Image) *map[kafka.TopicID]*Topic { return &i.Topics }, kafka.ParseTopicID, decode[Topic])
	indexed := func(img *Image, text string, change func() error) error {
		id, err := kafka.ParseTopicID(text)
		if err != nil {
			return err
		}
		if old := img.Topics[id]; old != nil && img.shown[old.ShownID] == id {
			delete(img.shown, old.ShownID)
		}
		err = change()
		if now := img.Topics[id]; now != nil && !now.ShownID.IsZero() {
			img.shown[now.ShownID] = id
		}
		return err
	}
	return kind{
		version: plain.version,
		own: func(img *Image) {
			plain.own(img)
			img.shown = maps.Clone(img.shown)
		},
		put: func(img *Image, id string, body []byte) error {
			return indexed(img, id, func() error { return plain.put(img, id, body) })
		},
		remove: func(img *Image, id string) error {
			return indexed(img, id, func() error { return plain.remove(img, id) })
		},
	}
}
