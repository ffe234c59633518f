package standby

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
)

// hawser is the standby.
type hawser struct {
	cluster
	binary, http string
}

func (l *Lab) newHawser(t *testing.T, owner user) *hawser {
	return &hawser{cluster: cluster{t: t, name: "hawser", owner: owner, dir: t.TempDir(), logins: ports.Address(t)}, binary: l.binary, http: ports.Address(t)}
}

// env gives the broker and its commands a home of their own, in which the commands find the broker's key.
func (h *hawser) env() []string { return append(os.Environ(), "XDG_STATE_HOME="+h.dir) }

// serve starts the broker, or starts it again.
func (h *hawser) serve(flags ...string) {
	if h.process != nil {
		h.process.Kill()
	}
	cmd := exec.Command(h.binary, append([]string{"serve", "--data", h.dir, "--http", h.http}, flags...)...)
	cmd.Env = h.env()
	h.process = start(h.t, cmd)
	h.awaitLogin(h.owner)
	h.await("topic", "list")
}

// serveSecured adds a setup to the config of docs/security.md.
func (h *hawser) serveSecured(s setup) {
	set := map[string]string{"listeners": h.listeners(s.open), "super.users": "User:" + admin.name, "offsets.topic.num.partitions": "1",
		"transaction.state.log.num.partitions": "1", "listener.name.sasl_plaintext.plain.sasl.jaas.config": jaas(admin)}
	if s.authorizer {
		set["authorizer.class.name"] = authorizer
	}
	maps.Copy(set, s.configs)
	h.serve("--config", properties(h.t, set))
}

func (h *hawser) try(args ...string) (string, error) {
	cmd := exec.CommandContext(h.t.Context(), h.binary, args...)
	cmd.Env = append(h.env(), "HAWSER_REST_URL=http://"+h.http)
	if h.owner != anonymous {
		cmd.Env = append(cmd.Env, "HAWSER_REST_USER="+h.owner.name, "HAWSER_REST_PASSWORD="+h.owner.password())
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (h *hawser) run(args ...string) {
	out, err := h.try(args...)
	h.t.Logf("$ hawser %s\n%s", strings.Join(args, " "), out)
	must(h.t, err)
}

// await repeats a command until it succeeds.
func (h *hawser) await(args ...string) (out string) {
	eventually.Within(h.t, patience, "hawser "+strings.Join(args, " "), func() (bool, string) {
		var err error
		out, err = h.try(args...)
		return err == nil, out
	})
	return out
}

// overHTTP reports for some operations of operate whether the REST API allows them.
func (h *hawser) overHTTP(u user) map[string]bool {
	id := ask[*kmsg.MetadataResponse](h.as(h.owner), &kmsg.MetadataRequest{}).ClusterID
	allows := func(method, path, body string) bool {
		rq, err := http.NewRequestWithContext(h.t.Context(), method, "http://"+h.http+"/kafka/v3/clusters/"+*id+path, strings.NewReader(body))
		must(h.t, err)
		rq.Header.Set("Content-Type", "application/json")
		if u != anonymous {
			rq.SetBasicAuth(u.name, u.password())
		}
		resp, err := http.DefaultClient.Do(rq)
		must(h.t, err)
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		must(h.t, err)
		var written struct { // a stream of records has the status 200, and a code for each
			Code int `json:"error_code"`
		}
		_ = json.Unmarshal(text, &written) // the status decides then
		return max(resp.StatusCode, written.Code) < http.StatusMultipleChoices
	}
	got := map[string]bool{"create a topic": allows("POST", "/topics", `{"topic_name":"`+scratch("http", u, h.owner, h.name)+`"}`)}
	for name, value := range disputedConfigs {
		got["create a topic with "+name] = allows("POST", "/topics",
			fmt.Sprintf(`{"topic_name":%q,"validate_only":true,"configs":[{"name":%q,"value":%q}]}`, scratch("older", u, h.owner, h.name), name, value))
	}
	for _, topic := range topicNames {
		got["read "+topic] = allows("GET", "/topics/"+topic+"/partitions/0/records", "")
		got["describe "+topic] = allows("GET", "/topics/"+topic+"/configs", "")
		got["write "+topic] = allows("POST", "/topics/"+topic+"/records", `{"key":{"type":"STRING","data":"k"},"value":{"type":"STRING","data":"v"}}`)
	}
	return got
}
