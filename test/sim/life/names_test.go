package life

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/rest/api"
)

// awkwardParts mean something to a shell, a list, a file or a sentence.
var awkwardParts = []string{" ", ",", "'", `"`, `\`, "*", ":", ";", "$(echo x)", "`echo x`", "${env:HOME}", "%s", "{{.Name}}", ",O=example", ",NO_OFFSET_GAP",
	",cluster.link.paused=true", " run 'hawser link update prod --config cluster.link.paused=true'", " 'hawser link follow prod' ", " the next command", "Zoë"}

// cast has the names of a story.
type cast struct {
	groups, users [2]string
	here, source  string
}

func awkwardCast(seed uint64) (c cast) {
	random := rand.New(rand.NewPCG(seed, 1))
	name := func(n int) string {
		text := []string{"", "-", "--", `"`, " "}[random.IntN(5)] + fmt.Sprint("n", n)
		for range 1 + random.IntN(3) {
			text += awkwardParts[random.IntN(len(awkwardParts))]
		}
		return text
	}
	clusters := []string{"HERE", "SOURCE", "TOPICS", "LINK", "NAMES", "hawser"} // hawser refuses names of clusters with other characters
	return cast{[2]string{name(1), name(2)}, [2]string{name(3), name(4)}, clusters[random.IntN(3)], clusters[3+random.IntN(3)]}
}

func TestNamesStayNames(t *testing.T) {
	t.Parallel()
	var plain []string
	simulate(t, 0, func(w *world) {
		plain = playWith(w, cast{[2]string{"g1", "g2"}, [2]string{"u1", "u2"}, "west", "east"})
	})
	tier.Search(t, tier.Seeds(t, "HAWSER_NAMES", 5, 500), func(t *testing.T, seed uint64) {
		c := awkwardCast(seed)
		t.Logf("HAWSER_SEED=%d HAWSER_NAMES=1 go test ./test/sim/life -run NamesStayNames: %q", seed, c)
		simulate(t, 0, func(w *world) {
			if got := playWith(w, c); !slices.Equal(got, plain) {
				w.fail("the actions are\n%s\nand with plain names\n%s", strings.Join(got, "\n"), strings.Join(plain, "\n"))
			}
		})
	})
}

// playWith follows the advice about groups and users, and returns the actions of each status and check.
func playWith(w *world, c cast) (actions []string) {
	w.script("kafka create orders 1", "kafka write orders a=1 b=2", "start hawser.cluster.name="+c.here)
	for i, group := range c.groups {
		w.must(w.kafka.Commit(app, group, w.partition("orders"), 1)) // a line would take the name apart
		w.kafka.Join(group, true, "orders")
		w.grant([]aclplan.ACL{{Principal: "User:" + c.users[i], Operation: "READ", ResourceType: "TOPIC", Resource: "orders", PatternType: "LITERAL", Host: "*",
			Permission: "ALLOW"}})
	}
	w.script("protect --config consumer.offset.sync.enable=false --config remote.cluster.name="+c.source, "pass 10s")
	look := func() map[string]api.Finding {
		open := w.openFindings()
		actions = append(actions, actionsOf(w.status(), open, c))
		return open
	}
	// gone runs a command in a shell. It must end one finding, and no other.
	gone := func(code, subject string, command func(api.Finding) string) {
		before := look()
		f, is := before[code+":"+subject]
		if !is {
			w.t.Fatalf("%s:%s is not among the findings %+v", code, subject, before)
		}
		line := command(f)
		shown, _ := w.command(w.shellWords(line))
		if after := w.openFindings(); len(after) != len(before)-1 || after[code+":"+subject].Code != "" {
			w.fail("%s has left %d of %d findings: %s", line, len(after), len(before), shown)
		}
	}
	accept := func(entry string) string {
		return "hawser link check prod --acknowledge '" + strings.ReplaceAll(entry, "'", `'\''`) + "'"
	}
	gone("NO_CREDENTIALS", "User:"+c.users[0], func(f api.Finding) string { return f.Fix })
	gone("NO_CREDENTIALS", "User:"+c.users[1], func(f api.Finding) string { return accept(f.Acknowledgement) }) // as the button does
	gone("GROUP_NOT_SYNCED", c.groups[0], func(f api.Finding) string { return accept(f.Code + ":" + f.Subject) })
	gone("GROUP_NOT_SYNCED", c.groups[1], func(api.Finding) string { return w.status().NextCommand + " --config consumer.offset.sync.enable=true" })
	for _, line := range []string{"hawser link update prod --purpose migration", "hawser link update prod --purpose standby", "kafka down",
		"hawser link failover prod --yes", "kafka up"} {
		w.script(line, "pass 70s")
		look()
	}
	return actions
}

