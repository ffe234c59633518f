//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	segmentio "github.com/segmentio/kafka-go"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
)

// otherApps are the tested clients that the large table lacks, with their default configs.
func otherApps(t *testing.T) []appKind {
	versions, roles := clientVersions(t), []string{roleProducer, roleGroup}
	program := func(cmd func(t *testing.T, name, bootstrap string) *exec.Cmd) func(*testing.T, *runningApp, string) {
		return func(t *testing.T, a *runningApp, bootstrap string) {
			joinBy(t, func(_ *groupMember, text string) { a.line(text) }, cmd(t, a.name, bootstrap))
		}
	}
	// These run longer than the context of one step.
	endless := func(t *testing.T, cmd *exec.Cmd) *exec.Cmd {
		long := exec.CommandContext(t.Context(), cmd.Path, cmd.Args[1:]...)
		long.Env = cmd.Env
		return long
	}
	node := program(func(t *testing.T, name, bootstrap string) *exec.Cmd {
		return endless(t, nodeProgram("keep.js")(t, bootstrap, name))
	})
	return []appKind{
		{name: "kcat", title: "kcat", roles: []string{roleGroup}, start: program(func(t *testing.T, name, bootstrap string) *exec.Cmd {
			return exec.CommandContext(t.Context(), "kcat", "-b", bootstrap, "-u", "-f", "group %s\n", "-G", name, "in")
		})},
		{name: "segmentio", title: "segmentio/kafka-go " + versions["github.com/segmentio/kafka-go"], roles: roles, start: segmentioApp},
		{name: "python", title: "kafka-python " + versions["kafka-python"], roles: roles, start: program(func(t *testing.T, name, bootstrap string) *exec.Cmd {
			return endless(t, pythonProgram(t, "keep_kafka_python.py", bootstrap, name))
		})},
		{name: "kafkajs", title: "kafkajs " + versions["kafkajs"], roles: roles, start: node},
		{name: "platformatic", title: "@platformatic/kafka " + versions["@platformatic/kafka"], roles: roles, start: node},
	}
}

func segmentioApp(t *testing.T, a *runningApp, bootstrap string) {
	a.run(t, roleProducer, func(ctx context.Context, done func(string)) error {
		transport := &segmentio.Transport{}
		defer transport.CloseIdleConnections()
		w := &segmentio.Writer{Addr: segmentio.TCP(bootstrap), Topic: a.name + "-out", BatchSize: 1, RequiredAcks: segmentio.RequireAll, Transport: transport}
		defer w.Close()
		for n := 0; backoff.Sleep(ctx, appPause); n++ {
			if err := w.WriteMessages(ctx, segmentio.Message{Value: fmt.Append(nil, n)}); err != nil {
				a.line(fmt.Sprint("sending: ", err))
			} else {
				done(fmt.Sprint(n))
			}
		}
		return nil
	})
	a.run(t, roleGroup, func(ctx context.Context, done func(string)) error {
		r := segmentio.NewReader(segmentio.ReaderConfig{Brokers: []string{bootstrap}, GroupID: a.name, Topic: "in"})
		defer r.Close()
		for backoff.Sleep(ctx, time.Millisecond) {
			if m, err := r.ReadMessage(ctx); err != nil {
				a.line(fmt.Sprint("reading: ", err))
			} else {
				done(string(m.Value))
			}
		}
		return nil
	})
}

// TestClients_OthersAfterAFailover measures the table in docs/switch-clients.md.
func TestClients_OthersAfterAFailover(t *testing.T) {
	tier.Nightly(t, "it waits for clients that hang")
	t.Parallel()
	kinds := otherApps(t)
	k, h, address := NewKafka(t, KafkaOptions{Brokers: 1}), StartHawser(t), ports.Address(t)
	f := newFleet(t, kinds, noColumn, k.Bootstrap())
	h.CreateLink("dr", k.Bootstrap(), withConfigs(syncedGroups, "client.bootstrap.listener", address, "failover.offset.gap", fmt.Sprint(fleetGap)))
	h.sendsClients("dr", "SOURCE")
	f.start(address, k.Bootstrap())
	topics := f.mirror(k.Bootstrap(), h)
	f.stopFeed()
	fatal(t, k.nodes[0].process.cmd.Process.Signal(syscall.SIGKILL))
	h.Command("dr", "failover", topics...)
	h.sendsClients("dr", "HERE")
	for _, kind := range kinds {
		f.mayHang[kind.name] = kind.roles
	}
	f.await(time.Now(), f.feed(h.Kafka), appPatience)
	page, err := os.ReadFile("../../docs/switch-clients.md")
	fatal(t, err)
	if os.Getenv("HAWSER_E2E_STORE") == "cluster" { // as the note of its row says
		f.stuck["platformatic"] = slices.DeleteFunc(f.stuck["platformatic"], func(role string) bool { return role == roleGroup })
	}
	for _, kind := range kinds {
		row := fmt.Sprintf("| %s | continues |", kind.title)
		if stuck := f.stuck[kind.name]; len(stuck) > 0 {
			row = fmt.Sprintf("| %s | restart: %s |", kind.title, strings.Join(stuck, ", "))
		}
		if !strings.Contains(string(page), row) {
			t.Errorf("docs/switch-clients.md lacks the row %s", row)
		}
	}
}
