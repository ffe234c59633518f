//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"github.com/hawserio/hawser/internal/eventually"
)

// A topic returns to a hawser over a gap, and then with --recreate. Meanwhile, a third hawser mirrors it and is the target of its push.
func TestFailback_ToAHawserKeepsItsMirrorsAndPushes(t *testing.T) {
	t.Parallel()
	const topic = "orders"
	a, b, c := StartHawser(t), StartHawser(t), StartHawser(t)
	CreateTopic(t, Client(t, a.Kafka), topic, 2, 1, map[string]string{"retention.ms": "-1"})
	writeEveryKind(t, a.Kafka, topic, "before", 2)
	b.CreateLink("from-a", a.Kafka, nil)
	b.says(0, "mirror create orders --link from-a --wait")
	b.says(0, "link create to-c --target-bootstrap-server "+c.Kafka)
	b.says(0, "push create orders --link to-c --wait")
	c.CreateLink("from-b", b.Kafka, map[string]string{"cluster.link.prefix": "b."})
	c.says(0, "mirror create b.orders --source-topic orders --link from-b --wait")
	copiesFollow := func(live *Hawser) {
		t.Helper()
		want, client := visible(t, live.Kafka, topic, 0), Client(t, c.Kafka)
		_, end := Ends(t, Client(t, live.Kafka), topic, 0)
		for _, name := range []string{topic, "b." + topic} {
			eventually.Within(t, pushPatience, name+" has all records", func() (bool, string) {
				_, now := Ends(t, client, name, 0)
				return now == end, fmt.Sprint(now, " of ", end)
			})
			sameText(t, seen(want), seen(visible(t, c.Kafka, name, 0)))
		}
	}
	_, quiet := Ends(t, Client(t, a.Kafka), topic, 1)
	for i, flags := range []string{"", "--recreate --force"} {
		b.says(0, "mirror failover orders --offset-gap 2000 --wait")
		writeEveryKind(t, b.Kafka, topic, fmt.Sprint("during", i), 1)
		copiesFollow(b)
		b.says(0, "mirror failback orders --no-lock --wait "+flags)
		produce(t, producerFor(t, a.Kafka), texts(topic, "after", 0, 3)...)
		copiesFollow(a)
		b.says(0, "mirror verify orders --link from-a", "IDENTICAL")
		c.says(0, "mirror verify b.orders", "IDENTICAL")
	}
	if _, end := Ends(t, Client(t, a.Kafka), topic, 1); end != quiet+2*2000 { // its two gaps
		t.Errorf("the partition without new records ended at offset %d, and now at %d", quiet, end)
	}
	b.says(0, "mirror failover orders --wait")
	produce(t, producerFor(t, b.Kafka), texts(topic, "last", 0, 1)...)
	b.says(0, "mirror verify orders --link from-a", "Partition 0: the source lacks the mirror topic's offsets")
}
