//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// TestImport_SelectsTheTopicsOfMirrorMaker gives one file to MirrorMaker and to link import. Each alias is the same source with other filters.
func TestImport_SelectsTheTopicsOfMirrorMaker(t *testing.T) {
	tier.Nightly(t, "MirrorMaker starts a Connect worker for each direction")
	t.Parallel()
	source, copied, mirrored := StartHawser(t), StartHawser(t), StartHawser(t)
	CreateTopics(t, Client(t, source.Kafka), strings.Fields(`orders orders2 orders-internal orders.internal orders.replica ORDERS shop.events.us
		shop_events_eu shop pay-eu pay-us log mm2-offsets.x.internal x.checkpoints.internal __private .hidden dr.orders x.dr.orders`)...)
	file := filepath.Join(t.TempDir(), "mm2.properties")
	text := `clusters=all,some,rest,dr
dr.bootstrap.servers=` + copied.Kafka + `
some->dr.topics=orders.+, shop.events.*, (pay, tax)-eu, (?i)shop, LOG
rest->dr.topics.exclude=orders.*internal, pay.us
emit.heartbeats.enabled=false
emit.checkpoints.enabled=false
sync.topic.acls.enabled=false
offset-syncs.topic.location=target
offset.storage.partitions=1
status.storage.partitions=1
`
	for _, key := range []string{"", "offset-syncs.topic.", "config.storage.", "offset.storage.", "status.storage."} {
		text += key + "replication.factor=1\n"
	}
	aliases := []string{"all", "some", "rest"}
	for _, alias := range aliases {
		text += alias + ".bootstrap.servers=" + source.Kafka + "\n" + alias + "->dr.enabled=true\n"
	}
	fatal(t, os.WriteFile(file, []byte(text), 0o600))
	maker, err := startProcess(exec.Command("java", append(javaArgs("512m", tool(t, "HAWSER_KAFKA_LIBS")), "org.apache.kafka.connect.mirror.MirrorMaker",
		file, "--clusters", "dr")...), filepath.Join(t.ArtifactDir(), "mirror-maker.log"))
	fatal(t, err)
	t.Cleanup(func() { _ = maker.end(syscall.SIGKILL, time.Minute) })
	mirrored.says(0, "link import "+file+" --apply")

	ofMaker, ofLinks := kadm.NewClient(Client(t, copied.Kafka)), kadm.NewClient(Client(t, mirrored.Kafka))
	copies := func(admin *kadm.Client) []string {
		topics, err := admin.ListTopics(testContext(t))
		fatal(t, err)
		return slices.DeleteFunc(topics.Names(), func(name string) bool {
			alias, _, _ := strings.Cut(name, ".")
			return !slices.Contains(aliases, alias)
		})
	}
	// MirrorMaker creates all topics of a direction in one request.
	eventually.Within(t, 10*time.Minute, "both have the same topics", func() (bool, string) {
		want, got := copies(ofMaker), copies(ofLinks)
		begun := !slices.ContainsFunc(aliases, func(alias string) bool { return !slices.Contains(want, alias+".log") })
		return begun && slices.Equal(want, got), "MirrorMaker: " + strings.Join(want, " ") + "\nlinks: " + strings.Join(got, " ")
	})
	t.Log(copies(ofLinks))
}
