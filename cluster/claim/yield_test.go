package claim_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/cluster/claim"
)

func TestABrokerGivesUpOnlyIfOthersCanWrite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int{})
		var both []*process
		for range 2 {
			p, err := w.start(w.etcds[0])
			if err != nil {
				t.Fatal(err)
			}
			defer p.Release()
			both = append(both, p)
		}
		revoke := func(first, second bool) {
			w.mu.Lock()
			both[0].revoked, both[1].revoked = first, second
			w.mu.Unlock()
			time.Sleep(time.Minute)
		}
		revoke(true, true)
		if len(both[0].Troubles()) == 0 {
			t.Error("a broker without its bucket has no troubles")
		}
		revoke(false, false)
		if err := errors.Join(both[0].write(), both[1].write()); err != nil {
			t.Errorf("after an outage of the whole bucket: %v", err)
		}
		revoke(true, false)
		if err := both[0].write(); !errors.Is(err, claim.ErrCannotWrite) {
			t.Errorf("the broker without keys writes with %v", err)
		}
		if err := both[1].write(); err != nil {
			t.Error(err)
		}
	})
}

func TestABrokerWithoutEtcdDoesNotBlameTheBucket(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int{})
		p, err := w.start(w.etcds[0])
		if err != nil {
			t.Fatal(err)
		}
		defer p.Release()
		w.mu.Lock()
		p.unanswered = true
		w.mu.Unlock()
		time.Sleep(time.Minute)
		if err := p.write(); err == nil || errors.Is(err, claim.ErrCannotWrite) {
			t.Errorf("the broker without etcd writes with %v", err)
		}
	})
}
