package link

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/meta"
)

func byteRate(n float64) map[string]float64 { return map[string]float64{"producer_byte_rate": n} }

func (r *rig) hasRates(rates map[string]float64) {
	for entity := range r.source.Quotas() {
		r.source.SetQuota(entity, "producer_byte_rate", rates[entity.User])
	}
	for user, n := range rates {
		r.source.SetQuota(aclplan.QuotaEntity{User: user}, "producer_byte_rate", n)
	}
}

func (r *rig) rateOf(user string) float64 {
	if q := r.meta.Image().Quotas[meta.QuotaEntity{User: user}]; q != nil {
		return q.Values["producer_byte_rate"]
	}
	return 0
}

func (r *rig) write(change meta.Change) {
	r.t.Helper()
	if err := r.meta.Update(r.t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{change}, nil }); err != nil {
		r.t.Fatal(err)
	}
}

func TestQuotasFollowTheSourceOnlyWhileItIsLive(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var audited []string
		r := newRig(t)
		r.links.broker.Audit = func(list ...event.AuditEntry) {
			mu.Lock()
			defer mu.Unlock()
			for _, e := range list {
				if strings.HasSuffix(e.Verb, "quotas") {
					audited = append(audited, e.Verb+" "+e.Users[0])
				}
			}
		}
		r.write(meta.PutQuota(&meta.Quota{Entity: meta.QuotaEntity{User: "local"}, Values: byteRate(1)}))
		r.write(meta.PutQuota(&meta.Quota{Entity: meta.QuotaEntity{User: "orphan"}, Values: byteRate(1), Link: kafka.NewTopicID()}))
		r.hasRates(map[string]float64{"a": 10, "local": 10, "orphan": 10})
		r.source.topic("t", 1)
		r.link("l", settings.KeyQuotaSync, "true", settings.KeyQuotaSyncMs, "100", settings.KeyQuotaFactor, "3")
		r.mirror("l", "t")
		r.eventually("quotas are copied", func() bool { return r.rateOf("a") == 30 && r.rateOf("orphan") == 30 })
		r.hasRates(map[string]float64{"orphan": 10})
		r.eventually("a deletion follows", func() bool { return r.rateOf("a") == 0 })

		r.source.change(func(s *rigSource) { s.err = kafka.NetworkException })
		if _, err := r.links.Command(t.Context(), "l", Command{Verb: Failover, Topics: []string{"t"}}); err != nil {
			t.Fatal(err)
		}
		r.eventually("the task waits", func() bool {
			info, _ := r.links.Describe("l")
			return slices.ContainsFunc(info.Tasks, func(one Task) bool { return one.Name == task.QuotaSync && one.State == task.StateFailedOver })
		})
		r.hasRates(nil)
		r.source.change(func(s *rigSource) { s.err = nil })
		r.rounds(kmsg.Metadata)
		if r.rateOf("orphan") != 30 {
			t.Error("a source that came back empty has deleted a quota of the live cluster")
		}
		if _, err := r.links.ResumeSync(t.Context(), "l", false); err != nil {
			t.Fatal(err)
		}
		want := []string{"sync-client-quotas user=a", "sync-client-quotas user=orphan", "sync-delete-client-quotas user=a", "sync-delete-client-quotas user=orphan"}
		r.eventually("each change is audited once", func() bool {
			mu.Lock()
			defer mu.Unlock()
			return slices.Equal(audited, want)
		})
		if r.rateOf("local") != 1 || r.rateOf("orphan") != 0 {
			t.Errorf("the quotas are %v", r.meta.Image().Quotas)
		}
	})
}

func TestQuotasThatAreCopiedBothWaysCanBeRemoved(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := newPair(t)
		a.source.before(kmsg.DescribeClientQuotas, func() { a.hasRates(map[string]float64{"u": b.rateOf("u")}) })
		b.source.before(kmsg.DescribeClientQuotas, func() { b.hasRates(map[string]float64{"u": a.rateOf("u")}) })
		a.write(meta.PutQuota(&meta.Quota{Entity: meta.QuotaEntity{User: "u"}, Values: byteRate(5)}))
		a.link("l", settings.KeyQuotaSync, "true", settings.KeyQuotaSyncMs, "100")
		b.link("l", settings.KeyQuotaSync, "true", settings.KeyQuotaSyncMs, "3600000")
		b.eventually("b has the copy", func() bool { return b.rateOf("u") == 5 })
		a.write(meta.PutQuota(&meta.Quota{Entity: meta.QuotaEntity{User: "u"}}))
		a.rounds(kmsg.DescribeClientQuotas)
		if a.rateOf("u") != 0 {
			t.Error("a has taken its own quota back from b")
		}
	})
}

func TestTooManyQuotasAreReported(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r, rates := newRig(t), map[string]float64{}
		for n := range 10_001 {
			rates[fmt.Sprint(n)] = 1
		}
		r.hasRates(rates)
		r.link("l", settings.KeyQuotaSync, "true")
		_, rec, _ := r.links.named("l")
		r.eventually("the check knows the limit", func() bool {
			running := r.links.runner(rec.ID)
			return running != nil && strings.Contains(running.knownHere().TaskErrors[task.QuotaSync], "at most 10000")
		})
		if n := len(r.meta.Image().Quotas); n > 0 {
			t.Errorf("%d quotas were copied", n)
		}
	})
}
