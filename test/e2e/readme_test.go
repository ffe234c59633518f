//go:build e2e

package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
)

// TestREADME_StartsABroker runs the one command of the README that TestManual in test/sim/life cannot. Its ports are free ones, on loopback.
func TestREADME_StartsABroker(t *testing.T) {
	t.Parallel()
	ports, err := freePorts(2)
	fatal(t, err)
	address, s := fmt.Sprint("127.0.0.1:", ports[0]), newShell(t)
	serve := strings.NewReplacer("0.0.0.0:9092", address, "hawser-1:9092", address).Replace(readmeCommand(t, "serve"))
	cmd := exec.Command("sh", "-c", fmt.Sprintf("exec hawser %s --http 127.0.0.1:%d", serve, ports[1]))
	cmd.Dir, cmd.Env = s.dir, s.env
	broker, err := startProcess(cmd, filepath.Join(s.dir, "log"))
	fatal(t, err)
	defer broker.end(syscall.SIGTERM, time.Minute)
	eventually.Within(t, time.Minute, "the broker answers", func() (bool, string) {
		list := exec.CommandContext(testContext(t), "sh", "-c", "hawser broker list --bootstrap-server "+address)
		list.Dir, list.Env = s.dir, s.env
		out, err := list.CombinedOutput()
		return err == nil && strings.Contains(string(out), fmt.Sprint(ports[0])), string(out)
	})
}
