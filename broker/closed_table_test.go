package broker_test

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/rest/api"
)

// rule says what an anonymous caller gets on a hawser with one closed link and one open link.
type rule int

const (
	noRule rule = iota
	// byName: a request with the closed names is refused, and one with the open names is not.
	byName
	// never: it is refused with any names.
	never
	// always: it is answered, without closed names.
	always
)

func rows(words map[rule]string) map[string]rule {
	all := map[string]rule{}
	for r, list := range words {
		for _, name := range strings.Fields(list) {
			all[name] = r
		}
	}
	return all
}

// routeRules has each operation of the OpenAPI document, which has each route.
var routeRules = rows(map[rule]string{
	byName: `createLink getLink deleteLink listLinkConfigs getLinkConfig updateLinkConfig deleteLinkConfig alterLinkConfigs alterLinkConfigsByPost
		compareLinkConfigs planMove getLinkReadiness tryFailback listSourceTopics listMirrors createMirror getMirror startMirrorVerification
		getMirrorVerification promoteMirrors failoverMirrors recoverMirrors failbackMirrors cancelFailbacks getLinkStatus protectLink failOverLink
		failBackLink cancelSwitch getOutageReport resumeSync followSource repairLink listFences listFootprint createFences deleteFences createPushes
		completePushes deletePushes listPushes pauseMirrors resumeMirrors reverseAndStartMirrors reverseAndPauseMirrors truncateAndRestoreMirrors
		replayRecords
		getTopic updatePartitionCount deleteTopic produceRecords listTopicConfigs getTopicConfig updateTopicConfig deleteTopicConfig alterTopicConfigs
		alterTopicConfigsByPut listDefaultTopicConfigs listPartitions getPartition readRecords listReplicas getReplica
		getConsumerGroup deleteGroup listConsumers getConsumer listAssignments getAssignment listLags getLag resetOffsets listGroupConfigs
		alterGroupConfigs deleteOffsets getLagSummary`,
	never: `getToken removeBroker drainBroker undrainBroker getScrub startScrub skipLostRecords getRestore confirmRestore keepRestored listDeletedTopics
		undeleteTopic startRehearsal cancelRehearsal renewRehearsal readForRehearsal endRehearsal listAcls createAcl deleteAcls createAcls
		updateClusterConfig deleteClusterConfig alterClusterConfigs updateBrokerConfig deleteBrokerConfig alterBrokerConfigs listClientQuotas
		alterClientQuotas listUsers setUser importUsers getUser deleteUser`,
	always: `listClusters getCluster getReportKey listBrokers getBroker listEvents listTrends listLinkErrorCodes listLinks listTopics createTopic
		listAllTopicConfigs listConsumerGroups listShareGroups listStreamsGroups listLagSummaries listClusterConfigs getClusterConfig listBrokerConfigs
		getBrokerConfig live ready`,
})

type operation struct{ id, method, path string }

// operations lists the deletions last, those of the largest things at the very end, so that the other requests still find the open names.
func operations(t *testing.T) (list []operation) {
	var document struct{ Paths map[string]map[string]any }
	must(t, yaml.Unmarshal(rest.Document, &document))
	for path, methods := range document.Paths {
		if strings.HasPrefix(path, "/clusters") {
			path = "/kafka/v3" + path
		}
		for method, described := range methods {
			if fields, is := described.(map[string]any); is {
				list = append(list, operation{fmt.Sprint(fields["operationId"]), strings.ToUpper(method), path})
			}
		}
	}
	rank := func(o operation) int {
		return slices.Index([]string{"GET", "POST", "PUT", "PATCH", "DELETE"}, o.method)
	}
	slices.SortFunc(list, func(a, b operation) int {
		return cmp.Or(rank(a)-rank(b), len(b.path)-len(a.path), cmp.Compare(a.id, b.id))
	})
	return list
}

// judge compares the answers to a request with its rule. ask reports whether the request was refused.
func judge(t *testing.T, name string, r rule, ask func(names) (isRefused bool, answer string)) {
	t.Helper()
	if r == noRule {
		t.Errorf("%s has no row. Decide what a caller without a credential gets, and add it", name)
		return
	}
	refusesClosed, aboutClosed := ask(closedNames)
	refusesOpen, aboutOpen := ask(openNames)
	if refusesClosed != (r != always) || refusesOpen != (r == never) {
		t.Errorf("%s: refused for the closed names: %v, for the open ones: %v\n%.600s\n%.600s", name, refusesClosed, refusesOpen, aboutClosed, aboutOpen)
	}
	lacks(t, name, aboutOpen, closedNames.link, closedNames.topic, closedNames.group)
	lacks(t, name, aboutClosed, "of "+closedNames.topic)
}