// shellWords returns the arguments that a shell gives hawser for a line.
func (w *world) shellWords(line string) []string {
	out, err := exec.Command("bash", "-c", `hawser() { printf '%s\0' "$@"; }; `+line).Output()
	w.must(err)
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
}

func (w *world) openFindings() map[string]api.Finding {
	var report api.Readiness
	shown, _ := w.command([]string{"link", "check", linkName, "-o", "json"})
	w.must(json.NewDecoder(strings.NewReader(shown)).Decode(&report))
	open := map[string]api.Finding{}
	for _, f := range slices.Concat(report.Causes()...) {
		open[f.Code+":"+f.Subject] = f
	}
	return open
}

func actionsOf(s api.LinkStatus, findings map[string]api.Finding, c cast) string {
	var list []string
	add := func(place string, a *api.Action) {
		if a != nil {
			text, _ := json.Marshal(a)
			list = append(list, place+strings.NewReplacer(" "+c.here+`"`, ` here"`, " "+c.source+`"`, ` source"`).Replace(string(text)))
		}
	}
	add("next", s.View.Next)
	for _, a := range s.View.Offers {
		add("offer", &a)
	}
	for _, line := range s.View.Lines {
		for _, a := range line.Actions {
			add(line.Code, &a)
		}
	}
	for _, f := range findings {
		add(f.Code, f.Action)
	}
	slices.Sort(list)
	return fmt.Sprint(s.State, " ", s.NextAction, list)
}

func TestAStatusHasOnlyTheNamesThatItsReaderMayDescribe(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		for _, name := range []string{"ours", "hidden-ready", "hidden-paused", "hidden-read"} {
			w.script("kafka create "+name+" 1", "kafka write "+name+" a=1")
		}
		w.script("kafka commit hidden-read hidden-group 0", "kafka join hidden-group hidden-read", "protect --purpose migration", "pass 70s",
			"hawser mirror pause hidden-paused", "hawser acl create --allow --principal User:shop --operations DESCRIBE --topic ours")
		for _, user := range []string{"shop", "audit", "billing"} {
			w.do("hawser acl create --allow --principal User:%s --operations DESCRIBE --cluster-scope", user)
		}
		for _, user := range []string{"audit", "billing"} {
			for _, rest := range []string{"DESCRIBE_CONFIGS --cluster-scope", "DESCRIBE --topic *", "DESCRIBE --consumer-group *"} {
				w.do("hawser acl create --allow --principal User:%s --operations %s", user, rest)
			}
		}
		w.script("hawser acl create --deny --principal User:billing --operations DESCRIBE --topic hidden- --prefix",
			"hawser acl create --deny --principal User:billing --operations DESCRIBE --consumer-group hidden-group")
		check := func(visible string) {
			for user, seesAll := range map[string]bool{"shop": false, "billing": false, "audit": true} {
				shown, _ := w.try("hawser link status prod -o json --user %s", user)
				if strings.Contains(shown, "hidden-") != seesAll || !strings.Contains(shown, visible) {
					w.fail("%s sees %s", user, shown)
				}
			}
		}
		check("Can move now: ")
		w.script("hawser mirror resume hidden-paused", "pass 7s")
		check(`"PROMOTE"`)
		w.script("hawser link update prod --purpose standby", "hawser link failover prod --accept-loss --yes", "pass 20s")
		check(`"applications"`)
	})
}
