package links

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// terminal runs the lines of a scenario. The commands for a whole link are those of the real command line.
type terminal struct {
	*world
	t   *testing.T
	url string
	// unseen is a line that runs after the next dry run, while the operator reads the plan.
	unseen string
}

func newTerminal(t *testing.T) *terminal {
	term := &terminal{t: t}
	server := httptest.NewServer(term)
	t.Cleanup(server.Close)
	term.url = server.URL
	return term
}

func (term *terminal) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	cmd := protect.Command{ValidateOnly: r.URL.Query().Get("validate_only") == "true"}
	var admin []api.ConfigData
	switch path.Base(r.URL.Path) {
	case "clusters":
		json.NewEncoder(w).Encode(api.List[api.Cluster]{Data: []api.Cluster{{ClusterID: "hawser"}}})
		return
	case "status":
		json.NewEncoder(w).Encode(term.status())
		return
	case "switchover:failover":
		json.NewDecoder(r.Body).Decode(&cmd.Failover)
		admin = cmd.Failover.AdminConfigs
	case "switchover:failback":
		json.NewDecoder(r.Body).Decode(&cmd.Failback)
		admin = cmd.Failback.AdminConfigs
	case "switchover:cancel":
		cmd.Cancel = true
	default:
		http.NotFound(w, r)
		return
	}
	if len(admin) > 0 {
		cmd.Admin = map[string]string{admin[0].Name: *admin[0].Value}
	}
	p, err := term.leader.Command(r.Context(), cmd)
	if term.unseen != "" {
		term.run(term.unseen)
		term.unseen = ""
	}
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		json.NewEncoder(w).Encode(map[string]any{"error_code": 400, "message": err.Error()})
		return
	}
	json.NewEncoder(w).Encode(p)
}

// run carries out one line, and returns what the operator sees.
func (term *terminal) run(line string) string {
	words := strings.Fields(strings.ReplaceAll(line, "'", ""))
	switch words[0] {
	case "topics":
		term.world = newWorld(words[1:]...)
	case "link":
		term.set(term.is, linkConditions, words[1:])
	case "topic":
		term.set(term.topic(words[1]).is, topicConditions, words[2:])
	case "unseen":
		term.unseen = strings.Join(words[1:], " ")
	case "level-3": // the record as that feature level has stored it
		rec := *term.img.Switchovers[linkID]
		rec.Terms = nil
		rec.Step = words[1]
		term.put(meta.PutSwitchover(rec))
		term.leader = term.start()
	case "pass":
		d, err := time.ParseDuration(words[1])
		if err != nil {
			term.t.Fatal(err)
		}
		term.pass(d)
	case "show":
		var out strings.Builder
		for _, t := range term.linked() {
			fmt.Fprintf(&out, "%s: %v, fenced %v, gap %d, unmirrored %d\n", t.name, term.state(t), t.fenced, term.img.Mirrors[t.id].Gap, t.end-t.mirrored)
		}
		return out.String()
	case "hawser":
		return term.command(words[1:])
	default:
		term.t.Fatalf("unknown line %q", line)
	}
	if term.failure != "" {
		term.t.Fatal(term.failure)
	}
	return ""
}

// set turns conditions on, or off with a minus.
func (term *terminal) set(c conditions, known, words []string) {
	for _, word := range words {
		name, off := strings.CutPrefix(word, "-")
		if !slices.Contains(known, name) {
			term.t.Fatalf("%q is none of %v", name, known)
		}
		c[name] = !off
	}
}

func (term *terminal) command(args []string) string {
	if args[0] == "link" && slices.Contains([]string{"status", "failover", "failback"}, args[1]) {
		if slices.Contains(args, "--yes") {
			args = append(args, "--no-wait")
		}
		var out strings.Builder
		cli.Main(term.t.Context(), append(args, "--url", term.url), &out, &out, cli.Hooks{})
		return out.String()
	}
	term.parse(args)
	term.imitate(args)
	return ""
}

// parse fails unless the real command line accepts a command.
func (term *terminal) parse(args []string) {
	cmd, rest, err := cli.Command().Find(args)
	if err == nil {
		err = cmd.ParseFlags(rest)
	}
	if err == nil {
		err = cmd.ValidateArgs(cmd.Flags().Args())
	}
	if err != nil || cmd.HasSubCommands() {
		term.t.Fatalf("hawser has no command %q: %v", args, err)
	}
}

// imitate gives other commands their effect.
func (term *terminal) imitate(args []string) {
	switch args[len(args)-1] {
	case "cluster.link.paused=false":
		term.is["paused"] = false
	case "schema.sync.enable=false":
		term.is["registry-down"] = false
	case "--protect":
		term.is["unprotected"] = false
		term.addMirror(term.addTopic("orders"), mirror.Active)
	}
	for _, t := range term.linked() {
		if args[0] == "mirror" && !slices.Contains(args, t.name) && !slices.Contains(args, "--pattern") {
			continue
		}
		switch args[1] {
		case "follow":
			t.is["emptied"] = false
			t.is["shortened"] = false
		case "fence":
			term.setFence(t, plan.FencePending)
		case "unfence":
			term.setFence(t, plan.FenceLifting)
		case "pause":
			term.move(t, mirror.PauseAsked, 0)
		case "resume":
			term.move(t, mirror.ResumeAsked, 0)
		case "failover":
			term.failOver(t, gap)
		case "failback":
			term.beginFailback(t, nil)
		}
	}
}
