package config_test

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/config"
)

func TestShareReset(t *testing.T) {
	for text, want := range map[string]time.Duration{"latest": -1, "earliest": -1, "by_duration:PT1H": time.Hour, "by_duration:PT0S": 0,
		"by_duration:P2DT3M1.5S": 48*time.Hour + 3*time.Minute + 1500*time.Millisecond} {
		if earliest, ago, err := config.ShareReset(text); err != nil || ago != want || earliest != (text == "earliest") {
			t.Errorf("%s: %v, %v, %v", text, earliest, ago, err)
		}
	}
	for _, text := range []string{"", "none", "by_duration", "by_duration:", "by_duration:P", "by_duration:P1DT", "by_duration:-PT1H", "by_duration:1h", "PT1H"} {
		if config.Group.CheckOne("share.auto.offset.reset", text) == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestAGroupStaysWithinTheLimitsOfTheBroker(t *testing.T) {
	broker := map[string]string{"group.share.delivery.count.limit": "7", "group.share.max.record.lock.duration.ms": "40000"}
	own := map[string]string{"share.record.lock.duration.ms": "50000", "streams.num.standby.replicas": "1"}
	v := config.GroupValues(own, broker)
	for name, want := range map[string]int64{"share.delivery.count.limit": 7, "share.record.lock.duration.ms": 40000,
		"streams.num.standby.replicas": 1, "share.session.timeout.ms": 45000} {
		if got := v.Int(name); got != want {
			t.Errorf("%s is %d, want %d", name, got, want)
		}
	}
	if config.CheckGroupLimits(own, config.Broker.Values(broker)) == nil || config.CheckGroupLimits(own, config.Broker.Values()) != nil {
		t.Error("the check does not follow the limit of the broker")
	}
	if config.CheckGroupLimits(map[string]string{"streams.num.standby.replicas": "3"}, config.Broker.Values()) == nil {
		t.Error("three standby replicas are accepted")
	}
	if config.Broker.Check(map[string]string{"group.share.record.lock.duration.ms": "70000"}) == nil {
		t.Error("a default above the limit is accepted")
	}
}
