//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// onlyBucketArgs are the arguments of a broker that keeps records and metadata in the bucket.
func onlyBucketArgs(bucket *bucketServer) []string {
	return onlyBucketAt(bucket.store("only"))
}

func onlyBucketAt(store string) []string {
	return []string{"--set", "hawser.store.passphrase=the passphrase of the tests", "--set", flushInterval, "--store", store}
}

func TestOnlyBucket_AMirrorSurvivesALostDisk(t *testing.T) {
	t.Parallel()
	mirrorAndLoseDisk(t, "lost-only-disk", onlyBucketArgs(startS3(t)))
}

// TestOnlyBucket_StartsAsDocumented runs the commands of docs/cluster.md with other addresses, and then loses the disk.
func TestOnlyBucket_StartsAsDocumented(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/cluster.md")
	fatal(t, err)
	_, section, _ := strings.Cut(string(page), "\n## One broker with only a bucket\n")
	const topic = "documented-bucket"
	k, sh := SharedKafka(t), newShell(t)
	source := Client(t, k.Bootstrap())
	CreateTopic(t, source, topic, 1, 1, nil)
	write(t, source, topic, 0, 100, "before")
	ours := strings.NewReplacer("https://s3.example.com", startS3(t).URL, "s3://bucket", "s3://hawser", "broker-1:9092", k.Bootstrap(),
		"orders", topic, "hawser.key", filepath.Join(sh.dir, "hawser.key"))
	var h *Hawser
	for line := range strings.Lines(ours.Replace(strings.Split(section, "```\n")[1])) {
		if args, is := strings.CutPrefix(line, "hawser serve "); is {
			h = StartHawser(t, strings.Fields(strings.ReplaceAll(args, "'", ""))...)
			sh.env = append(sh.env, "HAWSER_REST_URL="+h.HTTP)
			continue
		}
		sh.run(step{line: line})
	}
	h.LoseDisk()
	write(t, source, topic, 0, 100, "after")
	WaitCaughtUp(t, source, Client(t, h.Kafka), topic, 1, time.Minute)
	sh.run(step{line: "hawser mirror verify " + topic})
}

func TestOnlyBucket_KillsWithALostDisk(t *testing.T) {
	t.Parallel()
	loseDisks(t, tier.Rounds(t, "HAWSER_LOST_DISKS", 2, 30), onlyBucketArgs(startS3(t)))
}

// TestOnlyBucket_Takeover starts a second machine while the first one is busy, and then the first one while the second one is paused.
func TestOnlyBucket_Takeover(t *testing.T) {
	t.Parallel()
	args := onlyBucketArgs(startS3(t))
	first, second := StartHawser(t, args...), newHawser(t, nil, append(args, "--node-id", "2")...)
	stops := func(h, successor *Hawser) {
		t.Helper()
		eventually.True(t, "the replaced broker exits", h.process.ended)
		log, err := os.ReadFile(h.logPath())
		fatal(t, err)
		if h.process.err == nil || !strings.Contains(string(log), "has taken over the bucket") || !strings.Contains(string(log), successor.data()) {
			t.Errorf("it exits with %v, and must name its successor", h.process.err)
		}
	}
	CreateTopic(t, Client(t, first.Kafka), "events", 2, 1, nil)
	events := startEvents(t, &Hawser{Kafka: first.Kafka + "," + second.args[4]}, 2)
	events.more(20)

	begun := time.Now()
	second.Start()
	t.Logf("the second broker is ready after %v", time.Since(begun).Round(time.Millisecond))
	stops(first, second)
	file := filepath.Join(first.data(), "bucket-owner.json")
	if out, code := runBroker(t, first.args); code == 0 || !strings.Contains(out, "delete "+file) {
		t.Errorf("a restart of the replaced broker: exit %d\n%s", code, out)
	}
	events.more(20)

	fatal(t, second.Signal(syscall.SIGSTOP))
	fatal(t, os.Remove(file))
	first.Start()
	fatal(t, second.Signal(syscall.SIGCONT))
	stops(second, first)
	events.more(20)
	events.stop()
	events.check(readCommitted(t, first.Kafka, "events", 2))
}

func TestOnlyBucket_ASuccessorWithAnotherIDKeepsTheAuditLog(t *testing.T) {
	t.Parallel()
	args := onlyBucketArgs(startS3(t))
	first := StartHawser(t, args...)
	CreateTopic(t, Client(t, first.Kafka), "audited", 1, 1, nil)
	first.Stop()
	second := StartHawser(t, append(args, "--node-id", "2")...)
	if audit, err := os.ReadFile(filepath.Join(second.data(), "audit.log")); !strings.Contains(string(audit), "audited") {
		t.Errorf("the audit log lacks the creation of the topic: %v\n%s", err, audit)
	}
}

// TestOnlyBucket_Migrate moves the data directories of a release into buckets. The mirror cluster runs there, and its source is moved back.
func TestOnlyBucket_Migrate(t *testing.T) {
	t.Parallel()
	archives, err := filepath.Glob(filepath.Join(releases, "*.tar.zst"))
	fatal(t, err)
	openRelease(t, func(part string) (*Hawser, string) {
		from, args := t.TempDir(), onlyBucketArgs(startS3(t))
		unpack(t, archives[0], part, from)
		migrated(t, "to-bucket", from, args)
		if out, code := migrate(t, "to-bucket", from, args); code == 0 || !strings.Contains(out, "the migration has finished") {
			t.Errorf("a second migration: exit %d\n%s", code, out)
		}
		h, secured := newSecured(t, args...)
		if part == "source" {
			h, secured = newSecured(t, onDisk...)
			migrated(t, "to-disk", h.data(), args)
		}
		h.Start()
		return h, secured
	})
}
