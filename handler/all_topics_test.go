package handler

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/meta"
)

func TestNamedClientsListQuarantineTopics(t *testing.T) {
	w := newFullWorld(t, func(_ *world, d *Deps) { d.Settings.QuarantineClients = []string{"cleaner", "ops-*"} }).serve()
	name := meta.QuarantinePrefix + "t" + time.Now().Format(meta.QuarantineTime)
	w.make(name, 1, nil)
	for id, want := range map[string]bool{"cleaner": true, "cleaner-2": false, "ops-1": true, "app": false} {
		topics, err := kadm.NewClient(w.kafkaClient(kgo.ClientID(id))).ListTopics(t.Context())
		if err != nil || topics.Has(name) != want {
			t.Errorf("%s lists %v: %v", id, topics.Names(), err)
		}
	}
}
