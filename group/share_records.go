package group

import (
	"github.com/hawserio/hawser/group/rebalance"
	"github.com/twmb/franz-go/pkg/kbin"
)

// Values of the records of share groups, in Kafka's formats: ShareGroupMemberMetadata (key 10), ShareGroupMetadata (11),
// ShareGroupTargetAssignmentMember (13) and ShareGroupCurrentMemberAssignment (14).

func appendShareValue(out []byte, c rebalance.Change) []byte {
	switch {
	case c.Epoch != nil:
		out = kbin.AppendInt64(kbin.AppendInt32(out, c.Epoch.Epoch), c.Epoch.Hash)
	case c.Put != nil:
		out = kbin.AppendCompactNullableString(out, c.Put.RackID)
		out = kbin.AppendCompactString(out, c.Put.Client.ID)
		out = kbin.AppendCompactString(out, c.Put.Client.Host)
		out = appendStrings(out, c.Put.Topics)
	case c.Assign != nil:
		out = appendAssignment(out, *c.Assign)
	case c.Now != nil:
		out = kbin.AppendInt32(kbin.AppendInt32(out, c.Now.Epoch), c.Now.Previous)
		out = appendAssignment(kbin.AppendInt8(out, int8(c.Now.State)), c.Now.Assigned)
	}
	return noTags(out)
}

func readShareValue(r *kbin.Reader, what part, c *rebalance.Change) {
	switch what {
	case partEpoch:
		c.Epoch = &rebalance.EpochChange{Epoch: r.Int32(), Hash: r.Int64()}
	case partMember:
		c.Put = &rebalance.Subscription{RackID: r.CompactNullableString(), Client: rebalance.Client{ID: r.CompactString(), Host: r.CompactString()},
			Topics: readStrings(r)}
	case partTargetMember:
		a := readAssignment(r)
		c.Assign = &a
	case partCurrent:
		c.Now = &rebalance.Current{Epoch: r.Int32(), Previous: r.Int32(), State: rebalance.MemberState(r.Int8()), Assigned: readAssignment(r)}
	}
	skipTags(r)
}
