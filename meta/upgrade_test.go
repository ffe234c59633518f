package meta_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

const recordPrefix = "/hawser/1/"

var oldLink, oldOrders, oldSaved = kafka.TopicID{1}, kafka.TopicID{2}, kafka.TopicID{3}

// oldForms has each form that only an earlier release has written, in each place where it can be.
func oldForms() map[string]string {
	const tail = `{"partition":0,"generation":1,"at_ms":5,"from":7,"cut":7,"end":9007199254740993,"records":2,"saved":true,"given_up":true}`
	const mirror = `{"topic":"$orders","link":"$link","source_topic":"orders","state":"ACTIVE","halted":[` + tail + `],"spared":{"records":3,"groups":["g"]}`
	const push = `{"link":"$link","topic":"$orders","stage":"COPYING","error_text":"It differs. If you delete the topic on the target, hawser copies it again.",` +
		`"merge":{"copied":{"pending":[{"p":0,"o":8,"r":5}],"arrived":[{"p":0,"o":8,"r":-1}]}}}`
	const rescues = `,"rescues":[{"quarantine":"hawser.cut.orders.1","at_ms":5,"tails":[` + tail + `]},{"quarantine":"deleted","at_ms":6,"tails":[]}]`
	records := map[string]string{
		"link/$link":                     `{"id":"$link","name":"prod","configs":{}}`,
		"link-name/prod":                 `"$link"`,
		"topic/$orders":                  `{"id":"$orders","name":"orders","partitions":1}`,
		"topic-name/orders":              `"$orders"`,
		"topic/$saved":                   `{"id":"$saved","name":"hawser.cut.orders.1","partitions":1}`,
		"topic-name/hawser.cut.orders.1": `"$saved"`,
		"mirror/$orders":                 mirror + rescues + `}`,
		"push/$orders":                   push,
		"history/$saved":                 `{"topic":"$saved","mirror":` + mirror + `},"push":` + push + `}`,
		"deletion/$link":                 `{"topic":"$link","kept":{"topic":{"id":"$link"},"mirror":` + mirror + `}}}`,
		"topic/$link":                    `{"id":"$link","name":"hawser.cut.x.1","aside":{"tails":[` + tail + `],"whole":{"mirror":` + mirror + `}}}}`,
		"configs/link-check:$link":       `{"report":"{\"Findings\":[{\"Code\":\"SHARE_GROUP\"},{\"Code\":\"NO_ACLS\"},{\"Code\":\"CONFIGS_NEED_UPGRADE\"}]}"}`,
	}
	for _, acl := range []meta.ACL{
		{ResourceType: "TOPIC", Resource: "ord", PatternType: "PREFIXED", Principal: "User:applies"},
		{ResourceType: "TOPIC", Resource: "*", PatternType: "LITERAL", Principal: "User:applies"},
		{ResourceType: "TOPIC", Resource: "ord", PatternType: "LITERAL", Principal: "User:other"},
		{ResourceType: "GROUP", Resource: "orders", PatternType: "LITERAL", Principal: "User:other"},
	} {
		text, _ := json.Marshal(acl)
		records["acl/"+acl.Key().String()] = string(text)
	}
	ids, stored := strings.NewReplacer("$link", oldLink.String(), "$orders", oldOrders.String(), "$saved", oldSaved.String()), map[string]string{}
	for key, record := range records {
		stored[recordPrefix+ids.Replace(key)] = `{"v":1,"r":` + ids.Replace(record) + `}`
	}
	return stored
}

// oldCluster is an etcd that can be given the keys of an earlier release again and again.
type oldCluster struct {
	t    *testing.T
	cfg  meta.Config
	do   func(clientv3.Op) clientv3.OpResponse
	self string // its own record, which fits the key file
}

func newOldCluster(t *testing.T) *oldCluster {
	c := &oldCluster{t: t}
	c.cfg, c.do = sharedEtcd(t)
	if err := metatest.Open(t, c.cfg).Close(); err != nil {
		t.Fatal(err)
	}
	c.self = c.keys(recordPrefix)[recordPrefix+"cluster/self"]
	return c
}

func (c *oldCluster) reset(records map[string]string) {
	c.do(clientv3.OpDelete("/hawser/", clientv3.WithPrefix()))
	records[recordPrefix+"cluster/self"] = c.self
	for key, value := range records {
		c.do(clientv3.OpPut(key, value))
	}
}

