//go:build e2e

package e2e

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
)

// release is the version 0.MINOR.
type release struct {
	minor  int
	commit string
}

var allReleases = []release{{1, "2c3adba"}, {2, "aee2241"}, {3, "00b0b3b0"}, {4, "73f0e852"}, {5, "20123ce7"}, {6, "86c49bd7"}, {7, "c77f4e6d"},
	{8, "d95f3d65"}, {9, "b403ad2a"}, {10, "8ad9055a"}, {11, "55f4ba7f"}}

// previousRelease is the commit of the only release that can run beside this version.
var previousRelease = allReleases[len(allReleases)-1].commit

func (r release) String() string { return fmt.Sprint("0.", r.minor) }

// The places in which a broker can keep its data.
const (
	inDirectory     = "disk"
	inBucketAndEtcd = "etcd"
)

func (r release) stores() []string {
	if r.minor == 1 {
		return []string{inDirectory}
	}
	return []string{inDirectory, inBucketAndEtcd}
}

// releasedBinary returns the program of a commit. It builds each commit once, and keeps it beside the tools of scripts/tools.
func releasedBinary(t *testing.T, commit string) string {
	path := filepath.Join(toolCache(), "releases", commit)
	if _, err := os.Stat(path); err == nil {
		return path
	}
	fatal(t, os.MkdirAll(filepath.Dir(path), 0o755))
	// Another test may build the same commit meanwhile, so the program gets its name only when it is whole.
	const script = `git -C ../.. archive "$0" | tar -xC "$1"; cd "$1"; go build -trimpath -o "$2.$$" ./cmd/hawser; mv "$2.$$" "$2"`
	runProgram(t, exec.CommandContext(testContext(t), "sh", "-ec", script, commit, t.TempDir(), path))
	return path
}

// runsInstead is the wrap of a broker that runs another binary.
func runsInstead(binary string) []string { return []string{"sh", "-c", "exec '" + binary + `' "$@"`} }

// TestReleases_OpenAndFinish starts this version on what each release has stored. Clients must see what they saw with that release,
// and the work that the release has begun must finish.
func TestReleases_OpenAndFinish(t *testing.T) {
	t.Parallel()
	eachRecording(t, func(r *recording) {
		r.prepare()
		want, err := os.ReadFile(r.file(".txt"))
		fatal(r.t, err)
		for part, dir := range r.dirs {
			unpack(r.t, r.file(".tar.zst"), part, dir)
		}
		r.start()
		if r.others["prod"] != nil {
			r.h.waitSays("topic list", "hawser.cut.gone.") // see setAsideName
		}
		eventually.Within(r.t, pushPatience, "clients see the same as with the release", func() (bool, string) {
			difference := differentLines(string(want), r.state())
			if difference != "" {
				r.t.Logf("not yet:\n%s", difference)
				backoff.Sleep(r.t.Context(), time.Second) // reading the state is expensive
			}
			return difference == "", difference
		})
		if r.store == inBucketAndEtcd && tier.Size("HAWSER_FINISH_IN_BUCKETS", 0, 1) == 0 {
			return // it is the same work as on the disk, and takes twice as long
		}
		for _, w := range slices.Backward(r.works()) {
			w.finish(r)
		}
	})
}

var record = flag.Bool("record", false, "let TestReleases_Record write the files in testdata/releases")

// TestReleases_Record lets a release begin the work in recordedWorks, and keeps what it has stored. Name the release:
//
//	go test -tags e2e ./test/e2e -run 'TestReleases_Record/0.11$' -record
func TestReleases_Record(t *testing.T) {
	if !*record {
		t.Skip("it needs -record")
	}
	t.Parallel()
	eachRecording(t, func(r *recording) {
		t := r.t
		r.old = releasedBinary(t, r.commit)
		r.prepare()
		r.h.wrap = runsInstead(r.old)
		for _, other := range r.others {
			other.wrap = runsInstead(releasedBinary(t, previousRelease))
		}
		r.start()
		for _, w := range r.works() {
			w.begin(r)
		}
		state := r.settledState()
		if r.store == inDirectory {
			r.h.Kill() // so that the next version also reads the journal
		} else {
			r.h.Stop() // a broker that still seems to run would delay the next one
		}
		for _, cleanup := range r.afterStop {
			cleanup()
		}
		for _, other := range r.others {
			other.Stop()
			fatal(t, os.RemoveAll(filepath.Join(other.data(), "trends.ring"))) // it is large, and only has charts
		}
		if r.store == inBucketAndEtcd {
			r.etcd.shrinkAndStop()
		}
		fatal(t, os.MkdirAll(filepath.Dir(r.file("")), 0o755))
		fatal(t, os.WriteFile(r.file(".txt"), []byte(state), 0o644))
		pack(t, r.file(".tar.zst"), r.dirs)
		if r.store == inBucketAndEtcd || r.minor == 1 {
			r.saveMetadata()
		}
	})
}

