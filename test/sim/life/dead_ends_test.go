package life

import (
	"slices"
	"strings"
	"testing"
)

// commandsOf returns the commands that the status prints for a code.
func (w *world) commandsOf(code string) (commands []string) {
	for _, cause := range w.status().Causes {
		if cause.Code == code {
			commands = append(commands, cause.Commands...)
		}
	}
	return commands
}

func TestTheStatusFillsARebuiltSource(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		topics := w.moveMany(2)
		w.script("kafka create late 1", "kafka write late a=1", "pass 6m", "hawser link fence prod t-000 --wait", "kafka down", "pass 1m",
			"kafka rebuild new", "kafka up", "pass 1m")
		first := w.commandsOf("NEEDS_CLUSTER_ID")
		if !slices.Equal(first, []string{"hawser link failover prod"}) {
			t.Fatalf("while only hawser can have records of a topic, the status advises %q", first)
		}
		w.script(first[0]+" --yes", "pass 15s", "target write late b=2")

		commands := w.commandsOf("NEEDS_CLUSTER_ID")
		if len(commands) != 3 {
			t.Fatalf("the status advises %q", commands)
		}
		w.shows("hawser link failback prod --new-cluster-id new --yes", commands...)
		w.shows("hawser mirror failback t-000 --link prod", commands...)
		for _, command := range commands {
			if strings.HasPrefix(command, "hawser link create") {
				command += " --config testdata/target.properties --target-config testdata/admin.properties --yes"
			}
			w.do("%s", command)
		}
		w.script("pass 1m", "hawser mirror promote --pattern .* --link prod-back --wait")
		for _, topic := range append(topics, "late") {
			got, want := read(there{w.kafka}, w.partition(topic)), read(there{w.target.Load().Cluster}, w.partition(topic))
			if len(got) != 2 || !slices.Equal(texts(got), texts(want)) || got[1].Offset != want[1].Offset {
				t.Errorf("the rebuilt source has %v in %s, want %v", texts(got), topic, texts(want))
			}
		}
		w.shows("kafka offset t-000 billing", "2")
	})
}

func TestTheStatusOpensTheSourceIfTheTargetIsLost(t *testing.T) {
	t.Parallel()
	for name, lines := range map[string][]string{
		"prepared": nil,
		"locking":  {"hawser mirror failback t-000 t-001 --link prod", "until-return t-000 LOCKING"},
		"opening":  {"network slow OffsetFetch 2s", "hawser mirror failback t-000 t-001 --link prod", "until-return t-000 OPENING"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, 0, func(w *world) {
				topics := w.moveMany(2)
				w.script("hawser link fence prod --wait", "hawser link failback prod --prepare --yes")
				w.script(append(lines, "target down", "pass 3m")...)
				if name == "locking" {
					w.shows("hawser link status prod", "in time. Hawser cannot use the target")
				}
				for _, command := range w.commandsOf("TARGET_DOWN") {
					w.do("%s", command)
				}
				w.script("pass 5s", "crash", "pass 1m")
				for _, topic := range topics {
					w.do("kafka write %s c=#", topic)
					if got := read(there{w.kafka}, w.partition(topic)); len(got) != 3 {
						t.Errorf("the source has %v in %s", texts(got), topic)
					}
				}
			})
		})
	}
}
