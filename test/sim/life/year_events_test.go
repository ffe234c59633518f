package life

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/loss"
)

type chore struct {
	name string
	do   func(*year)
}

// chores are drawn without replacement, so Kafka keeps its size.
var chores = []chore{
	{"create a topic", (*year).addTopic},
	{"create another topic", (*year).addTopic},
	{"delete a topic that was read", func(y *year) {
		y.consumeAll("billing", y.teamTopics[0])
		y.dropOldest()
	}},
	{"delete an unread topic", (*year).dropOldest},
	{"create a topic again", func(y *year) { y.renew(pick(y.world, y.teamTopics...)) }},
	{"scratch topics", func(y *year) {
		a, b := y.newName("tmp"), y.newName("tmp")
		y.create(a)
		y.create(b)
		y.matches()
		y.drop(a)
		y.drop(b)
	}},
	{"add partitions", func(y *year) { y.must(y.kafka.Widen(y.teamTopics[0], y.kafka.Topic(y.teamTopics[0]).Partitions+1)) }},
	{"reset Kafka Streams", func(y *year) {
		y.renew("app-store-changelog", "cleanup.policy=compact")
		y.renew("app-key-repartition")
	}},

	{"lower the retention", func(y *year) { y.setRetention(3 * day) }},
	{"raise the retention", func(y *year) { y.setRetention(longRetention) }},
	{"begin compaction", func(y *year) { y.must(y.kafka.SetConfig(y.teamTopics[1], "cleanup.policy", "compact")) }},
	{"delete records", func(y *year) { y.deleting("queue", longRetention, func() { y.purgeAll("queue") }) }},
	{"purge a repartition topic", func(y *year) { y.purgeAll("app-key-repartition") }},
	{"end an idle month", func(y *year) {
		if time.Since(y.idleSince) > 30*day {
			y.idleSince = time.Now()
			y.fill("rare", 1, 10)
		}
	}},
	{"load in bulk", func(y *year) { y.fill("orders", 50, 100) }},

	{"short-lived producers", func(y *year) {
		for range 10 {
			_, err := y.kafka.Producer(app, "").Write(first("orders"), y.newRecord(10))
			y.must(err)
		}
	}},
	{"abandon a transaction", func(y *year) {
		_, err := y.kafka.Producer(app, y.newName("job")).Write(first("payments"), y.newRecord(10))
		y.must(err)
	}},
	{"forget a group until it expires", func(y *year) { y.consumeAll(y.newName("console"), "queue") }},
	{"reset offsets", func(y *year) {
		y.must(y.kafka.Commit(app, "billing", first("orders"), y.kafka.Partition(first("orders")).Bounds().Start))
	}},
	{"delete a group", func(y *year) { y.kafka.DeleteGroup("billing") }},

	{"add a team", (*year).addTeam},
	{"retire a team", func(y *year) {
		y.do("kafka revoke %s READ,WRITE TOPIC %[1]s.*", y.teams[0])
		y.retired[y.teams[0]] = time.Now().Add(holdTime)
		y.teams = y.teams[1:]
	}},
	{"change a quota", func(y *year) {
		y.kafka.SetQuota(aclplan.QuotaEntity{User: app}, "producer_byte_rate", float64(1e8+y.random.IntN(1e6)))
	}},
	{"rotate the password", (*year).rotatePassword},
	{"lack READ for an hour", func(y *year) {
		y.do("kafka revoke link READ TOPIC *")
		y.rest(time.Hour)
		y.script("pass 11s", "kafka grant link READ TOPIC *") // longer than cluster.link.retry.timeout.ms
	}},

	{"upgrade Kafka", func(y *year) {
		for _, id := range y.brokers {
			y.kafka.Broker(id).Down()
			y.do("pass 2s")
			y.kafka.Broker(id).Up()
			y.do("pass 1s")
		}
	}},
	{"reassign a partition", func(y *year) { y.kafka.Partition(first("orders")).Elect(pick(y.world, y.brokers...)) }},
	{"replace a broker", func(y *year) {
		y.brokers = append(y.brokers[1:], y.kafka.Replace(y.brokers[0]).ID())
		y.fill("orders", 1, 10)
	}},
	{"change the controller", func(y *year) { y.script("kafka controller down", "pass 3s", "kafka controller up") }},

	{"crash hawser", func(y *year) { y.do("crash") }},
	{"a day without network", (*year).loseNetwork},
	{"a drill", func(y *year) {
		if at := y.kafka.Partition(first("payments")).Bounds(); at.Stable < at.End { // a planned failover rightly gives up before its timeout
			y.rest(time.Hour)
			y.settles()
		}
		before, groups := y.describeKafka(), y.kafka.Groups()
		y.do("hawser link failover prod --yes")
		record := y.newRecord(10)
		_, err := y.here().Write(app, first("orders"), record)
		y.must(err)
		y.do("hawser link failback prod --yes")
		y.shows("kafka read orders", textOf(record))
		if now := y.kafka.Groups(); slices.ContainsFunc(now, func(g string) bool { return !slices.Contains(groups, g) }) {
			y.t.Fatalf("the drill has changed the groups from %s to %s", groups, now)
		}
		if after := y.describeKafka(); after != before {
			y.t.Fatalf("the drill has changed Kafka from\n%s\nto\n%s", before, after)
		}
	}},
}

