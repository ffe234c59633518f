package config_test

import (
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
)

// Tools write server.properties files with every default spelled out. The list is KafkaConfig.configDef() of Apache Kafka 4.4.0.
func TestABrokerFileCanHaveTheDefaultsOfTheNewestKafka(t *testing.T) {
	data, err := os.ReadFile("testdata/kafka_4.4_defaults.tsv")
	if err != nil {
		t.Fatal(err)
	}
	set := map[string]string{}
	for line := range strings.Lines(string(data)) {
		name, value, _ := strings.Cut(strings.TrimRight(line, "\n"), "\t")
		switch _, known := config.Broker.Key(name); {
		case config.KafkaOnly(name), name == "config.providers": // the reader of files removes that one
		case !known:
			t.Errorf("%s is unknown", name)
		case value != "<null>":
			set[name] = value
		}
	}
	withLogins := maps.Clone(set)
	if notes, err := config.DropKafkaDefaults(set), config.Broker.Check(set); len(notes) != 1 || err != nil {
		t.Error(notes, err)
	}
	withLogins["listeners"] = "SASL_PLAINTEXT://:9092"
	config.DropKafkaDefaults(withLogins)
	if config.Broker.Check(withLogins) == nil {
		t.Error("a listener for Kerberos would accept passwords instead")
	}
}
