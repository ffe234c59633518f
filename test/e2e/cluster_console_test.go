//go:build e2e

package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/schema/schematest"
)

// TestCluster_ConsoleDrainsABroker drains a broker on the page of the brokers, and ends the drain.
func TestCluster_ConsoleDrainsABroker(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	CreateTopic(t, Client(t, c.all.Kafka), "orders", 4, 1, nil)
	person := atPage(t, c.brokers[0].HTTP)
	person.sees("No cluster links yet")
	person.clicks("Brokers")
	person.clicks("Drain broker 2")
	person.clicks("Move partitions")
	person.sees("drained")
	c.leads(1)
	person.clicks("Undrain broker 2")
	c.leads(1, 2)
}

// TestCluster_ConsoleShowsTheWholeClusterOnEachBroker has three brokers and a schema registry. Each broker leads only a part of what its pages show.
func TestCluster_ConsoleShowsTheWholeClusterOnEachBroker(t *testing.T) {
	t.Parallel()
	const partitions = 6
	registry, src := schematest.Start(t), StartHawser(t)
	c := startCluster(t, 3, "--set", "hawser.schema.registry.url="+registry.URL, "--set", "hawser.schema.registry.basic.auth.user.info="+schematest.UserInfo)
	first, source := c.brokers[0], byHand(t, src.Kafka)
	CreateTopic(t, source, "orders", partitions, 1, nil)
	var committed kadm.Offsets
	for partition := range int32(partitions) {
		for _, r := range registry.Records {
			produce(t, source, &kgo.Record{Topic: "orders", Partition: partition, Value: r.Value})
		}
		committed.AddOffset("orders", partition, 0, -1)
	}
	first.CreateLink("east", src.Kafka, map[string]string{"link.purpose": "sharing"})
	first.CreateMirror("east", "orders")
	WaitCaughtUp(t, source, Client(t, c.all.Kafka), "orders", partitions, 2*time.Minute)
	c.leads(1, 2, 3)
	fatal(t, kadm.NewClient(Client(t, c.all.Kafka)).CommitAllOffsets(testContext(t), "billing", committed))
	records := partitions * len(registry.Records)

	p := atPage(t, first.HTTP)
	for _, h := range c.brokers {
		fatal(t, p.page.Call("Page.navigate", map[string]any{"url": checkedConsole(t, h)}, nil))
		p.sees("1 link", "lag 0 records")
		p.clicks("east")
		p.sees("ACTIVE mirroring", "billing")
		p.clicks("Topics")
		p.sees("Create a topic", " KiB\n")
		p.clicks("orders")
		p.sees("Topic orders")
		p.clicks("Show records")
		p.sees(fmt.Sprint(records, " records."), `"city":"Zürich"`, `"item":"rope"`)
		p.fills("Value contains", "SHIPPED") // only the decoded value has the name of the enum
		p.clicks("Show records")
		p.sees(fmt.Sprint(partitions, " records."))
		p.clicks("billing")
		p.sees(fmt.Sprint("total lag ", records))
		p.clicks("Graphs")
		p.sees("These graphs add up")
		p.clicks("Users and ACLs")
		p.sees("Save user")
		p.clicks("Brokers")
		p.sees("Drain broker 1", "Drain broker 2", "Drain broker 3")
	}
	p.inspectsOnAPhoneToo("brokers-three")

	// The version of a plan comes from the last broker, and the change from the first.
	p.opens("link/east")
	p.clicks("Settings")
	p.clicks("Delete this link")
	p.highlights("Confirm: fail over and delete")
	first.Command("east", "pause", "orders")
	p.sees("PAUSED")
	p.clicks("Confirm: fail over and delete")
	p.sees("This is the new plan.")
}
