package config

import (
	"maps"
	"strings"
	"testing"
)

func pairs(text string) map[string]string {
	set := map[string]string{}
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		set[name] = value
	}
	return set
}

// described separates brokers with |, and hides the value ?.
func described(text string) Described {
	var all []Described
	for broker := range strings.SplitSeq(text, "|") {
		d := Described{}
		for name, value := range pairs(broker) {
			d[name] = Shown{Value: strings.TrimSuffix(value, "?"), Set: true, Hidden: value == "?"}
		}
		all = append(all, d)
	}
	return Combine(all...)
}

func TestWhatAStandbyTakesOver(t *testing.T) {
	const mixed = "transaction.max.timeout.ms=3600000 message.max.bytes=1000 num.partitions=6 log.retention.ms=-1 delete.topic.enable=false"
	for name, c := range map[string]struct {
		source, file, want string
		scope              Scope
	}{
		"limits and defaults": {source: mixed, want: mixed},
		"beside other topics": {source: mixed, scope: Scope{Shared: true}, want: "transaction.max.timeout.ms=3600000"},
		"without a command":   {source: mixed, scope: Scope{Unasked: true}, want: "transaction.max.timeout.ms=3600000 log.retention.ms=-1"},
		"access":              {source: "allow.everyone.if.no.acl.found=true super.users=User:a ssl.client.auth=none"},
		"hidden or invalid":   {source: "log.cleanup.policy=? num.partitions=0 message.max.bytes=many"},
		"shorter memory":      {source: "offsets.retention.minutes=1"},
		"set by the operator": {source: "log.retention.ms=5 num.partitions=6", file: "log.retention.hours=1 num.partitions=1"},
		"a conflict":          {source: "group.min.session.timeout.ms=20000", file: "group.max.session.timeout.ms=10000"},
		"another unit":        {source: "log.retention.ms= log.retention.minutes=2 log.retention.hours=168", want: "log.retention.ms=120000"},
		"unequal brokers":     {source: "message.max.bytes=5|message.max.bytes=7|message.max.bytes=6", want: "message.max.bytes=7"},
		"Kafka 2.8": {source: "log.message.timestamp.difference.max.ms=9",
			want: "log.message.timestamp.after.max.ms=9 log.message.timestamp.before.max.ms=9"},
	} {
		s := Standby{File: pairs(c.file)}
		s.Taken = s.TakeOver(described(c.source), c.scope)
		if again := s.TakeOver(described(c.source), c.scope); !maps.Equal(s.Taken, pairs(c.want)) || len(again) > 0 {
			t.Errorf("%s: took %v, then %v. Want %s", name, s.Taken, again, c.want)
		}
	}
}

func TestALaterConfigOfTheOperatorWins(t *testing.T) {
	v := Standby{File: pairs("log.retention.hours=1"), Taken: pairs("log.retention.ms=5 num.partitions=6")}.Values()
	if v.Int("log.retention.ms") != 3_600_000 || v.Int("num.partitions") != 6 {
		t.Error(v.layers)
	}
}

func TestEachTreatmentFitsItsConfig(t *testing.T) {
	used := KafkaConfigs(Take, TakeMaximum, TakeMinimum, TakeIfHigher, Compare, CompareMaximum, CompareIdentity, CompareLogin)
	for _, c := range used {
		if key, known := Broker.Key(c.Name); !known || key.Sensitive || key.Idle && key.Type != Class {
			t.Errorf("%s is %s, but hawser does not use it", c.Name, c.Treatment)
		}
	}
	if len(used)+len(KafkaConfigs(Unnoticed, TakeAsSynonym, CompareMissing, CompareByEffect)) != len(kafkaConfigs()) {
		t.Error("a section of kafka_configs.txt has an unknown name")
	}
}

func TestTopicDefinitionsOfKafka3(t *testing.T) {
	own := pairs("remote.storage.enable=true segment.bytes=1000 message.format.version=0.10.2-IV0 message.timestamp.difference.max.ms=7")
	for name, value := range own {
		if err := Topic.CheckOne(name, value); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	own["message.timestamp.before.max.ms"] = "5"
	if v := Topic.Values(own); v.TimestampLimit(own, "message.timestamp.before.max.ms") != 5 || v.TimestampLimit(own, "message.timestamp.after.max.ms") != 7 {
		t.Error("the older config must apply only where the newer one is not set")
	}
}
