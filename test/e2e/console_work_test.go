//go:build e2e

package e2e

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/twmb/franz-go/pkg/kadm"
)

// TestConsole_DailyWork creates a topic, reads its records, changes a config, resets a consumer group and manages a user.
func TestConsole_DailyWork(t *testing.T) {
	t.Parallel()
	h := StartHawser(t)
	person := atPage(t, h.HTTP)
	person.sees("No cluster links yet") // before that, the links of the page still move
	person.clicks("Topics")
	person.clicks("Topic name")
	person.types("orders")
	person.clicks("Partitions")
	person.types("1")
	person.clicks("Create topic")
	person.sees("Topic orders")

	client := byHand(t, h.Kafka)
	admin := kadm.NewClient(client)
	write(t, client, "orders", 0, 5, "value of a record")
	person.clicks("Show records")
	person.sees("5 records")
	person.sees("value of a record")
	person.clicks("Edit retention.ms")
	person.types("3600000")
	person.clicks("Save")
	person.sees("retention.ms is now 3600000.")

	var committed kadm.Offsets
	committed.AddOffset("orders", 0, 3, -1)
	fatal(t, admin.CommitAllOffsets(testContext(t), "billing", committed))
	person.clicks("Consumer groups")
	person.clicks("billing")
	person.sees("total lag 2")
	person.clicks("Preview the reset")
	person.clicks("Reset the offsets of 1 partition")
	person.sees("The offsets of 1 of 1 partition are reset.")
	now, err := admin.FetchOffsets(testContext(t), "billing")
	fatal(t, err)
	if at, _ := now.Lookup("orders", 0); at.At != 0 {
		t.Errorf("the group is at offset %d after the reset to the earliest record", at.At)
	}
	person.clicks("Delete the group")
	person.clicks("Delete")
	person.sees("No consumer groups yet.")

	person.clicks("Users and ACLs")
	person.clicks("User name")
	person.types("alice")
	person.clicks("User password")
	person.types("secret-of-alice")
	person.clicks("Save user")
	person.sees("User alice is saved.")
	person.clicks("Delete user alice")
	person.clicks("Delete")
	person.sees("User alice is deleted.")

	person.clicks("Topics")
	person.clicks("orders")
	person.clicks("Delete the topic")
	person.sees("This cannot be undone.")
	person.clicks("Delete")
	person.sees("Create a topic")
	eventually.Within(t, time.Minute, "the topic is deleted", func() (bool, error) {
		topics, err := admin.ListTopics(testContext(t), "orders")
		return err == nil && !topics.Has("orders"), err
	})
}
