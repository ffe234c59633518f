//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/tier"
	rest "github.com/hawserio/hawser/rest/client"
)

// TestLives takes topics from Apache Kafka to hawser and back, with random commands and accidents in between. A ledger checks the records, the
// groups, and what is left on Kafka. To add a command, add a row to lifeSteps.
func TestLives(t *testing.T) {
	t.Parallel()
	shared := newLifeServices(t)
	var g errgroup.Group
	g.SetLimit(tier.Size("HAWSER_LIVES_AT_ONCE", 3, 4))
	for seed := range lifeSeeds(t) {
		g.Go(func() error {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				kafka := shared.kafka
				if seed%12 == 2 {
					kafka = shared.borrowKafka(t)
				}
				l := newLife(t, shared, kafka, seed, seed%5 == 3)
				l.repeat = fmt.Sprintf("HAWSER_SEED=%d HAWSER_LIVES=1 go test -tags e2e ./test/e2e -run 'TestLives$'", seed)
				l.newGroups = !l.ownsKafka() // that one is an older version
				l.begin()
				for range 2 + seed%4/3 {
					l.roundTrip()
				}
				l.readAll()
			})
			return nil
		})
	}
	fatal(t, g.Wait())
}

// lifeSeeds returns the seeds in HAWSER_LIVES_ALSO, and then consecutive ones.
func lifeSeeds(t *testing.T) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for word := range strings.FieldsSeq(os.Getenv("HAWSER_LIVES_ALSO")) {
			seed, err := strconv.ParseUint(word, 10, 64)
			fatal(t, err)
			if !yield(seed) {
				return
			}
		}
		tier.Seeds(t, "HAWSER_LIVES", 3, 50)(yield)
	}
}

// lifeServices is what lives share, because each start of a JVM costs more than a life.
type lifeServices struct {
	kafka     *Kafka
	target    func() (*Kafka, error) // of pushes
	s3        *bucketServer
	consumers []*sessions

	spare    func() (*Kafka, error) // for one life at a time, which kills it
	borrowed sync.Mutex
}

func newLifeServices(t *testing.T) *lifeServices {
	s := &lifeServices{kafka: NewestKafka(t), s3: startS3(t),
		consumers: []*sessions{startSessions(t, "java", javaProgram(t, "Sessions")), startSessions(t, "librdkafka", pythonProgram(t, "sessions.py"))}}
	s.target = kafkaOnDemand(t, KafkaOptions{Brokers: 1})
	// A single broker of Kafka 4.4.0 that is killed right after a commit can complete it without a marker, and the transaction then hangs.
	s.spare = kafkaOnDemand(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{{"unused", "secret"}}})
	return s
}

func kafkaOnDemand(t *testing.T, options KafkaOptions) func() (*Kafka, error) {
	dir := t.TempDir()
	return sync.OnceValues(func() (*Kafka, error) {
		k, err := startKafka(dir, options)
		if k != nil {
			t.Cleanup(k.Close)
		}
		return k, err
	})
}

// borrowKafka returns a Kafka that no other life uses meanwhile.
func (s *lifeServices) borrowKafka(t *testing.T) *Kafka {
	s.borrowed.Lock()
	t.Cleanup(s.borrowed.Unlock)
	k, err := s.spare()
	fatal(t, err)
	if k.running() == 0 { // the last life has failed
		k.Start(t, 1)
	}
	return k
}

// lifePatience is how long a life waits for anything. A shorter time shows a known failure sooner.
var lifePatience = time.Duration(tier.Size("HAWSER_LIVES_PATIENCE_SECONDS", 300, 300)) * time.Second

// place is a cluster as the applications see it.
type place struct {
	name, address string
	client        *kgo.Client
	lifePrefixes
}

// lifePrefixes are those that a link gives to names. The ledger knows only the names on Kafka.
type lifePrefixes struct{ topicPrefix, groupPrefix string }

// names returns the names that topics have at the place.
func (p *place) names(topics ...string) (list []string) {
	for _, topic := range topics {
		list = append(list, p.topicPrefix+topic)
	}
	return list
}

