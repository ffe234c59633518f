//go:build e2e

package e2e

import (
	"bufio"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
)

const (
	tripsBegin = "<!-- made by TestClients_TwoDisasters -->\n"
	// commitRecords is how many records the topic in gets in one commit interval of the groups.
	commitRecords = int(500 * time.Millisecond / appPause)
	// syncPatience is half of the 30 s of the periodic offset sync.
	syncPatience = 15 * time.Second
	// exactlyOnceApp repeats only what it aborts, so its counts are checked instead.
	exactlyOnceApp = "exact"
)

// trips takes the same applications through disasters and failbacks. They know only the bootstrap address.
type trips struct {
	*fleet
	k       *Kafka
	h       *Hawser
	address string
	proxies []*Proxy
	// unmirrored has the numbers that only Kafka had at a failover.
	unmirrored map[int]bool
	// repeats has the records that each application has read again, for each move.
	repeats map[string][]int
}

// travelers leaves out the transactional producers that the plan of a failback names.
func travelers(kinds []appKind) []appKind {
	for i, kind := range kinds {
		kinds[i].roles = slices.DeleteFunc(slices.Clone(kind.roles), func(role string) bool { return role == roleTransactions })
	}
	return kinds
}

func allTravelers(t *testing.T) []appKind {
	streams := "Kafka Streams " + kafkaVersion(t)
	return travelers(slices.Concat(javaApps(t)[:2], []appKind{
		javaApp("least", streams+", at least once", "HAWSER_KAFKA_LIBS", []string{roleCounts}, rebootstrapSoon, "commit.interval.ms=3000"),
		javaApp(exactlyOnceApp, streams+", exactly once", "HAWSER_KAFKA_LIBS", []string{roleCounts}, rebootstrapSoon,
			"processing.guarantee=exactly_once_v2", "commit.interval.ms=500"),
	}, quickApps(t)))
}

func newTrips(t *testing.T, h *Hawser, kinds []appKind) *trips {
	r := &trips{k: NewKafka(t, KafkaOptions{Brokers: 1}), h: h, address: ports.Address(t), unmirrored: map[int]bool{}, repeats: map[string][]int{}}
	r.fleet = newFleet(t, kinds, noColumn, r.k.Bootstrap())
	mapping, bootstrap, proxies := ProxyAll(t, r.k)
	r.proxies = proxies
	h.says(0, "link create dr --protect --source-bootstrap-server "+bootstrap+quickLink+",auto.create.mirror.topics.interval.ms=1000"+
		",client.bootstrap.listener="+r.address+" --config bootstrap.address.map="+mapping)
	h.sendsClients("dr", "SOURCE")
	r.start(r.address, r.k.Bootstrap())
	return r
}

// inOffsets has an offset for each partition of the topic in.
type inOffsets [2]int64

// commits returns the committed offsets of each application on a cluster, once none is below its floor.
func (r *trips) commits(client *kgo.Client, floors map[string]inOffsets) map[string]inOffsets {
	var names []string
	for _, a := range r.apps {
		names = append(names, a.name)
	}
	all := map[string]inOffsets{}
	eventually.Within(r.t, appPatience, fmt.Sprint("the groups have committed ", floors), func() (bool, any) {
		groups := kadm.NewClient(client).FetchManyOffsets(testContext(r.t), names...)
		reached := groups.Error() == nil
		for _, name := range names {
			in := groups[name].Fetched["in"]
			all[name] = inOffsets{in[0].At, in[1].At}
			reached = reached && len(in) == 2 && in[0].At >= floors[name][0] && in[1].At >= floors[name][1]
		}
		return reached, fmt.Sprint(all, groups.Error())
	})
	return all
}

// settle waits until hawser has commits of all groups for the records so far, and returns those commits.
func (r *trips) settle(live string) map[string]inOffsets {
	there, here := Client(r.t, live, kgo.ClientID("hawser-cli")), Client(r.t, r.h.Kafka, kgo.ClientID("hawser-cli"))
	defer there.Close()
	defer here.Close()
	var ends inOffsets
	for p := range ends {
		_, ends[p] = Ends(r.t, there, "in", int32(p))
	}
	r.feed(r.address)
	floors := map[string]inOffsets{}
	for _, a := range r.apps {
		floors[a.name] = ends
	}
	return r.commits(here, floors)
}

