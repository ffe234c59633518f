package controller

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/hawserio/hawser/rest/api"
)

func TestNextRestart(t *testing.T) {
	// A word is a pod: r is ready, u is up but not ready, o is outdated, s is stopping.
	for _, row := range []struct{ pods, restart, working string }{
		{"r r r", "", ""},
		{"ro ro ro", "3", "pod 3 is being replaced"},
		{"ro ro r", "2", "pod 2 is being replaced"},
		{"ro ro -", "", "pod 3 is not ready"},
		{"- ro ro", "", "pod 1 is not ready"},
		{"ro ro so", "", "pod 3 is stopping"},
		{"ro ro", "", "2 of 3 pods"},
		{"o ro o", "13", "pod 1 is not ready"},
		{"o o -", "12", "pod 1 is not ready"},
		{"uo uo uo", "3", "pod 1 is not ready"},
		{"uo uo so", "", "pod 1 is not ready"},
		{"uo uo", "", "pod 1 is not ready"},
		{"uo uo -", "", "pod 1 is not ready"},
		{"uo uo r", "2", "pod 1 is not ready"},
		{"uo uo o", "3", "pod 1 is not ready"},
	} {
		var brokers []broker
		for i, word := range strings.Fields(row.pods) {
			b := broker{pod: &corev1.Pod{}, ready: strings.Contains(word, "r"), outdated: strings.Contains(word, "o"), stopping: strings.Contains(word, "s")}
			b.pod.Name, b.running = fmt.Sprint(i+1), strings.ContainsAny(word, "ru")
			brokers = append(brokers, b)
		}
		restart, working := nextRestart(brokers, 3)
		names := ""
		for _, b := range restart {
			names += b.pod.Name
		}
		if names != row.restart || !strings.HasPrefix(working, row.working) || (working == "") != (row.working == "") {
			t.Errorf("%s: restarts %q and waits for %q", row.pods, names, working)
		}
	}
}

func TestNextDrain(t *testing.T) {
	for _, row := range []struct{ states, want string }{
		{"RUNNING RUNNING RUNNING", "[2 3] broker 3 is being drained"},
		{"RUNNING DRAINING DRAINED", "[] broker 2 is being drained"},
		{"RUNNING DRAINED DRAINED", "[] "},
		{"RUNNING DRAINED", "[] "},
		{"DRAINED RUNNING RUNNING", "[] no broker can take the partitions of those that leave. Start or undrain a broker that stays"},
	} {
		var running []api.Broker
		for i, state := range strings.Fields(row.states) {
			running = append(running, api.Broker{BrokerID: int32(i + 1), State: state})
		}
		if drain, working := nextDrain(running, 1); fmt.Sprint(drain)+" "+working != row.want {
			t.Errorf("%s: drains %v and waits for %q", row.states, drain, working)
		}
	}
}
