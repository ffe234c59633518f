//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
)

const changesTopic = "shop.public.orders"

// changeData is a PostgreSQL with 100 orders, and a Debezium that sends their changes to the live cluster.
type changeData struct {
	t            *testing.T
	port, worker string
	live         string
	connect      *watched
}

// The operator follows "State outside of Kafka" in docs/failover.md.
func TestClients_DebeziumThroughAnEmergency(t *testing.T) {
	tier.Nightly(t, "it starts PostgreSQL and Debezium")
	t.Parallel()
	k, h := NewKafka(t, KafkaOptions{Brokers: 1}), StartHawser(t)
	CreateTopic(t, Client(t, k.Bootstrap()), changesTopic, 1, 1, nil)
	c := startDatabase(t)
	c.start(k.Bootstrap())
	c.configure("")
	c.awaitRows(c.live, 0)
	h.says(0, "link create prod --protect --source-bootstrap-server "+k.Bootstrap())
	c.changeAndConfirm("packed", 100)
	c.awaitRows(h.Kafka, 0)
	sinkReads := func(bootstrap string) { // as the group of a sink connector does
		records := visible(t, bootstrap, changesTopic, 0)
		commit(t, Client(t, bootstrap), "sink", changesTopic, records[len(records)-1].Offset+1)
	}
	sinkReads(k.Bootstrap())
	h.waitSays("link status prod", "mirrors 4 topics")
	h.waitSays("group list", "sink")

	h.Stop()
	c.changeAndConfirm("paid", 30) // PostgreSQL never sends these again
	k.KillAll()
	fatal(t, c.connect.process.cmd.Process.Kill())
	h.Start()
	h.waitSays("link status prod", "Next: hawser link failover prod")
	h.says(0, "link failover prod --yes", "connector shop")
	c.start(h.Kafka)
	c.configure(`, "offset.mismatch.strategy": "trust_slot"`)
	c.sql("update orders set state = 'shipped' where id <= 10")
	c.awaitRows(c.live, 20)
	sinkReads(h.Kafka)

	k.Start(t, 1)
	h.waitSays("link status prod", "Next: hawser link repair prod")
	h.says(0, "link repair prod --yes", "Choose for "+changesTopic)
	h.says(0, "link repair prod --discard .* --yes") // the rows that have changed again
	c.awaitRows(c.live, 0)
	c.connect.stop()
	h.waitSays("link failback prod --yes", "PROTECTED")
	c.start(k.Bootstrap())
	c.sql("update orders set state = 'billed' where id between 5 and 15")
	c.awaitRows(c.live, 0)
}

func startDatabase(t *testing.T) *changeData {
	c := &changeData{t: t, worker: "http://" + ports.Address(t)}
	_, c.port, _ = net.SplitHostPort(ports.Address(t))
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	if out, err := c.program("initdb", "--no-sync", "-U", "postgres", "-A", "trust", data).CombinedOutput(); err != nil {
		t.Fatalf("create the database: %v: %s", err, out)
	}
	server, err := startProcess(c.program("postgres", "-D", data, "-h", "127.0.0.1", "-p", c.port, "-k", "", "-c", "wal_level=logical", "-c", "fsync=off"),
		filepath.Join(dir, "log"))
	fatal(t, err)
	t.Cleanup(func() { _ = server.end(syscall.SIGQUIT, time.Minute) }) // it leaves nothing that a test needs
	c.sql("create table orders (id int primary key, state text); insert into orders select generate_series(1, 100), 'created'")
	return c
}

// program hides root from PostgreSQL, which refuses to run as that.
func (c *changeData) program(name string, args ...string) *exec.Cmd {
	words := append([]string{filepath.Join(tool(c.t, "HAWSER_POSTGRES"), name)}, args...)
	if os.Geteuid() == 0 {
		words = append([]string{"unshare", "--user", "--map-user=1000", "--map-group=1000"}, words...)
	}
	return exec.CommandContext(testContext(c.t), words[0], words[1:]...)
}

func (c *changeData) sql(statement string) (rows string) {
	c.t.Helper()
	eventually.Within(c.t, time.Minute, "PostgreSQL runs "+statement, func() (bool, string) {
		out, err := c.program("psql", "-XqAt", "-h", "127.0.0.1", "-p", c.port, "-U", "postgres", "-c", statement).CombinedOutput()
		rows = strings.TrimSpace(string(out))
		return err == nil, rows
	})
	return rows
}

func (c *changeData) start(address string) {
	c.live = address
	c.connect = startWorker(c.t, "bootstrap.servers="+address+"\nlisteners="+c.worker+`
config.storage.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
offset.flush.interval.ms=1000
`, tool(c.t, "HAWSER_DEBEZIUM_LIBS")+"/*")
}

func (c *changeData) configure(more string) {
	c.connect.putConnector(c.worker+"/connectors/shop/config", `{"connector.class": "io.debezium.connector.postgresql.PostgresConnector",
		"database.hostname": "127.0.0.1", "database.port": `+c.port+`, "database.user": "postgres", "database.dbname": "postgres",
		"plugin.name": "pgoutput", "topic.prefix": "shop", "value.converter": "org.apache.kafka.connect.json.JsonConverter",
		"value.converter.schemas.enable": false`+more+`}`)
}

// changeAndConfirm returns when Debezium has confirmed the change to PostgreSQL. It confirms only when it has a later one.
func (c *changeData) changeAndConfirm(state string, rows int) {
	c.sql(fmt.Sprintf("update orders set state = '%s' where id <= %d", state, rows))
	position := c.sql("select pg_current_wal_lsn()")
	eventually.Within(c.t, frameworkPatience, "Debezium confirms the change", func() (bool, string) {
		c.sql("update orders set state = state where id = 100")
		return c.sql("select confirmed_flush_lsn >= '"+position+"' from pg_replication_slots") == "t", c.connect.lastLines()
	})
}

// awaitRows waits until so many rows have another state in the topic than in the database.
func (c *changeData) awaitRows(cluster string, wrong int) {
	c.t.Helper()
	eventually.Within(c.t, frameworkPatience, fmt.Sprint(wrong, " rows are wrong"), func() (bool, string) {
		last := map[string]string{}
		for _, r := range visible(c.t, cluster, changesTopic, 0) {
			var change struct {
				After struct {
					ID    int
					State string
				}
			}
			fatal(c.t, json.Unmarshal(r.Value, &change))
			last[fmt.Sprint(change.After.ID)] = change.After.State
		}
		n := 0
		for row := range strings.FieldsSeq(c.sql("select id, state from orders")) {
			if id, state, _ := strings.Cut(row, "|"); last[id] != state {
				n++
			}
		}
		return n == wrong, fmt.Sprint(n, " rows: ", c.connect.lastLines())
	})
}