// uncommitted returns the numbers that a cluster has after the commit of each application.
func (r *trips) uncommitted(live string, commits map[string]inOffsets) map[string][]int {
	numbers := map[string][]int{}
	for p := range int32(2) {
		for _, record := range visible(r.t, live, "in", p) {
			n, err := strconv.Atoi(string(record.Value))
			fatal(r.t, err)
			for app, at := range commits {
				if record.Offset >= at[p] {
					numbers[app] = append(numbers[app], n)
				}
			}
		}
	}
	return numbers
}

// arrive waits until all roles work on the live cluster and have committed there.
func (r *trips) arrive(live string, moved time.Time) {
	r.await(moved, r.feed(live), appPatience)
	if len(r.stuck) > 0 {
		r.t.Fatalf("these need a restart: %v", r.stuck)
	}
	r.settle(live)
}

// countRepeats checks the records that were read again since its last call. A group may repeat each of its uncommitted records once, up to a
// total of most. A consumer without a group may repeat none.
func (r *trips) countRepeats(uncommitted map[string][]int, most int) {
	for _, a := range r.apps {
		a.mu.Lock()
		again := a.again
		a.again = map[string][]int{}
		a.mu.Unlock()
		worst := 0
		for role, numbers := range again {
			if a.name == exactlyOnceApp {
				continue
			}
			worst = max(worst, len(numbers))
			allowed := slices.DeleteFunc(slices.Clone(uncommitted[a.name]), func(n int) bool { return !slices.Contains(numbers, n) })
			if role == roleAssigned || len(numbers) > min(len(allowed), most) {
				r.t.Errorf("%s, %s: has read %v again. Of these, %v were after its commit", a.name, role, numbers, allowed)
			}
		}
		r.repeats[a.name] = append(r.repeats[a.name], worst)
	}
	r.t.Logf("read again in each move: %v", r.repeats)
}

// cutLink returns the last commit of each group on Kafka, and cuts the link as soon as hawser has those. If the feed pauses for that moment,
// the mirrored records after a commit are those of one commit interval, however long a busy machine makes it. Otherwise, they also include
// those that were written while the commit was on its way.
func (r *trips) cutLink(pause bool) map[string]inOffsets {
	there, here := Client(r.t, r.k.Bootstrap(), kgo.ClientID("hawser-cli")), Client(r.t, r.h.Kafka, kgo.ClientID("hawser-cli"))
	defer there.Close()
	defer here.Close()
	r.commits(here, r.commits(there, nil)) // so both have their connections
	if pause {
		r.stopFeed()
	}
	last := r.commits(there, nil)
	begun := time.Now()
	r.commits(here, last)
	for _, p := range r.proxies {
		p.Refuse()
	}
	took := time.Since(begun)
	r.t.Logf("the link is cut. The commits %v were synced within %v", last, took)
	if took > syncPatience {
		r.t.Error("the link does not follow the commits")
	}
	return last
}

func (r *trips) loseKafka(pause bool) {
	r.h.waitSays("link status dr", "PROTECTED. The source is live")
	settled := r.feed(r.k.Bootstrap())
	r.settle(r.k.Bootstrap())
	r.await(time.Now(), settled, appPatience) // so the slowest group has not just committed
	commits := r.cutLink(pause)
	first := r.feed(r.k.Bootstrap())
	r.await(time.Now(), first, appPatience) // so all applications get ahead of the mirror topics
	r.stopFeed()
	r.k.KillAll()
	r.h.waitSays("link status dr", "SOURCE DOWN")
	commanded := time.Now()
	r.h.says(0, "link failover dr --yes", "FAILED OVER")
	mirrored, _ := r.numbers(r.h.Kafka, "in")
	before := len(r.unmirrored)
	for n := settled; n <= r.fed; n++ {
		if !slices.Contains(mirrored[n%2], n) {
			r.unmirrored[n] = true
		}
	}
	if len(r.unmirrored) == before {
		r.t.Fatal("the link had no lag")
	}
	uncommitted := r.uncommitted(r.h.Kafka, commits)
	r.t.Logf("mirrored after the last commits: %v. The outage begins with number %d", uncommitted, r.fed+1)
	r.arrive(r.h.Kafka, commanded)
	r.countRepeats(uncommitted, math.MaxInt)
}

