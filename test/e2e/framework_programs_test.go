//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
)

// frameworkPatience allows for the start of a large JVM on a busy machine.
const frameworkPatience = 5 * time.Minute

// startFramework runs a Java source file with the jars of a tool, and with a directory as its argument.
func startFramework(t *testing.T, libs, file string) *watched {
	dir := t.TempDir()
	args := append(javaArgs("1g", tool(t, libs)), "-Djava.io.tmpdir="+dir)
	for _, name := range []string{"java.util", "java.lang", "java.nio", "sun.nio.ch"} {
		args = append(args, "--add-opens=java.base/"+name+"=ALL-UNNAMED")
	}
	cmd := exec.CommandContext(testContext(t), "java", append(args, file, dir)...)
	cmd.Env = append(os.Environ(), "SPARK_LOCAL_IP=127.0.0.1", "SPARK_LOCAL_HOSTNAME=localhost")
	return startWatched(t, cmd)
}

// ask gives a program a command, and returns its answer.
func (w *watched) ask(command string) string {
	w.t.Helper()
	const mark = "answer "
	before := len(w.said(mark))
	_, err := fmt.Fprintln(w.input, command)
	fatal(w.t, err)
	eventually.Within(w.t, frameworkPatience, "the program answers "+command, func() (bool, string) {
		w.mustRun()
		return len(w.said(mark)) > before, w.lastLines()
	})
	return strings.TrimPrefix(w.said(mark)[before], mark)
}

func (w *watched) do(commands ...string) {
	w.t.Helper()
	for _, command := range commands {
		if answer := w.ask(command); answer != "ok" {
			w.t.Fatalf("%s: %s\n%s", command, answer, w.lastLines())
		}
	}
}

func (w *watched) mustRun() {
	w.t.Helper()
	if w.process.ended() {
		w.t.Fatalf("the program has ended: %s", w.lastLines())
	}
}

const workerProperties = `group.id=connect
plugin.discovery=service_load
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
config.storage.topic=connect-configs
offset.storage.topic=connect-offsets
status.storage.topic=connect-status
offset.storage.partitions=1
status.storage.partitions=1
scheduled.rebalance.max.delay.ms=0
session.timeout.ms=20000
task.shutdown.graceful.timeout.ms=20000
`

// startWorker runs a distributed worker of Kafka Connect, with the connectors Ticks and Changes, and those of more entries of the class path.
func startWorker(t *testing.T, properties string, more ...string) *watched {
	dir := t.TempDir()
	services := filepath.Join(dir, "META-INF", "services")
	file := filepath.Join(dir, "worker.properties")
	fatal(t, os.MkdirAll(services, 0o755))
	fatal(t, os.WriteFile(filepath.Join(services, "org.apache.kafka.connect.source.SourceConnector"), []byte("Ticks\nChanges\n"), 0o644))
	fatal(t, os.WriteFile(file, []byte(workerProperties+properties), 0o600))
	cmd := javaProgram(t, "Ticks", file)
	cmd.Args[slices.Index(cmd.Args, "-cp")+1] += ":" + strings.Join(append(more, dir), ":")
	return startWatched(t, cmd)
}

func (w *watched) putConnector(url, body string) {
	eventually.Within(w.t, frameworkPatience, "Connect accepts the connector", func() (bool, any) {
		w.mustRun()
		rq, err := http.NewRequestWithContext(testContext(w.t), http.MethodPut, url, strings.NewReader(body))
		fatal(w.t, err)
		rq.Header.Set("Content-Type", "application/json")
		rs, err := http.DefaultClient.Do(rq)
		if err != nil {
			return false, err
		}
		defer rs.Body.Close()
		return rs.StatusCode/100 == 2, rs.Status + ": " + w.lastLines()
	})
}