// disasters end half of the years.
var disasters = []chore{
	{"power cut", func(y *year) { y.do("kafka lose orders 50%%") }},
	{"most topics deleted", func(y *year) {
		for _, topic := range y.kafka.Topics()[2:] {
			y.kafka.Delete(topic)
		}
	}},
	{"all topics emptied", func(y *year) {
		for _, topic := range y.kafka.Topics() {
			y.purgeAll(topic)
		}
	}},
	{"rebuilt", func(y *year) { y.script("kafka rebuild", "kafka create orders 1") }},
}

func first(topic string) kafka.TopicPartition { return kafka.TopicPartition{Topic: topic} }

func (y *year) newName(kind string) string {
	y.serial++
	return fmt.Sprintf("%s-%06d", kind, y.serial)
}

func (y *year) newRecord(bytes int) batch.Record {
	return batch.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(y.newName("k")), Value: fmt.Appendf(nil, "%-*s", bytes, "v")}
}

func (y *year) fill(topic string, records, bytes int) {
	for range records {
		_, err := y.kafka.Write(app, first(topic), y.newRecord(bytes))
		y.must(err)
	}
}

func (y *year) create(topic string, configs ...string) {
	configs = append(configs, fmt.Sprint("segment.ms=", day.Milliseconds()), fmt.Sprint("delete.retention.ms=", holdTime.Milliseconds())) // outlasts a rest
	y.must(y.kafka.CreateTopic(topic, 1, pairs(configs)))
	y.fill(topic, 3, 10)
}

func (y *year) addTopic() {
	y.teamTopics = append(y.teamTopics, y.newName("topic"))
	y.create(y.teamTopics[len(y.teamTopics)-1], "retention.ms=-1")
}

func (y *year) addTeam() {
	y.teams = append(y.teams, fmt.Sprint("team", y.joined%teamLogins))
	y.joined++
	delete(y.retired, y.teams[len(y.teams)-1])
	y.do("kafka grant %s READ,WRITE TOPIC %[1]s.*", y.teams[len(y.teams)-1])
}

// deleting notes that hawser must keep the records that an act removes, within their retention.
func (y *year) deleting(topic string, retention time.Duration, act func()) {
	if !loss.Purges(topic) {
		y.deletions++
	}
	y.await(func() string { return y.differenceIn(topic) }) // only mirrored records can be kept
	before := read(y.there(), first(topic))
	act()
	after := texts(read(y.there(), first(topic)))
	for _, r := range before {
		if !slices.Contains(after, textOf(r)) {
			y.deleted[textOf(r)] = time.Now().Add(min(holdTime, retention-loss.Skew-time.Since(time.UnixMilli(r.Timestamp))))
		}
	}
}

func (y *year) drop(topic string) { y.deleting(topic, 1000*day, func() { y.kafka.Delete(topic) }) }

func (y *year) dropOldest() {
	y.drop(y.teamTopics[0])
	y.teamTopics = y.teamTopics[1:]
}

func (y *year) renew(topic string, configs ...string) {
	y.drop(topic)
	y.create(topic, append(configs, "retention.ms=-1")...)
}

func (y *year) purgeAll(topic string) {
	p := y.kafka.Partition(first(topic))
	p.Trim(p.Bounds().Stable)
}

func (y *year) consumeAll(group, topic string) {
	y.must(y.kafka.Commit(app, group, first(topic), y.kafka.Partition(first(topic)).Bounds().Stable))
}

func (y *year) setRetention(to time.Duration) {
	y.kafka.Maintain()
	y.deleting("clicks", longRetention, func() {
		y.must(y.kafka.SetConfig("clicks", "retention.ms", fmt.Sprint(to.Milliseconds())))
		y.kafka.Maintain()
	})
}

// loseNetwork outlasts the tombstones of a topic once in a year. That is copied again after the recovery window, which costs as much as 50 events.
func (y *year) loseNetwork() {
	if !y.recopied {
		y.must(y.kafka.CreateTopic("table", 1, map[string]string{"cleanup.policy": "compact", "retention.ms": "-1"}))
		y.fill("table", 3, 10)
		y.matches()
		y.do("pass 2s")
	}
	y.do("network down")
	y.rest(day)
	y.do("pass 3s")
	y.renew(y.teamTopics[0])
	y.do("network up")
	if !y.recopied {
		y.recopied = true
		y.do("pass 5m")
		y.settles()
		y.drop("table")
	}
}

func (y *year) rotatePassword() {
	next := y.newName("secret")
	y.script("kafka password "+next, "network down", "network up", "pass 3s")
	var files []any
	for _, name := range []string{"link.properties", "admin.properties"} {
		text, err := os.ReadFile(filepath.Join("testdata", name))
		y.must(err)
		path := filepath.Join(y.dir, name)
		y.must(os.WriteFile(path, []byte(strings.ReplaceAll(string(text), password, next)), 0o600))
		files = append(files, path)
	}
	y.do("hawser link update prod --config-file %s --admin-config %s", files...)
}
