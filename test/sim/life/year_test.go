package life

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	day = 24 * time.Hour
	// holdTime is the default of protection.hold.ms.
	holdTime      = 7 * day
	longRetention = 14 * day
	yearEvents    = 1000
	// teamLogins is how many teams have a password on hawser. New teams take them in turn.
	teamLogins = 40
	// shiftEvents is how many events a running hawser gets at most, and shiftDeletions how many topics they may delete. More could be a mass deletion.
	shiftEvents    = 10
	shiftDeletions = 3
	// calmMax is less than any alert that pages waits for a link that is not protected.
	calmMax = 100 * time.Second
)

// year is an ordinary Kafka whose standby nobody watches. Its events come in shifts, and each must heal while hawser runs. Between two shifts,
// hawser is shut down, because its timers would cost a day of CPU time.
type year struct {
	*world
	dir               string
	teamTopics, teams []string // oldest first
	joined            int      // teams so far
	brokers           []int32
	deletions         int // in this shift
	recopied          bool
	idleSince         time.Time
	// deleted and retired say until when hawser must keep records, and the ACLs of teams.
	deleted, retired map[string]time.Time
	struck           bool // a disaster may page. See world.watch
	months           [12]map[string]int64
}

// TestYears gives no command, except for drills and new passwords.
func TestYears(t *testing.T) {
	t.Parallel()
	events := tier.Size("HAWSER_YEAR_EVENTS", len(chores), yearEvents)
	tier.Search(t, tier.Seeds(t, "HAWSER_YEARS", 2, 100), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_YEARS=1 HAWSER_YEAR_EVENTS=%d go test ./test/sim/life -run TestYears", seed, events)
		simulate(t, seed, func(w *world) {
			y := newYear(w)
			y.run(events)
			if (seed+seed/2)%2 == 0 { // the seed's last bit chooses the store
				y.endBadly(pick(w, disasters...))
			}
		})
	})
}

func newYear(w *world) *year {
	y := &year{world: w, dir: w.t.TempDir(), brokers: []int32{1, 2}, deleted: map[string]time.Time{}, retired: map[string]time.Time{}}
	for _, topic := range []string{"orders", "payments", "clicks", "queue", "rare", "app-store-changelog", "app-key-repartition"} {
		y.create(topic, fmt.Sprint("retention.ms=", longRetention.Milliseconds()))
	}
	for range 4 {
		y.addTopic()
		y.addTeam()
	}
	w.watch(func() { w.onStored = append(w.onStored, y.wakesNobody) })
	const logins = "listener.name.sasl_plaintext.plain.sasl.jaas.config"
	for n := range teamLogins {
		w.hawser.settings[logins] = fmt.Sprintf("%s user_team%d=%q;", strings.TrimSuffix(w.hawser.settings[logins], ";"), n, password)
	}
	w.do("start log.retention.check.interval.ms=8000 log.cleaner.backoff.ms=8000 offsets.retention.check.interval.ms=8000")
	w.do("protect --config failover.offset.gap=20,recovery.window.ms=300000,cluster.link.retry.timeout.ms=9000")
	return y
}

func (y *year) wakesNobody(_, img *meta.Image) {
	failed := slices.ContainsFunc(states(img), func(state string) bool { return strings.HasSuffix(state, ":FAILED") })
	if !y.struck && (failed || stored.HasLoss(img, img.LinkIDs[linkName])) {
		y.fail("a chore pages: %s", states(img))
	}
}

func (y *year) run(events int) {
	begun, inShift := time.Now(), 0
	var deck []int
	y.settles()
	for n := range events {
		if len(deck) == 0 {
			deck = y.random.Perm(len(chores))
		}
		y.undergo(n, chores[deck[0]])
		deck = deck[1:]
		inShift++
		if inShift == shiftEvents || y.deletions >= shiftDeletions || n == events-1 {
			y.do("pass 5s") // a late false alarm shows
			if month := monthOf(n); month == 1 || month == monthOf(min(events, yearEvents))-1 {
				y.measure(month)
			}
			y.rest(max(time.Until(begun.Add(time.Duration(n+1)*(365*day/yearEvents))), time.Hour))
			y.do("pass 1s")
			inShift = 0
		}
	}
	y.compareMonths(events)
}

