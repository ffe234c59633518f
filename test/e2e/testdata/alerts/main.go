// Command alerts reads alert rules by Prometheus' own parser, and evaluates each by its own engine over series that
// must make it fire and over series that must not.
package main

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"os"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
)

// The written cases last half an hour. Recorded scrapes have their own step, and last longer.
var (
	step  = 15 * time.Second // between two scrapes, and two evaluations
	steps = 120
)

var start = time.Unix(1_000_000, 0) // of all series

func main() {
	if len(os.Args) != 2 && len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: alerts FILE [SCRAPES INTERVAL]")
		os.Exit(2)
	}
	if err := check(os.Args[1], os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func check(file string, scrapes []string) error {
	groups, errs := rulefmt.ParseFile(file, false, model.UTF8Validation, parser.NewParser(parser.Options{}), slog.Default())
	if len(errs) > 0 {
		return fmt.Errorf("parse %s: %v", file, errs)
	}
	engine := promql.NewEngine(promql.EngineOpts{MaxSamples: 1e7, Timeout: time.Minute, EnableAtModifier: true, Parser: parser.NewParser(parser.Options{})})
	if len(scrapes) > 0 {
		return printFiring(engine, groups, scrapes[0], scrapes[1])
	}
	n := 0
	for _, group := range groups.Groups {
		for _, rule := range group.Rules {
			c, is := cases[rule.Alert]
			if !is {
				return fmt.Errorf("%s: there are no series for it", rule.Alert)
			}
			n++
			for want, sets := range map[bool][]series{true: c.fires, false: c.silent} {
				fired, err := fires(engine, rule, sets)
				if err != nil {
					return fmt.Errorf("%s: %w", rule.Alert, err)
				}
				if fired != want {
					return fmt.Errorf("%s: fired is %v, want %v, over %v", rule.Alert, fired, want, sets)
				}
			}
			if fired, err := fires(engine, rule, append(one("up", always(1)), deletedTopic...)); err != nil || fired != (rule.Alert == "HawserDeletionWaits") {
				return fmt.Errorf("%s: fired is %v for a deleted topic: %v", rule.Alert, fired, err)
			}
			for _, sets := range otherReasons[rule.Alert] {
				if fired, err := fires(engine, rule, sets); !fired {
					return fmt.Errorf("%s: it is silent over %v: %v", rule.Alert, sets, err)
				}
			}
			if err := checkTwoClusters(engine, rule, c); err != nil {
				return fmt.Errorf("%s: %w", rule.Alert, err)
			}
			fmt.Printf("%s fires, and is silent\n", rule.Alert)
		}
	}
	if n != len(cases) {
		return fmt.Errorf("%d rules for %d cases", n, len(cases))
	}
	fmt.Printf("%d alerts hold\n", n)
	return nil
}

// checkTwoClusters expects a rule to fire for a failing cluster beside a healthy one, and to name it, whichever label tells them apart.
func checkTwoClusters(engine *promql.Engine, rule rulefmt.Rule, c row) error {
	for _, label := range []string{"cluster", "namespace", "service"} {
		var sets []series
		for name, own := range map[string][]series{"failing": c.fires, "healthy": c.silent} {
			for _, s := range own {
				sets = append(sets, series{s.name, append([]string{label, name}, s.labels...), s.values})
			}
		}
		alerts, err := firing(engine, rule, sets)
		if err != nil {
			return err
		}
		if len(alerts) == 0 || slices.ContainsFunc(alerts, func(l labels.Labels) bool { return l.Get(label) != "failing" }) {
			return fmt.Errorf("with two clusters, it fires for %v. Keep the label %s in each by (…) and on (…)", alerts, label)
		}
	}
	return nil
}

func fires(engine *promql.Engine, rule rulefmt.Rule, sets []series) (bool, error) {
	alerts, err := firing(engine, rule, sets)
	return len(alerts) > 0, err
}

// firing evaluates a rule at every step, and returns the elements that are there without a gap for as long as the rule says.
func firing(engine *promql.Engine, rule rulefmt.Rule, sets []series) (alerts []labels.Labels, _ error) {
	ctx := context.Background()
	query, err := engine.NewRangeQuery(ctx, held{sets, start}, nil, rule.Expr, start, start.Add(time.Duration(steps-1)*step), step)
	if err != nil {
		return nil, err
	}
	defer query.Close()
	result := query.Exec(ctx)
	if result.Err != nil {
		return nil, result.Err
	}
	matrix, err := result.Matrix()
	if err != nil {
		return nil, err
	}
	needed := int(time.Duration(rule.For)/step) + 1
	for _, element := range matrix {
		var row []int64
		for _, point := range element.Floats {
			if len(row) > 0 && point.T-row[len(row)-1] != step.Milliseconds() {
				row = row[:0]
			}
			if row = append(row, point.T); len(row) >= needed {
				alerts = append(alerts, element.Metric)
				break
			}
		}
	}
	return alerts, nil
}

// series is one time series with its values, a step apart; the last one stays.
type series struct {
	name   string
	labels []string // name, value, name, value
	values []float64
}

func (s series) set() labels.Labels {
	return labels.FromStrings(append([]string{"__name__", s.name, "instance", "a:8090", "job", "hawser"}, s.labels...)...)
}

func (s series) at(i int) float64 { return s.values[min(i, len(s.values)-1)] }

// rising counts up by so much at each step.
func rising(by float64) []float64 {
	var values []float64
	for i := range steps {
		values = append(values, float64(i)*by)
	}
	return values
}

// gone is the value with which Prometheus ends a series.
var gone = math.Float64frombits(value.StaleNaN)

func always(v float64) []float64 { return []float64{v} }

// brief is v for a few steps and 0 before and after.
func brief(v float64) []float64 {
	return append(slices.Repeat([]float64{0}, 10), v, v, 0)
}

type row struct{ fires, silent []series }

func one(name string, values []float64, labels ...string) []series {
	return []series{{name, labels, values}}
}

var link = []string{"link", "from-prod"}

func on(more ...string) []string { return append(slices.Clone(link), more...) }

// buckets is a histogram of syncs of which all take longer than 0.25 s and a share longer than that.
func buckets(slow float64) []series {
	le := func(bound string, by float64) series {
		return series{"hawser_log_sync_seconds_bucket", []string{"le", bound}, rising(by)}
	}
	return []series{le("0.25", 100-slow), le("1", 100), le("+Inf", 100)}
}

func damage(values []float64, code, severity string) []series {
	return one("hawser_link_source_damage", values, on("code", code, "severity", severity)...)
}

// deletedTopic is what a protecting link shows after an unused topic was deleted on its source.
var deletedTopic = slices.Concat(damage(always(1), "SOURCE_TOPIC_DELETED", "WARNING"), damage(always(1), "SOURCE_TOPIC_REPLACED", "WARNING"))

// move has the metrics of a link with a target.
func move(name string, rpo, firstCopy []float64) []series {
	return slices.Concat(one("hawser_link_target_failing_topics", always(0), "link", name), one("hawser_link_target_rpo_seconds", rpo, "link", name),
		one("hawser_link_target_first_copy_offsets", firstCopy, "link", name))
}

// tookOver is a standby with a target after an emergency.
func chore(values []float64) []series {
	return one("hawser_link_chore", values, on("code", "STANDBY_BEHIND", "subject", "clicks")...)
}

var tookOver = append(move("live", always(gone), always(0)), one("hawser_link_protected", always(0), "link", "live", "state", "FAILED_OVER")...)

// otherReasons has more series for the rules that fire for several reasons.
var otherReasons = map[string][][]series{
	"HawserTwoWritableSides": {one("hawser_mirror_stranded_records", []float64{65, 65, 65, 66}, on("topic", "orders")...)},
	"HawserTargetBehind":     {move("unknown", []float64{1, gone}, always(0)), move("stuck", always(gone), []float64{1, 2, 3})},
}

var cases = map[string]row{
	"HawserTargetBehind":       {move("behind", always(61), always(0)), slices.Concat(move("well", brief(90), always(0)), move("new", always(gone), rising(1)), tookOver)},
	"HawserTargetLacksRecords": {one("hawser_link_target_missing_offsets", always(9003), link...), one("hawser_link_target_missing_offsets", brief(7), link...)},

	"HawserClusterGone": {one("up", []float64{1, gone}), append(one("up", []float64{1, gone}, "pod", "old"), one("up", always(1), "pod", "new")...)},
	"HawserDiskFilling": {append(one("hawser_disk_free_bytes", always(9)), one("hawser_disk_size_bytes", always(100))...),
		append(one("hawser_disk_free_bytes", always(11)), one("hawser_disk_size_bytes", always(100))...)},
	"HawserStorageHangs": {one("hawser_log_stalled_seconds", always(61)),
		append(one("hawser_log_stalled_seconds", always(61)), one("hawser_store_failing", always(1))...)},

	"HawserDeletionLacksSpace": {one("hawser_link_hold_shortened_topics", always(1), on()...), one("hawser_link_hold_shortened_topics", always(0), on()...)},
	"HawserStandbyRemoved": {one("hawser_link_protected", []float64{1, gone}, on("state", "PROTECTED")...),
		append(one("hawser_link_protected", []float64{1, gone}, on("state", "PROTECTED")...), one("hawser_link_protected", always(0), on("state", "FAILED_OVER")...)...)},
	"HawserSourceDamaged":    {damage(brief(1), "SOURCE_LOST_RECORDS", "ERROR"), damage(brief(1), "SOURCE_NO_LEADER", "ERROR")},
	"HawserChoiceOpen":       {one("hawser_link_held_back_records", always(3), on()...), one("hawser_link_held_back_records", always(0), on()...)},
	"HawserSourcePartlyDown": {damage(always(1), "SOURCE_NO_LEADER", "ERROR"), damage(brief(1), "SOURCE_NO_LEADER", "ERROR")},
	"HawserDeletionWaits":    {deletedTopic, damage(always(1), "SOURCE_NO_LEADER", "WARNING")},
	"HawserMirrorTruncated":  {one("hawser_link_truncated_records_total", rising(1), link...), one("hawser_link_truncated_records_total", always(7), link...)},

	"HawserLinkNotActive": {one("hawser_link_state", always(1), on("state", "FAILED", "error", "AUTHENTICATION_ERROR")...), one("hawser_link_state", brief(1), on("state", "UNAVAILABLE", "error", "")...)},
	"HawserLinkTaskInError": {one("hawser_link_task_state", always(1), on("task", "AclSync", "state", "IN_ERROR")...),
		one("hawser_link_task_state", always(1), on("task", "AclSync", "state", "NOT_CONFIGURED")...)},
	"HawserMirrorFailed":            {one("hawser_mirror_state", brief(1), on("topic", "orders", "state", "FAILED", "error", "x")...), one("hawser_mirror_state", always(1), on("topic", "orders", "state", "STOPPED")...)},
	"HawserMirrorRPOTooHigh":        {one("hawser_mirror_rpo_seconds", rising(15), on("topic", "orders", "partition", "0")...), one("hawser_mirror_rpo_seconds", brief(90), on("topic", "orders", "partition", "0")...)},
	"HawserMirrorLagging":           {one("hawser_mirror_lag_seconds", always(31), on("topic", "orders", "partition", "0")...), one("hawser_mirror_lag_seconds", always(29), on("topic", "orders", "partition", "0")...)},
	"HawserMirrorLostRecords":       {one("hawser_mirror_lost_records_total", rising(1), on("topic", "orders", "partition", "0")...), one("hawser_mirror_lost_records_total", always(7), on("topic", "orders", "partition", "0")...)},
	"HawserMirrorTransitionStuck":   {one("hawser_mirror_transition_error", always(1), on("topic", "orders", "code", "x")...), one("hawser_mirror_transition_error", brief(1), on("topic", "orders", "code", "x")...)},
	"HawserPushFailed":              {one("hawser_push_state", brief(1), on("topic", "orders", "state", "FAILED", "error", "TARGET_DIFFERS")...), one("hawser_push_state", always(1), on("topic", "orders", "state", "COMPLETE", "error", "NO_ERROR")...)},
	"HawserPushWaiting":             {one("hawser_push_state", always(1), on("topic", "orders", "state", "COPYING", "error", "x")...), one("hawser_push_state", always(1), on("topic", "orders", "state", "COPYING", "error", "NO_ERROR")...)},
	"HawserPushFallingBehind":       {one("hawser_push_lag_offsets", rising(1000), on("topic", "orders", "partition", "0")...), one("hawser_push_lag_offsets", always(50000), on("topic", "orders", "partition", "0")...)},
	"HawserTwoWritableSides":        {one("hawser_mirror_stranded_records", rising(1), on("topic", "orders")...), one("hawser_mirror_stranded_records", []float64{0, 0, gone, gone, 65}, on("topic", "orders")...)},
	"HawserFenceMissing":            {one("hawser_link_fences", always(1), on("state", "MISSING")...), one("hawser_link_fences", always(1), on("state", "FENCED")...)},
	"HawserRecordsStranded":         {one("hawser_mirror_stranded_records", always(65), on("topic", "orders")...), one("hawser_mirror_stranded_records", always(0), on("topic", "orders")...)},
	"HawserDown":                    {one("up", always(0), "job", "hawser"), one("up", always(1), "job", "hawser")},
	"HawserLinkNotReady":            {one("hawser_link_findings", always(2), on("severity", "ERROR")...), one("hawser_link_findings", always(2), on("severity", "WARNING")...)},
	"HawserNoStandby":               {one("hawser_link_protected", always(0), on("state", "FAILED_OVER")...), append(one("hawser_link_protected", always(0), on("state", "NOT_PROTECTED")...), chore(always(1))...)},
	"HawserStandbyIncomplete":       {chore(always(1)), chore([]float64{1, gone})},
	"HawserBufferFull":              {one("hawser_buffer_full_partitions", always(2)), one("hawser_buffer_full_partitions", always(0))},
	"HawserPartitionOutOfService":   {one("hawser_partitions", brief(1), "state", "out of service"), one("hawser_partitions", always(9), "state", "open")},
	"HawserSlowDisk":                {buckets(50), buckets(0)},
	"HawserCertificateExpires":      {one("hawser_certificate_end_seconds", always(1), "of", "listener SSL"), one("hawser_certificate_end_seconds", always(4e9), "of", "listener SSL")},
	"HawserPartitionsWithoutLeader": {one("hawser_cluster_partitions_without_leader", always(3)), one("hawser_cluster_partitions_without_leader", brief(3))},
	"HawserBrokerMissing":           {one("hawser_cluster_brokers", append([]float64{3}, always(2)...)), one("hawser_cluster_brokers", append([]float64{3, 2}, always(3)...))},
	"HawserMovesStuck":              {one("hawser_cluster_partitions_moving", always(3)), one("hawser_cluster_partitions_moving", brief(3))},
	"HawserRecordsLost":             {one("hawser_store_damaged_objects", always(1)), one("hawser_store_damaged_objects", always(0))},
	"HawserEtcdNotCompacted":        {one("hawser_etcd_compaction_denied", always(1)), one("hawser_etcd_compaction_denied", brief(1))},
	"HawserFastBucketFailing":       {one("hawser_fast_acks_bucket_failing", always(1)), one("hawser_fast_acks_bucket_failing", brief(1))},
	"HawserFastAcksStopped":         {one("hawser_fast_acks_stopped", always(1)), one("hawser_fast_acks_stopped", brief(1))},
	"HawserRestoreUnconfirmed":      {one("hawser_restore_unconfirmed", always(1)), one("hawser_restore_unconfirmed", brief(1))},
	"HawserBackupFailing":           {one("hawser_backup_failing", always(1)), one("hawser_backup_failing", brief(1))},
	"HawserEtcdFilling": {append(one("hawser_etcd_bytes", always(7)), one("hawser_etcd_quota_bytes", always(10))...),
		append(one("hawser_etcd_bytes", always(5)), one("hawser_etcd_quota_bytes", always(10))...)},
	"HawserStoreFailing": {one("hawser_store_failing", always(1)), one("hawser_store_failing", brief(2))},
	"HawserRestarting":   {one("process_start_time_seconds", []float64{1, 2, 3, 4}), one("process_start_time_seconds", []float64{1, 2})},
}