// recording is a broker of a release in one store, with the clusters at the other end of its links.
type recording struct {
	release
	t     *testing.T
	store string
	old   string // the program of the release, while it is recorded

	h       *Hawser
	secured string // the listener of h for logins
	etcd    *etcdServer
	bucket  *bucketServer
	// others stand in for Kafkas, because a hawser with an authorizer starts much faster, and its directory is much smaller.
	others map[string]*Hawser
	dirs   map[string]string // by their name in the archive

	afterStop []func() // ends the clients that must outlast the release
}

// The links of a recording have the addresses of the other clusters, so each release has a block of fixed ports. They are above those of
// internal/ports, and below those that the system chooses from.
const (
	recordedPorts     = 32_000
	portsOfARecording = 10
)

// recordedListeners has the listeners by their place in the block. Add new ones at the end.
var recordedListeners = []string{"lock", "east", "east with logins", "prod", "dr", "old", "new"}

func (r release) address(listener string) string {
	return fmt.Sprint("127.0.0.1:", recordedPorts+r.minor*portsOfARecording+slices.Index(recordedListeners, listener))
}

// eachRecording runs a subtest for each release and store. The stores of a release take turns, because they share its ports.
func eachRecording(t *testing.T, test func(*recording)) {
	for _, release := range allReleases {
		t.Run(release.String(), func(t *testing.T) {
			t.Parallel()
			eventually.Within(t, 5*pushPatience, "no other run uses the ports of the release", func() (bool, error) {
				lock, err := net.Listen("tcp", release.address("lock"))
				if err == nil {
					t.Cleanup(func() { lock.Close() })
				}
				return err == nil, err
			})
			for _, store := range release.stores() {
				t.Run(store, func(t *testing.T) { test(&recording{release: release, t: t, store: store}) })
			}
		})
	}
}

func (r *recording) file(ending string) string {
	return filepath.Join(releases, r.release.String(), r.store+ending)
}

func (r *recording) works() []recordedWork {
	return slices.DeleteFunc(slices.Clone(recordedWorks), func(w recordedWork) bool { return r.minor < w.since })
}

// A recording is opened years later, so nothing in it may expire.
const recordedConfigs = `log.retention.ms=-1
offsets.retention.minutes=2147483647
log.cleaner.backoff.ms=500
offsets.topic.num.partitions=2
transaction.state.log.num.partitions=2
auto.create.topics.enable=false
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="bob-secret";
`

// prepare chooses the directories and arguments of all servers, and starts none.
func (r *recording) prepare() {
	t := r.t
	broker := func(plain, secured string, store []string) *Hawser {
		listeners := "listeners=PLAINTEXT://" + plain
		if secured != "" {
			listeners += ",SASL_PLAINTEXT://" + secured
		}
		file := saved(t, t.TempDir(), "server.properties", recordedConfigs+listeners+"\n")
		return newHawserOf(t, nil, [][]string{append([]string{"--config", file}, store...)})
	}
	r.others, r.dirs = map[string]*Hawser{}, map[string]string{}
	for _, w := range r.works() {
		for _, name := range w.others {
			secured := ""
			if listener := name + " with logins"; slices.Contains(recordedListeners, listener) {
				secured = r.address(listener)
			}
			r.others[name] = broker(r.address(name), secured, nil)
			r.dirs[name] = r.others[name].data()
		}
	}
	var store []string
	if r.store == inBucketAndEtcd {
		r.bucket, r.etcd = newS3(t), newEtcd(t)
		r.dirs["bucket"], r.dirs["etcd"] = r.bucket.args[len(r.bucket.args)-1], r.etcd.args[1]
		store = []string{"--set", "hawser.metadata.endpoints=" + r.etcd.Address, "--set", flushInterval, "--store", r.bucket.store("records")}
	}
	r.secured = ports.Address(t)
	r.h = broker(ports.Address(t), r.secured, store)
	r.dirs["hawser"] = r.h.data()
}

// start starts the broker last, so that its links find this test's servers at their ports, and no others.
func (r *recording) start() {
	for _, other := range r.others {
		other.launch()
	}
	if r.store == inBucketAndEtcd {
		r.bucket.Start()
		r.etcd.Start()
	}
	for _, other := range r.others {
		other.waitReady(0)
	}
	r.h.Start()
}

func (r *recording) released(command string) *exec.Cmd {
	return exec.CommandContext(testContext(r.t), r.old, strings.Fields(command+" --url "+r.h.HTTP)...)
}

// run gives a command with the command line of the release.
func (r *recording) run(command string) {
	r.t.Helper()
	runProgram(r.t, r.released(command))
}

// await repeats a command of the release until its output has a text.
func (r *recording) await(command, text string) {
	r.t.Helper()
	eventually.Within(r.t, pushPatience, command+" says "+text, func() (bool, string) {
		out, _ := r.released(command).CombinedOutput()
		return strings.Contains(string(out), text), string(out)
	})
}
