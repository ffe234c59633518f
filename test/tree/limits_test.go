package tree_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
)

// limitTests names the test of each row of docs/limits.md, by its area and the beginning of its limit.
var limitTests = map[string]string{
	"Topics: partitions":               "broker.TestLimits",
	"Topics: new partitions":           "broker.TestLimits",
	"Topics: length":                   "broker.TestLimits",
	"Produce: record batch, comp":      "broker.TestLimits",
	"Produce: record batch, decomp":    "broker.TestLimits",
	"Produce: request":                 "broker.TestLimits",
	"Consume: response":                "handler.TestFetchMaxBytes",
	"Kafka API: request that carries":  "broker.TestLimits",
	"Kafka API: topics, partitions":    "broker.TestLimits",
	"Kafka API: request before":        "broker.TestLimitBeforeAuthentication",
	"Kafka API: string":                "broker.TestLimitsOfStrings",
	"REST: string":                     "broker.TestLimitsOfStrings",
	"Kafka API: memory":                "handler.TestLargeRequestsTakeWhatIsReserved",
	"Kafka API: connections":           "handler.TestTheIdlestConnectionMakesRoom",
	"Share groups: sessions":           "broker.TestShareGroup_WrongRequests",
	"Share groups: partitions":         "broker.TestShareGroup_WrongRequests",
	"Groups: metadata":                 "broker.TestLimitsOfCoordinators",
	"Groups: subtopologies":            "group/rebalance.TestInvalidTopologies",
	"Groups: members":                  "group.TestShareGroupLives",
	"Groups: regular":                  "broker.TestLimitsOfCoordinators",
	"Transactions: timeout":            "broker.TestLimitsOfCoordinators",
	"Authentication: failed":           "auth.TestFailedLoginsAreSlowedDown",
	"Authentication: OAuth":            "auth.TestLongTokensAreRejected",
	"Authentication: SCRAM":            "broker.TestLimitsOfCoordinators",
	"REST: request body":               "broker.TestLimits",
	"REST: one produced":               "broker.TestLimits",
	"REST: records in one":             "test/e2e.TestRecords_WorstFitInOneGiB",
	"Produce: headers":                 "kafka/batch.TestHeadersOfARecordAreLimited",
	"Schemas: decoded":                 "schema.TestLimits",
	"Schemas: schema":                  "schema.TestBadRecordsDoNotHideGoodOnes",
	"Command line: line":               "test/e2e.TestProduceTakesWhatPeoplePipeIn",
	"Command line: file":               "cli.TestLimitsOfInput",
	"Command line: values":             "manifest.TestFilesThatWouldFillTheMemoryAreRefused",
	"Command line: properties":         "cli.TestLimitsOfInput",
	"Command line: entries":            "cli.TestLinkImportRefusesHugeFiles",
	"Command line: password":           "cli.TestLimitsOfInput",
	"Links: length":                    "broker.TestLimits",
	"Links: filters":                   "broker.TestLimits",
	"Links: ACLs":                      "link/mirroring/task.TestACLSync",
	"Links: mirror topics":             "link.TestLimitsOfCommands",
	"Links: `--pattern`":               "link.TestLimitsOfCommands",
	"Links: memory":                    "link/remote/fetcher.TestFramesOfAllLoopsFitIntoTheMemory",
	"Links: response":                  "link/remote/source.TestResponseAboveTheLimitIsNotRead",
	"Links: connections that read":     "link/remote/fetcher.TestNumberOfConnectionsFollowsTheNetwork",
	"Links: connections that a source": "link/remote/reverseconn.TestConnectionsAreBounded",
	"Links: fetch sessions":            "link/remote/fetcher.TestIdlePartitionsCostLittle",
	"Links: quota":                     "link.TestTooManyQuotasAreReported",
	"Links: schemas":                   "link/schemas.TestResponsesAreBounded",
	"Failover: transactions":           "link/recovery/rewind.TestAScanHasALimit",
	"Failover: recorded group":         "link/local/outage.TestTopicsWithTooManyOffsetsAreNamed",
	"Failback: unmirrored":             "link/pushing/writer.TestUnmirroredKeysAreLimited",
	"Quarantine: lost":                 "link/state/loss.TestALargePartitionIsNotCopied",
	"Links: rehearsals":                "link/recovery/rehearsal.TestALinkHasEightRehearsalsAtOnce",
	"Produce: idempotent":              "partition.TestNumberOfProducersIsLimited",
	"Metadata: size":                   "meta.TestSpaceRunsOut",
	"Disk: data":                       "partition.TestWritesWaitWhileTooMuchIsUnsynced",
	"Storage: time":                    "partition.TestAppendsAreRefusedWhileSyncsHang",
	"Bucket: records":                  "store/object.TestWritesWaitForUploads",
	"Console: events":                  "event.TestRingKeepsTheNewest",
	"Metrics: series":                  "broker/metrics.TestOnlyTheLargestLagsAreMetrics",
	"Audit log: topics":                "rest.TestAuditEntriesHaveALimit",
	"Audit log: size":                  "event.TestFullAuditLogIsRenamed",
	"Audit log: full files":            "event.TestFullAuditLogIsRenamed",
}