func (c *oldCluster) keys(prefix string) map[string]string {
	found := map[string]string{}
	for _, kv := range c.do(clientv3.OpGet(prefix, clientv3.WithPrefix())).Get().Kvs {
		found[string(kv.Key)] = string(kv.Value)
	}
	return found
}

func (c *oldCluster) start(changes ...meta.Change) *meta.Image {
	c.t.Helper()
	m := metatest.Open(c.t, c.cfg)
	if err := errors.Join(m.Update(c.t.Context(), func(*meta.Image) ([]meta.Change, error) { return changes, nil }), m.Close()); err != nil {
		c.t.Fatal(err)
	}
	return m.Image()
}

// isBack reports whether the records are those from before the upgrade. The stored check of a link stays, like all configs.
func (c *oldCluster) isBack(before map[string]string) bool {
	return maps.EqualFunc(c.keys(recordPrefix), before, func(got, want string) bool { return got == want || strings.Contains(got, "Findings") })
}

func (c *oldCluster) undo() error {
	cfg := c.cfg
	cfg.UndoUpgrade = true
	_, err := meta.Open(c.t.Context(), cfg)
	return err
}

func TestOldFormsAreRewritten(t *testing.T) {
	t.Parallel()
	c := newOldCluster(t)
	c.reset(oldForms())
	img := c.start()

	aside := img.Topics[oldSaved].Aside
	want := meta.Aside{Link: oldLink, Name: "orders", Original: oldOrders, Cause: meta.CauseLostEnd, AtMs: 5, Loss: true, ACLs: aside.ACLs,
		Tails: []meta.Tail{{Generation: 1, AtMs: 5, From: 7, Cut: 7, End: 1<<53 + 1, Records: 2, Saved: true}}}
	if !reflect.DeepEqual(*aside, want) {
		t.Errorf("the quarantine topic has %+v, want %+v", *aside, want)
	}
	if len(aside.ACLs) != 2 || aside.ACLs[0].Principal != "User:applies" || aside.ACLs[1].Principal != "User:applies" {
		t.Errorf("its readers need %+v", aside.ACLs)
	}
	if m := img.Mirrors[oldOrders]; m.Spared.Records != 3 || !reflect.DeepEqual(m.Halted, want.Tails) {
		t.Errorf("the mirror topic has %+v", m)
	}
	for _, p := range []*meta.Push{img.Pushes[oldOrders], img.Histories[oldSaved].Push} {
		if copied := p.Merge.Copied; p.ErrorText != "It differs." || !copied["pending"][0].Due || copied["arrived"][0].Due {
			t.Errorf("a push has the error %q and the offsets %+v", p.ErrorText, copied)
		}
	}
	if got := img.Configs["link-check:"+oldLink.String()]["report"]; got != `{"Findings":[{"Code":"NO_ACLS"}]}` {
		t.Errorf("the stored check is %s", got)
	}

	stored := map[string][]byte{}
	for key, value := range oldForms() {
		stored[key] = []byte(value)
	}
	if backup, err := meta.ImageWithoutSecrets(stored); err != nil || !reflect.DeepEqual(backup.Topics, img.Topics) {
		t.Errorf("a backup with the same records is read in another way: %v", err)
	}
}

func TestAnUpgradeSurvivesAKillAfterEachTransaction(t *testing.T) {
	t.Parallel()
	c := newOldCluster(t)
	before := oldForms()
	c.reset(before)
	c.start()
	want := c.keys(recordPrefix)
	for n := 1; ; n++ {
		c.reset(before)
		killed, err := meta.OpenKilled(t.Context(), c.cfg, n)
		if err != nil {
			t.Fatal(err)
		}
		if !killed {
			if n < 10 { // two for the backup, one for the level, and one for each record that changes
				t.Errorf("the upgrade had only %d transactions", n-1)
			}
			return
		}
		c.start()
		if got := c.keys(recordPrefix); !maps.Equal(got, want) || storedLevel(c.do) != "10" {
			t.Fatalf("after a kill at transaction %d, the level is %q, and the records are\n%v\nwant\n%v", n, storedLevel(c.do), got, want)
		}
		if err := c.undo(); !errors.Is(err, meta.ErrUpgradeUndone) {
			t.Fatalf("after a kill at transaction %d, there is no way back: %v", n, err)
		}
		if !c.isBack(before) || storedLevel(c.do) != "0" {
			t.Fatalf("after a kill at transaction %d, the way back leads to\n%v\nwant\n%v", n, c.keys(recordPrefix), before)
		}
	}
}

