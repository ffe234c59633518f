package failback

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/link/switchover/writer"
	"github.com/hawserio/hawser/meta"
)

func (w *world) warns(warnings []string, words ...string) {
	for _, word := range words {
		if said := strings.Join(warnings, " "); !strings.Contains(said, word) {
			w.fail("%q is not in %q", word, said)
		}
	}
}

func TestAFailbackDoesWithoutPrecautions(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		w.kafka.refused = []string{"message.timestamp.after.max.ms=9223372036854775807"}
		w.here("a=2")
		w.does(push.Command{}, plan.Complete)
		w.checkRestored()
	})
}

func TestAPolicyReturnsByWayOfCompaction(t *testing.T) {
	play(t, map[string]string{"cleanup.policy": "compact,delete"}, "a=1", func(w *world) {
		w.does(recreated, plan.Complete)
		w.checkRestored()
		w.same("[]", w.push().Warnings)
	})
}

func TestARefusedConfigDoesNotBlockWrites(t *testing.T) {
	for refused, want := range map[string]string{
		"retention.ms=5000000":   "map[cleanup.policy:compact retention.ms:-1]",
		"cleanup.policy=compact": "map[cleanup.policy:delete retention.ms:-1]", // with its retention, the topic would lose keys
	} {
		play(t, map[string]string{"cleanup.policy": "compact", "retention.ms": "5000000"}, "a=1", func(w *world) {
			w.does(push.Command{Method: plan.Recreate, Prepare: true}, plan.Copying)
			w.kafka.refused = []string{refused}
			w.does(push.Command{}, plan.Complete)
			w.same(want+" true", w.kafka.topics[w.name].configs, w.kafka.lets(application, w.name))
			w.warns(w.push().Warnings, "could not set "+refused, "could not set retention.ms=5000000")
		})
	}
}

func TestOffsetsSurviveAToolThatSetsLogAppendTimeAgain(t *testing.T) {
	play(t, map[string]string{plan.TimestampType: "LogAppendTime"}, "a=1", func(w *world) {
		w.does(prepared, plan.Copying)
		w.here("a=2")
		w.kafka.topics[w.name].configs[plan.TimestampType], w.kafka.refused = "LogAppendTime", []string{plan.TimestampType + "=CreateTime"}
		w.process.runner.Step(w.process.ctx)
		w.here("a=3")
		w.idle()
		w.same("[1 2]", values(w.readKafka(0)))
		w.kafka.refused = nil
		w.does(push.Command{}, plan.Complete)
		w.same("[{0 1} {21 2} {22 3}] false", w.readKafka(0), w.first().batches[len(w.first().batches)-1].IsLogAppendTime())
		w.warns(w.push().Warnings, "changed message.timestamp.type", "the time of the copy")
		w.checkRestored()
	})
}

func TestAFenceSaysWhatItDoesNotStop(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		w.fence()
		w.same("true []", w.kafka.shuts("User:with-a-role", w.name), w.process.runner.Fences()[0].Warnings)
		w.kafka.acls, w.kafka.ignoresACLs = []plan.ACL{applicationWrites(w.name)}, true
		w.idle()
		fence := w.process.runner.Fences()[0]
		w.same("FENCED false", fence.State, w.kafka.lets(application, w.name))
		w.warns(fence.Warnings, "removed the fence", "does not stop its own credentials")
	})
}

func TestALockSaysThatItKnowsNoWriter(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		w.kafka.acls[0].Operation = "READ"
		w.says(push.Command{Prepare: true, ValidateOnly: true}, "Code:0", "the lock does not stop them")
	})
}

// Kafka searches by time in the first segment with a high enough timestamp, even if only deleted fillers have it.
func TestFillersAreNoLaterThanTheRecords(t *testing.T) {
	play(t, nil, "a=1 a=2 a=3", func(w *world) {
		_, err := w.part(w.id, 0).DeleteRecords(2)
		w.must(err)
		time.Sleep(time.Hour)
		w.does(recreated, plan.Complete)
		fillers, records := w.first().batches[0], w.first().batches[1]
		w.same("2 0", fillers.Count(), fillers.MaxTimestamp()-records.MaxTimestamp())
	})
}

// unstored drops changes, because the simulated metadata has no place for the result of a trial.
type unstored struct{ *process }

func (unstored) Update(context.Context, func(*meta.Image) ([]meta.Change, error)) error { return nil }

func TestATrialAsksForTheConfigsOfFillers(t *testing.T) {
	for _, refused := range []string{"", "segment.ms=1", "min.cleanable.dirty.ratio=0.0", "cleanup.policy=compact"} {
		play(t, nil, "a=1", func(w *world) {
			w.kafka.refused = []string{refused}
			leader := &writer.Leader{Broker: &local.Broker{Metadata: unstored{w.process}, Now: time.Now, InOrder: true}, Link: linkID,
				Connect: func(logins.Login) (source.Target, error) { return target{w, w.process}, nil }}
			out, err := push.NewRunner(leader, w.process, "link").Trial(w.process.ctx, push.TrialCommand{Principal: w.command.Principal})
			if err != nil {
				w.fail("the trial fails: %v", err)
				return
			}
			name, _, _ := strings.Cut(refused, "=")
			w.warns(out.Result.Problems, name)
			w.same("SAME_OFFSETS true", out.Result.Method, strings.Contains(strings.Join(out.Result.Problems, " "), "no fillers") == (refused != ""))
		})
	}
}
