package link

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// hear has the pool say where a source partition ends, as it heard now.
func (p *fakePool) hear(topic string, n int32, end kafka.Offset, synced kafka.Offset) {
	defer time.Sleep(time.Millisecond) // the link tells newer responses by their time, and the clock of a bubble stands still
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status[kafka.TopicPartition{Topic: topic, Partition: n}] = fetcher.Status{SourceEnd: end, LagRecords: int64(end - synced),
		LastFetched: synced - 1, LastContact: time.Now(), CaughtUp: time.Now()}
}

func (r *rig) lag(topic string) Lag {
	r.t.Helper()
	info, err := r.links.Mirror("l", topic)
	if err != nil {
		r.t.Fatal(err)
	}
	return info.Lags[0]
}

func (r *rig) dry(verb Verb, topic string) Outcome {
	r.t.Helper()
	out, err := r.links.Command(r.t.Context(), "l", Command{Verb: verb, Topics: []string{topic}, ValidateOnly: true})
	if err != nil || len(out) != 1 || out[0].Code != 0 {
		r.t.Fatalf("%+v, %v", out, err)
	}
	return out[0]
}

// A dry run of failover asks the source what a paused mirror, or one of a paused link, lacks. If the source does not respond, the lag is unknown.
func TestDryRunOfFailoverAsksTheSourceOfAPausedMirror(t *testing.T) {
	for _, row := range []struct {
		name  string
		pause func(*rig)
	}{
		{"mirror", func(r *rig) { r.obeyed("l", Pause, "t"); r.status("t", "PAUSED") }},
		{"link", func(r *rig) {
			on := "true"
			if err := r.links.AlterConfigs(r.t.Context(), "l", []AlterConfig{{Name: settings.KeyPaused, Value: &on}}, false); err != nil {
				r.t.Fatal(err)
			}
			r.status("t", "LINK_PAUSED")
		}},
	} {
		t.Run(row.name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				r := newRig(t)
				r.source.topic("t", 1)
				r.link("l")
				r.mirror("l", "t")
				r.part("t", 0).grow(10)
				r.pool().hear("t", 0, 10, 10)
				r.eventually("the mirror is fetched", func() bool { return r.pool().fetches("t") == 1 })
				row.pause(r)
				r.source.end("t", 0, 122)
				if got := r.dry(Failover, "t"); got.Lags[0].Records != 112 || got.Unheard != nil {
					t.Errorf("112 records ahead, the dry run says %+v, %+v", got.Lags[0], got.Unheard)
				}
				r.gone()
				got := r.dry(Failover, "t")
				if l := got.Lags[0]; l.Records != LagUnknown || l.AtLeast != 112 || l.RPO == nil || got.Unheard == nil {
					t.Errorf("of a source that is gone the dry run says %+v, %+v", l, got.Unheard)
				}
			})
		})
	}
}

// A dry run of promote shows the obstacle at once, not only after the link has given the source up.
func TestDryRunOfPromoteSeesASourceThatHasJustFailed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.source.end("t", 0, 10)
		r.link("l", settings.KeyAvailabilityMs, "60000")
		r.mirror("l", "t")
		r.part("t", 0).grow(10)
		r.pool().hear("t", 0, 10, 10)
		if waits := r.dry(Promote, "t").Waits; waits != nil {
			t.Fatalf("nothing is wrong, but it would wait for %+v", waits)
		}
		r.gone()
		if info, _ := r.links.Describe("l"); info.State != "ACTIVE" {
			t.Fatalf("the link is %s already", info.State)
		}
		got := r.dry(Promote, "t")
		if len(got.Waits) != 1 || got.Waits[0].Text == "" || got.Lags[0].Records != LagUnknown {
			t.Errorf("the source is gone, and a promotion would wait for %+v, lag %+v", got.Waits, got.Lags[0])
		}
	})
}

// The lag of a paused mirror is asked for after a restart too, and unknown where nobody answers.
func TestLagOfAPausedMirrorAfterARestart(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.link("l")
		r.mirror("l", "t")
		r.part("t", 0).grow(10)
		r.pool().hear("t", 0, 10, 10)
		r.obeyed("l", Pause, "t")
		r.restart()
		if l := r.lag("t"); l.Records != LagUnknown {
			t.Errorf("nobody was asked, and the lag is %d", l.Records)
		}
		r.source.end("t", 0, 61)
		r.eventually("the lag is 51", func() bool { return r.lag("t").Records == 51 })
		r.gone()
		r.eventually("the lag is unknown again", func() bool { l := r.lag("t"); return l.Records == LagUnknown && l.AtLeast == 51 })
	})
}

