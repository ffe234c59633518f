package agreement

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/state/configplan"
)

// UnknownBroker is the broker of an answer from a bootstrap server.
const UnknownBroker = -1

// Answer is what one broker has said.
type Answer[T any] struct {
	Broker int32
	Value  T
}

// Dissent says how some answers differ in one point, or returns "". show returns a broker's view of that point, and old is the view that all
// brokers had before, or "" if that is unknown.
func Dissent[T any](answers []Answer[T], point, old string, show func(T) string) string {
	views := map[string][]string{}
	for _, a := range answers {
		view := show(a.Value)
		views[view] = append(views[view], strconv.Itoa(int(a.Broker)))
	}
	if len(views) < 2 || plant.On("lagging-broker-believed") {
		return ""
	}
	var parts []string
	for _, view := range slices.Sorted(maps.Keys(views)) {
		parts = append(parts, view+" on "+brokersNamed(views[view]))
	}
	which := "the broker that is behind"
	if behind := views[old]; len(behind) > 0 {
		which = brokersNamed(behind)
	}
	return fmt.Sprintf("the brokers of the source disagree: %s is %s. Wait until %s has the newest metadata, or restart it", point,
		strings.Join(parts, ", and "), which)
}

func brokersNamed(ids []string) string {
	const shown = 5
	if len(ids) > shown {
		ids = append(ids[:shown:shown], "others")
	}
	return "broker " + strings.Join(ids, " and ")
}

// AgreedConfigs returns the effective configs to sync. One that is disputed keeps its present value, unless two responses have one that keeps more
// records. followsStart says that the mirror topic deletes only what its source deletes.
func AgreedConfigs(responses []map[string]string, present map[string]string, followsStart bool) map[string]string {
	return agreeOn(responses, func(name string, votes map[string]int) (string, bool) {
		value, has := present[name]
		for _, other := range slices.Sorted(maps.Keys(votes)) {
			if has && votes[other] > 1 && keepsMore(name, value, other, followsStart) {
				value = other
			}
		}
		return value, has
	})
}

// AgreedSetConfigs returns the configs that count as set on the source topic. One that is disputed stays as it was copied.
func AgreedSetConfigs(responses []map[string]string, copied map[string]string) map[string]string {
	return agreeOn(responses, func(name string, _ map[string]int) (string, bool) {
		value, has := copied[name]
		return value, has
	})
}

func agreeOn(responses []map[string]string, disputed func(name string, votes map[string]int) (string, bool)) map[string]string {
	if plant.On("lagging-broker-believed") {
		return responses[len(responses)-1]
	}
	votes := map[string]map[string]int{}
	for _, configs := range responses {
		for name, value := range configs {
			if votes[name] == nil {
				votes[name] = map[string]int{}
			}
			votes[name][value]++
		}
	}
	agreed := map[string]string{}
	for name := range votes {
		value, is := responses[0][name]
		if !is || votes[name][value] < len(responses) {
			value, is = disputed(name, votes[name])
		}
		if is {
			agreed[name] = value
		}
	}
	return agreed
}

func keepsMore(name, before, after string, followsStart bool) bool {
	if name == configplan.CleanupPolicy {
		return followsStart && configplan.Compacts(before) && !configplan.Compacts(after)
	}
	return configplan.DeletesMore(name, after, before)
}

// AgreedPartitions returns the partition count of a source topic. It never falls, so the highest one that two responses have is the newest. A
// single response adds none, because partitions cannot be removed.
func AgreedPartitions(responses []int32, present int32) int32 {
	counts := slices.Sorted(slices.Values(responses))
	highest, confirmed := counts[len(counts)-1], counts[max(len(counts)-2, 0)]
	return max(confirmed, min(highest, present))
}