// life is one operator with a hawser, and with topics, users and groups on the shared Kafka.
type life struct {
	*lifeServices
	t      *testing.T
	name   string // begins all its names on Kafka
	repeat string
	// Each step gets its own random numbers from fate. So timing, which changes how many it draws, does not change the later steps.
	fate, random *rand.Rand
	diary        []string

	source            *Kafka
	h                 *Hawser
	storage           []string // the flags that say where its data is
	rest              *rest.Client
	proxy             *Proxy // between the link and Kafka
	home, away, live  *place // Kafka, hawser, and the one that the applications use
	window, ownLimits bool   // the link has a recovery window; it does not sync retention
	gap               int
	prefixes          lifePrefixes
	relinked          bool   // a deleted link has left its copies of ACLs
	backup            string // the name of one that may be restored much later
	residents         []*session

	plain, keyed, debits, credits string
	partitions                    int32 // of plain. The others have one
	ledger                        *ledger
	passwords                     map[string]int
	configs                       map[string]map[string]string // that the operator has set on Kafka, by topic
	acls                          map[string][]string          // likewise
	pushed                        bool
	newGroups                     bool // it has a share group and a streams group
	trip                          lifeTrip
}

var livesBegun atomic.Int32

func newLife(t *testing.T, shared *lifeServices, kafka *Kafka, seed uint64, threeBrokers bool) *life {
	name := fmt.Sprintf("life%d-", livesBegun.Add(1))
	l := &life{lifeServices: shared, t: t, name: name, fate: rand.New(rand.NewPCG(seed, 0)), source: kafka, proxy: NewProxy(t, kafka.Logins()),
		plain: name + "plain", keyed: name + "keyed", debits: name + "debits", credits: name + "credits", partitions: 2,
		ledger: &ledger{read: map[string]bool{}}, passwords: map[string]int{}, configs: map[string]map[string]string{}, acls: map[string][]string{}}
	l.nextRandom()
	l.window, l.ownLimits, l.gap = l.chance(2), l.chance(4), pick(l, 0, 5, 200, 200)
	if l.chance(4) {
		l.prefixes = lifePrefixes{"eu.", pick(l, "", "eu.")}
	}
	args := []string{"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS",
		"--set", "log.cleaner.backoff.ms=500", "--set", "log.retention.check.interval.ms=500", "--set", "log.cleaner.dedupe.buffer.size=1048576",
		"--set", "offsets.topic.num.partitions=3", "--set", "transaction.state.log.num.partitions=3", "--set", "auto.create.topics.enable=false",
		"--set", "share.coordinator.state.topic.num.partitions=3"}
	// Without a key, a backup has no passwords.
	key := []string{"--set", "hawser.store.key.file=" + saved(t, t.TempDir(), "key", strings.Repeat("0123456789abcdef", 4))}
	if threeBrokers {
		l.storage = append(bucketArgs(startEtcd(t), shared.s3), key...)
		l.h = newHawserOf(t, nil, [][]string{slices.Concat(args, l.storage), slices.Concat(args, l.storage, []string{"--node-id", "2"}),
			slices.Concat(args, l.storage, []string{"--node-id", "3"})})
	} else {
		l.h = newHawserOf(t, nil, [][]string{args})
		l.storage = append(key, "--data", l.h.data())
	}
	t.Cleanup(func() {
		if t.Failed() || os.Getenv("HAWSER_LIVES_DIARY") != "" {
			t.Logf("what happened on %d brokers:\n%s\n%s", len(l.h.brokers()), strings.Join(l.diary, "\n"), l.repeat)
		}
	})
	return l
}

func (l *life) topics() []string { return []string{l.plain, l.keyed, l.debits, l.credits} }

// here returns the names of topics on hawser, for a command.
func (l *life) here(topics ...string) string { return strings.Join(l.away.names(topics...), " ") }

func (l *life) nextRandom() { l.random = rand.New(rand.NewPCG(l.fate.Uint64(), 0)) }

func (l *life) chance(oneIn int) bool { return l.random.IntN(oneIn) == 0 }

func pick[T any](l *life, choices ...T) T { return choices[l.random.IntN(len(choices))] }

func (l *life) note(format string, args ...any) {
	l.diary = append(l.diary, time.Now().Format("# 15:04:05 ")+fmt.Sprintf(format, args...))
}

