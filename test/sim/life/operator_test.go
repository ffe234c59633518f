package life

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/cli/release"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/stubtest"
)

// errExit is the exit code of a command that has shown its error.
var errExit = errors.New("exit code 1")

const (
	// commandMax ends a command that waits.
	commandMax = 5 * time.Minute
	// obeyMax is how long the operator tries to get the link protected.
	obeyMax = 8 * time.Minute
)

var nextLine = regexp.MustCompile(`(?m)^Next: (hawser .*)$`)

// offeredLine also matches the options that a person must choose.
var offeredLine = regexp.MustCompile(`(?m)^(?:Next|If you choose that, run): (hawser .*)$`)

// toolsWork matches a choice that only a person can make: a lock is gone, but nobody has released Kafka.
var toolsWork = regexp.MustCompile(`Otherwise, \w+ '(hawser [^']*)'`)

var (
	hanging  = regexp.MustCompile(`kafka-transactions.sh abort --topic (\S+) --partition (\d+) --start-offset (\d+)`)
	recreate = regexp.MustCompile(`add (--recreate=(\w+)(?:,\w+)*)`)
)

func operatorVerbs(w *world) {
	w.verbs["hawser"] = w.command
	w.verbs["first-advice"] = func([]string) (string, error) { // of an operator who watches the status
		for range 60 {
			if next := w.status().NextCommand; next != "" {
				return next, nil
			}
			w.do("pass 1s")
		}
		return "", errors.New("the status advises nothing")
	}
	w.act("protect", func(args []string) {
		w.do("hawser link create prod --source-bootstrap-server KAFKA --config-file testdata/link.properties --protect "+
			"--admin-config testdata/admin.properties %s", strings.Join(args, " "))
		w.do("pass 2s")
	})
	w.act("mirror", func(args []string) {
		w.do("hawser link create prod --source-bootstrap-server KAFKA --config-file testdata/admin.properties --sync-groups * --sync-acls "+
			"--auto-mirror * --config consumer.offset.sync.ms=1000 %s", strings.Join(args, " "))
		w.do("pass 3s")
	})
	w.act("target", func(args []string) {
		w.do("start allow.everyone.if.no.acl.found=true")
		w.do("hawser link create prod --target-bootstrap-server KAFKA --config-file testdata/admin.properties --sync-groups *")
		w.do("hawser topic create %s --partitions %s", args[0], strings.Join(args[1:], " --config "))
		w.topic(args[0]).configs = pairs(args[2:])
	})
	w.act("outage", func(args []string) {
		w.beforeOutage(args)
		w.do("mirror")
		w.do("hawser mirror failover --pattern .* --link prod --offset-gap 20 --wait")
	})
	w.act("link outage", func(args []string) {
		w.beforeOutage(args)
		w.do("protect --config failover.offset.gap=20")
		w.do("hawser link failover prod --accept-loss --no-fence --yes")
	})
	w.act("unseen", func(args []string) { w.unseen = strings.Join(args, " ") })
	w.verbs["in"] = func(args []string) (string, error) {
		if slices.Contains(states(w.image()), args[0]) {
			w.try("%s", strings.Join(args[1:], " "))
		}
		return "", nil
	}
	w.verbs["obey"] = func([]string) (string, error) { return "", w.obey() }
	w.verbs["try"] = func(args []string) (string, error) {
		shown, _ := w.try("%s", strings.Join(args, " "))
		return shown, nil
	}
	w.act("judge", func([]string) {
		for _, judge := range w.judges {
			judge()
		}
	})
}

// beforeOutage gives Kafka the topic t with records and configs, whose names have a dot. The group g has read one record.
func (w *world) beforeOutage(args []string) {
	words := map[bool]string{}
	for _, arg := range args {
		words[strings.Contains(arg, ".")] += " " + arg
	}
	w.do("kafka create t 1%s", words[true])
	w.do("kafka write t%s", words[false])
	w.do("kafka consume t g 1")
}

