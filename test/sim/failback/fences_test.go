package failback

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/switchover/fence"
	"github.com/hawserio/hawser/meta"
)

func TestManyFencesShareTheirRoundTrips(t *testing.T) {
	trips := map[int]int{}
	for _, topics := range []int{10, 1000} {
		play(t, nil, "a=1", func(w *world) {
			changes := []meta.Change{meta.PutSwitchover(meta.Switchover{Link: linkID, Step: string(plan.StepFencing)})}
			for n := range topics {
				id, name := w.newID(), fmt.Sprint("more-", n)
				changes = append(changes, meta.PutTopic(&meta.Topic{ID: id, Name: name}),
					meta.PutMirror(&meta.Mirror{Topic: id, Link: linkID, SourceTopic: name, State: []string{"ACTIVE", "FAILED"}[n%2]}))
				entry := applicationWrites(name)
				for reader := range 25 {
					w.kafka.acls = append(w.kafka.acls, entry)
					entry.Principal, entry.Operation = fmt.Sprint("User:", reader), "READ"
				}
			}
			w.put(changes...)
			before := len(w.kafka.acls)
			_, err := w.process.runner.Fence(w.process.ctx, fence.Command{})
			w.must(err)
			w.process.runner.Step(w.process.ctx)
			trips[topics] = w.trips
			fenced := slices.DeleteFunc(w.process.runner.Fences(), func(f fence.Info) bool { return f.State != plan.Fenced })
			w.same(fmt.Sprint(topics+1, topics+2, false), len(fenced), len(w.kafka.acls)-before, w.kafka.lets(application, "more-1"))

			w.put(meta.PutSwitchover(meta.Switchover{Link: linkID, Step: string(plan.StepEnded)}))
			w.idle()
			w.same("1 true", len(w.process.runner.Fences()), w.kafka.lets(application, "more-1"))
		})
	}
	if trips[1000] != trips[10] {
		t.Errorf("round trips by the number of topics: %v", trips)
	}
}

func TestTheLinkKnowsItsPrincipal(t *testing.T) {
	for named, want := range map[string]string{"": "User:hawser", "User:named": "User:named"} {
		play(t, nil, "a=1", func(w *world) {
			maps.Copy(w.img.Links[linkID].Configs, map[string]string{"connection.mode": "INBOUND", config.LoginPrincipal: named})
			w.kafka.acls, w.command.Principal = nil, ""
			_, err := w.process.runner.Fence(w.process.ctx, fence.Command{})
			w.must(err)
			w.idle()
			w.does(prepared, plan.Copying)
			w.same(want+" "+want, w.img.Fences[meta.FenceID(linkID, w.name)].Reader, w.push().Principal)
		})
	}
}