// undergo does a chore after some traffic, and judges the result.
func (y *year) undergo(n int, c chore) {
	y.fill("orders", 1, 2000)
	for _, topic := range []string{"payments", "clicks", "queue", "app-store-changelog", "app-key-repartition"} {
		y.fill(topic, 1, 10)
	}
	y.do("pass 100ms")
	y.note("EVENT %d: %s", n, c.name)
	c.do(y)
	y.settles()
	y.checkRecoverable()
}

func (y *year) rest(d time.Duration) {
	y.must(os.RemoveAll(filepath.Join(y.hawser.dir, "events.jsonl"))) // only the console shows it, and it is most of the cost of a start
	y.consumeAll("billing", "orders")
	y.do("skip %v", d)
	y.deletions = 0
}

// matches waits until hawser has all that Kafka has.
func (y *year) matches() { y.await(y.difference) }

func (y *year) await(wrong func() string) {
	for end := time.Now().Add(calmMax); wrong() != ""; y.do("pass 1s") {
		if time.Now().After(end) {
			y.t.Fatal(wrong())
		}
	}
}

// settles waits until hawser matches Kafka, and the link is protected.
func (y *year) settles() {
	var wrong string
	y.do("pass 100ms")
	for end := time.Now().Add(calmMax); time.Now().Before(end); y.do("pass 2s") {
		y.matches()
		status, err := y.restClient().LinkStatus(y.t.Context(), linkName, true)
		y.must(err)
		if status.State == api.Protected && status.NextCommand == "" {
			return
		}
		wrong = fmt.Sprint("the status is ", status.State, status.Causes)
		if status.State == api.SourceDamaged {
			break
		}
	}
	y.t.Fatal(wrong)
}

func (y *year) difference() string {
	img := y.image()
	var names []string
	mirrors := stored.Mirrors(img, img.LinkIDs[linkName])
	for _, m := range mirrors {
		names = append(names, m.Topic.Name)
		if wrong := y.differenceOf(m); wrong != "" {
			return m.Topic.Name + " has other " + wrong
		}
	}
	var copied []aclplan.ACL
	for _, a := range img.ACLs {
		copied = append(copied, stored.PlanACL(a))
	}
	quotas := aclplan.Quotas{}
	for entity, q := range img.Quotas {
		quotas[aclplan.QuotaEntity(entity)] = q.Values
	}
	switch {
	case !slices.Equal(names, y.kafka.Topics()):
		return fmt.Sprint("hawser mirrors ", names, ", and Kafka has ", y.kafka.Topics())
	case !maps.Equal(aclplan.ACLSet(copied, true), aclplan.ACLSet(y.kafka.ACLs(), true)):
		return fmt.Sprint("hawser has the ACLs ", copied)
	case fmt.Sprint(quotas) != fmt.Sprint(y.kafka.Quotas()):
		return fmt.Sprint("hawser has the quotas ", quotas)
	}
	for _, group := range y.kafka.Groups() {
		ours := y.here().Committed(group)
		for tp, offset := range y.kafka.Committed(group) {
			if ours[tp] == offset {
				continue
			}
			own, _ := y.here().log(tp) // differenceIn checks that only expired records are below its start. See testdata/retention.txt
			if start := max(own.start, y.kafka.Partition(tp).Bounds().Start); max(ours[tp], start) != max(offset, start) {
				return fmt.Sprint("group ", group, " is at ", ours[tp], " of ", tp, ", and not at ", offset)
			}
		}
	}
	for _, m := range mirrors { // last, because it costs the most
		if wrong := y.differenceIn(m.Topic.Name); wrong != "" {
			return m.Topic.Name + " has other " + wrong
		}
	}
	return ""
}

