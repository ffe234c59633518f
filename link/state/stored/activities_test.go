package stored

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

func TestRecordsDecideWhatATopicAllows(t *testing.T) {
	link, id := kafka.NewTopicID(), kafka.NewTopicID()
	stopped, active := &meta.Mirror{State: "STOPPED"}, &meta.Mirror{State: "ACTIVE"}
	held := &meta.Mirror{State: "STOPPED", Hold: &meta.Hold{ID: "R", Cluster: "A"}}
	frozen := &meta.Mirror{State: "STOPPED", RoleChange: &meta.RoleChange{ID: "frozen"}}
	failback := func(stage string) *meta.Push {
		return &meta.Push{Failback: true, Stage: stage, Staging: "hawser.cut.used", Ranges: []meta.OffsetRange{{To: 1}}}
	}
	const allowed = "<nil> []"
	for _, c := range []struct {
		name    string
		rec     *meta.Mirror
		push    *meta.Push
		command mirror.Command
		want    string
	}{
		{"t", stopped, nil, mirror.Failback, allowed},
		{"t", active, nil, mirror.Failback, "not STOPPED"},
		{"t", stopped, failback("COPYING"), mirror.Hold, "failback t --cancel"},
		{"t", stopped, failback("COPYING"), mirror.Grow, allowed},
		{"t", stopped, failback("DRAINING"), mirror.Grow, "read-only"},
		{"t", stopped, failback("CANCELED"), mirror.Hold, allowed},
		{"t", held, nil, mirror.Failback, "the restore R of cluster A"},
		{"t", held, nil, mirror.Freeze, "--release-from-restore"},
		{"t", frozen, nil, mirror.Restore, "earlier reversal or restore"},
		{"t", &meta.Mirror{State: "ACTIVE", RoleChange: &meta.RoleChange{Release: true}}, nil, mirror.Reverse, "does not know yet"},
		{"t", &meta.Mirror{State: "STOPPED", RoleChange: &meta.RoleChange{Release: true}}, nil, mirror.Restore, allowed},
		{"t", &meta.Mirror{State: "STOPPED", Error: string(mirror.StorageError)}, nil, mirror.Freeze, "were offline"},
		{"t", &meta.Mirror{State: "STOPPING", Rewind: &meta.Rewind{}}, nil, mirror.Push, "removes records"},
		{"t", &meta.Mirror{State: "PENDING_MIRROR"}, nil, mirror.Rewind, "being stopped, reversed or restored"},
		{"t", active, &meta.Push{Stage: "COPYING"}, mirror.Rewind, "<nil> [Topic 't' is being pushed over cluster link 'l'. If"},
		{"t", nil, &meta.Push{Stage: "COPYING"}, mirror.Delete, "delete the push first"},
		{"hawser.cut.t", nil, nil, mirror.Grow, "quarantine topic"},
		{"hawser.cut.t", nil, failback("FETCHING"), mirror.Delete, allowed},
		{"hawser.cut.used", nil, failback("FETCHING"), mirror.Delete, "a failback is using"},
		{"hawser.cut.used", nil, failback("COPYING"), mirror.Delete, ""},
		{kafka.ConsumerOffsetsTopic, nil, nil, mirror.Push, "is internal"},
	} {
		img := &meta.Image{Links: map[kafka.TopicID]*meta.Link{link: {Name: "l"}}, Mirrors: map[kafka.TopicID]*meta.Mirror{id: c.rec},
			Partitions: map[kafka.TopicID]*meta.Partitions{id: {List: []meta.Partition{{Role: meta.RoleFrozen, Frozen: &meta.Freeze{Reversal: "frozen"}}}}}}
		if c.rec != nil {
			c.rec.Link, c.rec.Topic = link, id
		}
		if c.push != nil {
			c.push.Link, c.push.Topic = link, id
			img.Pushes = map[kafka.TopicID]*meta.Push{c.push.ID(): c.push}
		}
		a := Activities(img, &meta.Topic{ID: id, Name: c.name})
		if got := fmt.Sprint(a.Allow(c.command), a.Warnings(c.command)); !strings.Contains(got, c.want) {
			t.Errorf("command %d to %s gives %q, want %q", c.command, c.name, got, c.want)
		}
	}
}