func (r *trips) failBack() {
	r.k.Start(r.t, 1)
	for _, p := range r.proxies {
		p.Allow()
	}
	commits := r.settle(r.h.Kafka)
	// The ledgers count without the unmirrored records, so the failback must not wait for the repair of the changelogs.
	eventually.Within(r.t, appPatience, "the failback has no obstacle", func() (bool, string) {
		out, code := r.h.CLI("link", "failback", "dr", "--accept-difference", "--dry-run")
		return code == 0, out
	})
	r.h.says(0, "link failback dr --accept-difference --yes", "at the same offsets")
	r.h.sendsClients("dr", "SOURCE")
	r.arrive(r.k.Bootstrap(), time.Now())
	r.countRepeats(r.uncommitted(r.k.Bootstrap(), commits), commitRecords)
}

// checkLedgers compares what the applications have done with the topics on Kafka, which also has the unmirrored records.
func (r *trips) checkLedgers() {
	r.stopFeed()
	in, _ := r.numbers(r.k.Bootstrap(), "in")
	counts := map[string]string{}
	for p := range in {
		in[p] = slices.DeleteFunc(in[p], func(n int) bool { return r.unmirrored[n] })
		counts[fmt.Sprint(p)] = fmt.Sprint(len(in[p]))
	}
	for _, a := range r.apps {
		for _, role := range a.roles {
			if role == roleProducer {
				r.checkAcknowledged(a)
				continue
			}
			eventually.Within(r.t, time.Minute, a.name+", "+role+": has read each mirrored record", func() (bool, any) {
				done := a.doneBy(role)
				unread := slices.DeleteFunc(slices.Concat(in[:]...), func(n int) bool { return !done[n].IsZero() })
				return len(unread) == 0, unread
			})
		}
		if a.name == exactlyOnceApp {
			eventually.Within(r.t, time.Minute, fmt.Sprint("the counts are ", counts), func() (bool, any) {
				got := lastValues(append(visible(r.t, r.k.Bootstrap(), a.name+"-out", 0), visible(r.t, r.k.Bootstrap(), a.name+"-out", 1)...))
				return maps.Equal(got, counts), got
			})
		}
	}
}

// checkAcknowledged allows one kind of duplicate: Kafka has stored a batch, and died before it was mirrored or acknowledged.
func (r *trips) checkAcknowledged(a *runningApp) {
	topic := a.name + "-out"
	acknowledged := a.doneBy(roleProducer)
	eventually.Within(r.t, time.Minute, "Kafka has each acknowledged record of "+topic, func() (bool, any) {
		lacking := maps.Clone(acknowledged)
		for p := range int32(2) {
			last, next := -1, int64(0)
			for _, record := range visible(r.t, r.k.Bootstrap(), topic, p) {
				n, err := strconv.Atoi(string(record.Value))
				fatal(r.t, err)
				if afterGap := record.Offset > next+100; n <= last && !afterGap {
					r.t.Fatalf("%s-%d has %d after %d, at offset %d", topic, p, n, last, record.Offset)
				}
				last = n
				next = record.Offset + 1
				delete(lacking, n)
			}
		}
		return len(lacking) == 0, slices.Sorted(maps.Keys(lacking))
	})
}

func (r *trips) run(disasters int) {
	for i := range disasters {
		r.loseKafka(i == 0)
		r.failBack()
	}
	r.checkLedgers()
}

