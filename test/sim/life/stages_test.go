package life

import (
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// cell is a move of the stage table.
type cell struct {
	from  pushplan.Stage
	event pushplan.Event
}

// story returns lines that take topic t to a stage, and cause an event there.
func (c cell) story() []string {
	method := ""
	if c.from == pushplan.Saving || c.from == pushplan.Deleting || c.event == pushplan.OnRecreate {
		method = " --recreate"
	}
	until := []string{"until " + string(c.from)}
	if c.from == pushplan.Canceling {
		until = []string{"until COPYING", "network down", "hawser mirror failover t"}
	}
	single := slices.Concat([]string{"outage a=1", "kafka write t y=9", "here write t a=2", "hawser mirror failback t --yes" + method}, until)
	whole := slices.Concat([]string{"kafka create t 1", "kafka write t a=1", "protect --config failover.offset.gap=20", emergency, "pass 2s",
		"here write t a=2", "hawser link failback prod --yes --no-wait" + strings.Replace(method, "recreate", "recreate=t", 1)}, until)
	push := []string{"target t 1", "here write t a=1", "hawser push create t --link prod", "hawser push complete t --link prod", "until OPENING"}
	idle := slices.Concat([]string{"kafka create u 1", "link outage a=1", "here write u b=1", "hawser link failback prod --yes --no-wait"}, until)
	const foreign = "kafka write t x=# --records=30 --user=admin"
	special := map[cell][]string{
		{pushplan.Locking, pushplan.OnError}:      then(single, "as-service-topic"),
		{pushplan.Preparing, pushplan.OnError}:    then(single, "kafka delete t", "kafka create t 1"),
		{pushplan.HandingOver, pushplan.OnError}:  {"outage a=1 cleanup.policy=compact", "here commit t g 0", "hawser mirror failback t", "until HANDING_OVER", "network down"},
		{pushplan.Preparing, pushplan.OnYielded}:  then(idle, "network down", foreign, "pass 3s", "network up"),
		{pushplan.Canceling, pushplan.OnReleased}: then(whole[:7], "until COPYING", "network down", "hawser link failback prod --cancel", "until CANCELING", "stop", "release", "start"),
		{pushplan.Copying, pushplan.OnDiscarded}:  then(whole, "kafka rebuild new", "hawser link failback prod --new-cluster-id=new --yes --no-wait", "obey"),
	}
	if lines := special[c]; lines != nil {
		return lines
	}
	return map[pushplan.Event][]string{
		pushplan.OnNoCopy:    {"outage a=1", "hawser mirror failback t"},
		pushplan.OnBegun:     single[:4],
		pushplan.OnDone:      then(single, "network up"),
		pushplan.OnRecreate:  single,
		pushplan.OnCanceled:  then(single, "network down", "hawser mirror failback t --cancel"),
		pushplan.OnAbandoned: then(single, "network down", "hawser mirror failover t"),
		pushplan.OnLost:      then(single, "kafka delete t"),
		pushplan.OnError:     then(single, foreign),
		pushplan.OnFailed:    then(single[:4], foreign),
		pushplan.OnReopened:  then(single, "network down"),
		pushplan.OnPushed:    push,
		pushplan.OnPushLost:  then(push, "network down", "kafka delete t", "kafka create t 1", "pass 40s", "network up"),
		pushplan.OnYielded:   then(idle, foreign),
		pushplan.OnReleased:  then(whole, "stop", "release", "start"),
		pushplan.OnDiscarded: then(single, "restored", "hawser cluster confirm-restore --discard"),
	}[c.event]
}

// watchCells notes the moves that hawser stores.
func (w *world) watchCells(reached map[cell]bool) {
	w.onLog = append(w.onLog, func(r slog.Record) {
		attrs := map[string]string{}
		for a := range r.Attrs {
			attrs[a.Key] = a.Value.String()
		}
		reached[cell{pushplan.Stage(attrs["from"]), pushplan.Event(attrs["cause"])}] = true
	})
	w.onStored = append(w.onStored, func(before, after *meta.Image) {
		for id, p := range after.Pushes {
			if old := before.Pushes[id]; old != nil && old.Stage != p.Stage && reflect.DeepEqual(stored.Discarded(old, p.StageMs), p) {
				reached[cell{stored.StageOf(old), pushplan.OnDiscarded}] = true // it has no line in the log
			}
		}
	})
}

// TestEveryCellIsReached causes each event in each stage that it ends. No record may be lost by that, and the advice must end a failback well.
func TestEveryCellIsReached(t *testing.T) {
	tier.Long(t, "it simulates a failback for each cell")
	t.Parallel()
	reached := map[cell]bool{}
	for _, row := range slices.Backward(pushplan.StageTable()) { // the way to a late stage passes early cells
		for _, event := range slices.Sorted(maps.Keys(row.Next)) {
			if c := (cell{row.Stage, event}); row.Next[event] != row.Stage && !reached[c] {
				t.Run(fmt.Sprint(c.from, " ", c.event), func(t *testing.T) { simulate(t, 0, func(w *world) { w.reach(c, reached) }) })
			}
		}
	}
}

func (w *world) reach(c cell, reached map[cell]bool) {
	w.watch(func() { w.watchCells(reached) })

	w.act("as-service-topic", func([]string) { w.changePush(func(rec *meta.Push) { rec.Target.Name = "__amazon_msk_canary" }) })
	w.script(c.story()...)
	done := false
	for end := time.Now().Add(100 * time.Second); !done && time.Now().Before(end); w.watch(func() { done = reached[c] }) {
		w.verbs["pass"]([]string{"1s"})
	}
	if !done {
		w.fail("the stage %s has not seen the event %q", c.from, c.event)
	}
	w.script("network up", "pass 2s", "judge copies")
	if rec := w.push("t"); rec == nil || !rec.Failback {
		return
	}
	w.script("obey", "pass 2s")
	if c.event == pushplan.OnDiscarded || c.event == pushplan.OnReleased { // they leave a lock, or the mark of a release, to the operator
		w.do("kafka reset-acls")
	}
	for _, name := range w.kafka.Topics() {
		if strings.HasSuffix(name, ".released") {
			w.kafka.Delete(name)
		}
	}
	if c.event == pushplan.OnDiscarded {
		w.do("kafka reset-configs t")
	}
	w.do("judge")
}

// An event that leaves the stage as it is has no line in the log. So each case shows its effect.
func TestEveryCellThatKeepsItsStage(t *testing.T) {
	t.Parallel()
	effects := map[pushplan.Event][]string{
		pushplan.OnYielded:   {"hawser push list -o json", "So the topic is mirrored as the source has it"},
		pushplan.OnLost:      {"hawser push list", "the source has lost the topic"},
		pushplan.OnAbandoned: {"states", "t:COMPLETE t:STOPPED"},
		pushplan.OnReleased:  {"hawser link status prod", "released"},
	}
	for _, row := range pushplan.StageTable() {
		for event, next := range row.Next {
			if next != row.Stage {
				continue
			}
			t.Run(fmt.Sprint(next, " ", event), func(t *testing.T) {
				simulate(t, 0, func(w *world) {
					if next == pushplan.Replacing {
						w.fillDiskAtReplacing()
					}
					w.script(then(cell{next, event}.story(), "disk free", "network up", "pass 45s", "judge copies")...)
					w.shows(effects[event][0], effects[event][1])
				})
			})
		}
	}
}

// fillDiskAtReplacing keeps the failback of t in a stage that would take no time.
func (w *world) fillDiskAtReplacing() {
	w.watch(func() {
		w.onStored = append(w.onStored, func(before, _ *meta.Image) {
			if slices.Contains(states(before), "t:FETCHING") && stored.StageOf(w.push("t")) == pushplan.Replacing {
				w.hawser.full.Store(true)
			}
		})
	})
}

func then(first []string, more ...string) []string { return slices.Concat(first, more) }

func TestANewSourceWaitsUntilTheRecordsAreReplaced(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.fillDiskAtReplacing()
		w.script("outage a=1", "here write t a=2", "hawser mirror failback t", "until REPLACING", "kafka rebuild new")
		w.shows("hawser link failback prod --new-cluster-id=new --yes", "is replacing the records of topic 't' on this cluster")
		w.script("disk free", "until COMPLETE")
		w.shows("here read t", "[a=1 a=2]")
	})
}
