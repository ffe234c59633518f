package task

import (
	"context"
	"slices"
	"testing"
)

type askedForBounds struct {
	Here
	topics []string
}

func (h *askedForBounds) Bounds(ctx context.Context, mirrors []Mirror) (Bounds, error) {
	for _, m := range mirrors {
		h.topics = append(h.topics, m.Topic)
	}
	return h.Here.Bounds(ctx, mirrors)
}

func TestACommitReadsOnlyTheBoundsOfItsTopics(t *testing.T) {
	mirrors := []Mirror{{Topic: "east.a", Source: "a", Partitions: 1}, {Topic: "east.b", Source: "b", Partitions: 1}}
	h, s := &askedForBounds{Here: &fakeHere{end: 90, mirrors: mirrors}}, newSource(t, "a", "b")
	s.commit("b", 20, "one", "two")
	o := &Offsets{Source: s.get, Here: h, Matches: everyGroup, Prefix: func() string { return "" }}
	_, counts, err := o.SyncGroups(t.Context(), mirrors, []string{"one", "two"})
	if err != nil || counts.Written != 2 || !slices.Equal(h.topics, []string{"east.b"}) {
		t.Errorf("%d offsets were written with the bounds of %v: %v", counts.Written, h.topics, err)
	}
}
