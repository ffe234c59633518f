package rest

import (
	"net/http"

	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/pushing/push"
)

// route is one row of the API. Its path is the same as in openapi.yaml.
type route struct {
	method string
	path   string
	needs  []right
	about  subject // decides the status of errors that have two possible ones
	do     func(*call) error
}

// The paths that several routes share.
const (
	atCluster     = "/clusters/{cluster_id}"
	atLinks       = atCluster + "/links"
	atLink        = atLinks + "/{link_name}"
	atLinkConfigs = atLink + "/configs"
	atLinkConfig  = atLinkConfigs + "/{config_name}"
	atMirrors     = atLink + "/mirrors"
	atMirror      = atMirrors + "/{mirror_topic_name}"
	atPushes      = atLink + "/pushes"
	atRehearsal   = atLink + "/rehearsals/{rehearsal_id}"
	atTopics      = atCluster + "/topics"
	atDeleted     = atCluster + "/deleted-topics"
	atTopic       = atTopics + "/{topic_name}"
	atConfigs     = atTopic + "/configs"
	atConfig      = atConfigs + "/{config_name}"
	atPartitions  = atTopic + "/partitions"
	atRecords     = atTopic + "/records"
	atPartition   = atPartitions + "/{partition_id}"
	atBrokers     = atCluster + "/brokers"
	atBroker      = atBrokers + "/{broker_id}"
	atACLs        = atCluster + "/acls"
	atUsers       = atCluster + "/users"
	atReplays     = atCluster + "/replays"
	atQuotas      = atCluster + "/client-quotas"
	atConsumer    = atGroup + "/consumers/{consumer_id}"
	atGroups      = atCluster + "/consumer-groups"
	atGroup       = atGroups + "/{consumer_group_id}"
)