func TestEveryRouteWithoutACredential(t *testing.T) {
	w := newTwoLinks(t)
	for path, want := range map[string]int{"/": 200, "/openapi.yaml": 200, "/metrics": 200, "/debug/pprof/symbol": 401, "/debug/pprof/trace": 401,
		atCluster + "/links/-/mirrors": 200, atCluster + "/links/-/pushes": 200, atCluster + "/topics?size_of=salaries": 200} {
		status, body := w.http("GET", path, "")
		if status != want {
			t.Errorf("%s has the status %d", path, status)
		}
		if path != "/openapi.yaml" {
			lacks(t, path, strings.ReplaceAll(body, "size_of=salaries", ""), closedNames.topic, closedNames.group)
		}
	}
	otherParameter, unused := regexp.MustCompile(`\{(broker|partition|consumer|rehearsal)_id\}|\{(config|user)_name\}`), maps.Clone(routeRules)
	for _, o := range operations(t) {
		delete(unused, o.id)
		judge(t, o.id, routeRules[o.id], func(n names) (bool, string) {
			path := strings.NewReplacer("{link_name}", n.link, "{topic_name}", n.topic, "{mirror_topic_name}", n.topic, "{consumer_group_id}", n.group,
				"{partition_id}", "0").Replace(o.path)
			body := ""
			switch o.id {
			case "createLink":
				path += "?link_name=" + n.link
			case "replayRecords":
				body = `{"link_name":"` + n.link + `"}`
			}
			status, answer := w.http(o.method, otherParameter.ReplaceAllString(path, "1"), body)
			return status == 401 || status == 403, answer
		})
	}
	if len(unused) > 0 {
		t.Errorf("these rows have no route: %v", slices.Sorted(maps.Keys(unused)))
	}
	has(t, w.owner("mirror describe salaries --link vault"), "ACTIVE")
}

// requestRules has each request that the Kafka listener offers.
var requestRules = rows(map[rule]string{
	byName: `Produce Fetch ListOffsets Metadata OffsetCommit OffsetFetch FindCoordinator JoinGroup Heartbeat LeaveGroup SyncGroup DescribeGroups
		DeleteTopics DeleteRecords OffsetForLeaderEpoch AddPartitionsToTxn AddOffsetsToTxn TxnOffsetCommit DescribeConfigs AlterConfigs CreatePartitions
		DeleteGroups IncrementalAlterConfigs OffsetDelete DescribeProducers ConsumerGroupHeartbeat ConsumerGroupDescribe DescribeTopicPartitions
		ShareGroupHeartbeat ShareGroupDescribe ShareFetch ShareAcknowledge StreamsGroupHeartbeat StreamsGroupDescribe DescribeShareGroupOffsets
		AlterShareGroupOffsets DeleteShareGroupOffsets CreateTopics
		LinkHello LinkDescribeMirrors LinkConnect LinkFreeze LinkDescribeFreeze LinkHandOver LinkDescribeReverse LinkPledge LinkRelease LinkLineage
		LinkChain LinkDescribeAcls LinkDescribeKin LinkDescribeSide LinkDescribeCopies`,
	never: `WriteTxnMarkers CreateACLs DeleteACLs ElectLeaders AlterPartitionAssignments DescribeClientQuotas AlterClientQuotas
		DescribeUserSCRAMCredentials AlterUserSCRAMCredentials`,
	always: `ListGroups SASLHandshake ApiVersions InitProducerID EndTxn DescribeACLs DescribeLogDirs SASLAuthenticate ListPartitionReassignments
		DescribeCluster DescribeTransactions ListTransactions ListConfigResources`,
})

