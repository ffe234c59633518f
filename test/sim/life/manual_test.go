package life

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/test/stubtest"
)

const root = "../../../"

// followedPages are the README, the guides and the pages for an outage.
var followedPages = []string{"README", "move", "move-problems", "move-back", "migrate", "sharing", "protect", "standby", "confluent", "failover", "failback", "damage", "repair",
	"recovery", "release", "two-clusters", "troubleshooting", "mirrormaker"}

// TestManual follows each page with its script in testdata/manual. It fails if the script leaves out a command of the page.
func TestManual(t *testing.T) {
	t.Parallel()
	for _, name := range followedPages {
		file := "testdata/manual/" + name + ".txt"
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := root + "docs/" + name + ".md"
			if name == "README" {
				path = root + "README.md"
			}
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			p := readPage(path, string(text))
			for _, name := range unknownFlags(string(text)) {
				t.Errorf("%s: no command has the flag --%s", path, name)
			}
			_, list := readScenarios(t, file)
			for _, s := range list {
				t.Run(s.name, func(t *testing.T) { simulate(t, 0, func(w *world) { followPage(w, p, s.steps) }) })
			}
			if *rewrite {
				if err := p.write(); err != nil {
					t.Fatal(err)
				}
			}
			if !t.Failed() && strings.Count(flag.Lookup("test.run").Value.String(), "/") < 2 { // otherwise, some scenarios have not run
				checkAllRan(t, p, file)
			}
		})
	}
}

func checkAllRan(t *testing.T, p *page, script string) {
	for _, c := range p.commands {
		switch {
		case c.done:
		case c.section == "":
			t.Errorf("%s:%d: add this command to %s: %s", p.path, c.line, script, c.text)
		case !inEndToEndTests(t, fmt.Sprintf("(t, %q, %q", filepath.Base(p.path), c.section)):
			t.Errorf("%s:%d: no test of test/e2e walks the section %q", p.path, c.line, c.section)
		}
	}
}

func inEndToEndTests(t *testing.T, part string) bool {
	files, _ := filepath.Glob(root + "test/e2e/*_test.go")
	return slices.ContainsFunc(files, func(file string) bool {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(string(text), part)
	})
}

// follower types the commands of a page. Only addresses and files are replaced, and --yes stands for the answer to a question.
type follower struct {
	*world
	page   *page
	sites  map[string]*site             // hawser clusters without logins, by their host name
	kafkas map[string]*stubtest.Cluster // by the host name of their first broker
}

// ownHost is the hawser of the pages. Unless a site has this name, it is the world's, with logins and ACLs.
const ownHost = "hawser-1"

var pageFiles = strings.NewReplacer("reader.properties", "testdata/link.properties", "admin.properties", "testdata/admin.properties",
	"target.properties", "testdata/target.properties", "users.csv", "testdata/manual/users.csv")

func followPage(w *world, p *page, steps []*step) {
	f := &follower{world: w, page: p, sites: map[string]*site{}, kafkas: map[string]*stubtest.Cluster{"broker-1": w.kafka}}
	w.folds = true
	w.act("site", f.startSite)
	w.act("another-kafka", f.startKafka)
	w.act("replacement-kafka", f.startReplacement)
	w.verbs["at"] = func(args []string) (string, error) { return f.run(args[0], f.real(args[1:])) }
	w.verbs["put"] = func(args []string) (string, error) { return "", f.sites[args[0]].put(args[1]) }
	w.verbs["bounds"] = func(args []string) (string, error) {
		s := f.sites[args[0]]
		return fmt.Sprintf("from %d to %d", s.offset(args[1], -2), s.end(args[1])), nil
	}
	defer func() {
		for _, s := range f.sites {
			s.stop()
		}
	}()
	for _, s := range steps {
		verb, text, _ := strings.Cut(s.line, " ")
		if verb != "type" && verb != "show" {
			w.play([]*step{s})
			continue
		}
		w.record(s.line) // not a verb, because those lose their quotes
		if !p.mark(text) {
			w.t.Fatalf("%s: %s does not have this command", s.place, p.path)
		}
		shown, err := f.enter(text)
		w.look()
		if wrong := s.compare(shown, err == nil); wrong != "" {
			w.t.Fatalf("%s: %s %s: %v\n%s", s.place, s.line, wrong, err, shown)
		}
		if verb == "show" {
			f.compareScreen(s, text, shown)
		}
	}
}

func (f *follower) startSite(args []string) {
	s := f.sites[args[0]]
	if s == nil {
		s = &site{machine: newMachine(f.world), name: args[0]}
		s.settings = map[string]string{"listeners": "PLAINTEXT://127.0.0.1:0", "offsets.topic.num.partitions": "1", "hawser.sync.delay.ms": "0"}
		f.sites[s.name] = s
	}
	s.stop()
	maps.Copy(s.settings, pairs(args[1:]))
	s.start()
	s.address = s.broker.KafkaAddress()
	s.settings["listeners"] = "PLAINTEXT://" + s.address
}

// startKafka reads HOST TOPIC…, and gives each topic a record.
func (f *follower) startKafka(args []string) {
	k := stubtest.NewKafka(f.t, f.network.Listen, 1)
	f.kafkas[args[0]] = k
	for _, topic := range args[1:] {
		f.must(k.CreateTopic(topic, 1, nil))
		_, err := k.Write(app, f.partition(topic), batch.Record{Value: []byte(args[0])})
		f.must(err)
	}
}

// startReplacement starts an empty Kafka at rebuilt-1, with the given cluster ID, and with the users and ACLs of the first Kafka.
func (f *follower) startReplacement(args []string) {
	k := f.startTarget()
	k.Rebuild(args[0])
	f.kafkas["rebuilt-1"] = k.Cluster
	k.grant(f.acls)
}

