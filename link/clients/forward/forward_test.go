package forward

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

var _ mirrorLog = (*partition.Partition)(nil)

func TestRequestsArePipelinedInOrder(t *testing.T) {
	inWorld(t, func(w *world) {
		begun, batches := time.Now(), make([]*Batch, 300)
		for i := range batches {
			batches[i] = w.write(int32(i), false)
		}
		for i, b := range batches {
			if at := w.ends(b, kafka.None, 0); at != int64(i) {
				w.t.Fatalf("batch %d has offset %d", i, at)
			}
		}
		if took := time.Since(begun); took != 3*roundTrip || w.counted != 300 || w.f.Counts() != (Counts{Stored: 300}) {
			w.t.Errorf("three connections took %v. %d records count as not mirrored, %+v", took, w.counted, w.f.Counts())
		}
	})
}

// Rules W2 and W4.
func TestWhenABatchIsAcknowledged(t *testing.T) {
	type result struct {
		code  kafka.ErrorCode
		after time.Duration
		early int64
	}
	const then = time.Second
	nothing, dies := func(*world) {}, func(w *world) { w.with(func() { w.silent = true }) }
	stops := func(at kafka.Offset) func(*world) {
		return func(w *world) {
			w.with(func() {
				w.mirrored, w.entry = 1, meta.Partition{Role: meta.RoleOpen, Stop: &meta.StopPoint{Offset: at}}
			})
			w.enter(mirror.Stopped)
		}
	}
	pause, failOver := func(w *world) { w.enter(mirror.Paused) }, func(w *world) { w.enter(mirror.Stopping) }
	mirrored, again := result{kafka.None, then, 0}, result{kafka.NotEnoughReplicas, then, 0}
	atOnce, refused, timedOut := result{kafka.None, roundTrip, 1}, result{kafka.NotEnoughReplicas, 0, 0}, result{kafka.RequestTimedOut, timeout, 0}
	for name, c := range map[string]struct {
		before, then  func(*world)
		usual, strict result
	}{
		"it is mirrored":               {nothing, (*world).fetch, mirrored, mirrored},
		"the topic is paused":          {pause, nothing, atOnce, refused},
		"it is paused meanwhile":       {nothing, pause, result{kafka.None, then, 1}, timedOut},
		"it is far behind":             {func(w *world) { w.behind = time.Now().Add(-time.Minute) }, nothing, atOnce, refused},
		"it falls behind":              {nothing, nothing, result{kafka.None, patienceMax, 1}, timedOut},
		"the source dies":              {nothing, dies, timedOut, timedOut},
		"the source is silent":         {dies, nothing, timedOut, timedOut},
		"a failover":                   {nothing, failOver, again, again},
		"a failover from silence":      {dies, failOver, again, again},
		"a promotion":                  {nothing, stops(1), mirrored, mirrored},
		"a local write has its offset": {nothing, stops(0), again, again},
		"the source has replaced it": {nothing, func(w *world) { w.with(func() { w.log[0], w.mirrored = w.batch(9).Records, 1 }) },
			mirrored, result{kafka.RequestTimedOut, then, 0}},
	} {
		for config, want := range map[string]result{settings.KeyForward: c.usual, settings.KeyForwardStrict: c.strict} {
			t.Run(name+"/"+config, func(t *testing.T) {
				inWorld(t, func(w *world) {
					c.before(w)
					defer time.AfterFunc(then, func() { c.then(w) }).Stop()
					w.ends(w.write(0, config == settings.KeyForward), want.code, want.after) // with strict, acks=1 waits too
					if early := w.f.Counts().Early; early != want.early || int64(w.counted) != early || !w.preferred || want == refused && len(w.log) > 0 {
						w.t.Errorf("%d early, %d counted, %d stored, preferred: %v", early, w.counted, len(w.log), w.preferred)
					}
				}, config)
			})
		}
	}
}

func TestAPausedLinkDoesNotDelayProducers(t *testing.T) {
	inWorld(t, func(w *world) { w.ends(w.write(0, true), kafka.None, roundTrip) }, settings.KeyPaused)
}

