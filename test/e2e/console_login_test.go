//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/browser"
	"github.com/hawserio/hawser/internal/eventually"
)

// pastesToken enters the URL of 'hawser token --console' in an open console, and goes to a page.
func (p *person) pastesToken(h *Hawser, page string) {
	p.t.Helper()
	// The console loads again for a token. Until then, the old document can already show "Log out".
	if err := p.page.Run(fmt.Sprintf("window.isOld = true; location.hash = %q", "#token="+h.Token())); !errors.Is(err, browser.ErrNavigated) {
		fatal(p.t, err)
	}
	eventually.Within(p.t, 2*time.Minute, "the console has loaded again", func() (isNew bool, err error) {
		err = p.page.Eval("!window.isOld", &isNew)
		return isNew, err
	})
	p.sees("Log out")
	p.opens(page)
}

func (p *person) logsInAs(user, password string) {
	p.t.Helper()
	p.sees("not logged in")
	p.fills("User", user)
	p.fills("Password", password)
	p.clicks("Log in")
}

// TestConsole_UsersSeeWhatTheyMayUse logs in to a secured broker, with no proxy in between.
func TestConsole_UsersSeeWhatTheyMayUse(t *testing.T) {
	t.Parallel()
	ports, err := freePorts(2)
	fatal(t, err)
	h := StartHawser(t, "--set", fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d,SASL_PLAINTEXT://127.0.0.1:%d", ports[0], ports[1]),
		"--set", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512", "--set", "hawser.http.authentication=required",
		"--set", `listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="first";`,
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS;User:admin")
	client := byHand(t, h.Kafka)
	CreateTopics(t, client, "orders", "salaries")
	var committed kadm.Offsets
	committed.AddOffset("orders", 0, 0, -1)
	fatal(t, kadm.NewClient(client).CommitAllOffsets(testContext(t), "billing", committed))

	p := atPage(t, h.HTTP+"/#permissions")
	p.logsInAs("admin", "wrong")
	p.sees("Invalid username or password")
	p.seesNot("lost its broker")
	p.logsInAs("admin", "first")
	saves := func(user, password string) {
		t.Helper()
		p.fills("User name", user)
		p.fills("User password", password)
		p.presses("Enter")
	}
	saves("admin", "second")
	p.sees("sasl.jaas.config has another one for user 'admin'")
	saves("alice", "old")
	p.sees("User alice is saved.")
	saves("alice", "new")
	p.sees("User 'alice' already exists.")
	p.clicks("Replace the password")
	p.fills("Principal", "User:alice")
	p.fills("Resource name", "ord*")
	p.presses("Enter")
	p.sees("Add an ACL that may never match?")
	p.clicks("Add it anyway")
	p.sees("Added: allow User:alice to read on topic ord*.", "The * in the name ord* is no wildcard.")
	p.inspectsOnAPhoneToo("permissions")
	for _, acl := range [][3]string{{"TOPIC", "READ", "orders"}, {"GROUP", "DESCRIBE", "billing"}} {
		p.chooses("Resource", acl[0])
		p.chooses("Operation", acl[1])
		p.fills("Resource name", acl[2])
		p.clicks("Add ACL")
		p.sees(" " + acl[2] + ".")
	}
	p.clicks("Topics")
	p.clicks("salaries")
	p.fills("Value of the record", "confidential")
	p.clicks("Produce")
	p.sees("The record is in partition")
	if audit, err := os.ReadFile(filepath.Join(h.data(), "audit.log")); err != nil || strings.Contains(string(audit), "confidential") ||
		!strings.Contains(string(audit), `"offsets":[{"topic":"salaries"`) {
		t.Errorf("the audit log has %s, %v", audit, err)
	}

	p.clicks("Log out")
	p.logsInAs("alice", "new")
	p.sees("Create a topic", "orders")
	for _, hidden := range []string{"salaries", "Users and ACLs", "Brokers", "Graphs"} {
		p.seesNot(hidden)
	}
	hasButtons := func(want string) {
		t.Helper()
		if on := evaluate[string](p, `[...document.querySelectorAll("#page .button:not([aria-disabled])")].filter((node) => node.checkVisibility())
			.map((node) => node.textContent).join()`); on != want {
			t.Errorf("the buttons %q are on, want %q", on, want)
		}
	}
	hasButtons("")
	p.clicks("orders")
	p.sees("Topic orders", "not allowed to WRITE on this topic")
	hasButtons("Show records,Follow live")
	p.inspectsOnAPhoneToo("reader-topic")
	p.clicks("billing")
	p.sees("Consumer group billing")
	hasButtons("")

	// Whoever logs in after the password has become invalid must not find this page.
	_, err = kadm.NewClient(client).AlterUserSCRAMs(testContext(t), []kadm.DeleteSCRAM{{User: "alice", Mechanism: kadm.ScramSha512}}, nil)
	fatal(t, err)
	p.sees("not logged in")
	p.seesNot("billing")
}

// TestConsole_EachKafkaOfAPairHasItsOwnConnection has hawsers in the place of both Kafkas.
func TestConsole_EachKafkaOfAPairHasItsOwnConnection(t *testing.T) {
	t.Parallel()
	a, b, h := StartHawser(t), StartHawser(t), StartHawser(t)
	CreateTopics(t, byHand(t, a.Kafka), "orders")
	h.says(0, "link create prod --protect --yes --source-bootstrap-server "+a.Kafka+" --target-bootstrap-server "+b.Kafka)
	p := atPage(t, checkedConsole(t, h)+"/#link/prod")
	p.sees("Protected\n")
	h.says(0, "link failover prod --yes")
	p.sees(b.Kafka+" is live. "+a.Kafka+" stands by", "Protected\n")
	a.Kill()

	fatal(t, p.page.Run(`location.hash = "link/prod-target"`))
	p.sees("Link prod\n", "Kafka "+b.Kafka+"\n\nTakes writes. Connection active", "Kafka "+a.Kafka+"\n\nDoes not answer. Connection unavailable")
	p.clicks("Test connection to " + a.Kafka)
	p.sees("Cannot reach the source cluster with these configs")
	p.seesNot("The connection works.")
	p.clicks("Test connection to " + b.Kafka)
	p.sees("The connection works.")
	p.clicks("Check the link")
	p.sees("The link is not ready", "Hawser cannot use the target")
	p.inspectsOnAPhoneToo("pair-settings")
	h.says(1, "link check prod", "TARGET_DOWN")
	p.clicks("Links")
	p.sees("1 link needs attention")
}

// TestConsole_RepairsTheLoginOfAStandby gives hawser a wrong password for the standby, which is a hawser in the place of a Kafka.
func TestConsole_RepairsTheLoginOfAStandby(t *testing.T) {
	t.Parallel()
	args, secured := securedArgs(t)
	a, h := StartHawser(t), StartHawser(t)
	StartHawser(t, append(args, "--set", "super.users=User:ANONYMOUS;User:bob")...)
	CreateTopics(t, byHand(t, a.Kafka), "orders")
	var login []string
	for name, value := range loginConfigs("PLAIN", "bob", "bob-secret") {
		login = append(login, "--target-config", name+"="+value)
	}
	if out, code := h.CLI(append(strings.Fields("link create prod --protect --yes --source-bootstrap-server "+a.Kafka+" --target-bootstrap-server "+secured), login...)...); code != 0 {
		t.Fatal(out)
	}
	h.WaitStatus("prod", "orders", "ACTIVE", time.Minute)
	h.alter("prod-target", loginConfigs("PLAIN", "bob", "wrong"))

	p := atPage(t, h.HTTP)
	p.sees("not logged in")
	p.pastesToken(h, "#link/prod")
	p.clicks("Settings")
	p.sees("Kafka " + secured + "\n\nRefuses the login.")
	p.seesNot("Does not answer")
	h.says(1, "link check prod", "TARGET_DOWN")
	p.clicks("Test connection to " + secured)
	p.sees("Cannot reach")
	p.fills("User", "bob") // the other Kafka has no login, and so no such field
	p.fills("Password", "bob-secret")
	p.clicks("Save connection to " + secured)
	p.sees("The connection is saved.", "Kafka "+secured+"\n\nStandby.")
}