// command runs the shipped command line. KAFKA stands for the addresses of Kafka, and TARGET for those of the second one.
func (w *world) command(args []string) (string, error) {
	args = slices.Clone(args)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "KAFKA", strings.Join(w.kafka.Bootstrap(), ","))
		if k := w.target.Load(); k != nil && args[i] == "TARGET" {
			args[i] = strings.Join(k.Bootstrap(), ",")
		}
		if topic, is := strings.CutPrefix(args[i], "ASIDE:"); is {
			list := stored.SetAside(w.image(), w.image().LinkIDs[linkName])
			args[i] = list[slices.IndexFunc(list, func(a stored.Aside) bool { return a.Name == topic })].Topic.Name
		}
	}
	if !w.folds && len(args) > 1 && args[0] == "link" && (strings.HasPrefix(args[1], "fail") || slices.Contains(args, "--target-bootstrap-server")) {
		args = append(args, "--steps")
	}
	hooks := cli.Hooks{In: strings.NewReader(password + "\n"), HTTP: &http.Transport{DialContext: w.network.Dial}, Release: release.Hook(w.network.Dial),
		Pages: os.DirFS("../../../docs")}
	if p := w.hawser.process; p != nil {
		hooks.HTTP = p
		login := []string{"--url", "http://" + p.broker.HTTPAddress(), "--password", password}
		if !slices.Contains(args, "--user") {
			login = append(login, "--user", stubtest.Admin)
		}
		end := slices.Index(append(args, "--"), "--") // only names follow that
		args = slices.Insert(args, end, login...)
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), commandMax)
	defer cancel()
	go func() {
		for backoff.Sleep(ctx, maintainEvery*time.Second) {
			w.maintain()
		}
	}()
	w.watch(func() {
		w.unlocked = w.unlocked || slices.Contains(args, "--no-lock") || slices.Contains(args, "release")
	})
	var out strings.Builder
	w.plan = api.SwitchPlan{}
	code := cli.Main(ctx, args, &out, &out, hooks)
	w.typed(args, out.String(), code == 0)
	if code != 0 {
		return out.String(), errExit
	}
	return out.String(), nil
}

// RoundTrip gets no response from a process that has crashed.
func (p *process) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := p.http.RoundTrip(r)
	if err == nil && p.dead() {
		resp.Body.Close()
		return nil, errCrashed
	}
	if w := p.m.w; err == nil && w.openAPI != nil {
		if err := w.openAPI.CheckResponse(resp); err != nil {
			w.fail("%v", err)
		}
	}
	if err == nil && strings.HasSuffix(r.URL.Path, "/switchover:failover") {
		body, _ := io.ReadAll(resp.Body) // the command notices a short one
		resp.Body.Close()
		resp.Body = io.NopCloser(bytes.NewReader(body))
		p.m.w.plan = api.SwitchPlan{}
		json.Unmarshal(body, &p.m.w.plan)
		p.m.w.plans += strings.Join(p.m.w.plan.Warnings, "\n") + "\n"
	}
	if w := p.m.w; w.unseen != "" && r.URL.Query().Get("validate_only") == "true" {
		lines := strings.Split(w.unseen, "; ")
		w.unseen = ""
		w.script(lines...)
	}
	return resp, err
}

// status returns the zero value if hawser crashes meanwhile.
func (w *world) status() (status api.LinkStatus) {
	if shown, err := w.command([]string{"link", "status", linkName, "-o", "json"}); err == nil || strings.HasPrefix(shown, "{") {
		w.must(json.NewDecoder(strings.NewReader(shown)).Decode(&status))
	}
	return status
}

// obey types the Next: lines until the link is protected.
func (w *world) obey() error {
	rest := 2 * time.Second
	for end := time.Now().Add(obeyMax); time.Now().Before(end); rest += time.Second {
		status := w.status()
		if status.State == api.Protected && !status.Switching {
			return nil
		}
		w.note("the status is %s %v", status.State, status.Causes)
		if choice := toolsWork.FindStringSubmatch(fmt.Sprint(status.Causes)); choice != nil && w.resetACLs {
			w.follow(choice[1])
		}
		w.abortHanging(fmt.Sprint(status.Causes))
		w.follow(status.NextCommand)
		w.do("pass %v", rest)
	}
	shown, _ := w.command([]string{"link", "status", linkName})
	return fmt.Errorf("the link is not protected after %v:\n%s", obeyMax, shown)
}

// follow types a command, and those that its refusals offer.
func (w *world) follow(command string) {
	for tries := 0; command != "" && tries < 3; tries++ {
		shown, ok := w.try("%s", confirmed(command))
		if ok {
			return
		}
		if next := offeredLine.FindStringSubmatch(shown); next != nil {
			command = next[1]
		} else {
			command = w.choose(command, shown)
		}
	}
}

// choose makes a choice that a refusal leaves to a person, and returns the command to type. Only damage of Kafka may need one.
func (w *world) choose(command, shown string) string {
	if w.abortHanging(shown) {
		return command
	}
	if found := recreate.FindStringSubmatch(shown); found != nil && w.topic(found[2]).damaged {
		return command + " " + found[1]
	}
	return ""
}

func (w *world) abortHanging(shown string) bool {
	found := hanging.FindStringSubmatch(shown)
	if found == nil || !w.topic(found[1]).damaged {
		return false
	}
	w.do("kafka abort %s/%s %s", found[1], found[2], found[3])
	w.topic(found[1]).abortedByHand = true
	return true
}

// confirmed adds the flags with which a command neither asks nor waits.
func confirmed(command string) string {
	command = strings.ReplaceAll(command, " --wait", "")
	cmd, _, _ := cli.Command().Find(strings.Fields(command)[1:])
	for _, flag := range []string{"yes", "no-wait"} {
		if cmd.Flags().Lookup(flag) != nil && !strings.Contains(command, "--"+flag) && !strings.Contains(command, "--dry-run") {
			command += " --" + flag
		}
	}
	return command
}
