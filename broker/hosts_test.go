package broker_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/twmb/franz-go/pkg/kadm"
)

// TestForeignHostNamesAreRefused: a web page can point its own name at this address (DNS rebinding).
func TestForeignHostNamesAreRefused(t *testing.T) {
	open := start(t, t.TempDir(), map[string]string{"hawser.http.hosts": "kafka.example.com", "advertised.listeners": "PLAINTEXT://b1.example.com:9092"})
	guarded := start(t, t.TempDir(), map[string]string{"listeners": saslListener, "sasl.jaas.config": plainUsers})
	for _, row := range []struct {
		host, path, user string
		open, guarded    int
	}{
		{"evil.example.net:8090", "/kafka/v3/clusters", "", 403, 403},
		{"evil.example.net", "/kafka/v3/clusters", "bob", 403, 200},
		{"evil.example.net", "/", "", 403, 403},
		{"evil.example.net", "/metrics", "", 200, 200},
		{"evil.example.net", "/health/live", "", 200, 200},
		{"kafka.example.com:8090", "/kafka/v3/clusters", "", 200, 403},
		{"B1.example.com.:8090", "/kafka/v3/clusters", "", 200, 403},
		{"127.0.0.1", "/kafka/v3/clusters", "bob", 200, 200},
		{"[::1]:8090", "/kafka/v3/clusters", "bob", 200, 200},
		{"localhost:8090", "/kafka/v3/clusters", "bob", 200, 200},
		{"hawser:8090", "/kafka/v3/clusters", "bob", 200, 200},
		{"hawser.kafka.svc:8090", "/kafka/v3/clusters", "bob", 200, 200},
	} {
		for address, want := range map[string]int{open.HTTPAddress(): row.open, guarded.HTTPAddress(): row.guarded} {
			rq, err := http.NewRequestWithContext(within(t), http.MethodGet, "http://"+address+row.path, nil)
			if err != nil {
				t.Fatal(err)
			}
			rq.Host = row.host
			if row.user != "" {
				rq.SetBasicAuth(row.user, "bob-secret")
			}
			rs, err := http.DefaultClient.Do(rq)
			if err != nil {
				t.Fatal(err)
			}
			rs.Body.Close()
			if rs.StatusCode != want {
				t.Errorf("%s of %s by %q at %s: %d, want %d", row.path, row.host, row.user, address, rs.StatusCode, want)
			}
		}
	}
}

// TestAuditNamesUsersAndACLs: the log says who got which permission.
func TestAuditNamesUsersAndACLs(t *testing.T) {
	dir := t.TempDir()
	b := start(t, dir, map[string]string{"authorizer.class.name": config.StandardAuthorizer, "super.users": "User:ANONYMOUS"})
	acl := `{"resource_type":"TOPIC","resource_name":"orders","pattern_type":"LITERAL","principal":"User:eve","host":"*","operation":"READ","permission":"ALLOW"}`
	for _, rq := range [][3]string{
		{"POST", "/users", `{"user_name":"eve","password":"eve-secret"}`}, {"POST", "/acls", acl}, {"POST", "/acls:batch", `{"data":[` + acl + `]}`},
		{"DELETE", "/acls?principal=User:eve&resource_type=TOPIC&resource_name=orders&operation=READ&permission=ALLOW&host=*&pattern_type=LITERAL", ""},
		{"DELETE", "/users/eve", ""},
	} {
		r, err := http.NewRequestWithContext(within(t), rq[0], "http://"+b.HTTPAddress()+"/kafka/v3/clusters/"+b.ClusterID()+rq[1], strings.NewReader(rq[2]))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/json")
		rs, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		rs.Body.Close()
		if rs.StatusCode >= 300 {
			t.Fatalf("%v: %d", rq, rs.StatusCode)
		}
	}
	admin := kadm.NewClient(client(t, b))
	rules := kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead).Allow("User:eve").AllowHosts("*")
	if _, err := admin.CreateACLs(within(t), rules); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.AlterUserSCRAMs(within(t), nil, []kadm.UpsertSCRAM{{User: "eve", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "x"}}); err != nil {
		t.Fatal(err)
	}
	raw, err := os.ReadFile(filepath.Join(dir, "audit.log"))
	if err != nil {
		t.Fatal(err)
	}
	const rule = "ALLOW User:eve from * to READ TOPIC orders (LITERAL)"
	n := 0
	for line := range strings.Lines(string(raw)) {
		var o event.AuditEntry
		if err := json.Unmarshal([]byte(line), &o); err != nil {
			t.Fatal(err)
		}
		n++
		if !slices.Contains(o.Users, "eve") && !slices.Contains(o.ACLs, rule) {
			t.Errorf("neither user nor ACL is in %s", line)
		}
		if strings.Contains(line, "secret") {
			t.Errorf("a password is in %s", line)
		}
	}
	if n != 7 {
		t.Errorf("%d commands are in the log, want 7:\n%s", n, raw)
	}
}

func TestTheAuditLogShowsForcedFailovers(t *testing.T) {
	dir := t.TempDir()
	b := start(t, dir, nil)
	for _, query := range []string{"", "?allow_two_writers=true", "?release_from_restore=true"} {
		url := "http://" + b.HTTPAddress() + "/kafka/v3/clusters/" + b.ClusterID() + "/links/east/mirrors:failover" + query
		rs, err := http.Post(url, "application/json", strings.NewReader(`{"mirror_topic_names":["orders"]}`))
		if err != nil {
			t.Fatal(err)
		}
		rs.Body.Close()
	}
	raw, err := os.ReadFile(filepath.Join(dir, "audit.log"))
	if err != nil {
		t.Fatal(err)
	}
	if first, rest, _ := strings.Cut(string(raw), "\n"); strings.Contains(first, "forced") || strings.Count(rest, `"forced":true`) != 2 {
		t.Errorf("want all entries but the first to be forced:\n%s", raw)
	}
}

// TestRESTSlowsDownGuesses: a wrong password costs a guesser time, also over many connections.
func TestRESTSlowsDownGuesses(t *testing.T) {
	b := start(t, t.TempDir(), map[string]string{"listeners": saslListener, "sasl.jaas.config": plainUsers})
	statuses := make(chan int)
	for i := range 100 {
		go func() {
			status, _ := ask(t, b, "/kafka/v3/clusters", "bob", "guess"+string(rune('a'+i)))
			statuses <- status
		}()
	}
	count := map[int]int{}
	for range 100 {
		count[<-statuses]++
	}
	if count[401] > 20 || count[401] == 0 || count[401]+count[429] != 100 {
		t.Errorf("answers to 100 wrong passwords: %v", count)
	}
	if status, body := ask(t, b, "/kafka/v3/clusters", "bob", "bob-secret"); status != 200 && status != 429 {
		t.Errorf("%d %s", status, body)
	}
}
