package connection

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
	"github.com/hawserio/hawser/test/stubtest"
)

func TestALinkOutlivesItsBootstrapServer(t *testing.T) {
	stub := stubtest.NewCluster(t, 2)
	now := time.Now()
	book := &AddressBook{Link: kafka.TopicID{1},
		Broker: &local.Broker{Metadata: metatest.Open(t, meta.Config{Dir: t.TempDir()}), Now: func() time.Time { return now }}}
	err := book.Broker.Metadata.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) {
		return []meta.Change{meta.PutLink(&meta.Link{ID: book.Link, Name: "prod", Protected: true})}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	reaches := func(want bool, when string, mapped map[string]string) {
		t.Helper()
		c, err := source.Dial(source.Config{ClusterID: "stub", Bootstrap: []string{stub.Broker(1).Address()}, Map: mapped, Book: book})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Probe(t.Context()); (err == nil) != want {
			t.Errorf("%s: %v", when, err)
		}
		if err := book.store(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	reaches(true, "at first", nil)
	stub.Broker(1).Down()
	reaches(true, "during a shutdown", nil)
	stub.Broker(2).Down()
	now = now.Add(2 * retiredAfter)
	stub.Broker(1).Up()
	reaches(true, "when the broker that has stopped first returns alone", nil)
	stub.Broker(2).Up()
	reaches(true, "after the restart", nil)
	stub.Broker(1).Down()
	for range 3 {
		now = now.Add(addressesLast / 2)
		reaches(true, "after the retirement", nil)
	}
	reaches(false, "with other addresses", map[string]string{"a:1": "b:1"})
	stub.Broker(2).Down()
	stub.Broker(1).Up() // before the login, it looks like any other cluster
	before := stub.Broker(1).Accepted()
	reaches(false, "while only the retired address answers", nil)
	stub.Broker(2).Up()
	now = now.Add(addressesLast)
	reaches(false, "after a long pause", nil)
	if n := stub.Broker(1).Accepted() - before; n > 0 {
		t.Errorf("the retired address has got %d connections", n)
	}
}