// writeTable replaces the rows of the applications that have run.
func (r *trips) writeTable() {
	text, err := os.ReadFile(clientsPage)
	fatal(r.t, err)
	before, rest, _ := strings.Cut(string(text), tripsBegin)
	old, after, found := strings.Cut(rest, runningEnds)
	if !found {
		r.t.Fatalf("%s has no place for the table", clientsPage)
	}
	table := "| Client | Roles that keep running | Read again in the failovers | In the failbacks |\n|---|---|---|---|\n"
	for _, kind := range allTravelers(r.t) {
		if n := r.repeats[kind.name]; n != nil {
			table += fmt.Sprintf("| %s | %s | %d, %d | %d, %d |\n", kind.title, strings.Join(kind.roles, ", "), n[0], n[2], n[1], n[3])
			continue
		}
		for row := range strings.Lines(old) {
			if strings.HasPrefix(row, "| "+kind.title+" |") {
				table += row
			}
		}
	}
	fatal(r.t, os.WriteFile(clientsPage, []byte(before+tripsBegin+table+runningEnds+after), 0o644))
}

func TestRunningClients_ThereAndBack(t *testing.T) {
	t.Parallel()
	newTrips(t, StartHawser(t), travelers(quickApps(t))).run(1)
}

// The producer writes nothing during the switch. The link does not know the addresses that clients have for the source.
func TestRunningClients_AnIdleProducerReturnsToAnotherListener(t *testing.T) {
	t.Parallel()
	src, h, address := StartHawser(t), StartHawser(t), ports.Address(t)
	kinds := quickApps(t)
	for i := range kinds {
		kinds[i].roles = []string{roleGroup, roleAssigned}
	}
	f := newFleet(t, kinds, noColumn, src.Kafka)
	CreateTopic(t, Client(t, src.Kafka), "t", 1, 1, nil)
	h.says(0, "link create dr --protect --source-bootstrap-server "+src.Kafka+quickLink+",client.bootstrap.listener="+address+
		",client.bootstrap.servers="+NewProxy(t, src.Kafka).Addr())
	h.sendsClients("dr", "SOURCE")
	producer := pythonProgram(t, "idle.py", address, "t")
	in, err := producer.StdinPipe()
	fatal(t, err)
	out, err := producer.StdoutPipe()
	fatal(t, err)
	fatal(t, producer.Start())
	t.Cleanup(func() { producer.Process.Kill(); producer.Wait() })
	results := bufio.NewScanner(out)
	writes := func(value string) {
		t.Helper()
		fmt.Fprintln(in, value)
		if !results.Scan() || results.Text() != "written" {
			t.Fatalf("the producer has not written %q: %s", value, results.Text())
		}
	}
	writes("before")
	f.mirror(src.Kafka, h)
	src.Kill()
	h.waitSays("link status dr", "SOURCE DOWN")
	h.says(0, "link failover dr --yes")
	writes("during")
	f.start(address, h.Kafka)
	f.stopFeed()
	src.Start()
	h.waitSays("link failback dr --dry-run", "at the same offsets")
	h.says(0, "link failback dr --yes")
	h.sendsClients("dr", "SOURCE")
	writes("after")
	sameText(t, "[before during after]", fmt.Sprint(valuesOf(visible(t, src.Kafka, "t", 0))))
	f.await(time.Now(), f.feed(src.Kafka), appPatience)
	f.check(src.Kafka, nil)
	if len(f.stuck) > 0 {
		t.Errorf("these need a restart: %v", f.stuck)
	}
}

// HAWSER_UPDATE=1 writes the table of clients. HAWSER_APPS="java exact" runs only some applications. -artifacts keeps their logs.
func TestClients_TwoDisasters(t *testing.T) {
	tier.Nightly(t, "it runs five JVMs through two starts of Kafka")
	t.Parallel()
	kinds := allTravelers(t)
	if names := strings.Fields(os.Getenv("HAWSER_APPS")); len(names) > 0 {
		kinds = slices.DeleteFunc(kinds, func(kind appKind) bool { return !slices.Contains(names, kind.name) })
	}
	r := newTrips(t, StartHawser(t), kinds)
	r.run(2)
	if os.Getenv("HAWSER_UPDATE") != "" && !t.Failed() {
		r.writeTable()
	}
}
