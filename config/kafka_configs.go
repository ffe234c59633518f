package config

import (
	_ "embed"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Treatment says what a standby does with a broker config of its source.
type Treatment string

// The treatments. The check also compares the configs that are taken over, because the operator can set them.
const (
	Unnoticed       Treatment = "unnoticed" // clients work with any value
	Take            Treatment = "take"
	TakeMaximum     Treatment = "take-maximum"
	TakeMinimum     Treatment = "take-minimum"
	TakeIfHigher    Treatment = "take-if-higher"
	TakeAsSynonym   Treatment = "take-as-synonym"
	Compare         Treatment = "compare"
	CompareMaximum  Treatment = "compare-maximum"
	CompareIdentity Treatment = "compare-identity"
	CompareLogin    Treatment = "compare-login"
	CompareMissing  Treatment = "compare-missing"
	CompareByEffect Treatment = "compare-by-effect"
)

// KafkaConfig is a broker config of Apache Kafka.
type KafkaConfig struct {
	Name      string
	Treatment Treatment
	Assumed   string // for CompareMissing: the value with which Kafka behaves as hawser does
}

//go:embed kafka_configs.txt
var kafkaConfigsText string

var kafkaConfigs = sync.OnceValue(func() map[string]KafkaConfig {
	all := map[string]KafkaConfig{}
	var treatment Treatment
	for line := range strings.Lines(kafkaConfigsText) {
		switch line[0] {
		case '#':
		case '[':
			treatment = Treatment(strings.Trim(line, "[]\n"))
		default:
			for word := range strings.FieldsSeq(line) {
				name, assumed, _ := strings.Cut(word, "=")
				all[name] = KafkaConfig{name, treatment, assumed}
			}
		}
	}
	return all
})

var sortedKafkaConfigs = sync.OnceValue(func() []KafkaConfig {
	return slices.SortedFunc(maps.Values(kafkaConfigs()), func(a, b KafkaConfig) int { return strings.Compare(a.Name, b.Name) })
})

// TreatmentOf returns "" for a name that no Kafka from 2.8 to 4.4 has.
func TreatmentOf(name string) Treatment { return kafkaConfigs()[name].Treatment }

// KafkaConfigs lists the configs with one of these treatments, by name.
func KafkaConfigs(treatments ...Treatment) (list []KafkaConfig) {
	for _, c := range sortedKafkaConfigs() {
		if slices.Contains(treatments, c.Treatment) {
			list = append(list, c)
		}
	}
	return list
}

// KafkaOnly reports whether a broker config of Apache Kafka has no meaning in hawser. A server.properties file for Kafka can
// contain it, so the broker ignores it with a message.
func KafkaOnly(name string) bool { return kafkaOnly(Broker, name) }

func kafkaOnly(broker *Table, name string) bool {
	if _, ours := broker.Key(name); ours || name == "config.providers" { // the reader of files applies that one
		return false
	}
	rest, of := strings.CutPrefix(name, listenerPrefix)
	for of {
		_, rest, of = strings.Cut(rest, ".")
		if of && perListener(rest) && TreatmentOf(rest) != "" {
			return true
		}
	}
	return TreatmentOf(name) != ""
}