// differenceOf allows older configs while their deletion waits.
func (y *year) differenceOf(m stored.Mirror) string {
	there := y.kafka.Topic(m.Topic.Name)
	if there.ID != m.Rec.SourceTopicID || there.Partitions != m.Topic.Partitions {
		return "partitions"
	}
	for _, name := range []string{"retention.ms", "cleanup.policy"} {
		if value := there.Configs[name]; m.Topic.Configs[name] != value && !configplan.DeletesMore(name, m.Topic.Configs[name], value) {
			return name
		}
	}
	return ""
}

// differenceIn allows older records.
func (y *year) differenceIn(topic string) string {
	theirs, _ := y.there().log(first(topic))
	ours, _ := y.here().log(first(topic))
	ours.batches = slices.DeleteFunc(ours.batches, func(b batch.Batch) bool { return b.NextOffset() <= theirs.start })
	keptMs := int64(y.number([]string{y.kafka.Topic(topic).Configs["retention.ms"]}, 0))
	theirs.batches = slices.DeleteFunc(theirs.batches, func(b batch.Batch) bool { // in a drill, hawser applies the retention to its own segments
		return b.NextOffset() <= ours.start && keptMs >= 0 && b.MaxTimestamp() < time.Now().UnixMilli()-keptMs
	})
	if !slices.EqualFunc(ours.batches, theirs.batches, func(a, b batch.Batch) bool { return string(a) == string(b) }) {
		return fmt.Sprintf("records: from %d to %d, and not from %d to %d", ours.start, ours.end, theirs.start, theirs.end)
	}
	return ""
}

func (y *year) checkRecoverable() {
	over := func(_ string, until time.Time) bool { return time.Now().After(until) }
	maps.DeleteFunc(y.deleted, over)
	maps.DeleteFunc(y.retired, over)
	has := y.onHawser("", kafka.ReadUncommitted)
	for _, r := range y.image().RemovedACLs {
		has[strings.TrimPrefix(r.ACL.Principal, "User:")] = true
	}
	for _, promised := range []map[string]time.Time{y.deleted, y.retired} {
		for what, until := range promised {
			if !has[what] {
				y.t.Fatalf("hawser has given up %s, %v early", what, time.Until(until))
			}
		}
	}
}

