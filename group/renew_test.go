package group

import (
	"testing"
	"testing/synctest"
	"time"
)

// A group can be idle for longer than its offsets are kept, while the source keeps them, for example because it has members
// there.
func TestSyncedOffsetsExpireAfterTheSourceDeletesThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		b := newBroker(t, "t")
		defer b.Close()
		for _, group := range []string{"idle", "deleted"} {
			if _, err := b.CommitSynced(t.Context(), group, synced(tp("t", 0), 42), always); err != nil {
				t.Fatal(err)
			}
		}
		for range 30 * 24 {
			time.Sleep(time.Hour)
			b.Renew("idle", synced(tp("t", 0), 42))
			b.Renew("deleted", synced(tp("t", 0), 43)) // the source has another offset
			b.Renew("unknown", synced(tp("t", 0), 42))
		}
		b.wantOffset(t, "idle", tp("t", 0), 42)
		b.wantOffset(t, "deleted", tp("t", 0), -1)
		log := b.groupLog("idle")
		if written := int(log.next); written > 1+30*seenStored/7+1 {
			t.Errorf("%d records were written in 30 days", written)
		}
		b.restart(t) // the source is now lost
		time.Sleep(6 * day)
		b.wantOffset(t, "idle", tp("t", 0), 42)
		time.Sleep(day + time.Hour)
		b.wantOffset(t, "idle", tp("t", 0), -1)
	})
}

func TestSyncedOffsetsStayWhileTheyCannotBeSynced(t *testing.T) {
	b := newBroker(t, "t")
	if _, err := b.CommitSynced(t.Context(), "g", synced(tp("t", 0), 42), always); err != nil {
		t.Fatal(err)
	}
	failover := time.Now().Add(3 * b.cfg.OffsetsRetention)
	b.Coordinator.env.Unsynced = func(string, string) bool { return true }
	b.expire(failover)
	b.restart(t)
	b.expire(failover.Add(b.cfg.OffsetsRetention - time.Minute))
	b.wantOffset(t, "g", tp("t", 0), 42)
	b.expire(failover.Add(b.cfg.OffsetsRetention + time.Minute))
	b.wantOffset(t, "g", tp("t", 0), -1)
}
