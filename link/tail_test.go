package link

import (
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
)

const everyGroup = `{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`

// TestOffsetsFollowTheOffsetsTopic lets no second round come, so that what arrives was told by the offsets topic.
func TestOffsetsFollowTheOffsetsTopic(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.link("l", settings.KeyOffsetSync, "true", settings.KeyOffsetSyncMs, "3600000", settings.KeyGroupFilters, everyGroup)
		r.mirror("l", "t")
		r.part("t", 0).grow(90)
		r.eventually("the offsets topic is followed", r.source.watched)
		r.source.commit("g", "t", 0, 50)
		r.eventually("a commit comes over", func() bool { at, _ := r.commits.get("g", "t", 0); return at == 50 })
		// The offset is above the mirrored records, and no later commit follows. The group is checked again until the records arrive.
		r.source.commit("g", "t", 0, 95)
		r.eventually("it is clamped", func() bool { at, _ := r.commits.get("g", "t", 0); return at == 90 })
		r.part("t", 0).grow(100)
		r.eventually("it follows the mirror's end", func() bool { at, _ := r.commits.get("g", "t", 0); return at == 95 })
		// Switched off it stops at once, and in place of the old connection the new one is followed.
		off, on := "false", "true"
		if err := r.links.AlterConfigs(t.Context(), "l", []AlterConfig{{Name: settings.KeyOffsetSync, Value: &off}}, false); err != nil {
			t.Fatal(err)
		}
		r.eventually("nobody follows it", func() bool { return !r.source.watched() })
		filters := everyGroup
		if err := r.links.AlterConfigs(t.Context(), "l", []AlterConfig{{Name: settings.KeyOffsetSync, Value: &on}, {Name: settings.KeyGroupFilters, Value: &filters}}, false); err != nil {
			t.Fatal(err)
		}
		r.eventually("it is followed again", r.source.watched)
	})
}

// TestOffsetsComeWithRoundsWhereTheOffsetsTopicCannotBeRead is a principal without READ on the offsets topic.
func TestOffsetsComeWithRoundsWhereTheOffsetsTopicCannotBeRead(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.Grant(topicACL("DENY", "READ", kafka.ConsumerOffsetsTopic))
		r.source.topic("t", 1)
		r.link("l", settings.KeyOffsetSync, "true", settings.KeyGroupFilters, everyGroup)
		r.mirror("l", "t")
		r.part("t", 0).grow(90)
		r.source.commit("g", "t", 0, 50)
		r.eventually("a round brings it", func() bool { at, _ := r.commits.get("g", "t", 0); return at == 50 })
	})
}
