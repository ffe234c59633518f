package broker_test

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/config"
)

func TestMetricsCanRequireALogin(t *testing.T) {
	t.Parallel()
	const key = "hawser.http.metrics.authentication.enable"
	for name, c := range map[string]struct {
		settings                   map[string]string
		nobody, bob, wrongPassword int
	}{
		"by default":               {map[string]string{"hawser.http.authentication": "required"}, 200, 200, 200},
		"although REST needs none": {map[string]string{key: "true"}, 401, 200, 401},
		"without DESCRIBE":         {map[string]string{key: "true", "authorizer.class.name": config.StandardAuthorizer, "super.users": "User:ANONYMOUS"}, 401, 403, 401},
		"with DESCRIBE":            {map[string]string{key: "true", "authorizer.class.name": config.StandardAuthorizer, "super.users": "User:bob"}, 401, 200, 401},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.settings["sasl.jaas.config"] = plainUsers
			b := start(t, t.TempDir(), c.settings)
			for login, want := range map[[2]string]int{{}: c.nobody, {"bob", "bob-secret"}: c.bob, {"bob", "no"}: c.wrongPassword} {
				if status, body := ask(t, b, "/metrics", login[0], login[1]); status != want || strings.Contains(body, "hawser_topics") != (want == 200) {
					t.Errorf("%q: status %d, want %d: %.200s", login, status, want, body)
				}
			}
			if status, _ := ask(t, b, "/health/ready", "", ""); status != 200 {
				t.Errorf("the health check has status %d", status)
			}
		})
	}
}

// runCLI runs a command line with one line of input. It returns the exit code and all output.
func runCLI(t *testing.T, b *broker.Broker, args ...string) (int, string) {
	t.Helper()
	if !strings.Contains(strings.Join(args, " "), "--bootstrap-server") {
		args = append(args, "--url", "http://"+b.HTTPAddress())
	}
	var out strings.Builder
	code := cli.Main(within(t), args, &out, &out, cli.Hooks{In: strings.NewReader("hello\n")})
	return code, out.String()
}

// HAWSER_REST_USER is the default of --user.
func TestProduceAndConsumeLogInAsTheUser(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ listener, mechanisms, user string }{
		"PLAIN":                        {saslListener, "PLAIN", "bob"},
		"SCRAM":                        {saslListener, "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", "alice"},
		"PLAIN beside SCRAM, with TLS": {"SASL_SSL://127.0.0.1:0", "PLAIN,SCRAM-SHA-512", "bob"},
		"a listener without SASL":      {plainListener, "PLAIN", "bob"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pem := keyStore(t, "broker")
			b := start(t, t.TempDir(), map[string]string{"listeners": c.listener, "sasl.enabled.mechanisms": c.mechanisms, "sasl.jaas.config": plainUsers,
				"hawser.http.authentication": "required", "ssl.keystore.location": pem})
			run := func(user, password string, want int, text string, args ...string) {
				t.Helper()
				code, out := runCLI(t, b, append(args, "--user", user, "--password", password, "--certificate-authority-path", pem)...)
				if code != want || !strings.Contains(out, text) {
					t.Fatalf("%v: exit %d: %s", args, code, out)
				}
			}
			run("bob", "bob-secret", 0, "", "topic", "create", "t")
			if c.user == "alice" {
				var out strings.Builder
				args := []string{"user", "add", "alice", "--url", "http://" + b.HTTPAddress(), "--user", "bob", "--password", "bob-secret"}
				if cli.Main(within(t), args, &out, &out, cli.Hooks{In: strings.NewReader("alice-secret\n")}) != 0 {
					t.Fatal(out.String())
				}
			}
			run(c.user, c.user+"-secret", 0, "Produced 1 record", "produce", "t")
			run(c.user, c.user+"-secret", 0, "hello", "consume", "t", "--from-beginning", "--exit-at-end")
			run(c.user, c.user+"-secret", 0, "t", "topic", "list", "--bootstrap-server", b.KafkaAddress())
			if c.listener != plainListener {
				run(c.user, "wrong", 1, "as user", "produce", "t", "--bootstrap-server", b.KafkaAddress())
			}
		})
	}
}