// kafka sends a request with the version that it has.
func (w *twoLinks) kafka(clientID string, rq kmsg.Request) kmsg.Response {
	w.t.Helper()
	conn, err := net.Dial("tcp", w.b.KafkaAddress())
	must(w.t, err)
	defer conn.Close()
	must(w.t, conn.SetDeadline(time.Now().Add(time.Minute)))
	if ack, is := rq.(*kmsg.ShareAcknowledgeRequest); is { // it needs a session, which lasts as long as its connection
		w.exchange(conn, clientID, &kmsg.ShareFetchRequest{Version: 1, GroupID: ack.GroupID, MemberID: ack.MemberID})
	}
	return w.exchange(conn, clientID, rq)
}

func (w *twoLinks) exchange(conn net.Conn, clientID string, rq kmsg.Request) kmsg.Response {
	w.t.Helper()
	_, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID)).AppendRequest(nil, rq, 1))
	must(w.t, err)
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		w.t.Fatalf("request %d: %v", rq.Key(), err)
	}
	body := make([]byte, size)
	_, err = io.ReadFull(conn, body)
	must(w.t, err)
	body = body[4:] // the correlation ID
	if rq.IsFlexible() && rq.Key() != kmsg.ApiVersions.Int16() {
		body = body[1:] // no tagged fields
	}
	rs := rq.ResponseKind()
	rs.SetVersion(rq.GetVersion())
	must(w.t, rs.ReadFrom(body))
	return rs
}

// fill gives each list of a request one entry, and each field for a topic or a group its name.
func fill(v reflect.Value, field string, n names, id kadm.TopicID) {
	switch {
	case field == "TopicID" && v.Kind() == reflect.Array:
		v.Set(reflect.ValueOf([16]byte(id)))
	case v.Kind() == reflect.Struct:
		if withDefaults, has := v.Addr().Interface().(interface{ Default() }); has {
			withDefaults.Default()
		}
		for i := range v.NumField() {
			if one := v.Type().Field(i); one.IsExported() && one.Name != "Version" {
				fill(v.Field(i), one.Name, n, id)
			}
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), field, n, id)
	case v.Kind() == reflect.Pointer && field == "Topic":
		v.Set(reflect.ValueOf(&n.topic))
	case v.Kind() == reflect.Pointer && field == "GroupID":
		v.Set(reflect.ValueOf(&n.group))
	case v.Kind() != reflect.String:
	case strings.Contains(field, "Topic") || field == "ResourceName":
		v.SetString(n.topic)
	case strings.Contains(field, "Group") || strings.HasPrefix(field, "CoordinatorKey"):
		v.SetString(n.group)
	default:
		v.SetString("any")
	}
}

// request returns the newest version of a request about some names, with what the broker checks before the permissions.
func (w *twoLinks) request(offered kmsg.ApiVersionsResponseApiKey, n names, topic kadm.TopicID, link kafka.TopicID) kmsg.Request {
	if row, isPrivate := protocol.RowOf(protocol.Key(offered.ApiKey)); isPrivate {
		rq := &protocol.Request{Ask: protocol.Ask{Key: row.Key}, Link: link}
		if row.Topic != kmsg.ACLOperationUnknown {
			rq.Topics = []string{n.topic}
		}
		return rq
	}
	rq := kmsg.RequestForKey(offered.ApiKey)
	fill(reflect.ValueOf(rq).Elem(), "", n, topic)
	rq.SetVersion(offered.MaxVersion)
	switch rq := rq.(type) {
	case *kmsg.ProduceRequest:
		rq.Acks = -1
	case *kmsg.FetchRequest:
		rq.ForgottenTopics, rq.Topics[0].Partitions[0].PartitionMaxBytes = nil, 1<<20
	case *kmsg.ShareFetchRequest:
		rq.MemberID, rq.MaxRecords, rq.MaxBytes, rq.ForgottenTopicsData = new("fetching"), 1, 1<<20, nil
		rq.Topics[0].Partitions[0].AcknowledgementBatches = nil
	case *kmsg.ShareAcknowledgeRequest:
		rq.MemberID, rq.ShareSessionEpoch = new("acknowledging"), 1
	case *kmsg.MetadataRequest:
		rq.Topics[0].TopicID = [16]byte{}
	case *kmsg.DeleteTopicsRequest:
		rq.Topics[0].TopicID = [16]byte{}
	case *kmsg.AddPartitionsToTxnRequest:
		rq.Version = 3 // later ones are for brokers
	case *kmsg.CreateTopicsRequest:
		rq.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "other", NumPartitions: -1, ReplicationFactor: -1,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "hawser.mirror.link", Value: &n.link}}}}
	case *kmsg.DescribeConfigsRequest:
		rq.Resources[0].ResourceType, rq.Resources[0].ConfigNames = kmsg.ConfigResourceTypeTopic, nil
	case *kmsg.AlterConfigsRequest:
		rq.Resources[0].ResourceType, rq.Resources[0].Configs[0].Value = kmsg.ConfigResourceTypeTopic, new("1")
	case *kmsg.IncrementalAlterConfigsRequest:
		rq.Resources[0].ResourceType = kmsg.ConfigResourceTypeTopic
		rq.Resources[0].Configs[0] = kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: "hawser.mirror.order", Value: new("pause")}
	case *kmsg.DescribeLogDirsRequest:
		rq.Topics = nil
	case *kmsg.ListGroupsRequest:
		rq.StatesFilter, rq.TypesFilter = nil, nil
	case *kmsg.ListConfigResourcesRequest:
		rq.ResourceTypes = nil
	}
	return rq
}