// TestEveryLimitIsTested holds the page of limits to the tests that try them, and to the defaults of the configs that it names.
func TestEveryLimitIsTested(t *testing.T) {
	t.Chdir(root)
	page, err := os.ReadFile("docs/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	for line := range strings.Lines(string(page)) {
		cells := strings.Split(line, "|")
		if len(cells) < 6 || cells[1] == " Area " || strings.HasPrefix(cells[1], "--") || cells[1] == " Cluster " {
			continue
		}
		row := strings.TrimSpace(cells[1]) + ": " + strings.TrimSpace(cells[2])
		key := ""
		for prefix := range limitTests {
			if strings.HasPrefix(row, prefix) && len(prefix) > len(key) {
				key = prefix
			}
		}
		if key == "" {
			t.Errorf("no test is named for the limit %q", row)
			continue
		}
		found[key] = true
		checkDefault(t, row, strings.TrimSpace(cells[3]), cells[4])
	}
	for key, test := range limitTests {
		if !found[key] {
			t.Errorf("docs/limits.md has no limit %q", key)
		}
		dir, name, _ := strings.Cut(test, ".")
		files, _ := filepath.Glob(filepath.Join(dir, "*_test.go"))
		there := false
		for _, file := range files {
			text, err := os.ReadFile(file)
			there = there || err == nil && strings.Contains(string(text), "func "+name+"(")
		}
		if !there {
			t.Errorf("%s, which tests the limit %q, is not there", test, key)
		}
	}
}

var configName = regexp.MustCompile("`([a-z0-9.]+\\.[a-z0-9.]+)`")

// otherUnits are configs that change a limit, but whose value is not the limit.
var otherUnits = []string{"max.connections", "max.connections.per.ip", "queued.max.request.bytes", "num.cluster.link.fetchers"}

// units are how the page writes numbers; the first that fits counts.
var units = strings.NewReplacer(" GiB", "*1073741824", " MiB", "*1048576", " KiB", "*1024", " min", "*60000", " bytes", "", ",", "")

// checkDefault compares a limit with the default of the config that changes it.
func checkDefault(t *testing.T, row, value, setting string) {
	t.Helper()
	for _, name := range configName.FindAllStringSubmatch(setting, -1) {
		key, is := config.Broker.Key(name[1])
		if !is {
			key, is = config.Topic.Key(name[1])
		}
		if !is {
			key, is = config.Link.Key(name[1])
		}
		want := units.Replace(value)
		if factor, unit, has := strings.Cut(want, "*"); has {
			want = product(factor, unit)
		}
		if !is || key.Default != want && !slices.Contains(otherUnits, key.Name) {
			t.Errorf("%s: the page says %s, and the default of %s is %q", row, value, name[1], key.Default)
		}
	}
}

func product(a, b string) string {
	x, _ := strconv.ParseInt(a, 10, 64)
	y, _ := strconv.ParseInt(b, 10, 64)
	return strconv.FormatInt(x*y, 10)
}
