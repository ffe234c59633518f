package configplan

import (
	"fmt"
	"testing"

	"github.com/hawserio/hawser/kafka"
)

func TestFitLeavesOutOnlyWhatTheTargetRefuses(t *testing.T) {
	configs, left := CopyOf(map[string]string{MinInSync: "2", "segment.ms": "5", "remote.storage.enable": "true"},
		map[string]string{CleanupPolicy: "compact", TimestampBefore: "1"})
	refuses := func(name string) func(NewTopic) error {
		return func(t NewTopic) error {
			if t.Replicas > 1 || t.Configs[name] != "" {
				return kafka.InvalidConfig
			}
			return nil
		}
	}
	want := NewTopic{Partitions: 1, Replicas: 3, Configs: configs}
	got, more, err := Fit(want, false, refuses(TimestampBefore))
	if text := fmt.Sprint(got, left, more, err); text != "{1 -1 map[cleanup.policy:compact segment.ms:5]} [remote.storage.enable] "+
		"[3 replicas message.timestamp.before.max.ms=1 min.insync.replicas=2] <nil>" {
		t.Errorf("got %s", text)
	}
	if _, _, err := Fit(want, true, refuses("")); err == nil {
		t.Error("replicas that the user has asked for were left out")
	}
	if _, _, err := Fit(want, false, refuses(CleanupPolicy)); err == nil {
		t.Error("cleanup.policy was left out")
	}
}

func TestFitTakesAsManyReplicasAsTheTargetHasBrokers(t *testing.T) {
	twoBrokers := func(t NewTopic) error {
		if t.Replicas > 2 {
			return kafka.InvalidReplicationFactor
		}
		return nil
	}
	got, left, err := Fit(NewTopic{Partitions: 1, Replicas: 3, Configs: map[string]string{MinInSync: "2"}}, false, twoBrokers)
	if text := fmt.Sprint(got, left, err); text != "{1 2 map[min.insync.replicas:2]} [3 replicas] <nil>" {
		t.Errorf("got %s", text)
	}
}

func TestFitLeavesNothingOutForAQuota(t *testing.T) {
	for throttled := range 2 {
		tries := 0
		_, left, err := Fit(NewTopic{Partitions: 1, Replicas: 3, Configs: map[string]string{MinInSync: "2"}}, false, func(NewTopic) error {
			tries++
			if tries-1 == throttled {
				return kafka.ThrottlingQuotaExceeded
			}
			return nil
		})
		if err == nil {
			t.Errorf("a quota in try %d has left out %v", throttled, left)
		}
	}
}
