package aclplan

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
)

// QuotaEntity is whom a client quota applies to. A part is empty if it has none, and "<default>" for the default.
type QuotaEntity struct{ User, ClientID, IP string }

// String names the entity in messages.
func (e QuotaEntity) String() string {
	var parts []string
	for _, part := range [][2]string{{"user", e.User}, {"client-id", e.ClientID}, {"ip", e.IP}} {
		if part[1] != "" {
			parts = append(parts, part[0]+"="+part[1])
		}
	}
	return strings.Join(parts, " ")
}

// Quotas has the limits of each entity, by Kafka's names.
type Quotas map[QuotaEntity]map[string]float64

// Entities returns the entities in a fixed order.
func (q Quotas) Entities() []QuotaEntity {
	return slices.SortedFunc(maps.Keys(q), func(a, b QuotaEntity) int {
		return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.IP, b.IP))
	})
}

// ScaleQuota returns the limits that this cluster gets for those of the source. The factor applies to those that count for each broker.
// It leaves out limits that hawser does not have, and values that it would refuse.
func ScaleQuota(limits map[string]float64, factor float64) map[string]float64 {
	scaled := map[string]float64{}
	for name, value := range limits {
		if !(value > 0) || math.IsInf(value, 0) {
			continue
		}
		whole := func(most float64) float64 { return min(max(math.Round(value*factor), 1), most) }
		switch name {
		case "producer_byte_rate", "consumer_byte_rate":
			scaled[name] = whole(math.MaxInt64)
		case "connection_creation_rate":
			scaled[name] = whole(math.MaxInt32)
		case "request_percentage":
			scaled[name] = min(max(value*factor, math.SmallestNonzeroFloat64), math.MaxFloat64)
		case "controller_mutation_rate": // one controller counts for the whole cluster
			scaled[name] = value
		}
	}
	return scaled
}

// SyncQuotas returns the new limits of each entity that changes. One without limits is deleted. copied has the entries of this cluster that
// the link owns. The others stay as they are.
func SyncQuotas(source, copied, others Quotas, factor float64) Quotas {
	changes := Quotas{}
	for entity, limits := range source {
		want := ScaleQuota(limits, factor)
		if _, foreign := others[entity]; !foreign && !maps.Equal(want, copied[entity]) {
			changes[entity] = want
		}
	}
	for entity := range copied {
		if _, is := source[entity]; !is {
			changes[entity] = nil
		}
	}
	return changes
}

// WithoutUsers leaves out the quotas that name one of some principals.
func (q Quotas) WithoutUsers(principals []string) Quotas {
	rest := maps.Clone(q)
	maps.DeleteFunc(rest, func(e QuotaEntity, _ map[string]float64) bool { return e.IsOfAny(principals) })
	return rest
}

// IsOfAny reports whether the entity names one of some principals.
func (e QuotaEntity) IsOfAny(principals []string) bool {
	return slices.Contains(principals, "User:"+e.User)
}
