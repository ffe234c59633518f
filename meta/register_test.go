package meta_test

import (
	"errors"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

// TestABrokerRegistersAgainUnlessAnotherOneHas has its lease expire, as after an outage.
func TestABrokerRegistersAgainUnlessAnotherOneHas(t *testing.T) {
	t.Parallel() // most of it is waiting
	cfg, do := sharedEtcd(t)
	cfg.Store = ""
	m := metatest.Open(t, cfg)
	expire(t, cfg, func() {})
	expire(t, cfg, func() { do(clientv3.OpPut("/hawser/reg/1", `{"node_id":1,"host":"other","token":"b"}`)) })
	select {
	case err := <-m.Registration().Lost():
		if !errors.Is(err, meta.ErrTakenOver) {
			t.Errorf("the broker was told %v", err)
		}
	case <-time.After(time.Minute):
		t.Error("the broker was not told that another one has taken over")
	}
}