// routes has the whole API below /kafka/v3, with the permissions that each route needs.
var routes = []route{
	{"GET", "/clusters", open, aboutTopic, listClusters},
	{"GET", atCluster, open, aboutTopic, getCluster},
	{"GET", atCluster + "/report-key", open, aboutTopic, getReportKey},
	{"GET", atCluster + "/token", open, aboutTopic, getToken},
	{"GET", atCluster + "/scrub", readBrokers, aboutTopic, getScrub},
	{"POST", atCluster + "/scrub", writeBrokers, aboutTopic, startScrub},
	{"POST", atPartition + "/skip-lost", skipRecords, aboutTopic, skipLost},
	{"GET", atCluster + "/restore", alterCluster, aboutTopic, ofRestore(getRestore)}, // it names all topics
	{"POST", atCluster + "/restore/confirm", alterCluster, aboutTopic, ofRestore(confirmRestore)},
	{"POST", atCluster + "/restore/keep", alterCluster, aboutTopic, ofRestore(keepRestored)},
	{"GET", atDeleted, describeCluster, aboutTopic, listDeletedTopics},
	{"POST", atDeleted + "/{topic_name}/undelete", alterCluster, aboutTopic, undeleteTopic}, // another name gives the records other ACLs
	{"GET", atBrokers, describeCluster, aboutTopic, listBrokers},
	{"GET", atBroker, describeCluster, aboutTopic, getBroker},
	{"DELETE", atBroker, writeBrokers, aboutTopic, removeBroker},
	{"POST", atBroker + "/drain", writeBrokers, aboutTopic, drainBroker},
	{"DELETE", atBroker + "/drain", writeBrokers, aboutTopic, undrainBroker},
	{"GET", atBroker + "/configs", readBrokers, aboutTopic, listBrokerConfigs},
	{"GET", atBroker + "/configs/{config_name}", readBrokers, aboutTopic, getBrokerConfig},
	{"PUT", atBroker + "/configs/{config_name}", writeBrokers, aboutTopic, putBrokerConfig},
	{"DELETE", atBroker + "/configs/{config_name}", writeBrokers, aboutTopic, deleteBrokerConfig},
	{"POST", atBroker + "/configs:alter", writeBrokers, aboutTopic, alterBrokerConfigs},
	{"GET", atCluster + "/broker-configs", readBrokers, aboutTopic, listBrokerConfigs},
	{"GET", atCluster + "/broker-configs/{config_name}", readBrokers, aboutTopic, getBrokerConfig},
	{"PUT", atCluster + "/broker-configs/{config_name}", writeBrokers, aboutTopic, putBrokerConfig},
	{"DELETE", atCluster + "/broker-configs/{config_name}", writeBrokers, aboutTopic, deleteBrokerConfig},
	{"POST", atCluster + "/broker-configs:alter", writeBrokers, aboutTopic, alterBrokerConfigs},

	{"GET", atUsers, describeCluster, aboutTopic, listUsers},
	{"POST", atUsers, alterCluster, aboutTopic, setUser},
	{"POST", atUsers + ":import", alterCluster, aboutTopic, importUsers},
	{"GET", atUsers + "/{user_name}", describeCluster, aboutTopic, getUser},
	{"DELETE", atUsers + "/{user_name}", alterCluster, aboutTopic, deleteUser},

	{"GET", atCluster + "/events", describeCluster, aboutTopic, listEvents},
	{"GET", atCluster + "/trends", describeCluster, aboutTopic, listTrends},

	{"GET", atCluster + "/link-error-codes", describeCluster, aboutLink, listLinkErrorCodes},
	{"GET", atLinks, describeCluster, aboutLink, listLinks},
	{"POST", atLinks, alterCluster, aboutLink, createLink},
	{"GET", atLink, describeCluster, aboutLink, getLink},
	{"DELETE", atLink, alterCluster, aboutLink, deleteLink},
	{"GET", atLinkConfigs, describeCluster, aboutLink, listLinkConfigs},
	{"GET", atLinkConfig, describeCluster, aboutLink, getLinkConfig},
	{"PUT", atLinkConfig, alterCluster, aboutLink, putLinkConfig},
	{"DELETE", atLinkConfig, alterCluster, aboutLink, deleteLinkConfig},
	{"PUT", atLink + "/configs:alter", alterCluster, aboutLink, alterLinkConfigs},
	{"POST", atLink + "/configs:alter", alterCluster, aboutLink, alterLinkConfigs},
	{"POST", atLink + "/configs:compare", alterCluster, aboutLink, compareLinkConfigs},

	{"POST", atLink + "/configs:plan-move", alterCluster, aboutLink, planMove},
	{"GET", atLink + "/status", describeCluster, aboutLink, getLinkStatus},
	{"POST", atLink + "/protection", alterCluster, aboutLink, protectLink},
	{"POST", atLink + "/switchover:failover", alterCluster, aboutLink, failOverLink},
	{"POST", atLink + "/switchover:failback", alterCluster, aboutLink, failBackLink},
	{"POST", atLink + "/switchover:cancel", alterCluster, aboutLink, cancelSwitch},
	{"GET", atLink + "/outage-report", alterCluster, aboutLink, getOutageReport}, // it names topics, groups and principals
	{"GET", atLink + "/readiness", describeCluster, aboutLink, getReadiness},
	{"POST", atLink + "/readiness:try-failback", alterCluster, aboutLink, tryFailback},
	{"GET", atLink + "/source-topics", createMirrors, aboutLink, listSourceTopics},
	{"GET", atMirrors, describeCluster, aboutTopic, listMirrors},
	{"POST", atMirrors, createMirrors, aboutTopic, createMirror},
	{"GET", atMirror, describeCluster, aboutMirror, getMirror},
	{"POST", atMirror + "/verification", verifyMirrors, aboutMirror, startVerification},
	{"GET", atMirror + "/verification", describeCluster, aboutMirror, getVerification},
	{"POST", atMirrors + ":promote", describeCluster, aboutTopic, mirrorCommand(link.Promote)},
	{"POST", atMirrors + ":failover", describeCluster, aboutTopic, mirrorCommand(link.Failover)},
	{"POST", atMirrors + ":recover", describeCluster, aboutTopic, mirrorCommand(link.Failover)},
	{"POST", atMirrors + ":pause", describeCluster, aboutTopic, mirrorCommand(link.Pause)},
	{"POST", atMirrors + ":resume", describeCluster, aboutTopic, mirrorCommand(link.Resume)},
	{"POST", atMirrors + ":reverse-and-start-mirror", alterCluster, aboutTopic, mirrorCommand(link.ReverseAndStart)},
	{"POST", atMirrors + ":reverse-and-pause-mirror", alterCluster, aboutTopic, mirrorCommand(link.ReverseAndPause)},
	{"POST", atMirrors + ":truncate-and-restore", alterCluster, aboutTopic, mirrorCommand(link.TruncateAndRestore)},
	{"POST", atMirrors + ":failback", alterCluster, aboutTopic, pushCommand(push.Failback)},
	{"POST", atMirrors + ":cancel-failback", alterCluster, aboutTopic, pushCommand(push.CancelFailback)},
	{"POST", atLink + "/rehearsals", alterCluster, aboutLink, ofRehearsal(startRehearsal)},
	{"DELETE", atRehearsal, alterCluster, aboutLink, ofRehearsal(cancelRehearsal)},
	{"POST", atRehearsal + "/renewal", alterCluster, aboutLink, ofRehearsal(renewRehearsal)},
	{"POST", atRehearsal + "/reads", alterCluster, aboutLink, ofRehearsal(readForRehearsal)},
	{"POST", atRehearsal + "/report", alterCluster, aboutLink, ofRehearsal(endRehearsal)},
	{"POST", atLink + "/sync:resume", alterCluster, aboutLink, resumeSync},
	{"POST", atLink + "/source:follow", alterCluster, aboutLink, followSource},
	{"POST", atLink + "/repairs", alterCluster, aboutLink, repairLink},
	{"GET", atLink + "/fences", describeCluster, aboutLink, listFences},
	{"GET", atLink + "/footprint", describeCluster, aboutLink, listFootprint},
	{"POST", atLink + "/fences:create", alterCluster, aboutLink, fenceCommand(false)},
	{"POST", atLink + "/fences:delete", alterCluster, aboutLink, fenceCommand(true)},
	{"POST", atReplays, alterCluster, aboutLink, replayRecords},
	{"GET", atPushes, describeCluster, aboutTopic, listPushes},
	{"POST", atPushes + ":create", alterCluster, aboutTopic, pushCommand(push.Create)},
	{"POST", atPushes + ":complete", alterCluster, aboutTopic, pushCommand(push.Complete)},
	{"POST", atPushes + ":delete", alterCluster, aboutTopic, pushCommand(push.Delete)},

	{"GET", atTopics, open, aboutTopic, listTopics},
	{"POST", atTopics, open, aboutTopic, createTopic},
	{"GET", atTopic, describeTopic, aboutTopic, getTopic},
	{"PATCH", atTopic, alterTopic, aboutTopic, patchTopic},
	{"DELETE", atTopic, deleteTopicRight, aboutTopic, deleteTopic},
	{"POST", atRecords, writeTopic, aboutTopic, produceRecords},
	{"GET", atTopics + "/-/configs", open, aboutTopic, listAllTopicConfigs},
	{"GET", atConfigs, readTopicConfig, aboutTopic, listTopicConfigs},
	{"GET", atConfig, readTopicConfig, aboutTopic, getTopicConfig},
	{"PUT", atConfig, writeTopicConfig, aboutTopic, putTopicConfig},
	{"DELETE", atConfig, writeTopicConfig, aboutTopic, deleteTopicConfig},
	{"POST", atTopic + "/configs:alter", writeTopicConfig, aboutTopic, alterTopicConfigs},
	{"PUT", atTopic + "/configs:alter", writeTopicConfig, aboutTopic, alterTopicConfigs},
	{"GET", atTopic + "/default-configs", readTopicConfig, aboutTopic, listDefaultConfigs},
	{"GET", atPartitions, describeTopic, aboutTopic, listPartitions},
	{"GET", atPartition, describeTopic, aboutTopic, getPartition},
	{"GET", atPartition + "/records", readTopic, aboutTopic, readRecords},
	{"GET", atPartition + "/replicas", describeTopic, aboutTopic, listReplicas},
	{"GET", atPartition + "/replicas/{broker_id}", describeTopic, aboutTopic, getReplica},

	{"GET", atACLs, describeCluster, aboutTopic, listACLs},
	{"POST", atACLs, alterCluster, aboutTopic, createACL},
	{"POST", atACLs + ":batch", alterCluster, aboutTopic, createACLs},
	{"DELETE", atACLs, alterCluster, aboutTopic, deleteACLs},

	{"GET", atQuotas, readBrokers, aboutTopic, listQuotas},
	{"POST", atQuotas + ":alter", writeBrokers, aboutTopic, alterQuotas},

	{"GET", atGroups, open, aboutTopic, listGroups},
	{"GET", atGroups + "/-/lag-summary", open, aboutTopic, listLagSummaries},
	{"GET", atGroup, describeGroup, aboutTopic, getGroup},
	{"DELETE", atGroup, deleteGroupRight, aboutTopic, deleteGroup},
	{"POST", atGroup + "/offsets:reset", readGroup, aboutTopic, resetOffsets},
	{"POST", atGroup + "/offsets:delete", deleteGroupRight, aboutTopic, deleteOffsets},
	{"GET", atGroup + "/configs", readGroupConfig, aboutTopic, listGroupConfigs},
	{"POST", atGroup + "/configs:alter", writeGroupConfig, aboutTopic, alterGroupConfigs},
	{"GET", atCluster + "/share-groups", open, aboutTopic, listShareGroups},
	{"GET", atCluster + "/streams-groups", open, aboutTopic, listStreamsGroups},
	{"GET", atGroup + "/consumers", describeGroup, aboutTopic, listConsumers},
	{"GET", atConsumer, describeGroup, aboutTopic, getConsumer},
	{"GET", atConsumer + "/assignments", describeGroup, aboutTopic, listAssignments},
	{"GET", atConsumer + "/assignments/{topic_name}/partitions/{partition_id}", describeGroup, aboutTopic, getAssignment},
	{"GET", atGroup + "/lags", describeGroup, aboutTopic, listLags},
	{"GET", atGroup + "/lags/{topic_name}/partitions/{partition_id}", describeGroup, aboutTopic, getLag},
	{"GET", atGroup + "/lag-summary", describeGroup, aboutTopic, getLagSummary},
}