func TestBrokersUpgradeAtTheSameTime(t *testing.T) {
	t.Parallel()
	c := newOldCluster(t)
	before := oldForms()
	c.reset(before)
	var all errgroup.Group
	for node := range int32(3) {
		cfg := c.cfg
		cfg.NodeID, cfg.Process = node, meta.Process{NodeID: node, Token: fmt.Sprint(node)}
		all.Go(func() error {
			m, err := meta.Open(t.Context(), cfg)
			if err != nil {
				return err
			}
			return m.Close()
		})
	}
	if err := all.Wait(); err != nil {
		t.Fatal(err)
	}
	if err := c.undo(); !errors.Is(err, meta.ErrUpgradeUndone) || !c.isBack(before) {
		t.Errorf("the backup is not from before the upgrade: %v", err)
	}
}

func TestTheWayBack(t *testing.T) {
	t.Parallel()
	c := newOldCluster(t)
	refuses := func(when, text string) {
		t.Helper()
		before := c.keys(recordPrefix)
		if err := c.undo(); err == nil || !strings.Contains(err.Error(), text) || !maps.Equal(c.keys(recordPrefix), before) {
			t.Errorf("%s: %v", when, err)
		}
	}
	refuses("in a new cluster", "no upgrade to undo")
	refuses("for a user of the previous release, who would lose records by a restore", "starts without an undo")

	var log bytes.Buffer
	c.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	c.reset(oldForms())
	img := c.start()
	c.cfg.Logger = nil
	if !strings.Contains(log.String(), "--undo-upgrade") {
		t.Errorf("the log does not name the way back:\n%s", &log)
	}
	c.do(clientv3.OpPut("/hawser/reg/2", `{"node_id":2,"store":"s3://records/","level":11}`))
	refuses("beside another broker", "Stop all brokers")
	c.do(clientv3.OpDelete("/hawser/reg/2"))

	var revoked []meta.Change
	for _, acl := range img.ACLs {
		revoked = append(revoked, meta.DeleteACL(acl))
	}
	c.start(revoked...)
	if err := c.undo(); !errors.Is(err, meta.ErrUpgradeUndone) || len(c.keys(recordPrefix+"acl/")) > 0 {
		t.Errorf("revoked access has returned: %v", err)
	}

	stopped := *img.Mirrors[oldOrders]
	stopped.State = "STOPPED"
	c.start(meta.PutMirror(&stopped))
	refuses("after a failover", "cannot be undone")
	c.reset(oldForms())
	c.start(meta.PutTopic(&meta.Topic{ID: kafka.TopicID{9}, Name: "new", Partitions: 1}))
	refuses("with a new topic", "cannot be undone")

	c.do(clientv3.OpPut("/hawser/before-upgrade", `{"revision":1,"level":0,"at_ms":1}`))
	c.start()
	if left := c.keys("/hawser/before-upgrade"); len(left) > 0 {
		t.Errorf("%d keys of an expired backup are left", len(left))
	}
}

// The secrets of the recorded releases have other keys, so this test leaves them out. The end-to-end tests open them.
func TestTheRecordsOfEachReleaseOpen(t *testing.T) {
	t.Parallel()
	files, _ := filepath.Glob("testdata/releases/*.json")
	if len(files) < 11 {
		t.Errorf("only %d files were found", len(files))
	}
	for _, file := range files {
		var dump []struct {
			Key  string
			JSON json.RawMessage
		}
		text, err := os.ReadFile(file)
		if err = errors.Join(err, json.Unmarshal(text, &dump)); err != nil {
			t.Fatal(err)
		}
		records := map[string][]byte{}
		for _, one := range dump {
			if strings.HasPrefix(one.Key, recordPrefix) {
				records[one.Key] = one.JSON
			}
		}
		img, err := meta.ImageWithoutSecrets(records)
		if err != nil {
			t.Errorf("%s: %v", file, err)
			continue
		}
		for kind, got := range map[string]int{"topic": len(img.Topics), "link": len(img.Links), "mirror": len(img.Mirrors), "push": len(img.Pushes)} {
			if want := bytes.Count(text, []byte(`"key":"`+recordPrefix+kind+"/")); got != want {
				t.Errorf("%s has %d records of the kind %s, and %d were read", file, want, kind, got)
			}
		}
	}
}