func TestErrorsOfTheSource(t *testing.T) {
	for name, c := range map[string]struct {
		fault func(*world)
		want  kafka.ErrorCode
	}{
		"another leader": {func(w *world) { w.refusal = kafka.NotLeaderForPartition }, kafka.NotEnoughReplicas},
		"no leader":      {func(w *world) { w.leaders.List[0].Broker = -1 }, kafka.NotEnoughReplicas},
		"another topic":  {func(w *world) { w.leaders.TopicID = kafka.NewTopicID() }, kafka.NotEnoughReplicas},
		"no connection":  {func(w *world) { w.down = errors.New("refused") }, kafka.NotEnoughReplicas},
		"no permission":  {func(w *world) { w.refusal = kafka.TopicAuthorizationFailed }, kafka.TopicAuthorizationFailed},
		"too large":      {func(w *world) { w.refusal = kafka.MessageTooLarge }, kafka.MessageTooLarge},
		"no offset":      {func(w *world) { w.refusal = kafka.DuplicateSequenceNumber }, kafka.RequestTimedOut},
	} {
		inWorld(t, func(w *world) {
			c.fault(w)
			for range 2 {
				w.ends(w.write(0, true), c.want, 0)
			}
			if (w.refreshes > 0) != c.want.Retriable() || len(w.log) > 0 || w.f.Counts().Failed != 2 {
				w.t.Errorf("%s: %d lookups, %d batches stored, %+v", name, w.refreshes, len(w.log), w.f.Counts())
			}
		}, settings.KeyForwardStrict)
	}
}

func TestAReversalMakesProducersTryAgain(t *testing.T) {
	inWorld(t, func(w *world) {
		w.refusal = kafka.InvalidRequest
		b := w.write(0, true)
		w.enter(mirror.PendingSynchronize)
		w.ends(b, kafka.NotEnoughReplicas, roundTrip)
		w.ends(w.write(0, true), kafka.NotEnoughReplicas, 0)
	})
}

// promote calls suspended for each check during a suspension, and reports whether there was one.
func (w *world) promote(suspended func()) (was bool) {
	w.f.Promote(w.t.Context(), stored.Mirrors(w.metadata.Image(), w.f.id), func(_ context.Context, list []stored.Mirror) {
		if len(list) > 0 && list[0].Rec.HeldMs != 0 {
			was = true
			suspended()
		}
	})
	return was
}

// load keeps batches on their way all the time.
func (w *world) load(d time.Duration) {
	for range d / (roundTrip / 3) {
		w.write(0, false)
		time.Sleep(roundTrip / 3)
	}
}

// Rules W1 and W3.
func TestAPromotionWaitsForOtherProducersAndForItsOwnBatches(t *testing.T) {
	inWorld(t, func(w *world) {
		w.enter(mirror.PendingStopped)
		w.load(2 * w.Quiet())
		w.with(func() { w.log = append(w.log, nil) })
		w.load(w.Quiet() / 2)
		if w.promote(func() {}) {
			w.t.Fatal("writes were suspended although another producer writes")
		}
		w.load(w.Quiet())
		last, next := w.write(0, true), make(chan *Batch, 1)
		if !w.promote(func() {
			if last.flight.at.IsZero() {
				w.t.Error("the check runs while a batch is on its way")
			}
			go func() { next <- w.write(1, true) }()
			time.Sleep(time.Second)
			w.fetch()
			w.enter(mirror.Stopped)
		}) {
			w.t.Fatal("writes were not suspended")
		}
		w.ends(last, kafka.None, 0)
		if b := <-next; !b.Local {
			w.t.Errorf("a suspended write is not for this cluster: %+v", b)
		}
	})
}

func TestASuspensionIsBounded(t *testing.T) {
	inWorld(t, func(w *world) {
		w.enter(mirror.PendingStopped)
		w.load(2 * w.Quiet())
		begun := time.Now()
		if first, second := w.promote(func() {}), w.promote(func() {}); !first || second || time.Since(begun) != 5*time.Second {
			w.t.Errorf("suspended %v, then %v, for %v", first, second, time.Since(begun))
		}
		w.ends(w.write(0, false), kafka.None, roundTrip)
	})
}
