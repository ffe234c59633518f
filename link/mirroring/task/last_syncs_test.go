package task

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

// A topic whose caller comes during a request is part of the next request.
func TestBatchesAskAfterEachCallerCame(t *testing.T) {
	const n = 150
	b := newBatches()
	begun, goOn := make(chan struct{}), make(chan struct{})
	var rounds []int
	ask := func(_ context.Context, list []*local.Promotion) {
		rounds = append(rounds, len(list))
		for _, p := range list {
			if p.Facts.OffsetsDone {
				t.Error("a topic was asked about twice")
			}
			p.Facts.OffsetsDone = true
		}
		if len(rounds) == 1 {
			close(begun)
			<-goOn
		}
	}
	done := make(chan *local.Promotion, n+1)
	one := func() {
		p := &local.Promotion{}
		if err := b.do(t.Context(), p, ask); err != nil {
			t.Error(err)
		}
		done <- p
	}
	go one()
	<-begun
	for range n {
		go one()
	}
	for waiting := 0; waiting < n; {
		b.mu.Lock()
		waiting = len(b.waiting)
		b.mu.Unlock()
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	if err := b.do(gone, &local.Promotion{}, ask); !errors.Is(err, context.Canceled) {
		t.Errorf("who cannot wait is told %v", err)
	}
	close(goOn)
	for range n + 1 {
		if p := <-done; !p.Facts.OffsetsDone {
			t.Error("a topic was not asked about")
		}
	}
	if len(rounds) != 2 || rounds[0] != 1 || rounds[1] != n {
		t.Errorf("asked in rounds of %v", rounds)
	}
}

// anyLink lets a struct embed Link, which has a method of that name.
type anyLink = Link

// linkWith is a link that has only settings.
type linkWith struct {
	anyLink
	settings settings.Settings
}

func (l linkWith) Settings() settings.Settings { return l.settings }

// Records that reach the source during a sync are found only by a comparison that begins after both syncs (rule G2).
func TestRecordsAreComparedAfterBothSyncs(t *testing.T) {
	groups, err := config.ParseGroupFilters(`{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	for _, order := range [][]string{{"configs", "offsets"}, {"offsets", "configs"}} {
		t.Run(order[0]+" end first", func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				ends := map[string]chan struct{}{"configs": make(chan struct{}), "offsets": make(chan struct{})}
				held := func(name string) func() (Source, error) {
					return func() (Source, error) {
						<-ends[name]
						return nil, errors.New("no source")
					}
				}
				tasks := &Tasks{
					broker:  &local.Broker{Metadata: metatest.NewMemory(t)},
					link:    linkWith{settings: settings.Settings{Offsets: settings.Offsets{Enabled: true, Filters: groups}}},
					configs: &Configs{Source: held("configs")},
					offsets: &Offsets{Source: held("offsets")},
					runners: runners{configs: NewRunner(TopicConfigsSync, nil, nil, nil), offsets: NewRunner(ConsumerOffsetSync, nil, nil, nil)},
				}
				list := []*local.Promotion{{Mirror: stored.Mirror{Rec: &meta.Mirror{}, Topic: &meta.Topic{Name: "t"}}}}
				var compared atomic.Int32
				go tasks.CheckTogether(t.Context(), list, func(Answers) { compared.Add(1) })
				for _, name := range order {
					synctest.Wait()
					if compared.Load() > 0 {
						t.Errorf("the records were compared during the sync of %s", name)
					}
					close(ends[name])
				}
				synctest.Wait()
				if n := compared.Load(); n != 1 {
					t.Errorf("the records were compared %d times", n)
				}
			})
		})
	}
}
