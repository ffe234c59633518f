//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// TestSource_SpeaksWithKafka runs the tests of package link/remote/source that need a Kafka.
func TestSource_SpeaksWithKafka(t *testing.T) {
	t.Parallel()
	source := GuardedKafka(t) // with an authorizer, so that it has ACLs to list
	scramUser(t, kadm.NewClient(Client(t, source.Bootstrap())), "scram-probe", "scram-secret")
	cmd := exec.CommandContext(testContext(t), "go", "test", "-vet=off", "-count=1", "-v", "-run=^TestRealKafka", "github.com/hawserio/hawser/link/remote/source")
	cmd.Env = append(os.Environ(), "HAWSER_TEST_KAFKA="+source.Bootstrap(), "HAWSER_TEST_KAFKA_SASL="+source.Logins())
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, failuresLast(string(out)))
	}
	for _, name := range []string{"IsMirrored", "TrimsRecreatesAndIsCaughtUp", "OpenTransactionIsNotCaughtUp", "GroupsAndConfigs", "ACLs", "Logins"} {
		if !strings.Contains(string(out), "--- PASS: TestRealKafka"+name+" ") {
			t.Errorf("TestRealKafka%s did not pass:\n%s", name, out)
		}
	}
}

// failuresLast reorders the output of go test -v, so that the end of a report says what failed.
func failuresLast(out string) string {
	var passed, failed string
	for test := range strings.SplitSeq(out, "=== RUN") {
		if strings.Contains(test, "--- FAIL") {
			failed += test
		} else {
			passed += test
		}
	}
	return passed + failed
}
