//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/auth/authtest"
)

// TestConsole_ManagesALink creates a link from a pasted file, changes its login to OAuth and to a client certificate, and deletes it.
func TestConsole_ManagesALink(t *testing.T) {
	t.Parallel()
	ports, err := freePorts(3)
	fatal(t, err)
	sasl, certified := fmt.Sprint("127.0.0.1:", ports[1]), fmt.Sprint("localhost:", ports[2])
	cert, key := certificateFor(t, "localhost")
	issuer := authtest.NewIssuer(t, time.Time{})
	issuer.Client("link", "token-secret", time.Hour)
	src, h := StartHawser(t, "--set", fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d,SASL_PLAINTEXT://%s,SSL://%s", ports[0], sasl, certified),
		"--set", "advertised.listeners=SSL://"+certified,
		"--set", "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER", "--set", "sasl.oauthbearer.jwks.endpoint.url="+issuer.JWKS(),
		"--set", "sasl.oauthbearer.expected.audience=hawser", "--set", "sasl.oauthbearer.expected.issuer=https://issuer",
		"--set", `listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_link="first" user_other="second";`,
		"--set", "ssl.keystore.location="+cert, "--set", "hawser.ssl.key.location="+key, "--set", "ssl.truststore.location="+cert,
		"--set", "ssl.client.auth=required"), StartHawser(t)
	source := byHand(t, src.Kafka)
	CreateTopic(t, source, "orders", 1, 1, nil)
	configIs := func(name, want string) {
		t.Helper()
		if got := h.Must("GET", h.path("/links/prod/configs/%s", name), nil)["value"]; got != want {
			t.Errorf("%s is %q, not %q", name, got, want)
		}
	}

	person := atPage(t, h.console())
	person.sees("Log out")
	person.opens("#new/sharing")
	person.clicks("More options")
	person.clicks("Sync all ACLs")
	person.clicks("Paste a client properties file, or set other configs")
	person.fills("Properties", "# of a consumer\nbootstrap.servers = "+sasl+"\nsecurity.protocol: SASL_PLAINTEXT\nsasl.mechanism=PLAIN\ngroup.id=billing\n"+
		"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\\n  username=\"link\" password=\"first\";\n")
	person.sees("A link does not need group.id.")
	person.clicks("Next: topics")
	person.clicks("orders")
	person.clicks("Next: summary")
	person.sees("Secrets are not shown.")
	person.seesNot(`"first"`)
	recipesWork(t, evaluate[[]string](person, `[...document.querySelectorAll(".command")].map((node) => node.textContent)`))
	person.clicks("Create link")
	person.sees("ACTIVE mirroring")
	configIs("acl.sync.enable", "true")
	h.says(0, "link update prod --allow-anonymous orders")

	person.sees("The task AclSync has an error.") // the source has no authorizer
	person.clicks("Settings")
	person.sees("Connects to " + sasl + " with SASL_PLAINTEXT.")
	person.inspects("settings")
	person.fills("User", "other")
	person.clicks("Save connection")
	person.sees("Enter both the user and the password.")
	person.fills("Password", "wrong")
	person.clicks("Save connection")
	person.sees("SASL_AUTHENTICATION_FAILED")
	person.fills("Password", "second")
	person.clicks("Save connection")
	person.sees("The connection is saved.")

	person.chooses("Authentication", "OAUTHBEARER")
	person.fills("Token URL", issuer.Endpoint())
	person.fills("Client ID", "link")
	person.fills("Client secret", "token-secret")
	person.clicks("Test connection")
	person.sees("The connection works. Nothing was saved.")
	configIs("sasl.mechanism", "PLAIN")

	person.chooses("Authentication", "")
	person.fills("Source brokers", certified)
	person.clicks("Use TLS")
	person.pastes("CA certificate", cert)
	person.pastes("Client certificate", cert)
	person.pastes("Client key", key)
	person.clicks("Save connection")
	person.sees("Connects to " + certified + " with SSL.")
	person.sees("The connection is saved.")
	write(t, source, "orders", 0, 3, "v")
	WaitCaughtUp(t, source, Client(t, h.Kafka), "orders", 1, time.Minute)

	person.fills("Filter by name", "consumer.offset.sync.ms")
	person.fills("Edit consumer.offset.sync.ms", "7000")
	person.clicks("Save")
	person.sees("consumer.offset.sync.ms is now 7000.")
	configIs("consumer.offset.sync.ms", "7000")

	person.clicks("Delete this link")
	person.sees("1 mirror topic is failed over first.")
	person.clicks("Confirm: fail over and delete")
	person.sees("No cluster links yet")
	write(t, byHand(t, h.Kafka), "orders", 0, 1, "it accepts writes")
}

// recipesWork runs the command and the YAML of a summary, each on a cluster of its own. Both must create the same link.
func recipesWork(t *testing.T, recipes []string) {
	t.Helper()
	dir := t.TempDir()
	const secrets = `sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="link" password="first";`
	fatal(t, os.WriteFile(filepath.Join(dir, "secrets.properties"), []byte(secrets), 0o600))
	fatal(t, os.WriteFile(filepath.Join(dir, "link.yaml"), []byte(recipes[1]), 0o600))
	var exports []string
	for _, script := range []string{recipes[0], "hawser apply -f link.yaml --yes"} {
		h := StartHawser(t)
		run := exec.CommandContext(testContext(t), "sh", "-ec", `hawser() { "$PROGRAM" "$@"; }`+"\n"+script)
		run.Dir, run.Env = dir, append(os.Environ(), "PROGRAM="+binary, "HAWSER_REST_URL="+h.HTTP)
		if out, err := run.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		exports = append(exports, h.says(0, "export"))
	}
	if exports[0] != exports[1] || !strings.Contains(exports[0], "purpose: sharing") || !strings.Contains(exports[0], "topic: orders") {
		t.Errorf("the command creates\n%s\nand the YAML\n%s", exports[0], exports[1])
	}
}
