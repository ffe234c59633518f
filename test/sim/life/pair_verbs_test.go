package life

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/test/stubtest"
)

// pairVerbs are the accidents and screens that only the scenarios of a pair need.
func pairVerbs(w *world) {
	w.act("network proxy", func([]string) { w.weather.hasProxy.Store(true) })
	w.act("target undo-fails", func([]string) {
		k := w.target.Load()
		undos := map[string]kafka.TopicID{}
		for _, name := range k.Topics() {
			if undo.Is(name) {
				undos[name] = k.Topic(name).ID
			}
		}
		k.Intercept(func(r stubtest.Request) stubtest.Fate {
			fate := w.fateOf(r)
			if writesTo(r, undos) {
				fate.Refuse = kafka.NotEnoughReplicas
			}
			return fate
		})
	})
	w.act("target undo-works", func([]string) { w.target.Load().Intercept(w.fateOf) })
	w.verbs["audit"] = func([]string) (string, error) { return auditLines(filepath.Join(w.hawser.dir, "audit.log")) }
}

func writesTo(r stubtest.Request, topics map[string]kafka.TopicID) bool {
	produce, isProduce := r.Request.(*kmsg.ProduceRequest)
	for name, id := range topics {
		if isProduce && slices.ContainsFunc(produce.Topics, func(t kmsg.ProduceRequestTopic) bool { return t.Topic == name || t.TopicID == id }) {
			return true
		}
	}
	return false
}

// proxyWithoutBroker returns a connection that is closed after the first bytes.
func proxyWithoutBroker() net.Conn {
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		far.Read(make([]byte, 1<<16))
	}()
	return near
}

// auditLines shows the entries of an audit log, without those of dry runs.
func auditLines(file string) (shown string, _ error) {
	text, err := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		var entry event.AuditEntry
		if err := json.Unmarshal([]byte(line), &entry); err != nil {
			return shown, err
		}
		if !entry.DryRun {
			shown += fmt.Sprintf("%s of %s by %s, forced %t, topics %v\n", entry.Verb, entry.Link, entry.Principal, entry.Forced, entry.Topics)
		}
	}
	return shown, err
}
