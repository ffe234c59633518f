package standby

import (
	"embed"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/servers"
)

//go:embed testdata/*.java
var programs embed.FS

// program returns the path of a Java file.
func program(t *testing.T, name string) string {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, programs))
	return filepath.Join(dir, "testdata", name)
}

func java(libs string, args ...string) *exec.Cmd {
	return exec.Command("java", append([]string{"-Xmx512m", "-Xms128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xlog:disable",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", filepath.Join(libs, "*")}, args...)...)
}

// jvm runs Brokers.java.
type jvm struct {
	process  *servers.Process
	commands io.Writer
	answers  *os.File
}

func startJVM(t *testing.T, libs string) jvm {
	answers, out, err := os.Pipe()
	must(t, err)
	defer out.Close()
	t.Cleanup(func() { answers.Close() })
	cmd := java(libs, program(t, "Brokers.java"))
	cmd.Stdout = out
	commands, err := cmd.StdinPipe()
	must(t, err)
	return jvm{start(t, cmd), commands, answers}
}

func (j jvm) do(t *testing.T, command string) {
	fmt.Fprintln(j.commands, command)
	must(t, j.answers.SetReadDeadline(time.Now().Add(patience)))
	if _, err := io.ReadFull(j.answers, make([]byte, len("done\n"))); err != nil {
		j.process.Kill()
		t.Fatalf("Kafka has not carried out %q: %v", command, err)
	}
}