// addresses has the real address for each one of the pages.
func (f *follower) addresses() map[string]string {
	all := map[string]string{"broker-2:9092": f.kafka.Bootstrap()[1]}
	if f.hawser.process != nil {
		all[ownHost+":9092"] = f.hawser.broker.KafkaAddress()
	}
	if k := f.target.Load(); k != nil {
		all["new-1:9092"], all["new-2:9092"] = k.Bootstrap()[0], k.Bootstrap()[1]
	}
	for host, k := range f.kafkas {
		all[host+":9092"] = k.Bootstrap()[0]
	}
	for host, s := range f.sites {
		all[host+":9092"] = s.address
		all[host+":8090"] = s.broker.HTTPAddress()
	}
	return all
}

func (f *follower) real(words []string) []string {
	words = slices.Clone(words)
	for i := range words {
		words[i] = pageFiles.Replace(words[i])
		for shown, is := range f.addresses() {
			words[i] = strings.ReplaceAll(words[i], shown, is)
		}
		if strings.HasPrefix(words[i], "outage.") {
			words[i] = filepath.Join(f.hawser.dir, words[i])
		}
		if words[i] == "mm2.properties" {
			words[i] = f.writeMirrorMakerFile()
		}
	}
	return words
}

// writeMirrorMakerFile returns the path of a file with a flow from the simulated Kafka, whose address is known only while the test runs.
func (f *follower) writeMirrorMakerFile() string {
	const flow = "clusters=old,new\nold.bootstrap.servers=%s\nnew.bootstrap.servers=new-1:9092\nold->new.enabled=true\n"
	path := filepath.Join(f.t.TempDir(), "mm2.properties")
	f.must(os.WriteFile(path, fmt.Appendf(nil, flow, f.kafka.Bootstrap()[0]), 0o600))
	return path
}

var loopback = regexp.MustCompile(`127\.0\.0\.1:\d+`)

func (f *follower) enter(command string) (string, error) {
	words := f.real(wordsOf(command))
	switch {
	case words[0] == "make": // this test is a part of make test
		text, err := os.ReadFile(root + "Makefile")
		if err == nil && !strings.Contains(string(text), "\n"+words[1]+":") {
			err = errors.New("the Makefile has no such target")
		}
		return "", err
	case words[0] == "hawser" && words[1] == "serve":
		if !inEndToEndTests(f.t, `readmeCommand(t, "serve")`) {
			return "", errors.New("no test of test/e2e starts this broker")
		}
		return "", nil
	case words[0] == "export": // the walks of test/e2e set these variables
		for name := range pairs(words[1:]) {
			if !inEndToEndTests(f.t, `"`+name+`=" + `) {
				return "", fmt.Errorf("no test of test/e2e sets %s", name)
			}
		}
		return "", nil
	case strings.HasPrefix(words[0], "kafka-"):
		words = append([]string{"hawser"}, words...) // as a symbolic link does
	case words[0] != "hawser" && words[0] != "confluent":
		return "", errors.New("the simulator has no such program. Put the command into an sh block, and walk it in test/e2e")
	}
	if cmd, _, _ := cli.Command().Find(words[1:]); cmd.Flags().Lookup("yes") != nil && !slices.Contains(words, "--dry-run") {
		words = append(words, "--yes")
	}
	shown, err := f.run(ownHost, words[1:])
	names := map[string]string{}
	for name, address := range f.addresses() {
		names[address] = name
	}
	shown = loopback.ReplaceAllStringFunc(shown, func(address string) string { return names[address] })
	return strings.NewReplacer(f.hawser.dir+"/", "", "testdata/", "").Replace(shown), err
}

// run gives a command to a hawser, unless --url names another one.
func (f *follower) run(host string, args []string) (string, error) {
	s := f.sites[host]
	if s == nil {
		return f.command(args)
	}
	if !slices.Contains(args, "--url") {
		args = append(args, "--url", "http://"+s.broker.HTTPAddress())
	}
	ctx, cancel := context.WithTimeout(f.t.Context(), commandMax)
	defer cancel()
	var out strings.Builder
	if cli.Main(ctx, args, &out, &out, cli.Hooks{In: strings.NewReader(""), HTTP: s.http, Pages: os.DirFS("../../../docs")}) != 0 {
		return out.String(), errExit
	}
	return out.String(), nil
}

var (
	// unsteady matches what varying leaves: times in ms, random IDs, checksums, and the lines of tables, whose width depends on them.
	unsteady = regexp.MustCompile(`\b\d{13}\b|\b[0-9a-f]{16,}\b|-{3,}|\.\d{3}Z`)
	// progress is a line that a waiting command prints if it happens to see that state.
	progress = regexp.MustCompile(`^(\w+: (ACTIVE|PENDING_STOPPED|STOPPED)\b|  (Waiting|Copying): )`)
)

func (f *follower) compareScreen(s *step, command, shown string) {
	c := f.page.nextScreen(command)
	if c == nil {
		f.t.Fatalf("%s: %s has no further screen of this command", s.place, f.page.path)
	}
	c.done = true
	screen := strings.Split(strings.TrimRight(shown, "\n"), "\n")
	steady := func(lines []string) (text string) {
		for _, line := range slices.DeleteFunc(slices.Clone(lines), progress.MatchString) {
			text += strings.Join(strings.Fields(unsteady.ReplaceAllString(varying.ReplaceAllString(line, "${1}…"), " ")), " ") + "\n"
		}
		return text
	}
	switch {
	case steady(screen) == steady(c.screen):
	case *rewrite:
		c.written = screen
	default:
		f.t.Errorf("%s:%d has another screen. Run go test ./test/sim/life -run Manual -rewrite, and read the page again:\n%s", f.page.path, c.line, shown)
	}
}