// A fetcher that must wait for its link's quota hears nothing. The link asks instead.
func TestLagOfAThrottledLink(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.link("l")
		r.mirror("l", "t")
		r.part("t", 0).grow(10)
		pool := r.pool()
		pool.hear("t", 0, 11, 10)
		pool.mu.Lock()
		s := pool.status[kafka.TopicPartition{Topic: "t"}]
		s.LastContact = time.Now().Add(-3 * time.Second)
		pool.status[kafka.TopicPartition{Topic: "t"}] = s
		pool.mu.Unlock()
		r.source.end("t", 0, 16)
		r.eventually("the lag is 6", func() bool { return r.lag("t").Records == 6 })
	})
}

// An end that is not of the mirror's history says nothing about its lag.
func TestAnEndOfAnotherHistoryIsNoLag(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.link("l")
		r.mirror("l", "t")
		r.part("t", 0).grow(10)
		r.obeyed("l", Pause, "t")
		r.source.end("t", 0, 3)
		if got := r.dry(Failover, "t"); got.Lags[0].Records != LagUnknown || got.Unheard == nil || !strings.Contains(got.Unheard.Text, "offset 3") {
			t.Errorf("the source ends before the mirror: %+v %+v", got.Lags[0], got.Unheard)
		}
		r.source.Create("t", kafka.NewTopicID(), 1)
		r.source.end("t", 0, 12)
		if got := r.dry(Failover, "t"); got.Lags[0].Records != LagUnknown || got.Unheard == nil || !strings.Contains(got.Unheard.Text, "created again") {
			t.Errorf("the source topic is another one: %+v %+v", got.Lags[0], got.Unheard)
		}
	})
}

type heardEvents struct {
	mu   sync.Mutex
	list []event.Event
}

func (h *heardEvents) Emit(e event.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.list = append(h.list, e)
}

// A failover stores the lag of the mirror, shows it also after a restart, and writes it to the log and the audit log.
func TestFailoverRecordsWhatWasLost(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		events := &heardEvents{}
		audited := make(chan []event.AuditEntry, 10)
		r.events, r.audit = events, func(list ...event.AuditEntry) { audited <- list }
		r.restart()
		for _, topic := range []string{"behind", "level", "silent"} {
			r.source.topic(topic, 1)
		}
		r.link("l")
		for topic, end := range map[string]kafka.Offset{"behind": 14, "level": 10, "silent": 10} {
			r.mirror("l", topic)
			r.part(topic, 0).grow(10)
			r.pool().hear(topic, 0, end, 10)
		}
		pool := r.pool()
		pool.mu.Lock()
		s := pool.status[kafka.TopicPartition{Topic: "silent"}]
		s.LastContact, s.CaughtUp, s.Silent = time.Now().Add(-time.Hour), time.Now().Add(-time.Hour), true
		pool.status[kafka.TopicPartition{Topic: "silent"}] = s
		pool.mu.Unlock()
		r.obeyed("l", Failover, "behind", "level", "silent")
		check := func(when string) {
			t.Helper()
			for topic, want := range map[string]struct {
				lag    int64
				end    kafka.Offset
				oldest time.Duration
			}{"behind": {4, 14, 0}, "level": {0, 10, 0}, "silent": {LagUnknown, 10, time.Hour - time.Second}} {
				r.status(topic, "STOPPED")
				l := r.lag(topic)
				if l.Records != want.lag || l.SourceEnd != want.end || l.RPO == nil || *l.RPO < want.oldest || *l.RPO > want.oldest+time.Minute {
					t.Errorf("%s, %s: %+v", when, topic, l)
				}
			}
		}
		check("after the failover")
		r.restart()
		check("after a restart")
		told := map[string]bool{}
		for len(told) < 3 {
			select {
			case list := <-audited:
				for _, m := range list {
					told[m.Topics[0]] = true
					if m.Topics[0] == "behind" && (m.Stopped[0].Lag != 4 || m.Stopped[0].SourceEnd != 14 || m.Stopped[0].MirrorEnd != 10) {
						t.Errorf("the audit log hears %+v", m)
					}
				}
			case <-time.After(15 * time.Second):
				t.Fatalf("the audit log heard of %v only", told)
			}
		}
		events.mu.Lock()
		defer events.mu.Unlock()
		n := 0
		for _, e := range events.list {
			if _, is := e.(event.MirrorStopped); is {
				n++
			}
		}
		if n != 3 {
			t.Errorf("%d of 3 stops were logged", n)
		}
	})
}

