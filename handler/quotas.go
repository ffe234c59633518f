package handler

import (
	"context"
	"math"
	"time"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/quota"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// waitingMax is the maximum time that counts for a request that mostly waits: for the disk, for metadata, or for other members.
const waitingMax = time.Millisecond

// waits reports whether requests with this API key mostly wait.
func waits(key int16) bool {
	switch kmsg.Key(key) {
	case kmsg.JoinGroup, kmsg.SyncGroup, kmsg.LeaveGroup, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.StreamsGroupHeartbeat,
		kmsg.OffsetCommit, kmsg.OffsetDelete, kmsg.DeleteGroups,
		kmsg.DescribeShareGroupOffsets, kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets,
		kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn, kmsg.WriteTxnMarkers, kmsg.TxnOffsetCommit,
		kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.DeleteRecords, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
		kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterClientQuotas, kmsg.AlterUserSCRAMCredentials:
		return true
	}
	return key > kmsg.MaxKey // the private APIs wait for metadata, for other clusters, or until a connection is needed
}

// fromBroker reports whether another broker of the cluster has sent the request. It is not throttled, because all
// clients of that broker would wait.
func (c *call) fromBroker(key int16) bool {
	between := key == peers.CallKey || key == kmsg.WriteTxnMarkers.Int16() || key == kmsg.AddPartitionsToTxn.Int16() && c.version >= 4
	return between && c.clusterAllowed(kmsg.ACLOperationClusterAction)
}

// charge counts a request for the quotas. It returns how long the client must wait, and writes this into the response. If several
// quotas are exceeded, the longest time applies. resp is nil if there is no response.
func (c *call) charge(row *api, resp kmsg.Response) time.Duration {
	if c.Quotas == nil || c.from.Principal == "" || c.fromBroker(row.key) {
		return 0
	}
	rest := c.resting
	if row.key == kmsg.Produce.Int16() {
		rest = max(rest, c.Quotas.Produced(c.from.Principal, c.from.ID, c.size))
	}
	if row.key != kmsg.Fetch.Int16() && resp != nil { // a Fetch was counted before its response was built
		rest = max(rest, c.Quotas.Worked(c.from.Principal, c.from.ID, c.busy(row.key)))
	}
	if told, ok := resp.(kmsg.SetThrottleResponse); ok && rest > 0 {
		told.SetThrottle(int32(rest.Milliseconds()))
	}
	c.counters.apis[row.key].throttled.Add(int64(rest))
	return rest
}

// busy returns the time that the broker has worked on the request so far.
func (c *call) busy(key int16) time.Duration {
	busy := time.Since(c.begun) - c.waited
	if waits(key) {
		busy = min(busy, waitingMax)
	}
	return busy
}

// untilGone returns a context that ends when the client closes the connection, so that its request stops waiting. Call stop before
// the response.
func (c *call) untilGone(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	unwatch := c.conn.watchGone(cancel)
	return ctx, func() { unwatch(); cancel() }
}

// waiting marks the start of a wait. Call the result at its end.
func (c *call) waiting() func() {
	from := time.Now()
	return func() { c.waited += time.Since(from) }
}

// fetchMax returns the maximum size of a response under the caller's quota.
func (c *call) fetchMax() int32 {
	if c.Quotas != nil {
		if most, ok := c.Quotas.FetchMax(c.from.Principal, c.from.ID); ok {
			return int32(min(most, math.MaxInt32))
		}
	}
	return math.MaxInt32
}

// chargeFetch counts a response of this size. If over is true, the caller must wait first, and the response must not be sent. As in
// Kafka, it then does not count.
func (c *call) chargeFetch(bytes int) (over bool) {
	if c.Quotas == nil {
		return false
	}
	rest := c.Quotas.Worked(c.from.Principal, c.from.ID, c.busy(kmsg.Fetch.Int16()))
	rest = max(rest, c.Quotas.Fetched(c.from.Principal, c.from.ID, bytes))
	if rest == 0 {
		return false
	}
	c.Quotas.Fetched(c.from.Principal, c.from.ID, -bytes)
	c.resting = rest
	return true
}

// mutate counts created or deleted partitions.
func (c *call) mutate(partitions int, mode quota.Mode) error {
	if c.Quotas == nil {
		return nil
	}
	rest, err := c.Quotas.Mutated(c.from.Principal, c.from.ID, partitions, mode)
	c.resting = max(c.resting, rest)
	return err
}

// strictFrom returns Strict from version first on. Clients with these versions know the error and retry.
func strictFrom(version, first int16) quota.Mode {
	if version >= first {
		return quota.Strict
	}
	return quota.Permissive
}

// mute waits after a response that told the client to wait. No further request is read meanwhile (KIP-219).
func (c *conn) mute(ctx context.Context) {
	rest := c.resting
	c.resting = 0
	if rest <= 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, rest)
	defer cancel()
	defer c.watchGone(cancel)()
	select {
	case <-ctx.Done():
	case <-c.server.stopping:
	}
}
