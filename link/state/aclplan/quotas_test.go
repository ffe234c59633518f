package aclplan

import (
	"math"
	"reflect"
	"testing"
)

func TestQuotaSyncChangesOnlyItsOwnEntries(t *testing.T) {
	rate := func(n float64) map[string]float64 { return map[string]float64{"producer_byte_rate": n} }
	user := func(name string) QuotaEntity { return QuotaEntity{User: name} }
	source := Quotas{user("new"): rate(10), user("changed"): rate(20), user("same"): rate(30), user("local"): rate(40),
		user("unknown"): {"other_rate": 1}}
	copied := Quotas{user("changed"): rate(1), user("same"): rate(60), user("gone"): rate(1)}
	got := SyncQuotas(source, copied, Quotas{user("local"): rate(1), user("only here"): rate(1)}, 2)
	if want := (Quotas{user("new"): rate(20), user("changed"): rate(40), user("gone"): nil}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestScaledQuotasStayValid(t *testing.T) {
	limits := map[string]float64{"producer_byte_rate": 1, "consumer_byte_rate": math.NaN(), "connection_creation_rate": 1e12,
		"request_percentage": 50, "controller_mutation_rate": 5}
	want := map[string]float64{"producer_byte_rate": 1, "connection_creation_rate": math.MaxInt32, "request_percentage": 12.5, "controller_mutation_rate": 5}
	if got := ScaleQuota(limits, 0.25); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
