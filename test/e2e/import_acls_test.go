//go:build e2e

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// TestImport_GivesNoMoreAccessThanMirrorMaker gives the same file and the same random ACLs to MirrorMaker and to link import.
func TestImport_GivesNoMoreAccessThanMirrorMaker(t *testing.T) {
	tier.Nightly(t, "MirrorMaker starts a Connect worker")
	t.Parallel()
	const identity = "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n"
	dice := tier.Rand(t)
	for _, c := range []struct{ name, lines, prefix string }{
		{"some topics", identity + "topics=pay.*,log\ntopics.exclude=pay2\n", ""},
		{"all topics", identity, ""},
		{"with a prefix", "topics.exclude=pay2\n", "a."},
	} {
		t.Run(c.name, func(t *testing.T) {
			source, ofMaker, ofLink := startBoth(t, c.lines)
			for set := range 7 {
				compareAccess(t, randomACLs(dice, set), c.prefix, source, ofMaker, ofLink)
			}
		})
	}
}

var (
	accessTopics = []string{"pay1", "pay2", "log", "other"}
	accessUsers  = []string{"User:a", "User:b", "User:c"}
	accessOps    = []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationCreate, kmsg.ACLOperationDelete,
		kmsg.ACLOperationAlter, kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs}
)

// startBoth returns clients of a source, and of two targets: one of MirrorMaker, and one with the imported link.
func startBoth(t *testing.T, lines string) (source, ofMaker, ofLink *kgo.Client) {
	guarded := func() *Hawser {
		return StartHawser(t, "--set", "authorizer.class.name="+config.StandardAuthorizer, "--set", "super.users=User:ANONYMOUS")
	}
	a, copied, mirrored := guarded(), guarded(), guarded()
	source = Client(t, a.Kafka)
	CreateTopics(t, source, accessTopics...)
	text := fmt.Sprintf("clusters=a,b\na.bootstrap.servers=%s\nb.bootstrap.servers=%s\na->b.enabled=true\n", a.Kafka, copied.Kafka) + lines +
		"sync.topic.acls.enabled=true\nsync.topic.acls.interval.seconds=1\nemit.heartbeats.enabled=false\nemit.checkpoints.enabled=false\n" +
		"offset-syncs.topic.location=target\noffset.storage.partitions=1\nstatus.storage.partitions=1\n"
	for _, key := range []string{"", "offset-syncs.topic.", "config.storage.", "offset.storage.", "status.storage."} {
		text += key + "replication.factor=1\n"
	}
	file := filepath.Join(t.TempDir(), "mm2.properties")
	fatal(t, os.WriteFile(file, []byte(text), 0o600))
	maker, err := startProcess(exec.Command("java", append(javaArgs("512m", tool(t, "HAWSER_KAFKA_LIBS")), "org.apache.kafka.connect.mirror.MirrorMaker",
		file, "--clusters", "b")...), filepath.Join(t.ArtifactDir(), "mirror-maker.log"))
	fatal(t, err)
	t.Cleanup(func() { _ = maker.end(syscall.SIGKILL, time.Minute) })
	mirrored.says(0, "link import "+file+" --apply")
	return source, Client(t, copied.Kafka), Client(t, mirrored.Kafka)
}

// randomACLs ends with a literal READ on a mirrored topic, for a user of its own.
func randomACLs(dice *rand.Rand, set int) (list []kmsg.CreateACLsRequestCreation) {
	for range 4 + dice.IntN(10) {
		one := kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Host: "*", PermissionType: kmsg.ACLPermissionTypeAllow, ResourceName: append(accessTopics, "*")[dice.IntN(len(accessTopics)+1)],
			Principal: append(accessUsers, "User:*")[dice.IntN(len(accessUsers)+1)],
			Operation: append(accessOps, kmsg.ACLOperationAll, kmsg.ACLOperationAll, kmsg.ACLOperationRead)[dice.IntN(len(accessOps)+3)]}
		if dice.IntN(4) == 0 {
			one.ResourcePatternType, one.ResourceName = kmsg.ACLResourcePatternTypePrefixed, []string{"p", "pay", "l"}[dice.IntN(3)]
		}
		if dice.IntN(3) == 0 {
			one.PermissionType = kmsg.ACLPermissionTypeDeny
		}
		list = append(list, one)
	}
	return append(list, kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		ResourceName: "pay1", Principal: fmt.Sprint("User:last", set), Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow})
}

