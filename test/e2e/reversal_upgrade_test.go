//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// heldReversal is a drill of the previous release, which the test holds by cutting the lines to the Kafkas.
type heldReversal struct{ *heldMove }

// TestLives_UpgradeInEachStageOfAReversal wants this version to continue at the seam, to free records beside it, and to end the drill.
func TestLives_UpgradeInEachStageOfAReversal(t *testing.T) {
	tier.Nightly(t, "builds a released version")
	t.Parallel()
	for _, stage := range []string{"fenced", "switched", "replaced", "protected"} {
		t.Run(stage, func(t *testing.T) {
			upgradeFrom(t, previousRelease, func(t *testing.T, old string, h *Hawser) upgraded {
				r := startTwoKafkas(t).beginPair(t, old, h)
				r.holdIn(stage)
				return r
			})
		})
	}
}

// pairOffset is where the group of the topic is when the link is created.
const pairOffset = 2

func (k *twoKafkas) beginPair(t *testing.T, release string, h *Hawser) heldReversal {
	m := k.newTopic(t, release, h)
	commit(t, m.from.client, m.topic, m.topic, pairOffset)
	m.run("link create prod --protect --yes --config promote.quiet.ms=300,consumer.offset.sync.ms=1000" + m.connections())
	r := heldReversal{m}
	r.releaseProtects(m.from)
	return r
}

// releaseProtects looks at the beginning of the status, because NOT PROTECTED has the same words.
func (r heldReversal) releaseProtects(live heldKafka) {
	eventually.Within(r.t, pushPatience, "the release protects the link", func() (bool, string) {
		status, _ := r.released("link status prod").CombinedOutput() // the exit code is a part of the answer
		return strings.HasPrefix(string(status), "PROTECTED. "+live.Bootstrap()+" is live"), string(status)
	})
}

func (r heldReversal) holdIn(stage string) {
	r.delayLines(150 * time.Millisecond)
	r.run("link failover prod --yes --no-wait")
	if stage == "fenced" {
		r.holdFenced()
		return
	}
	eventually.Within(r.t, pushPatience, "the standby is live", func() (bool, string) { return r.isWritable(r.to), "" })
	switch stage {
	case "replaced":
		r.releasedSays("mirror list --link prod", "ACTIVE")
	case "protected":
		r.releaseProtects(r.to)
	}
	r.from.line.Refuse()
	r.to.line.Refuse()
	status, _ := r.released("link status prod").CombinedOutput() // the exit code is a part of the answer
	r.t.Logf("The release is held with the status %s", status)
	r.useStandby()
}

// holdFenced holds the drill while neither Kafka accepts writes. If the upgrade outlasts the longest pause, the drill is given up, and begins again.
func (r heldReversal) holdFenced() {
	eventually.Within(r.t, pushPatience, "the live Kafka is fenced", func() (bool, string) { return !r.isWritable(r.from), "" })
	r.from.line.Refuse()
	r.to.line.Refuse()
	r.finishes = func() {
		eventually.Within(r.t, pushPatience, "a Kafka accepts writes", func() (bool, string) { return r.isWritable(r.from) || r.isWritable(r.to), "" })
		if r.isWritable(r.from) {
			r.awaitLive(r.from)
			r.h.says(0, "link failover prod --yes")
		}
		r.awaitLive(r.to)
		r.useStandby()
	}
}

func (r heldReversal) useStandby() {
	produce(r.t, r.to.client, texts(r.topic, "new", 0, 2)...)
	commit(r.t, r.to.client, r.topic, r.topic, 1) // before the seam
}

func (r heldReversal) check() { r.allowLines("prod") }

func (r heldReversal) finish() {
	t, limit := r.t, "200000"
	if r.finishes != nil {
		r.finishes()
	}
	r.awaitLive(r.to)
	_, err := kadm.NewClient(Client(t, r.h.Kafka)).AlterBrokerConfigs(testContext(t), []kadm.AlterConfig{{Name: "hawser.buffer.bytes", Value: &limit}})
	fatal(t, err)
	writer := producerFor(t, r.to.Bootstrap(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	for n := range 50 {
		produce(t, writer, &kgo.Record{Topic: r.topic, Value: fmt.Append(nil, n, strings.Repeat(" ", 20_000))})
	}
	r.h.waitSays("topic consume "+r.topic+" --partition 0 --offset 5 --max-messages 1", "hawser has freed these records")
	r.h.says(0, "link failback prod --yes")
	r.awaitLive(r.from)
	onFirst := visible(t, r.from.Bootstrap(), r.topic, 0)
	if len(onFirst) != 55 || seen(onFirst) != seen(visible(t, r.to.Bootstrap(), r.topic, 0)) {
		t.Errorf("the first Kafka has %d of 55 records, or other ones than its standby", len(onFirst))
	}
	waitCommitted(t, r.from.client, r.topic, r.topic, 1)
}

func (r heldReversal) awaitLive(k heldKafka) {
	eventually.Within(r.t, pushPatience, "the link is protected", func() (bool, string) {
		status, _ := r.h.CLI("link", "status", "prod")
		return strings.HasPrefix(status, "PROTECTED. "+k.Bootstrap()+" is live"), status
	})
}
