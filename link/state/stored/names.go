package stored

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// Taken finds the topic that conflicts with a name: the topic of that name, or one whose name differs only in '.' and '_'. It returns
// "" if there is none.
func Taken(img *meta.Image, name string) string {
	if _, is := img.TopicIDs[name]; is {
		return name
	}
	key := kafka.CollisionKey(name)
	for other := range img.TopicIDs {
		if len(other) == len(name) && kafka.CollisionKey(other) == key {
			return other
		}
	}
	return ""
}

// MayShow reports whether a topic can begin to show an ID. No two topics must answer to the same one.
func MayShow(img *meta.Image, id kafka.TopicID) bool {
	return !id.IsZero() && img.TopicByAnyID(id) == nil
}
