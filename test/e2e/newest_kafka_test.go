//go:build e2e

package e2e

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// The newest Kafka is the source from the login to the promotion: records of every kind, configs, offsets and ACLs.
func TestNewestKafkaIsMirrored(t *testing.T) {
	tier.Nightly(t, "it needs another version of Kafka")
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 1, Libs: tool(t, "HAWSER_KAFKA44_LIBS"), Guarded: []plainUser{}})
	source := Client(t, k.Bootstrap())
	CreateTopic(t, source, "orders", 2, 1, map[string]string{"retention.ms": "-1"})
	scramUser(t, kadm.NewClient(source), "link", "secret")
	for _, on := range []*kadm.ACLBuilder{kadm.NewACLs().Topics("*"), kadm.NewACLs().Groups("*"), kadm.NewACLs().Clusters()} {
		allowOn(t, source, on, "link", kadm.OpAll)
	}
	writeEveryKind(t, k.Bootstrap(), "orders", "before", 2)
	commit(t, source, "billing", "orders", 2)
	h, _ := startSecured(t)
	login := "--source-bootstrap-server " + k.Logins() + " --source-api-key link --source-api-secret secret " +
		"--config security.protocol=SASL_PLAINTEXT,sasl.mechanism=SCRAM-SHA-512"
	h.says(0, "link create east "+login+" --sync-groups * --sync-acls")
	h.says(0, "mirror create orders --link east --wait")
	writeEveryKind(t, k.Bootstrap(), "orders", "after", 2)
	waitStable(t, source, "orders")
	mirror := Client(t, h.Kafka)
	WaitCaughtUp(t, source, mirror, "orders", 2, time.Minute)
	SameAll(t, source, mirror, "orders", 2)
	waitCommitted(t, mirror, "billing", "orders", 2)
	h.says(0, "link update east --config check.acknowledged=NO_CREDENTIALS:User:link") // no application logs in as the link
	eventually.Within(t, time.Minute, "the link is ready", func() (bool, string) {
		out, code := h.CLI("link", "check", "east")
		return code == 0, out
	})
	h.says(0, "mirror promote orders --wait")
	h.says(0, "mirror verify orders", "IDENTICAL")
	sameText(t, "-1", configOf(t, kadm.NewClient(mirror), "orders", "retention.ms"))
}