func (l *life) placeAt(name, address string, prefixes lifePrefixes) *place {
	client := Client(l.t, address, kgo.MetadataMaxAge(time.Minute), kgo.ClientID("adminclient-1"), // others do not list quarantine topics
		kgo.RequestTimeoutOverhead(time.Minute), kgo.RetryTimeout(lifePatience))
	return &place{name, address, client, prefixes}
}

// begin creates the topics and users on Kafka, and mirrors the topics.
func (l *life) begin() {
	l.h.Start()
	var err error
	l.rest, err = rest.New(l.h.HTTP, rest.Options{Token: l.h.Token()})
	fatal(l.t, err)
	l.home, l.away = l.placeAt("Kafka", l.source.Bootstrap(), lifePrefixes{}), l.placeAt("hawser", l.h.Kafka, l.prefixes)
	l.live = l.home
	admin := kadm.NewClient(l.home.client)
	l.t.Cleanup(func() { // they would slow down later lives
		l.endResidents()
		if l.source.running() == 0 {
			return
		}
		_, _ = admin.DeleteTopics(context.Background(), l.topics()...)
		for _, c := range l.consumers {
			_, _ = admin.DeleteGroups(context.Background(), l.name+c.name, l.residentGroup(c))
		}
		_, _ = admin.DeleteGroups(context.Background(), l.name+workers, l.name+streamers)
		_, _ = admin.DeleteACLs(context.Background(), kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().
			Allow("User:"+l.name+"link", "User:"+l.name+"admin").AllowHosts())
		_, _ = admin.DeleteACLs(context.Background(), kadm.NewACLs().Topics(l.topics()...).ResourcePatternType(kadm.ACLPatternLiteral).Operations().
			Allow().AllowHosts())
	})
	for user, operations := range map[string][]kadm.ACLOperation{"link": {kadm.OpRead, kadm.OpDescribe, kadm.OpDescribeConfigs}, "admin": {kadm.OpAll}} {
		l.newPassword(user)
		acl(l.t, admin, "add", kadm.NewACLs().Topics(l.name, "__", "hawser.probe.").ResourcePatternType(kadm.ACLPatternPrefixed).
			Operations(operations...).Allow("User:"+l.name+user).AllowHosts("*"))
		allowOn(l.t, l.home.client, kadm.NewACLs().Clusters().Groups("*"), l.name+user, operations...)
	}
	for _, topic := range l.topics() {
		l.configs[topic] = map[string]string{"retention.ms": "86400000"}
		if topic == l.keyed {
			l.configs[topic] = map[string]string{"cleanup.policy": "compact", "segment.ms": "500", "min.cleanable.dirty.ratio": "0.01"}
		}
		CreateTopic(l.t, l.home.client, topic, l.width(topic), 1, l.configs[topic])
		l.grant(topic, "app")
		l.grant(topic, "other-app")
		for p := range l.width(topic) {
			l.startGroups(topic, p)
		}
	}
	l.startWorkers()
	l.write()
	l.createLink()
	l.createMirrors(l.topics()...)
}

func (l *life) width(topic string) int32 {
	if topic == l.plain {
		return l.partitions
	}
	return 1
}

func (l *life) createLink() {
	configs := loginConfigs("SCRAM-SHA-256", l.name+"link", l.password("link"))
	maps.Copy(configs, fastLink)
	maps.Copy(configs, map[string]string{"bootstrap.address.map": l.source.Logins() + "=" + l.proxy.Addr(), "availability.check.ms": "1000",
		"promote.quiet.ms": "500", "failover.offset.gap": fmt.Sprint(l.gap), "acl.sync.enable": "true",
		"acl.filters": fmt.Sprintf(`{"aclFilters":[{"resourceFilter":{"resourceType":"topic","name":%q},"accessFilter":{}}]}`, l.plain)})
	if l.window {
		maps.Copy(configs, map[string]string{"recovery.window.ms": "3600000", "recovery.checkpoint.interval.ms": "1000", "transaction.sync.enable": "true"})
	}
	if l.ownLimits {
		configs["topic.config.sync.include"] = "cleanup.policy,max.message.bytes,message.timestamp.after.max.ms,message.timestamp.before.max.ms," +
			"message.timestamp.type"
	}
	if p := l.prefixes; p.topicPrefix != "" {
		maps.Copy(configs, map[string]string{"cluster.link.prefix": p.topicPrefix, "consumer.group.prefix.enable": fmt.Sprint(p.groupPrefix != "")})
	}
	l.note("the link has a window: %t, its own retention: %t, a gap of %d, the prefixes %q", l.window, l.ownLimits, l.gap, l.prefixes)
	l.create("link create dr --source-bootstrap-server %s --sync-groups %s* --config %s", l.proxy.Addr(), l.name, l.file("link", configs))
}

