//go:build e2e

package e2e

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
)

// state returns what clients see of all clusters of a recording, with one fact in each line.
func (r *recording) state() string {
	var lines []string
	clusters := maps.Clone(r.others)
	clusters["hawser"] = r.h
	for name, h := range clusters {
		f := &facts{h: h, client: Client(r.t, h.Kafka)}
		f.add("cluster %s", h.Cluster)
		f.addTopics()
		f.addGroups()
		f.addAccess()
		f.addLinks()
		f.client.Close()
		for _, line := range f.lines {
			lines = append(lines, name+": "+line+"\n")
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// settledState waits until the links have nothing more to copy.
func (r *recording) settledState() string {
	state := r.state()
	eventually.Within(r.t, pushPatience, "the clusters no longer change", func() (bool, string) {
		before := state
		backoff.Sleep(r.t.Context(), 6*time.Second)
		state = r.state()
		difference := differentLines(before, state)
		if difference != "" {
			r.t.Logf("still changing:\n%s", difference)
		}
		return difference == "", difference
	})
	return state
}

// expectedDifferences are the lines of differentLines that this version causes on purpose.
var expectedDifferences = regexp.MustCompile(strings.Join([]string{
	// Since 0.10, a running copy raises this config on its target.
	`^added +\w+: topic \S+ has segment.ms=9223372036854775807`,
	// A prepared failback keeps writing to its undo, which is compacted.
	`: record hawser.undo.`,
	`: topic hawser.undo.\S+ has the offsets`,
	// 0.4 had no undo, so this version creates it some time after its start.
	`^added +dr: topic hawser.undo.\S+ has (the ID|cleanup.policy=compact)`,
	// The undo of 0.5 lacks its seal.
	`^added +dr: ACL TOPIC LITERAL hawser.undo.\S+sha256`,
	// The deleted topic of 0.5 gets a new ID when it is set aside, and takes its group's offset along. finishDamage checks that offset.
	`hawser: topic gone has the ID`,
	`^missing hawser: (mirror gone of prod|group billing is at gone)`,
	// finishPendingCommit checks this one.
	`new: group pending is at`,
}, "|"))

// setAsideName finds the quarantine topic of the deleted topic gone. In 0.5, that is still a mirror topic, which this version sets aside.
var setAsideName = regexp.MustCompile(`hawser\.cut\.gone\.[0-9T.]+Z`)

// differentLines lists the lines that only one of two states has.
func differentLines(want, have string) string {
	var lines []string
	if !setAsideName.MatchString(want) {
		have = setAsideName.ReplaceAllString(have, "gone")
	}
	wanted, found := slices.Collect(strings.Lines(want)), slices.Collect(strings.Lines(have))
	for _, line := range missingIn(found, wanted) {
		lines = append(lines, "missing "+line)
	}
	for _, line := range missingIn(wanted, found) {
		lines = append(lines, "added   "+line)
	}
	return strings.Join(slices.DeleteFunc(lines, expectedDifferences.MatchString), "")
}

// facts collects the state of one cluster. It uses only requests that every release has.
type facts struct {
	h      *Hawser
	client *kgo.Client
	lines  []string
}

func (f *facts) add(format string, args ...any) {
	f.lines = append(f.lines, fmt.Sprintf(format, args...))
}

// list returns the entries of a REST collection, or none if the release lacks it. It does not check them against today's OpenAPI file.
func (f *facts) list(path string) []map[string]any {
	t := f.h.t
	rq, err := http.NewRequestWithContext(testContext(t), http.MethodGet, f.h.HTTP+f.h.path("%s", path), nil)
	fatal(t, err)
	rs, err := f.h.send(rq)
	fatal(t, err)
	defer rs.Body.Close()
	var body struct{ Data []map[string]any }
	if rs.StatusCode == http.StatusOK {
		fatal(t, json.NewDecoder(rs.Body).Decode(&body))
	}
	return body.Data
}

func (f *facts) addTopics() {
	t, admin := f.h.t, kadm.NewClient(f.client)
	var names []string
	for _, topic := range f.list("/topics") { // Kafka's API hides quarantine topics
		if name := topic["topic_name"].(string); !strings.HasPrefix(name, "__") {
			names = append(names, name)
		}
	}
	topics, err := admin.ListTopics(testContext(t), names...)
	fatal(t, err)
	for name, topic := range topics {
		f.add("topic %s has the ID %s", name, topic.ID)
		for key, value := range setConfigs(t, f.client, name) {
			if !strings.HasPrefix(key, "hawser.mirror.") { // 0.1 shows the status of a mirror topic among its configs
				f.add("topic %s has %s=%s", name, key, value)
			}
		}
		for p := range topic.Partitions {
			Ends(t, f.client, name, p) // waits for a leader
		}
	}
	starts, err := admin.ListStartOffsets(testContext(t), names...)
	fatal(t, cmp.Or(err, starts.Error()))
	ends, err := admin.ListEndOffsets(testContext(t), names...)
	fatal(t, cmp.Or(err, ends.Error()))
	stable, err := admin.ListCommittedOffsets(testContext(t), names...)
	fatal(t, cmp.Or(err, stable.Error()))
	ends.Each(func(end kadm.ListedOffset) {
		if end.Topic != leftOpen { // it gets a marker when its transaction times out
			f.add("topic %s-%d has the offsets %d to %d", end.Topic, end.Partition, starts[end.Topic][end.Partition].Offset, end.Offset)
		}
	})
	committed := f.read(starts, stable, kgo.ReadCommitted())
	for _, line := range f.read(starts, ends, kgo.ReadUncommitted()) {
		if !slices.Contains(committed, line) {
			line += " not committed"
		}
		f.add("%s", line)
	}
}

// read returns a line for each record between two offsets of each partition.
func (f *facts) read(starts, ends kadm.ListedOffsets, level kgo.IsolationLevel) (lines []string) {
	t, from, unread := f.h.t, map[string]map[int32]kgo.Offset{}, 0
	ends.Each(func(end kadm.ListedOffset) {
		if starts[end.Topic][end.Partition].Offset < end.Offset {
			if from[end.Topic] == nil {
				from[end.Topic] = map[int32]kgo.Offset{}
			}
			from[end.Topic][end.Partition] = kgo.NewOffset().AtStart()
			unread++
		}
	})
	client := Client(t, f.h.Kafka, kgo.ConsumePartitions(from), kgo.FetchIsolationLevel(level), kgo.KeepControlRecords(),
		kgo.FetchMaxWait(100*time.Millisecond))
	defer client.Close()
	ctx, cancel := context.WithTimeout(testContext(t), time.Minute)
	defer cancel()
	for unread > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("read %d more partitions up to %v: %v", unread, ends, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset+1 == ends[r.Topic][r.Partition].Offset {
				unread--
			}
			if !r.Attrs.IsControl() {
				lines = append(lines, fmt.Sprintf("record %s-%d %s", r.Topic, r.Partition, recordFact(r)))
			}
		})
	}
	return lines
}

func recordFact(r *kgo.Record) string {
	text := func(b []byte) string {
		if b == nil {
			return "null"
		}
		return fmt.Sprintf("%.40q", b)
	}
	line := fmt.Sprintf("%d at %d: %s %s", r.Offset, r.Timestamp.UnixMilli(), text(r.Key), text(r.Value))
	for _, header := range r.Headers {
		line += " " + header.Key + "=" + text(header.Value)
	}
	if len(r.Key) > 40 || len(r.Value) > 40 {
		line += fmt.Sprintf(" checksum %08x", crc32.ChecksumIEEE(slices.Concat(r.Key, r.Value)))
	}
	return line
}

func (f *facts) addGroups() {
	t, admin := f.h.t, kadm.NewClient(f.client)
	var groups kadm.ListedGroups
	eventually.Within(t, time.Minute, "the groups are loaded", func() (_ bool, err error) {
		groups, err = admin.ListGroups(testContext(t))
		return err == nil, err
	})
	for name, group := range groups {
		if group.ProtocolType == "share" {
			f.add("group %s is a share group", name)
			continue
		}
		offsets, err := admin.FetchOffsets(testContext(t), name)
		fatal(t, err)
		offsets.Each(func(o kadm.OffsetResponse) {
			f.add("group %s is at %s-%d %d %q", name, o.Topic, o.Partition, o.At, o.Metadata)
		})
	}
}

func (f *facts) addAccess() {
	t, admin := f.h.t, kadm.NewClient(f.client)
	const all = 1
	acls, err := (&kmsg.DescribeACLsRequest{ResourceType: all, ResourcePatternType: all, Operation: all, PermissionType: all}).
		RequestWith(testContext(t), f.client)
	fatal(t, err)
	for _, on := range acls.Resources {
		for _, a := range on.ACLs {
			f.add("ACL %v %v %s: %v %s %s %v", on.ResourceType, on.ResourcePatternType, on.ResourceName, a.PermissionType, a.Principal, a.Host, a.Operation)
		}
	}
	users, err := admin.DescribeUserSCRAMs(testContext(t))
	fatal(t, err)
	for name, user := range users {
		for _, info := range user.CredInfos {
			f.add("user %s has %v", name, info)
		}
	}
	quotas, err := admin.DescribeClientQuotas(testContext(t), false, nil)
	fatal(t, err)
	for _, quota := range quotas {
		f.add("quota %v is %v", quota.Entity, quota.Values)
	}
}

func (f *facts) addLinks() {
	for _, link := range f.list("/links") {
		name := link["link_name"].(string)
		f.add("link %s has the ID %v, and is %v", name, link["cluster_link_id"], link["link_state"])
		for _, c := range f.list("/links/" + name + "/configs") {
			if c["source"] == "DYNAMIC_CLUSTER_LINK_CONFIG" {
				value, _ := c["value"].(string) // a password has none
				f.add("link %s has %v=%s", name, c["name"], strings.Join(strings.Fields(value), " "))
			}
		}
		for _, m := range f.list("/links/" + name + "/mirrors") {
			f.add("mirror %v of %s is %v", m["mirror_topic_name"], name, m["mirror_status"])
		}
		for _, p := range f.list("/links/" + name + "/pushes") {
			f.add("push %v of %s is %v", p["topic_name"], name, p["state"])
		}
	}
}

// shrinkAndStop removes the history from the database, and returns when etcd has written it.
func (e *etcdServer) shrinkAndStop() {
	t, ctx := e.t, testContext(e.t)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{e.Address}})
	fatal(t, err)
	defer client.Close()
	status, err := client.Status(ctx, e.Address)
	fatal(t, err)
	_, err = client.Compact(ctx, status.Header.Revision, clientv3.WithCompactPhysical())
	fatal(t, err)
	_, err = client.Defragment(ctx, e.Address)
	fatal(t, err)
	fatal(t, e.process.end(syscall.SIGTERM, time.Minute))
}

