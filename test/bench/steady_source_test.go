//go:build bench

package bench

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// tap passes connections on to a second listener of a Kafka, and notes when the records of lags are fetched. It parses nothing, because a fetch
// session has one request at a time.
type tap struct {
	address string
	lags    atomic.Pointer[lags]
}

// serve returns the properties that give the broker this listener.
func (p *tap) serve(t *testing.T, plain string, controller, port int) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	p.address = l.Addr().String()
	go func() {
		for near, err := l.Accept(); err == nil; near, err = l.Accept() {
			go p.pass(near, fmt.Sprint("127.0.0.1:", port))
		}
	}()
	return fmt.Sprintf(`listeners=PLAINTEXT://%[1]s,CONTROLLER://127.0.0.1:%[2]d,TAP://127.0.0.1:%[3]d
advertised.listeners=PLAINTEXT://%[1]s,TAP://%[4]s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,TAP:PLAINTEXT
`, plain, controller, port, p.address)
}

func (p *tap) watch(l *lags) (stop func()) {
	p.lags.Store(l)
	return func() { p.lags.Store(nil) }
}

// watched is a writer that shows its bytes first.
type watched struct {
	io.Writer
	see func([]byte)
}

func (w watched) Write(b []byte) (int, error) {
	w.see(b)
	return w.Writer.Write(b)
}

func (p *tap) pass(near net.Conn, address string) {
	defer near.Close()
	far, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	var asked atomic.Pointer[time.Time]
	go func() {
		defer far.Close()
		_, _ = io.Copy(watched{far, func([]byte) { asked.Store(new(time.Now())) }}, near) // both ends report their own errors
	}()
	_, _ = io.Copy(watched{near, func(b []byte) {
		l, now := p.lags.Load(), time.Now()
		for l != nil {
			at := bytes.Index(b, l.prefix)
			if at < 0 {
				return
			}
			l.note(b[at:], func(one *trip) { one.asked, one.fetched = *asked.Load(), now })
			b = b[at+1:]
		}
	}}, far)
}

// requestFrame finds the work of a stack. The thread of a producer also completes the fetches that wait for its records.
var requestFrame = regexp.MustCompile(`Delayed(Fetch)|KafkaApis\.handle(\w+?)Request|kafka\.(network)\.Processor|(coordinator)\.`)

// sampleRequests records the stacks of a Kafka if HAWSER_BENCH_PROFILES is set. The result adds the percent of its Java code for each kind of
// request. The kernel and the garbage collector are not in those.
func (k *kafkaBroker) sampleRequests(t *testing.T, name string) (add func(*figures)) {
	dir := os.Getenv("HAWSER_BENCH_PROFILES")
	if dir == "" {
		return func(*figures) {}
	}
	pid, file := fmt.Sprint(k.pid()), filepath.Join(dir, name+".jfr")
	mustRun(t, "jcmd", pid, "JFR.start", "name=requests", "settings=none", "+jdk.ExecutionSample#enabled=true", "+jdk.ExecutionSample#period=10ms")
	return func(f *figures) {
		mustRun(t, "jcmd", pid, "JFR.stop", "name=requests", "filename="+file)
		text, err := exec.CommandContext(t.Context(), "jfr", "print", "--events", "jdk.ExecutionSample", "--stack-depth", "64", file).Output()
		if err != nil {
			t.Fatal(err)
		}
		stacks, shares := strings.Split(string(text), "jdk.ExecutionSample")[1:], map[string]float64{}
		for _, stack := range stacks {
			kind := "other"
			if found := requestFrame.FindStringSubmatch(stack); found != nil {
				kind = strings.Join(found[1:], "")
			}
			shares[kind] += 100 / float64(len(stacks))
		}
		for _, kind := range slices.Sorted(maps.Keys(shares)) {
			f.add("% "+kind, shares[kind])
		}
	}
}