func (l *life) createMirrors(topics ...string) {
	for _, topic := range topics {
		l.create("mirror create %s --source-topic %s --link dr %s", l.here(topic), topic, pick(l, "", "", "--replication-factor 1", "--wait"))
	}
	if slices.Contains(topics, l.keyed) {
		l.insist("mirror update %s --config segment.ms=500,min.cleanable.dirty.ratio=0.01", l.here(l.keyed))
	}
	l.catchUp()
}

// file writes a properties file for a command.
func (l *life) file(name string, configs map[string]string) string {
	var text strings.Builder
	for key, value := range configs {
		fmt.Fprintf(&text, "%s=%s\n", key, value)
	}
	saved(l.t, l.h.dir, name+".properties", text.String())
	return name + ".properties"
}

func (l *life) password(user string) string { return fmt.Sprint("secret-", l.passwords[user]) }

func (l *life) newPassword(user string) {
	l.passwords[user]++
	scramUser(l.t, kadm.NewClient(l.home.client), l.name+user, l.password(user))
	l.file(user, loginConfigs("SCRAM-SHA-256", l.name+user, l.password(user)))
}

// try runs a command once.
func (l *life) try(format string, args ...any) (out string, ok bool) {
	words := strings.Fields(fmt.Sprintf(format, args...))
	ctx, cancel := context.WithTimeout(l.t.Context(), lifePatience)
	defer cancel()
	line := slices.Concat(l.h.wrap, []string{binary}, words)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir, cmd.Env = l.h.dir, slices.Concat(os.Environ(), l.h.env, []string{"HAWSER_REST_URL=" + l.h.HTTP})
	text, err := cmd.CombinedOutput()
	entry := fmt.Sprintf("hawser %s  # exit %d", strings.Join(words, " "), cmd.ProcessState.ExitCode())
	for line := range strings.Lines(string(text)) {
		entry += "\n    " + strings.TrimRight(line, "\n")
	}
	if len(l.diary) == 0 || l.diary[len(l.diary)-1] != entry {
		l.diary = append(l.diary, entry)
	}
	if ctx.Err() != nil {
		l.t.Fatalf("the command does not end: %s", words)
	}
	l.trip.told += string(text)
	return string(text), err == nil
}

// until repeats an attempt at the pace of an operator.
func (l *life) until(what string, attempt func() bool) {
	l.t.Helper()
	for begun := time.Now(); !attempt(); backoff.Sleep(l.t.Context(), 200*time.Millisecond+time.Since(begun)/4) {
		if time.Since(begun) > lifePatience {
			l.t.Fatalf("the operator gives up: %s", what)
		}
	}
}

// insist repeats a command until it succeeds. A source that has just returned, or a broker that has just started, can make it fail at first.
func (l *life) insist(format string, args ...any) (out string) {
	l.t.Helper()
	l.until(fmt.Sprintf(format, args...), func() (ok bool) {
		out, ok = l.try(format, args...)
		return ok
	})
	return out
}

// create is insist for a command that cannot be repeated. On a busy machine, it can take effect although it has run out of time.
func (l *life) create(format string, args ...any) {
	l.t.Helper()
	failed := false
	l.until(fmt.Sprintf(format, args...), func() bool {
		out, ok := l.try(format, args...)
		ok, failed = ok || failed && strings.Contains(out, "already exists"), true
		return ok
	})
}

// allAre reports whether all topics have a status.
func (l *life) allAre(status string) bool {
	list, err := l.rest.Mirrors(l.t.Context(), "dr", status)
	return err == nil && len(list) == len(l.topics())
}
