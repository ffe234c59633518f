package broker_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/internal/eventually"
)

// run runs a command against a broker, and returns its exit code and all its output with single spaces.
func (s *cloud) run(b *broker.Broker, args ...string) (int, string) {
	var out bytes.Buffer
	code := cli.Main(s.t.Context(), append(args, "--url", "http://"+b.HTTPAddress(), "--user", "token", "--password", b.Token()), &out, &out, cli.Hooks{})
	return code, strings.Join(strings.Fields(strings.ReplaceAll(out.String(), "|", " ")), " ")
}

func (s *cloud) says(b *broker.Broker, wantCode int, want string, args ...string) {
	s.t.Helper()
	if code, out := s.run(b, args...); code != wantCode || !strings.Contains(out, want) {
		s.t.Errorf("%v exits with %d and says %q, want %d and %q", args, code, out, wantCode, want)
	}
}

// spoil changes a text in the objects that have it, and returns the last of them.
func (s *cloud) spoil(text string) (found string) {
	for key, content := range s.bucket.Objects() {
		if bytes.Contains(content, []byte(text)) {
			s.bucket.Set(key, bytes.ReplaceAll(content, []byte(text), []byte(strings.ToUpper(text))))
			found = key
		}
	}
	_, found, _ = strings.Cut(found, "/")
	return found
}

func TestAChangedRecordIsNamedAndSkippedButNeverServed(t *testing.T) {
	t.Parallel()
	s := newCloud(t)
	b := s.start(1)
	c := client(t, b)
	create(t, c, "t", 1)
	create(t, c, "other", 1)
	s.write(b, "t", "first")
	aborted := client(t, b, kgo.TransactionalID("x"))
	s.ok(aborted.BeginTransaction())
	s.ok(aborted.ProduceSync(within(t), &kgo.Record{Topic: "t", Value: []byte("aborted")}).FirstErr())
	s.write(b, "t", "victim")
	s.ok(aborted.EndTransaction(within(t), kgo.TryAbort))
	s.write(b, "t", "last")
	s.write(b, "other", "intact")
	s.says(b, 0, "Broker 1 has checked", "scrub")
	stop(t, b)
	key := s.spoil("victim")
	for name := range s.bucket.Objects() {
		if strings.Contains(name, "/image/") && !strings.HasSuffix(name, ".twin") {
			s.bucket.Set(name, nil)
		}
	}

	b = s.start(1)
	s.says(b, 1, "t 0 2 2 not as it was written "+key, "scrub")
	s.shows(b, "/health/ready", key+" is not as it was written, with offsets 2 to 2 of t-0")
	s.shows(b, "/metrics", "hawser_store_damaged_objects 1")
	s.holds(b, "other", "intact")
	s.says(b, 0, "t 0 2 2", "scrub", "skip", "t", "0", "--dry-run")
	s.says(b, 1, "does not exist", "scrub", "skip", "t", "1")
	s.says(b, 1, key, "scrub", "show")
	s.says(b, 0, "t 0 2 2", "scrub", "skip", "t", "0")
	s.write(b, "t", "new")
	s.holds(b, "t", "first", "last", "new")
	s.says(b, 0, "Broker 1 has checked", "scrub")
	s.shows(b, "/metrics", "hawser_store_damaged_objects 0")
	stop(t, b)
	s.holds(s.start(1), "t", "first", "last", "new")
}

func TestADamagedMirrorPartitionIsCopiedAgain(t *testing.T) {
	t.Parallel()
	s, source := newCloud(t), start(t, t.TempDir(), nil)
	b := s.start(1)
	create(t, client(t, source), "t", 1)
	s.says(b, 0, "", "link", "create", "l", "--source-bootstrap-server", source.KafkaAddress())
	s.says(b, 0, "", "mirror", "create", "t", "--link", "l")
	values := []string{"first", "victim", "last"}
	for n, value := range values {
		s.write(source, "t", value)
		s.holds(b, "t", values[:n+1]...)
	}
	stop(t, b)
	s.spoil("victim")
	b = s.start(1)
	eventually.Within(t, 2*time.Minute, "the damage is gone", func() (bool, any) {
		code, out := s.run(b, "scrub")
		return code == 0, out
	})
	s.write(source, "t", "new")
	s.holds(b, "t", append(values, "new")...)
}