// saveMetadata writes the keys and values of the broker's etcd for the unit tests of package meta. A value is in the field json if it is a
// JSON object or list, in text if it is other text, and otherwise in base64.
func (r *recording) saveMetadata() {
	values := r.readEtcd(cmp.Or(r.dirs["etcd"], r.dirs["hawser"]))
	var lines [][]byte
	for _, key := range slices.Sorted(maps.Keys(values)) {
		entry := struct {
			Key    string          `json:"key"`
			JSON   json.RawMessage `json:"json,omitempty"`
			Text   string          `json:"text,omitempty"`
			Base64 []byte          `json:"base64,omitempty"`
		}{Key: key}
		switch value := values[key]; {
		case json.Valid(value) && (value[0] == '{' || value[0] == '['):
			entry.JSON = value
		case utf8.Valid(value):
			entry.Text = string(value)
		default:
			entry.Base64 = value
		}
		line, err := json.Marshal(entry)
		fatal(r.t, err)
		lines = append(lines, line)
	}
	file := filepath.Join("../../meta", releases, r.release.String()+".json")
	fatal(r.t, os.MkdirAll(filepath.Dir(file), 0o755))
	fatal(r.t, os.WriteFile(file, fmt.Appendf(nil, "[\n%s\n]\n", bytes.Join(lines, []byte(",\n"))), 0o644))
}

// readEtcd returns the last values in the database of a stopped etcd, which is somewhere below dir.
func (r *recording) readEtcd(dir string) map[string][]byte {
	var file string
	fatal(r.t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, "member/snap/db") {
			file = path
		}
		return err
	}))
	db, err := bbolt.Open(file, 0o600, &bbolt.Options{ReadOnly: true})
	fatal(r.t, err)
	defer db.Close()
	values := map[string][]byte{}
	fatal(r.t, db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("key")).ForEach(func(_, raw []byte) error { // in the order of the revisions
			var kv mvccpb.KeyValue
			err := proto.Unmarshal(raw, &kv)
			values[string(kv.Key)] = kv.Value
			if isDeletion := kv.Version == 0; isDeletion {
				delete(values, string(kv.Key))
			}
			return err
		})
	}))
	return values
}