// mountBeside adds the paths beside the API. They need no authentication, because health checks and Prometheus have none.
func (s *server) mountBeside() {
	s.mux.HandleFunc("/health/live", func(w http.ResponseWriter, r *http.Request) { s.reading(w, r, http.HandlerFunc(live)) })
	s.mux.HandleFunc("/health/ready", func(w http.ResponseWriter, r *http.Request) { s.reading(w, r, http.HandlerFunc(s.ready)) })
	s.mux.HandleFunc("/openapi.yaml", func(w http.ResponseWriter, r *http.Request) { s.reading(w, r, http.HandlerFunc(document)) })
	if s.Metrics != nil {
		s.mux.HandleFunc("/metrics", s.metrics)
	}
	if s.Profiles {
		s.mountProfiles()
	}
	if s.Console != nil {
		s.mux.HandleFunc("/{$}", func(w http.ResponseWriter, r *http.Request) { s.reading(w, r, s.Console) })
		s.mux.Handle("/console", http.RedirectHandler("/", http.StatusFound))
		s.mux.HandleFunc("/console/", func(w http.ResponseWriter, r *http.Request) { s.reading(w, r, s.Console) })
	}
}

// reading allows only GET and HEAD.
func (s *server) reading(w http.ResponseWriter, r *http.Request, next http.Handler) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		s.fail(w, r, wrongMethod(r, map[string]route{http.MethodGet: {}}), aboutLink)
		return
	}
	next.ServeHTTP(w, r)
}