func compareAccess(t *testing.T, list []kmsg.CreateACLsRequestCreation, prefix string, source, ofMaker, ofLink *kgo.Client) {
	last := list[len(list)-1]
	// MirrorMaker deletes no ACL, and may still be copying older ones. So its target is emptied after the new ones have arrived.
	replaceACLs(t, source, list)
	awaitACLOf(t, ofMaker, last.Principal)
	replaceACLs(t, ofMaker, nil)
	awaitACLOf(t, ofMaker, last.Principal)
	var copied, synced []meta.ACL
	original := listedACLs(t, source)
	allows := func(acls []meta.ACL, open bool, user string, op kmsg.ACLOperation, topic string) bool {
		img := &meta.Image{ACLs: map[kafka.TopicID]*meta.ACL{}}
		for i := range acls {
			img.ACLs[acls[i].Key()] = &acls[i]
		}
		return auth.NewAuthorizer(func() *meta.Image { return img }, auth.Rules{AllowUnlisted: open}).Allowed(user, "127.0.0.1", op, kmsg.ACLResourceTypeTopic, topic)
	}
	eventually.Within(t, time.Minute, "the link gives no more access", func() (bool, string) {
		copied, synced = listedACLs(t, ofMaker), awaitACLOf(t, ofLink, last.Principal)
		for _, topic := range accessTopics {
			for _, user := range accessUsers {
				for _, op := range accessOps {
					for _, open := range []bool{false, true} {
						if allows(synced, open, user, op, prefix+topic) && !allows(copied, open, user, op, prefix+topic) {
							return false, fmt.Sprintf("%s may %v %s, with open topics: %t\nsource: %v\nMirrorMaker: %v\nlink: %v", user, op, topic, open, original, copied, synced)
						}
					}
				}
			}
		}
		reads := allows(synced, false, last.Principal, kmsg.ACLOperationRead, prefix+"pay1")
		return reads == allows(original, false, last.Principal, kmsg.ACLOperationRead, "pay1"), fmt.Sprintf("source: %v\nlink: %v", original, synced)
	})
	t.Logf("%d ACLs: MirrorMaker has copied %d, and the link %d", len(original), len(copied), len(synced))
}

func replaceACLs(t *testing.T, client *kgo.Client, list []kmsg.CreateACLsRequestCreation) {
	_, err := (&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: kmsg.ACLResourceTypeAny,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}}}).RequestWith(testContext(t), client)
	if err == nil && len(list) > 0 {
		_, err = (&kmsg.CreateACLsRequest{Creations: list}).RequestWith(testContext(t), client)
	}
	fatal(t, err)
}

func listedACLs(t *testing.T, client *kgo.Client) (list []meta.ACL) {
	found, err := (&kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}).RequestWith(testContext(t), client)
	fatal(t, err)
	for _, r := range found.Resources {
		for _, a := range r.ACLs {
			list = append(list, meta.ACL{ResourceType: r.ResourceType.String(), Resource: r.ResourceName, PatternType: r.ResourcePatternType.String(),
				Principal: a.Principal, Host: a.Host, Operation: kafka.ACLOperation(int8(a.Operation)), Permission: a.PermissionType.String()})
		}
	}
	return list
}

func awaitACLOf(t *testing.T, client *kgo.Client, user string) (list []meta.ACL) {
	eventually.Within(t, 10*time.Minute, "the ACL of "+user+" is copied", func() (bool, []meta.ACL) {
		list = listedACLs(t, client)
		return slices.ContainsFunc(list, func(a meta.ACL) bool { return a.Principal == user }), list
	})
	return list
}
