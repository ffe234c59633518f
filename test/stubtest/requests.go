package stubtest

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// handler answers some versions of a request, under the lock of the cluster.
type handler struct {
	lowest, highest int16
	answer          func(*connection, kmsg.Request, kmsg.Response)
}

func on[Q kmsg.Request, R kmsg.Response](lowest, highest int16, answer func(*connection, Q, R)) handler {
	return handler{lowest, highest, func(c *connection, req kmsg.Request, resp kmsg.Response) { answer(c, req.(Q), resp.(R)) }}
}

var handlers = map[kmsg.Key]handler{
	kmsg.ApiVersions:                  {highest: 4},
	kmsg.SASLHandshake:                on(1, 1, (*connection).handshake),
	kmsg.SASLAuthenticate:             on(0, 2, (*connection).login),
	kmsg.CreateDelegationToken:        on(1, 3, (*connection).createToken),
	kmsg.DescribeUserSCRAMCredentials: on(0, 0, (*connection).describeUsers),
	kmsg.DescribeACLs:                 on(1, 3, (*connection).describeACLs),
	kmsg.CreateACLs:                   on(1, 3, (*connection).createACLs),
	kmsg.DeleteACLs:                   on(1, 3, (*connection).deleteACLs),
	kmsg.Metadata:                     on(1, 12, (*connection).metadata),
	kmsg.DescribeCluster:              on(0, 1, (*connection).describeCluster),
	kmsg.DescribeQuorum:               on(0, 2, (*connection).describeQuorum),
	kmsg.DescribeLogDirs:              on(1, 4, (*connection).describeLogDirs),
	kmsg.CreateTopics:                 on(2, 7, (*connection).createTopics),
	kmsg.DeleteTopics:                 on(6, 6, (*connection).deleteTopics),
	kmsg.CreatePartitions:             on(0, 3, (*connection).createPartitions),
	kmsg.DescribeConfigs:              on(1, 4, (*connection).describeConfigs),
	kmsg.IncrementalAlterConfigs:      on(0, 1, (*connection).alterConfigs),
	kmsg.ListConfigResources:          on(1, 1, (*connection).listConfigResources),
	kmsg.DescribeClientQuotas:         on(0, 1, (*connection).describeQuotas),
	kmsg.AlterClientQuotas:            on(0, 1, (*connection).alterQuotas),
	kmsg.Produce:                      on(3, 11, (*connection).produce),
	kmsg.Fetch:                        on(4, 17, (*connection).fetchWithQuota),
	kmsg.ListOffsets:                  on(1, 8, (*connection).listOffsets),
	kmsg.OffsetForLeaderEpoch:         on(2, 4, (*connection).epochEnds),
	kmsg.DeleteRecords:                on(0, 2, (*connection).deleteRecords),
	kmsg.WriteTxnMarkers:              on(1, 1, (*connection).writeMarkers),
	kmsg.DescribeProducers:            on(0, 0, (*connection).describeProducers),
	kmsg.DescribeTransactions:         on(0, 0, (*connection).describeTransactions),
	kmsg.ListTransactions:             on(0, 1, (*connection).listTransactions),
	kmsg.FindCoordinator:              on(4, 6, (*connection).findCoordinator),
	kmsg.ListGroups:                   on(0, 5, (*connection).listGroups),
	kmsg.DescribeGroups:               on(0, 5, (*connection).describeGroups),
	kmsg.ConsumerGroupDescribe:        on(0, 1, (*connection).describeConsumerGroups),
	kmsg.StreamsGroupDescribe:         on(0, 0, (*connection).describeStreamsGroups),
	kmsg.LeaveGroup:                   on(3, 5, (*connection).leaveGroup),
	kmsg.OffsetCommit:                 on(2, 9, (*connection).commitOffsets),
	kmsg.DeleteGroups:                 on(0, 2, (*connection).deleteGroups),
	kmsg.OffsetDelete:                 on(0, 0, (*connection).deleteGroupOffsets),
	kmsg.OffsetFetch:                  on(8, 9, (*connection).fetchOffsets),
	kmsg.ShareGroupDescribe:           on(1, 1, (*connection).describeShareGroups),
	kmsg.DescribeShareGroupOffsets:    on(0, 0, (*connection).describeShareOffsets),
	kmsg.AlterShareGroupOffsets:       on(0, 0, (*connection).alterShareOffsets),
	kmsg.DeleteShareGroupOffsets:      on(0, 0, (*connection).deleteShareOffsets),
	kmsg.ShareFetch:                   on(1, 1, (*connection).shareFetch),
	kmsg.ShareAcknowledge:             on(1, 1, (*connection).shareAcknowledge),
	kmsg.ReadShareGroupStateSummary:   on(0, 0, (*connection).readShareSummary),
	kmsg.WriteShareGroupState:         on(0, 0, (*connection).writeShareState),
}

// answer returns nil to close the connection.
func (c *connection) answer(req kmsg.Request) kmsg.Response {
	key, resp := kmsg.Key(req.Key()), req.ResponseKind()
	switch h, known := handlers[key]; {
	case key == kmsg.ApiVersions:
		c.versions(resp.(*kmsg.ApiVersionsResponse))
	case !c.pause(0), c.password != "" && !c.authed && key != kmsg.SASLHandshake && key != kmsg.SASLAuthenticate:
		return nil
	case !known || req.GetVersion() < h.lowest || req.GetVersion() > h.highest:
		c.t.Errorf("the Kafka in memory lacks version %d of %s. Add it to stubtest and its contract test", req.GetVersion(), key.Name())
		return nil
	default:
		h.answer(c, req, resp)
	}
	if c.authed || c.password == "" {
		c.throttle(req, resp)
	}
	return resp
}

// versions also lists the requests without a handler. Otherwise, a client would do without them, and no test would notice.
func (c *connection) versions(resp *kmsg.ApiVersionsResponse) {
	resp.ApiKeys = make([]kmsg.ApiVersionsResponseApiKey, 0, kmsg.MaxKey)
	for key := range kmsg.DeleteShareGroupOffsets + 1 {
		if h := handlers[key]; key != kmsg.GetTelemetrySubscriptions && key != kmsg.PushTelemetry {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MinVersion: h.lowest, MaxVersion: h.highest})
		}
	}
	resp.ApiKeys[kmsg.Fetch].MaxVersion = c.broker.maxFetch
	resp.FinalizedFeaturesEpoch = 1
	for _, name := range []string{"metadata.version", "share.version", "transaction.version"} {
		level := int16(c.number(name))
		resp.FinalizedFeatures = append(resp.FinalizedFeatures, kmsg.ApiVersionsResponseFinalizedFeature{Name: name, MinVersionLevel: level, MaxVersionLevel: level})
	}
}
