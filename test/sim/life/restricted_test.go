package life

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/link/state/aclplan"
)

var fewConfigs = regexp.MustCompile(`^(cleanup.policy|compression.type|max.message.bytes|message.timestamp.(type|difference.max.ms)|retention.*)$`)

// restrictionVerbs give Kafka what services and tools do.
func restrictionVerbs(w *world) {
	w.act("kafka fix-acls", func([]string) { w.kafka.FixACLs() })
	w.act("kafka ignore-acls", func([]string) {
		w.watch(func() { w.unlocked = true })
		w.kafka.IgnoreACLs()
	})
	w.act("kafka strimzi", func([]string) { // one round of its User Operator, while each KafkaUser is paused
		w.watch(func() { w.unlocked = true })
		w.kafka.Revoke(slices.DeleteFunc(w.kafka.ACLs(), func(a aclplan.ACL) bool { return a.Principal != "User:*" })...)
	})
	w.act("kafka remove-marks", func([]string) {
		w.kafka.Revoke(slices.DeleteFunc(w.kafka.ACLs(), func(a aclplan.ACL) bool { return !isMark(a) })...)
	})
	w.act("kafka marker", func([]string) { w.do("kafka create %s.released 1", w.undoTopic()) })
	w.act("kafka create-policy", func(args []string) {
		w.kafka.CreatePolicy(func(topic string, configs map[string]string) error {
			refuses := args[0] == "team-names" && strings.HasPrefix(topic, "hawser") || args[0] == "needs" && configs[args[1]] == ""
			for name := range configs {
				refuses = refuses || args[0] == "few-configs" && !fewConfigs.MatchString(name)
			}
			if refuses {
				return errors.New("the policy refuses it")
			}
			return nil
		})
	})
}

// restriction is a row of the table in the manual.
type restriction struct {
	text, like string
	lines      []string
}

var restrictions = []restriction{
	{"none", "Apache Kafka", nil},
	{"a topic without ACLs is open to all", "Amazon MSK", []string{"kafka broker-config allow.everyone.if.no.acl.found true",
		"start allow.everyone.if.no.acl.found=true"}},
	{"ACLs do not bind the logins", "Amazon MSK with IAM", []string{"kafka ignore-acls"}},
	{"ACLs cannot be changed", "Aiven", []string{"kafka fix-acls"}},
	{"internal topics are hidden", "Confluent Cloud", []string{"kafka hide-logs"}},
	{"new topics may set only a few configs", "Amazon MSK Serverless", []string{"kafka create-policy few-configs"}},
	{"a tool deletes the ACLs of `User:*`", "Strimzi", []string{"each strimzi kafka strimzi"}},
	{"topic names must begin with a team", "a policy", []string{"kafka create-policy team-names"}},
	{"new topics must set `retention.ms`", "a policy", []string{"kafka create-policy needs retention.ms"}},
	{"new topics must set `min.insync.replicas`", "a policy", []string{"kafka create-policy needs min.insync.replicas"}},
}

// drillUnder returns the cells of a row. A step may differ from the usual one only as a finding of the check has advised.
func drillUnder(w *world, r restriction) (cells []string) {
	const configs = "retention.ms=86400000 min.insync.replicas=1"
	w.script("kafka create t 1 "+configs, "kafka create gone 1 "+configs, "kafka write t a=1", "kafka write gone b=1")
	w.script(slices.DeleteFunc(slices.Clone(r.lines), func(line string) bool { return strings.HasPrefix(line, "each") })...)
	w.script("protect --config failover.offset.gap=20", "pass 10s")
	check, _ := w.try("hawser link check prod")
	// step returns the advice if the check has the finding.
	step := func(code, advice, cell string) string {
		if !strings.Contains(check, code) {
			cells = append(cells, "yes")
			return ""
		}
		if !strings.Contains(check, advice) {
			w.fail("%s does not advise %q", code, advice)
		}
		cells = append(cells, fmt.Sprintf("%s (`%s`)", cell, code))
		return advice
	}
	w.script("kafka delete gone", "pass 20s")
	if step("REPAIR_CANNOT_CREATE", "create a deleted topic yourself", "create the topic first") != "" {
		w.script("kafka create gone 1 "+configs, "pass 20s")
	}
	w.do("hawser link repair prod --topics gone --yes")
	w.shows("kafka read gone", "[b=1]")
	w.do("obey")

	unbound := strings.Contains(check, "ACLS_MAY_NOT_BIND")
	noFence := ""
	if unbound {
		step("ACLS_MAY_NOT_BIND", "stop the producers yourself", "stop the producers")
	} else {
		noFence = step("NO_ACL_CHANGES", "--no-fence", "`--no-fence`")
	}
	failOver := func() {
		fenced := strings.Contains(w.do("hawser link failover prod --yes %s", noFence), "The source is fenced")
		if open := w.kafka.Allows(app, "WRITE", "TOPIC", "t"); open == fenced || open != (unbound || noFence != "") {
			w.fail("Kafka accepts writes: %v. It is called fenced: %v", open, fenced)
		}
	}
	failOver()

	if noFence != "" {
		cells = append(cells, "not needed")
	} else {
		topics := step("NO_UNDO_TOPIC", "--topics", "`--topics`")
		if topics != "" {
			topics += " t,gone"
		}
		w.do("stop")
		w.shows("release "+topics, "The source is live")
		w.script(r.lines...)
		w.script("pass 2s", "start", "pass 20s", "kafka write t c=1", "each strimzi")
		if _, accepted := w.try("here write t d=1"); accepted {
			w.fail("both clusters accept writes")
		}
		w.do("obey all")
		failOver()
	}

	w.do("here write t e=1")
	w.script(r.lines...)
	w.do("hawser link failback prod --yes %s", step("NO_ACL_CHANGES", "--no-lock", "`--no-lock`"))
	w.script("obey", "rest", "kafka write t f=1")
	w.shows("kafka read t", "e=1 f=1]")
	return cells
}

func TestADrillUnderEachRestriction(t *testing.T) {
	tier.Nightly(t, "the scenarios of restricted.txt have the faults that it has found")
	const page, head = "../../../docs/logins.md", "| Restriction | As in | Repair of a deleted topic | Fence | Release | Failback |\n|---|---|---|---|---|---|\n"
	table := head
	for _, r := range restrictions {
		t.Run(r.text, func(t *testing.T) {
			simulate(t, 0, func(w *world) {
				table += fmt.Sprintf("| %s | %s | %s |\n", r.text, r.like, strings.Join(drillUnder(w, r), " | "))
			})
		})
	}
	text, err := os.ReadFile(page)
	before, rest, found := strings.Cut(string(text), head)
	if err != nil || !found || t.Failed() {
		t.Fatalf("%s has the table: %v. %v", page, found, err)
	}
	_, after, _ := strings.Cut("\n"+rest, "\n\n")
	if want := before + table + "\n" + after; *rewrite {
		os.WriteFile(page, []byte(want), 0o644)
	} else if string(text) != want {
		t.Errorf("%s needs this table. Run the test with -rewrite:\n%s", page, table)
	}
}
