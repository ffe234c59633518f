package life

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

var (
	purposes = []string{"", api.PurposeStandby, api.PurposeMigration, api.PurposeSharing}
	// ofAStandby matches what a link with another purpose must not be told.
	ofAStandby = regexp.MustCompile(`(?i)fail(ed |ing |s | it | )?back|FAILED OVER|PROTECTED|SPLIT\.|--protect|Next: hawser link failover`)
)

// owner changes things around a link, and types each Next: line of its status.
type owner struct {
	*world
	purpose, prefix string
	names           []string // of Kafka's topics
	hasGap          bool
}

// The seed modulo 8 chooses the purpose and the prefix.
func TestHawserAcceptsEachNextLineOfEachPurpose(t *testing.T) {
	t.Parallel()
	tier.Search(t, tier.Seeds(t, "HAWSER_PURPOSES", 8, 2000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_PURPOSES=1 go test ./test/sim/life -run EachPurpose", seed)
		simulate(t, seed, func(w *world) {
			o := &owner{world: w, purpose: purposes[seed%4], prefix: []string{"", "eu."}[seed/4%2]}
			o.create()
			for range 10 {
				o.disturb()
				w.do("pass %s", pick(w, "1s", "7s", "7s", "20s"))
				o.typeNext()
			}
			if o.purpose == api.PurposeMigration {
				o.finish()
			}
		})
	})
}

func (o *owner) addTopic() {
	name := fmt.Sprint("t", len(o.names))
	o.names = append(o.names, name)
	o.do("kafka create %s 1", name)
	o.try("kafka write %s a=#", name)
	o.try("kafka commit %s g%[1]s 0", name)
}

func (o *owner) create() {
	for range 3 {
		o.addTopic()
	}
	flags := pick(o.world, "", "--auto-mirror *", "--auto-mirror t0,t1") + pick(o.world, "", " --sync-groups *") + pick(o.world, "", " --sync-acls")
	if o.purpose != "" {
		flags += " --purpose " + o.purpose + pick(o.world, "", "", "", " --protect")
	}
	o.hasGap = o.chance(2)
	if o.hasGap {
		flags += " --config failover.offset.gap=20"
	}
	if o.prefix != "" {
		flags += " --config cluster.link.prefix=" + o.prefix
	}
	o.do("hawser link create prod --source-bootstrap-server KAFKA --config-file testdata/admin.properties %s", flags)
	o.do("pass 3s")
	o.mirror("t0")
}

func (o *owner) mirror(topic string) {
	o.try("hawser mirror create %s%s --source-topic %[2]s --link prod", o.prefix, topic)
}

func (o *owner) exists() bool { return !o.image().LinkIDs[linkName].IsZero() }

func (o *owner) disturb() {
	topic := pick(o.world, o.names...)
	switch o.random.IntN(14) {
	case 0:
		o.addTopic()
	case 1, 2:
		o.try("kafka write %s a=#", topic)
	case 3:
		o.do("kafka join g%s %[1]s", topic)
	case 4:
		o.do("kafka leave g%s", topic)
	case 5:
		o.mirror(topic)
	case 6, 7:
		o.try("hawser mirror %s %s%s", pick(o.world, "promote", "promote", "failover", "pause", "resume"), o.prefix, topic)
	case 8:
		o.script("kafka down", "pass 30s")
		o.typeNext()
		o.script("kafka up", "pass 30s")
	case 9:
		o.do("kafka grant %s READ TOPIC %s", pick(o.world, "shop", "audit"), topic)
	case 10:
		o.try("hawser link update prod --config cluster.link.paused=true")
	case 11:
		o.do("crash")
	case 12:
		if o.purpose == "" || o.status().Switching || o.status().State == api.Prepared {
			return
		}
		o.purpose = pick(o.world, purposes[1:]...)
		o.try("hawser link update prod --purpose %s", o.purpose)
	case 13:
		o.try("hawser link failover prod --yes --no-wait")
	}
}

// typeNext fails if hawser refuses the line. A check has done its work when it lists errors, and a plan when it leaves a choice to a person.
func (o *owner) typeNext() {
	if !o.exists() {
		return
	}
	shown, _ := o.try("hawser link status prod")
	status := o.status()
	if status.NotAStandby && status.Purpose != "" && ofAStandby.MatchString(shown) {
		o.fail("the status works against the purpose %s: %s", status.Purpose, shown)
	}
	current := slices.DeleteFunc(slices.Clone(status.Steps), func(s api.PurposeStep) bool { return !s.Current })
	if (len(current) == 1) != (status.Purpose != "") || o.purpose != "" && status.Purpose != o.purpose {
		o.fail("the purpose %q is shown as %q, with the steps %v", o.purpose, status.Purpose, status.Steps)
	}
	next := nextLine.FindStringSubmatch(shown)
	if next == nil {
		return
	}
	if strings.Contains(next[1], "link failover") && !o.hasGap { // an emergency without a gap breaks rule S3, as its plan says
		next[1] += " --dry-run"
	}
	out, ok := o.try("%s", confirmed(next[1]))
	if strings.Contains(out, "Stop their consumers there") {
		o.stopConsumers()
		out, ok = o.try("%s", confirmed(next[1]))
	}
	if !ok && !strings.Contains(out, "Errors: ") && !offeredLine.MatchString(out) {
		o.fail("hawser refuses %s: %s", next[1], out)
	}
	if strings.Contains(next[1], "--protect") && o.purpose != "" {
		o.purpose = api.PurposeStandby
	}
}

func (o *owner) stopConsumers() {
	for _, topic := range o.names {
		o.do("kafka leave g%s", topic)
	}
}

// fixFindings types the fixes of the check that change the link, and accepts the errors that need a person.
func (o *owner) fixFindings() {
	if !o.exists() {
		return
	}
	var report api.Readiness
	shown, _ := o.command([]string{"link", "check", linkName, "-o", "json"})
	o.must(json.NewDecoder(strings.NewReader(shown)).Decode(&report))
	for _, f := range report.Findings {
		switch {
		case f.Severity != api.SeverityError || f.Acknowledged:
		case strings.HasPrefix(f.Fix, "hawser link update"):
			o.do("%s", f.Fix)
		case f.Code == "NO_CREDENTIALS" || f.Code == "TASK_IN_ERROR" && f.Subject == "AclSync" && o.prefix != "": // a prefix cannot express the name *
			o.try("hawser link check prod --acknowledge %s:%s", f.Code, f.Subject)
		}
	}
}

// choose follows the warning about held-back records. No Next: line makes that choice for the owner.
func (o *owner) choose() {
	if shown, _ := o.command([]string{"link", "status", linkName}); strings.Contains(shown, "They wait for your choice") {
		o.do("hawser link repair prod --deliver-all .* --yes")
	}
}

// finish moves all applications. The Next: lines must then end the migration.
func (o *owner) finish() {
	o.stopConsumers()
	for _, topic := range o.names {
		o.try("hawser mirror resume %s%s", o.prefix, topic)
	}
	for range 12 {
		o.do("pass 12s")
		o.typeNext()
		o.fixFindings()
		o.choose()
		if !o.exists() || o.status().State == api.Prepared || o.status().State == api.Returning { // a failback from its time as a standby
			return
		}
	}
	o.fail("the status does not lead to the end of the migration: %+v", o.status())
}
