// Package standby compares a stock Apache Kafka with the hawser that protects it. The end-to-end tests call it. It uses hawser only through its
// command line and its ports, so it can also test an older binary.
package standby

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	plainLogin = "PLAIN"
	scramLogin = "SCRAM-SHA-512"
	authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	unlisted   = "allow.everyone.if.no.acl.found"
)

// user has no mechanism if it does not log in.
type user struct{ name, mechanism string }

func (u user) password() string { return u.name + "-secret" }

var (
	root      = user{"root", plainLogin}  // the super user of Kafka
	admin     = user{"admin", plainLogin} // that of hawser
	reader    = user{"reader", plainLogin}
	stranger  = user{"stranger", plainLogin} // neither cluster has it
	anonymous = user{name: "ANONYMOUS"}
)

var (
	topicNames = []string{"orders", "orders.eu", "payroll"}
	groupNames = []string{"billing", "audit"}
)

// kafkaChoices has values on both sides of each default. The operations try values between them.
var kafkaChoices = map[string]string{
	"auto.create.topics.enable":           "false",
	"compression.type":                    "gzip uncompressed",
	"delete.topic.enable":                 "false",
	"group.max.session.timeout.ms":        "60000 3600000",
	"group.min.session.timeout.ms":        "1000 10000",
	"log.cleaner.delete.retention.ms":     "1000 604800000",
	"log.cleanup.policy":                  "compact compact,delete",
	"log.message.timestamp.after.max.ms":  "60000 86400000",
	"log.message.timestamp.before.max.ms": "600000",
	"log.message.timestamp.type":          "LogAppendTime",
	"log.retention.bytes":                 "1000000000",
	"log.retention.hours":                 "24 720 -1",
	"log.retention.minutes":               "600",
	"message.max.bytes":                   "100000 3000000",
	"num.partitions":                      "2 3",
	"offset.metadata.max.bytes":           "100 10000",
	"transaction.max.timeout.ms":          "60000 3600000",
}

// hawserChoices is what its operator may have set, without a look at Kafka.
var hawserChoices = map[string]string{
	unlisted:                     "true false",
	"auto.create.topics.enable":  "false",
	"hawser.http.authentication": "none",
	"log.retention.hours":        "48",
	"socket.request.max.bytes":   "1000000",
	"transaction.max.timeout.ms": "120000",
}

var topicChoices = map[string]string{"cleanup.policy": "compact delete", "max.message.bytes": "50000 2000000", "retention.ms": "-1 86400000"}

// setup is the config of one cluster.
type setup struct {
	configs    map[string]string
	authorizer bool
	open       bool // it also has a listener without a login
}

// scenario is all that a seed decides.
type scenario struct {
	kafka, hawser setup
	users         []user
	superUser     string // one of them, or ""
	link          user
	topics        map[string]map[string]string
	acls          []kmsg.CreateACLsRequestCreation
}

func newScenario(seed uint64) scenario {
	r := rand.New(rand.NewPCG(seed, 0))
	s := scenario{
		kafka:  setup{configs: choose(r, kafkaChoices, 3), authorizer: r.IntN(5) > 0, open: r.IntN(3) == 0},
		hawser: setup{configs: choose(r, hawserChoices, 6), authorizer: r.IntN(4) > 0, open: r.IntN(4) == 0},
		link:   oneOf(r, root, reader),
		topics: map[string]map[string]string{},
	}
	for _, name := range []string{"alice", "bob", "carol"} {
		s.users = append(s.users, user{name, oneOf(r, plainLogin, scramLogin)})
	}
	for _, name := range topicNames {
		s.topics[name] = choose(r, topicChoices, 3)
	}
	if s.kafka.authorizer {
		maps.Copy(s.kafka.configs, choose(r, map[string]string{unlisted: "true true false"}, 2))
		s.superUser = oneOf(r, "", "", "carol")
		s.acls = randomACLs(r)
		if s.link == reader {
			s.acls = append(s.acls, readerACLs()...)
		}
	}
	return s
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// choose sets one in n of the configs.
func choose(r *rand.Rand, choices map[string]string, n int) map[string]string {
	set := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(choices)) {
		if r.IntN(n) == 0 {
			set[name] = oneOf(r, strings.Fields(choices[name])...)
		}
	}
	return set
}

// allow reads a name that ends with ~ as a prefix.
func allow(who string, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) kmsg.CreateACLsRequestCreation {
	a := kmsg.CreateACLsRequestCreation{Principal: "User:" + who, Host: "*", Operation: op, ResourceType: kind, ResourceName: strings.TrimSuffix(name, "~"),
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, PermissionType: kmsg.ACLPermissionTypeAllow}
	if a.ResourceName != name {
		a.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
	}
	return a
}

func randomACLs(r *rand.Rand) (all []kmsg.CreateACLsRequestCreation) {
	for range oneOf(r, 0, 5, 15, 30, 30) {
		who := oneOf(r, "alice", "alice", "bob", "carol", "*")
		op := func(others ...kmsg.ACLOperation) kmsg.ACLOperation {
			return oneOf(r, append(others, kmsg.ACLOperationAll, kmsg.ACLOperationDescribe)...)
		}
		a := oneOf(r,
			allow(who, op(kmsg.ACLOperationRead, kmsg.ACLOperationWrite), kmsg.ACLResourceTypeTopic, oneOf(r, topicNames...)),
			allow(who, op(kmsg.ACLOperationRead, kmsg.ACLOperationAlterConfigs), kmsg.ACLResourceTypeTopic, oneOf(r, "orders~", "*")),
			allow(who, op(kmsg.ACLOperationCreate, kmsg.ACLOperationDelete), kmsg.ACLResourceTypeTopic, "tmp.~"),
			allow(who, op(kmsg.ACLOperationRead), kmsg.ACLResourceTypeGroup, oneOf(r, "billing", "aud~", "*")),
			allow(who, op(kmsg.ACLOperationWrite), kmsg.ACLResourceTypeTransactionalId, oneOf(r, "job.~", "*")),
			allow(who, op(kmsg.ACLOperationCreate, kmsg.ACLOperationIdempotentWrite), kmsg.ACLResourceTypeCluster, "kafka-cluster"))
		a.Host = oneOf(r, "*", "*", "*", "127.0.0.1", "127.0.0.2")
		if who != "*" && r.IntN(5) == 0 { // a DENY for everybody would stop the link
			a.PermissionType = kmsg.ACLPermissionTypeDeny
		}
		all = append(all, a)
	}
	return all
}

func readerACLs() (all []kmsg.CreateACLsRequestCreation) {
	for _, op := range []kmsg.ACLOperation{kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs} {
		all = append(all, allow(reader.name, op, kmsg.ACLResourceTypeTopic, "*"), allow(reader.name, op, kmsg.ACLResourceTypeGroup, "*"),
			allow(reader.name, op, kmsg.ACLResourceTypeCluster, "kafka-cluster"))
	}
	return append(all, allow(reader.name, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "*"))
}