var refusal = regexp.MustCompile(fmt.Sprintf(`Code":(%d|%d|%d)\b`, kafka.TopicAuthorizationFailed, kafka.GroupAuthorizationFailed,
	kafka.ClusterAuthorizationFailed))

func TestEveryKafkaRequestWithoutALogin(t *testing.T) {
	w := newTwoLinks(t)
	topics, links := map[names]kadm.TopicID{}, map[names]kafka.TopicID{}
	var owner api.Token
	_, text := w.http("GET", atCluster+"/token", "", api.TokenHeader, w.b.Token())
	must(t, json.Unmarshal([]byte(text), &owner))
	for _, n := range []names{closedNames, openNames} {
		found := w.kafka(owner.KafkaClientID, &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &n.topic}}})
		var link api.Link
		_, text := w.http("GET", atCluster+"/links/"+n.link, "", api.TokenHeader, owner.Token)
		must(t, json.Unmarshal([]byte(text), &link))
		id, err := kafka.ParseTopicID(link.ClusterLinkID)
		must(t, err)
		topics[n], links[n] = found.(*kmsg.MetadataResponse).Topics[0].TopicID, id
	}
	send := func(rq kmsg.Request) (bool, string) {
		answer, err := json.Marshal(w.kafka("test", rq))
		must(t, err)
		return refusal.Match(answer), string(answer)
	}
	_, all := send(&kmsg.MetadataRequest{Version: 12})
	has(t, all, openNames.topic)
	lacks(t, "the list of topics", all, closedNames.topic)
	fetch := kmsg.NewPtrFetchRequest()
	fill(reflect.ValueOf(fetch).Elem(), "", names{topic: kafka.ConsumerOffsetsTopic}, kadm.TopicID{})
	fetch.Version, fetch.ForgottenTopics = 12, nil
	if isRefused, answer := send(fetch); !isRefused {
		t.Errorf("the offsets of all groups can be read: %s", answer)
	}

	offered, unused := w.kafka("test", kmsg.NewPtrApiVersionsRequest()).(*kmsg.ApiVersionsResponse).ApiKeys, maps.Clone(requestRules)
	deletes := func(one kmsg.ApiVersionsResponseApiKey) int { // those come last, so that the other requests still find the open names
		return slices.Index([]kmsg.Key{kmsg.OffsetDelete, kmsg.DeleteGroups, kmsg.DeleteTopics}, kmsg.Key(one.ApiKey))
	}
	slices.SortStableFunc(offered, func(a, b kmsg.ApiVersionsResponseApiKey) int { return deletes(a) - deletes(b) })
	for _, one := range offered {
		name := kmsg.NameForKey(one.ApiKey)
		if row, isPrivate := protocol.RowOf(protocol.Key(one.ApiKey)); isPrivate {
			name = row.Name
		}
		delete(unused, name)
		judge(t, name, requestRules[name], func(n names) (bool, string) { return send(w.request(one, n, topics[n], links[n])) })
	}
	if len(unused) > 0 {
		t.Errorf("these rows have no request: %v", slices.Sorted(maps.Keys(unused)))
	}
	has(t, w.owner("mirror describe salaries --link vault"), "ACTIVE")
	has(t, w.owner("group list"), closedNames.group)
}
