//go:build bench

package bench

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
)

// TestStandbyCommands times what an operator types, through the command line and through REST. Each topic has one partition, and a twentieth
// of the topics, but at least ten, have two groups.
func TestStandbyCommands(t *testing.T) {
	var all table
	for _, topics := range []int{10, envInt(t, "HAWSER_BENCH_TOPICS", 10_000)} {
		t.Run(fmt.Sprint(topics), func(t *testing.T) {
			c := startCommands(t, topics, &all)
			ctx := t.Context()
			c.time(t, "plan of the link", fmt.Sprintf("link create prod --protect --dry-run --source-bootstrap-server %s --target-bootstrap-server %s",
				c.a.bootstrap, c.b.bootstrap), "the standby of", func() error {
				return second(c.rest.PreviewLink(ctx, c.newLink()))
			})
			c.step(t, "protected", func() {
				c.createLink(t)
				c.awaitProtected(t, c.a)
			})
			c.time(t, "status", "link status prod", "PROTECTED", func() error { return second(c.rest.LinkStatus(ctx, "prod", true)) })
			c.time(t, "check", "link check prod", "prod", func() error { return second(c.rest.Readiness(ctx, "prod", true)) })
			c.time(t, "plan of a failover", "link failover prod --dry-run", c.b.bootstrap, func() error {
				return second(c.rest.FailOverLink(ctx, "prod", api.FailoverRequest{}, rest.ValidateOnly))
			})
			c.step(t, "failed over, with the old Kafka back", func() { c.loseRecords(t) })
			c.time(t, "plan of a repair", "link repair prod --dry-run", "10 records", func() error {
				return second(c.rest.Repair(ctx, "prod", api.RepairRequest{}, rest.ValidateOnly))
			})
			c.step(t, "repaired", func() { c.hawser.mustSay(t, "link repair prod --yes", "10 records") })
		})
	}
	all.conclude(t, all.programs, nil)
}

func second[T any](_ T, err error) error { return err }

// commands are sites whose commands are timed.
type commands struct {
	*sites
	rest  *rest.Client
	times *table
}

func startCommands(t *testing.T, topics int, times *table) *commands {
	c := &commands{sites: startEmptySites(t), times: times}
	for n := range topics {
		c.topics = append(c.topics, fmt.Sprintf("%s%05d", manyPrefix, n))
	}
	admin := kadm.NewClient(c.a.client)
	admin.SetTimeoutMillis(120_000)
	for some := range slices.Chunk(c.topics, 500) {
		if created, err := admin.CreateTopics(t.Context(), 1, 1, nil, some...); err != nil || created.Error() != nil {
			t.Fatal(err, created.Error())
		}
	}
	c.await(t, c.a.client, "", 0)
	c.write(t, c.topics)
	commitForAll(t, c.a.client, c.topics[:max(topics/20, 10)], 0)
	url, _, _ := strings.Cut(c.hawser.cluster, "/kafka/")
	var err error
	if c.rest, err = rest.New(url, rest.Options{HTTP: &http.Client{Timeout: copyWithin}}); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *commands) write(t *testing.T, topics []string) {
	producer := c.producer(t)
	defer producer.Close()
	produceAll(t, producer, int64(len(topics)), func(n int64) *kgo.Record { return &kgo.Record{Topic: topics[n], Value: make([]byte, recordBytes)} })
}

func (c *commands) newLink() rest.NewLink {
	config := func(name, value string) api.ConfigData { return api.ConfigData{Name: name, Value: &value} }
	return rest.NewLink{Name: "prod", Body: api.CreateLinkRequest{
		Configs: []api.ConfigData{config("bootstrap.servers", c.a.bootstrap), config("link.purpose", "standby")},
		Target:  &api.NewTarget{Configs: []api.ConfigData{config("bootstrap.servers", c.b.bootstrap)}}}}
}

// time adds a row to the table. The command must print want.
func (c *commands) time(t *testing.T, row, command, want string, request func() error) {
	for range runsEach(t) {
		var f figures
		began := time.Now()
		c.hawser.mustSay(t, command, want)
		f.add(fmt.Sprintf("%d topics, command line", len(c.topics)), ms(time.Since(began)))
		began = time.Now()
		if err := request(); err != nil {
			t.Fatal(row, err)
		}
		f.add(fmt.Sprintf("%d topics, REST", len(c.topics)), ms(time.Since(began)))
		fmt.Println(row+":", f.line())
		c.times.add(row, f)
	}
}

// step prints the time of what can happen only once.
func (c *commands) step(t *testing.T, result string, do func()) {
	defer c.hawser.profileAfter(t, 0, fmt.Sprint(len(c.topics), "-", strings.Fields(result)[0]))()
	began := time.Now()
	do()
	fmt.Println(result, "after", time.Since(began).Round(10*time.Millisecond))
}

// loseRecords fails over while A is suspended, with ten records that only A has. It returns when A is back, and waits for their repair.
func (c *commands) loseRecords(t *testing.T) {
	signal := func(pid int, signal unix.Signal) { standby{pids: []int{pid}}.signal(t, signal) }
	c.hawser.mustSay(t, "link pause prod", "prod")
	backoff.Sleep(context.Background(), 3*time.Second) // the last fetches end
	c.write(t, c.topics[:10])
	signal(c.a.pid(), unix.SIGSTOP)
	c.hawser.mustSay(t, "link resume prod", "prod")
	c.awaitStatus(t, "SOURCE DOWN")
	c.hawser.mustSay(t, "link failover prod --yes", "FAILED OVER")
	signal(c.a.pid(), unix.SIGCONT)
	eventuallyAsked(t, copyWithin, "the status advises the repair", func(ctx context.Context) (bool, string) {
		backoff.Sleep(ctx, time.Second)
		status := c.hawser.command(t, "link status prod")
		return strings.Contains(status, "hawser link repair prod"), status
	})
}
