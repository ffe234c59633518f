package rehearsal

import (
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

func TestALinkHasEightRehearsalsAtOnce(t *testing.T) {
	m := metatest.New(t)
	link := &meta.Link{ID: kafka.NewTopicID(), Name: "prod"}
	err := m.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{meta.PutLink(link)}, nil })
	if err != nil {
		t.Fatal(err)
	}
	leases := Leases{Broker: &local.Broker{Metadata: m, Now: time.Now, NewID: kafka.NewTopicID}, Link: link.ID}
	for range 8 {
		if _, err := leases.Begin(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := leases.Begin(t.Context()); err == nil || !strings.Contains(err.Error(), "8 rehearsals already") {
		t.Errorf("the ninth rehearsal: %v", err)
	}
}