func (y *year) describeKafka() string {
	lines := []string{fmt.Sprint(y.kafka.Quotas())}
	for _, name := range y.kafka.Topics() {
		t := y.kafka.Topic(name)
		lines = append(lines, fmt.Sprint(name, " ", t.ID, t.Partitions, t.Set))
	}
	for _, a := range y.kafka.ACLs() {
		lines = append(lines, a.String())
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func monthOf(event int) int { return event * 12 / yearEvents }

// measure adds what hawser stores now to the sums of a month. The details only explain a failure.
func (y *year) measure(month int) {
	y.script("skip 6m", "pass 20s") // Kafka has applied the retention of days at once, and the recovery window still has those records
	if y.months[month] == nil {
		y.months[month] = map[string]int64{}
	}
	sums, img := y.months[month], y.image()
	add := func(total, detail string, n int64) {
		sums[total] += n
		sums[total+" of "+detail] += n
	}
	sums["samples"]++
	sums["size"] += int64(4*len(y.kafka.Topics()) + len(y.kafka.ACLs())) // a mirror topic has 4 keys
	for _, topic := range y.kafka.Topics() {
		sums["size in bytes"] += int64(len(y.kafka.Partition(first(topic)).Bytes()))
	}
	for field, value := range reflect.ValueOf(*img).Fields() {
		if field.IsExported() && value.Kind() == reflect.Map && value.Len() > 0 {
			add("keys", field.Name, int64(value.Len()))
			text, _ := json.Marshal(value.Interface())
			add("bytes", field.Name, int64(len(text)))
		}
	}
	ids, err := y.hawser.store.Partitions()
	y.must(err)
	for _, id := range ids {
		name := cmp.Or(img.Topics[id.Topic], &meta.Topic{Name: "recopied"}).Name
		dir, err := y.hawser.store.Dir(id)
		y.must(err)
		files, err := dir.List()
		y.must(err)
		there, _ := y.there().log(kafka.TopicPartition{Topic: name, Partition: id.Partition}) // it starts at 0 if Kafka lacks it
		for _, f := range files {
			if strings.HasSuffix(f.Name, ".log") {
				segment, err := dir.ReadFile(f.Name)
				y.must(err)
				f.Size -= deletedHead(segment, there.start)
			}
			add("bytes", name[:strings.IndexAny(name+".", ".-")], f.Size)
		}
	}
}

// deletedHead returns the bytes below the log start of a segment that is still needed. They vary from none to a whole segment, by chance.
// A segment that has not rolled for weeks counts in full.
func deletedHead(segment batch.Batches, start kafka.Offset) (size int64) {
	var firstMs int64
	for b, err := range segment.All() {
		if err != nil {
			break
		}
		firstMs = cmp.Or(firstMs, b.MaxTimestamp())
		if b.MaxTimestamp()-firstMs > longRetention.Milliseconds() {
			break
		}
		if b.NextOffset() > start {
			return size
		}
		size += int64(len(b))
	}
	return 0
}

// compareMonths wants the last whole month to need at most 10 % more than the second.
func (y *year) compareMonths(events int) {
	last := monthOf(min(events, yearEvents)) - 1
	if last < 2 {
		return
	}
	mean := func(month int, name string) int64 { return y.months[month][name] / y.months[month]["samples"] }
	for _, name := range slices.Sorted(maps.Keys(y.months[last])) {
		then, now := mean(1, name), mean(last, name)
		y.t.Logf("%s: %d in month 2, %d in month %d", name, then, now, last+1)
		if size := map[string]string{"keys": "size", "bytes": "size in bytes"}[name]; size != "" { // for a Kafka of the same size
			now -= mean(last, size) - mean(1, size)
		}
		if (name == "keys" || name == "bytes") && now > then+then/10 {
			y.t.Errorf("the stored %s grow from %d to %d", name, then, now)
		}
	}
}

var hiddenTopics = regexp.MustCompile(`Hide .* has deleted early in ([^.]+)\.`)

// endBadly wants a disaster to page, and hawser to keep all that it has mirrored, also through a failover.
func (y *year) endBadly(disaster chore) {
	y.settles()
	y.watch(func() { y.struck = true })
	y.note("DISASTER: %s", disaster.name)
	ofChores := y.deleted
	y.deleted = map[string]time.Time{}
	for _, topic := range slices.DeleteFunc(y.kafka.Topics(), loss.Purges) {
		for _, r := range read(y.there(), first(topic)) {
			if time.Since(time.UnixMilli(r.Timestamp)) < 2*day || y.kafka.Topic(topic).Configs["retention.ms"] == "-1" {
				y.deleted[textOf(r)] = time.Now().Add(day)
			}
		}
	}
	disaster.do(y)
	y.do("pass 90s")
	y.shows("hawser link status prod", "SOURCE DAMAGED")
	y.script("skip 12h", "pass 20s", "kafka down")
	shown := y.do("hawser link failover prod --yes --accept-loss")
	y.do("here write orders after=1")
	y.checkRecoverable() // what the disaster has removed needs no repair
	maps.Copy(y.deleted, ofChores)
	if hidden := hiddenTopics.FindStringSubmatch(shown); hidden != nil { // readers get those records only after the printed repair
		y.do("hawser link repair prod --topics %s --yes", strings.ReplaceAll(hidden[1], " ", ""))
	}
	y.checkRecoverable()
}
