//go:build bench

package bench

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/distance"
)

var openACLs = []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}

// fillIdle creates topics with three partitions. Each gets ten ACLs, and two groups that read it and the next one.
func fillIdle(t *testing.T, admin *kadm.Client, topics int) {
	var names, users []string
	for n := range topics {
		names = append(names, fmt.Sprintf("prod.team-%02d.events-%05d", n%50, n))
	}
	for n := range 10 {
		users = append(users, fmt.Sprintf("User:app-%05d", n))
	}
	for some := range slices.Chunk(names, 100) {
		created, err := admin.CreateTopics(t.Context(), 3, 1, nil, some...)
		_, aclErr := admin.CreateACLs(t.Context(), kadm.NewACLs().Topics(some...).ResourcePatternType(kadm.ACLPatternLiteral).Allow(users...).Operations(kadm.OpRead))
		if err = errors.Join(err, created.Error(), aclErr); err != nil {
			t.Fatal(err)
		}
	}
	for n := range 2 * topics {
		var offsets kadm.Offsets
		for p := range 6 {
			offsets.AddOffset(names[(n/2+p/3)%topics], int32(p%3), 0, -1)
		}
		eventuallyAsked(t, startWithin, "a group commits", func(ctx context.Context) (bool, string) {
			err := admin.CommitAllOffsets(ctx, fmt.Sprintf("service-%05d-consumer", n), offsets)
			return err == nil, fmt.Sprint(err)
		})
	}
}

// TestIdleLink measures a link with --protect whose Kafka has 1,000 topics, 2,000 groups and 10,000 ACLs, and nothing to do.
func TestIdleLink(t *testing.T) {
	t.Setenv("GOGC", "100") // brokers inherit it
	topics := envInt(t, "HAWSER_BENCH_TOPICS", 1000)
	length := time.Duration(envInt(t, "HAWSER_BENCH_SECONDS", 60)) * time.Second
	line, err := distance.New("", 0, 16<<20)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(line.Close)
	at := here
	at.line = line
	at.more = strings.Join(openACLs, "\n") + "\nlog.index.size.max.bytes=100000\n"
	source := startKafkaAt(t, "source", at)
	fillIdle(t, kadm.NewClient(source.client), topics)
	source.client.Close()
	results := map[string]float64{}
	for name, binary := range map[string]func(*testing.T) string{"this": hawserBinary, "beside": besideBinary} {
		t.Run(name, func(t *testing.T) {
			h := startBinary(t, binary(t), "", append(slices.Clone(openACLs), profilesOn)...)
			url, _, _ := strings.Cut(h.cluster, "/kafka/")
			run := func(command string) string {
				out, _ := exec.CommandContext(t.Context(), binary(t), append(strings.Fields(command), "--url", url)...).CombinedOutput()
				return string(out)
			}
			created := run("link create prod --protect --source-bootstrap-server " + source.bootstrap)
			eventuallyAsked(t, 10*time.Minute, "all topics are mirrored", func(context.Context) (bool, string) {
				time.Sleep(2 * time.Second)
				return strings.Count(run("mirror list --link prod"), "ACTIVE") >= topics, created
			})
			time.Sleep(20 * time.Second) // for the first syncs
			bytes, cpu, sourceCPU := line.Bytes(), cpuSeconds(t, h.pid()), cpuSeconds(t, source.pid())
			time.Sleep(length)
			results["bytes of "+name] = float64(line.Bytes()-bytes) / length.Seconds()
			results["CPU of "+name] = (cpuSeconds(t, h.pid()) - cpu) / length.Seconds()
			fmt.Printf("%s: %.1f KB/s, %.3f cores of hawser, %.3f of Kafka\n", t.Name(), results["bytes of "+name]/1e3, results["CPU of "+name],
				(cpuSeconds(t, source.pid())-sourceCPU)/length.Seconds())
			h.profileAfter(t, 0, "idle-"+name)()
		})
	}
	wantRatio(t, results, "bytes of beside", "bytes of this", 3)
	wantRatio(t, results, "CPU of beside", "CPU of this", 3)
}