// A mirror that an older version stopped has no such record: then nothing is known, and nothing is shown as 0.
func TestWhatAnOlderVersionStoppedIsUnknown(t *testing.T) {
	m := stored.Mirror{State: mirror.Stopped, Topic: &meta.Topic{Partitions: 1}, Rec: &meta.Mirror{LastSourceFetchOffset: []kafka.Offset{9}}}
	if l := lags(&meta.Image{}, m, view{}, time.Now())[0]; l.Records != LagUnknown || l.RPO != nil || l.SourceEnd != kafka.NoOffset || l.LastSourceFetch != 9 {
		t.Errorf("%+v", l)
	}
}

// STOPPED is shown once it is stored, and no other status after the partitions have opened.
func TestStoppedIsShownOnceItIsStored(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.link("l")
		r.mirror("l", "t")
		r.obeyed("l", Failover, "t")
		for {
			open := r.part("t", 0).Offsets().Role == meta.RoleOpen
			info, err := r.links.Mirror("l", "t")
			if err != nil {
				t.Fatal(err)
			}
			if info.Status != "STOPPED" && !open {
				continue
			}
			img := r.meta.Image()
			if stored := img.Mirrors[img.TopicIDs["t"]].State; info.Status != "STOPPED" || stored != "STOPPED" {
				t.Errorf("shown as %s while %s is stored", info.Status, stored)
			}
			break
		}
		if err := r.links.Delete(t.Context(), "l", false, false); err != nil {
			t.Errorf("the link cannot be deleted right after: %v", err)
		}
	})
}

// The time beside a status is when the status that is shown began.
func TestSinceIsOfTheStatusThatIsShown(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.link("l")
		r.mirror("l", "t")
		since := func() int64 { info, _ := r.links.Mirror("l", "t"); return info.StateMs }
		hourAgo := time.Now().Add(-time.Hour)
		if err := r.links.broker.UpdateMirrors(t.Context(), []kafka.TopicID{r.record("t").Topic}, func(_ *meta.Image, rec *meta.Mirror) bool {
			rec.StateMs = hourAgo.UnixMilli()
			return true
		}); err != nil {
			t.Fatal(err)
		}
		lost := time.Now()
		r.gone()
		r.status("t", "SOURCE_UNAVAILABLE")
		if at := time.UnixMilli(since()); at.Before(lost.Add(-10 * time.Second)) {
			t.Errorf("the outage began at %v, shown is %v", lost, at)
		}
		r.source.change(func(s *rigSource) { s.err = nil })
		r.status("t", "ACTIVE")
		if at := time.UnixMilli(since()); at.Before(lost) {
			t.Errorf("ACTIVE since %v, although the source was away at %v", at, lost)
		}
		on, paused := "true", time.Now()
		if err := r.links.AlterConfigs(t.Context(), "l", []AlterConfig{{Name: settings.KeyPaused, Value: &on}}, false); err != nil {
			t.Fatal(err)
		}
		r.status("t", "LINK_PAUSED")
		r.restart()
		r.status("t", "LINK_PAUSED")
		if at := time.UnixMilli(since()); at.Before(paused.Add(-time.Second)) || at.After(time.Now()) {
			t.Errorf("paused at %v, shown is %v", paused, at)
		}
	})
}

// A tool resets the offsets of a group that the link syncs: the sync undoes that, and an event says so, once.
func TestResetOfSyncedOffsetsIsReported(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		events := &heardEvents{}
		r.events = events
		r.restart()
		r.source.topic("t", 1)
		r.link("l", settings.KeyOffsetSync, "true", settings.KeyGroupFilters, `{"groupFilters":[{"name":"synced","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
		r.mirror("l", "t")
		for range 2 {
			r.links.OffsetsSet("synced", []string{"t", "regular"})
			r.links.OffsetsSet("own", []string{"t"})
		}
		events.mu.Lock()
		defer events.mu.Unlock()
		var got []string
		for _, e := range events.list {
			if e, is := e.(event.OffsetsReplaced); is {
				got = append(got, e.Group+" "+e.Topic)
			}
		}
		if strings.Join(got, ",") != "synced t" {
			t.Errorf("told of %v", got)
		}
	})
}
