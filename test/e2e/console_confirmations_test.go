//go:build e2e

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

const changedMeanwhile = "Changed meanwhile, and therefore not deleted: "

// TestConsole_TopicsChangeBeforeTheirConfirmation changes a topic while the plan or the dialog of each of its buttons is open.
func TestConsole_TopicsChangeBeforeTheirConfirmation(t *testing.T) {
	t.Parallel()
	src, h := StartHawser(t), StartHawser(t)
	here := byHand(t, h.Kafka)
	admin := kadm.NewClient(here)
	h.CreateLink("east", src.Kafka, map[string]string{"link.purpose": "sharing"})
	for _, topic := range []string{"orders", "payments", "stock"} {
		CreateTopic(t, byHand(t, src.Kafka), topic, 1, 1, nil)
		h.CreateMirror("east", topic)
		h.WaitStatus("east", topic, "ACTIVE", time.Minute)
	}
	becomes := func(topic, command, status string) {
		t.Helper()
		h.Command("east", command, topic)
		h.WaitStatus("east", topic, status, time.Minute)
	}
	p := atPage(t, checkedConsole(t, h)+"/#link/east")

	p.clicks("Select orders")
	p.clicks("Promote")
	p.highlights("Confirm: promote")
	becomes("orders", "pause", "PAUSED")
	p.clicks("Confirm: promote")
	p.sees("This is the new plan.")
	p.clicks("Close")
	becomes("orders", "resume", "ACTIVE")

	p.clicks("Fail over")
	p.highlights("Confirm: fail over")
	becomes("orders", "pause", "PAUSED")
	p.clicks("Confirm: fail over")
	p.sees("This is the new plan.")
	h.WaitStatus("east", "orders", "PAUSED", time.Minute)
	becomes("stock", "pause", "PAUSED") // it is no part of the plan
	p.clicks("Confirm: fail over")
	h.WaitStatus("east", "orders", "STOPPED", time.Minute)
	p.sees("was accepted for 1 topic")

	p.clicks("Select payments")
	p.clicks("Delete topics")
	p.sees("Link east mirrors payments.")
	becomes("payments", "failover", "STOPPED")
	p.clicks("Delete")
	p.sees(changedMeanwhile+"payments.", "can have the only copy")
	p.inspectsOnAPhoneToo("delete-changed")
	p.clicks("Cancel")
	write(t, here, "payments", 0, 1, "it still exists")

	src.Kill()
	p.sees("The source does not answer")
	p.clicks("Select stock")
	p.clicks("Resume")
	p.checksUntil("is unknown.") // the last lag counts as current for some seconds
	p.seesNot("may be lost")     // unlike a failover
	p.seesNot("The RPO is unknown")

	CreateTopic(t, here, "own", 1, 1, nil)
	p.opens("topics/own")
	p.clicks("Add partitions")
	p.sees("Increase own to 2 partitions?")
	_, err := admin.UpdatePartitions(testContext(t), 3, "own")
	fatal(t, err)
	p.clicks("Add partitions")
	p.sees("3 partitions")
	p.seesNot("partitions now")

	p.clicks("Delete the topic")
	p.sees("Delete topic own?")
	_, err = admin.DeleteTopic(testContext(t), "own")
	fatal(t, err)
	CreateTopic(t, here, "own", 1, 1, nil)
	p.clicks("Delete")
	p.sees(changedMeanwhile + "own.")
	write(t, here, "own", 0, 1, "another topic of that name")
	p.clicks("Delete")
	p.sees("Create a topic")
}

// TestConsole_RecordsArriveBeforeTheyAreDiscarded writes to a topic while the plan of its failback is open.
func TestConsole_RecordsArriveBeforeTheyAreDiscarded(t *testing.T) {
	t.Parallel()
	src, h := StartHawser(t), StartHawser(t)
	CreateTopics(t, byHand(t, src.Kafka), "orders")
	h.CreateLink("east", src.Kafka, nil)
	h.says(0, "mirror create orders --link east --wait")
	h.says(0, "mirror failover orders --wait")
	here := byHand(t, h.Kafka)
	write(t, here, "orders", 0, 3, "before the plan")
	p := atPage(t, h.HTTP+"/#link/east")
	p.clicks("Select orders")
	p.clicks("Fail back")
	p.sees("No topic can fail back now.") // the source has no authorizer for a lock
	p.chooses("Method", "DISCARD_WRITES")
	p.checksUntil("Move up to 3 records of this cluster")
	write(t, here, "orders", 0, 4, "after the plan")
	p.clicks("Confirm: fail back 1 topic")
	p.sees("This is the new plan.", "Move up to 7 records of this cluster")
	p.clicks("Confirm: fail back 1 topic")
	h.WaitStatus("east", "orders", "ACTIVE", time.Minute)
}

// TestConsole_GroupsAndAccessChangeBeforeTheirConfirmation does the same for the buttons of groups, users and ACLs.
func TestConsole_GroupsAndAccessChangeBeforeTheirConfirmation(t *testing.T) {
	t.Parallel()
	h, _ := startSecured(t)
	client := byHand(t, h.Kafka)
	admin := kadm.NewClient(client)
	CreateTopic(t, client, "orders", 2, 1, nil)
	write(t, client, "orders", 0, 9, "v")
	commits := func(partition int32, offset int64) {
		t.Helper()
		var committed kadm.Offsets
		committed.AddOffset("orders", partition, offset, -1)
		fatal(t, admin.CommitAllOffsets(testContext(t), "billing", committed))
	}
	commits(0, 3)
	p := atPage(t, h.HTTP+"/#groups/billing")
	p.clicks("Preview the reset")
	p.sees("Reset the offsets of 1 partition")
	commits(0, 7)
	p.clicks("Reset the offsets of 1 partition")
	p.sees("This is the new preview.", "total lag 2")

	p.clicks("Delete the group")
	p.sees("The group loses 1 committed offset.")
	commits(1, 0)
	p.clicks("Delete")
	p.sees(changedMeanwhile+"billing.", "The group loses 2 committed offsets.")
	p.clicks("Delete")
	p.sees("No consumer groups yet.")

	scramUser(t, admin, "alice", "secret")
	h.says(0, "acl create --allow --principal User:alice --operations READ --topic *")
	p.clicks("Users and ACLs")
	p.clicks("Delete: allow User:alice to read on topic *")
	p.sees("Delete this ACL?")
	h.says(0, "acl create --allow --principal User:alice --operations READ --topic orders")
	p.clicks("Delete")
	p.sees("Deleted: allow")
	p.clicks("Delete user alice")
	p.sees("Delete user alice?")
	h.says(0, "user delete alice")
	p.clicks("Delete")
	p.sees("User 'alice' has no SCRAM credentials.")
	if acls := h.says(0, "acl list"); strings.Count(acls, "User:alice") != 1 || !strings.Contains(acls, "orders") {
		t.Errorf("the ACLs are\n%s", acls)
	}
}
