package manifest_test

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/rest/api"
)

// TestEveryMirrorStatusHasAPlan goes through all statuses that REST has, and all that can be wanted.
func TestEveryMirrorStatusHasAPlan(t *testing.T) {
	// What is planned for active, paused, and stopped by promote, failover and reverse; ! is an error.
	plans := map[string][5]string{
		"ACTIVE":                    {"", "pause", "promote", "failover", "reverse"},
		"SOURCE_UNAVAILABLE":        {"", "pause", "promote", "failover", "reverse"},
		"LINK_FAILED":               {"", "pause", "promote", "failover", "reverse"},
		"LINK_PAUSED":               {"", "pause", "promote", "failover", "reverse"},
		"PAUSED":                    {"resume", "", "promote", "failover", "reverse"},
		"FAILED":                    {"resume", "", "promote", "failover", "reverse"},
		"PENDING_STOPPED":           {"!", "!", "wait", "failover", "wait"},
		"PENDING_SYNCHRONIZE":       {"!", "!", "wait", "failover", "wait"},
		"PENDING_MIRROR":            {"wait", "wait", "wait", "failover", "wait"},
		"PENDING_SETUP_FOR_RESTORE": {"wait", "wait", "wait", "failover", "wait"},
		"PENDING_RESTORE":           {"wait", "wait", "wait", "failover", "wait"},
		"STOPPED":                   {"!", "!", "", "", ""},
	}
	wants := []manifest.Mirror{{Status: manifest.Active}, {Status: manifest.Paused}, {Status: manifest.Stopped},
		{Status: manifest.Stopped, StopWith: manifest.Failover}, {Status: manifest.Stopped, StopWith: manifest.Reverse}}
	for _, status := range api.MirrorStatuses {
		for i, want := range wants {
			want.Topic, want.Link = "orders", "l"
			steps, err := manifest.PlanMirror(want, &manifest.MirrorState{Link: "l", SourceTopic: "orders", Status: status}, false)
			if got := actions(steps, err); got != plans[status][i] {
				t.Errorf("%s, to be %s with %q: planned %q, want %q", status, want.Status, want.StopWith, got, plans[status][i])
			}
		}
	}
}

func actions(steps []manifest.Step, err error) string {
	if err != nil {
		return "!"
	}
	var names []string
	for _, step := range steps {
		names = append(names, string(step.Action))
	}
	return strings.Join(names, " ")
}

func TestHowATopicBecomesAMirror(t *testing.T) {
	stopped := &manifest.MirrorState{Link: "old", SourceTopic: "orders", Status: "STOPPED"}
	for _, row := range []struct {
		want   manifest.Mirror
		have   *manifest.MirrorState
		exists bool
		plan   string
	}{
		{manifest.Mirror{}, nil, false, "create"},
		{manifest.Mirror{Status: manifest.Paused}, nil, false, "create pause"},
		{manifest.Mirror{}, nil, true, "!"},
		{manifest.Mirror{StartWith: manifest.Restore}, nil, true, "restore"},
		{manifest.Mirror{StartWith: manifest.Restore}, nil, false, "create"},
		{manifest.Mirror{StartWith: manifest.Restore}, stopped, true, "restore"},
		{manifest.Mirror{StartWith: manifest.Follow}, stopped, true, "wait"},
		{manifest.Mirror{StartWith: manifest.Follow}, nil, true, "wait"},
		{manifest.Mirror{Status: manifest.Stopped}, nil, true, ""},
		{manifest.Mirror{Status: manifest.Stopped}, nil, false, "!"},
		{manifest.Mirror{Status: manifest.Stopped}, stopped, true, ""},
		{manifest.Mirror{}, &manifest.MirrorState{Link: "other", SourceTopic: "orders", Status: "ACTIVE"}, false, "!"},
		{manifest.Mirror{SourceTopic: "x"}, &manifest.MirrorState{Link: "l", SourceTopic: "orders", Status: "ACTIVE"}, false, "!"},
	} {
		row.want.Topic, row.want.Link = "orders", "l"
		steps, err := manifest.PlanMirror(row.want, row.have, row.exists)
		if got := actions(steps, err); got != row.plan {
			t.Errorf("%+v from %+v: planned %q, want %q (%v)", row.want, row.have, got, row.plan, err)
		}
	}
}

// config is one that was set.
func config(value string) manifest.Config {
	return manifest.Config{Value: value, Set: true, HasValue: true}
}

// With a file that has only topics, --prune deletes no links.
func TestNothingExtraGoesFromASectionThatIsNotThere(t *testing.T) {
	have := manifest.Cluster{
		Topics:  map[string]manifest.TopicState{"t": {Partitions: 1}, "__consumer_offsets": {Internal: true}},
		Links:   map[string]manifest.LinkState{"l": {}, "auto": {Configs: map[string]manifest.Config{"auto.create.mirror.topics.enable": config("true")}}},
		Mirrors: map[string]manifest.MirrorState{"m": {Link: "l", Status: "ACTIVE"}, "made": {Link: "auto", Status: "ACTIVE"}, "old": {Link: "l", Status: "STOPPED"}},
		ACLs:    []api.CreateACLRequest{{Principal: "User:a", Operation: "READ"}},
		Quotas:  []manifest.Quota{{User: "a", Limits: manifest.Limits{"producer_byte_rate": 1}}},
	}
	for text, want := range map[string]string{
		"topics: []":               `delete topic "t"`,
		"mirrors: []":              `delete mirror topic "m"`,
		"links: []":                `failover mirror topic "made"; delete link "auto"; failover mirror topic "m"; delete link "l"`,
		"{links: [], mirrors: []}": `delete mirror topic "m"; failover mirror topic "made"; delete link "auto"; delete link "l"`,
		"mirrors: [{topic: n, link: l}]\nlinks: [{name: auto}]": `change link "auto"; delete mirror topic "m"`,
		"acls: []":   "delete ACL  User:a to READ on   () from ",
		"quotas: []": `delete quota "user a"`,
	} {
		m, err := manifest.Read([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		plan, err := manifest.Compare(m, have)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, step := range plan.Extra {
			got = append(got, step.String())
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("%s: %s, want %s", text, strings.Join(got, "; "), want)
		}
	}
}

// TestFiltersFollowTheirFeature: a cluster forgets the filters of a feature that is turned off, so they are set after that.
func TestFiltersFollowTheirFeature(t *testing.T) {
	have := &manifest.LinkState{Configs: map[string]manifest.Config{"acl.sync.enable": config("true"), "acl.filters": config(`{"a":1}`)}}
	steps, err := manifest.PlanLink(manifest.Link{Name: "l", Configs: manifest.Configs{"acl.sync.enable": "false", "acl.filters": `{"a":2}`}}, have)
	if err != nil || len(steps) != 2 || steps[0].Changes[0].Name != "acl.sync.enable" || steps[1].Changes[0].Name != "acl.filters" {
		t.Errorf("planned %+v, %v", steps, err)
	}
	same := manifest.Link{Name: "l", Configs: manifest.Configs{"acl.sync.enable": "true", "acl.filters": `{ "a": 1 }`}}
	if steps, err := manifest.PlanLink(same, have); err != nil || len(steps) != 0 {
		t.Errorf("JSON that means the same is a difference: %+v, %v", steps, err)
	}
}

func TestReferences(t *testing.T) {
	m, err := manifest.Read([]byte("links: [{name: l, configs: {a: 'x${env:A}y${file:/f:k}', b: '${env:B}', c: '${other}'}}]"))
	if err != nil {
		t.Fatal(err)
	}
	lookup := func(provider, name string) (string, error) {
		if name == "B" {
			return "", errors.New("it is not set")
		}
		return provider + "=" + name, nil
	}
	got, err := m.Expand(lookup)
	if set := got.Links[0].Configs; set["a"] != "xenv=Ayfile=/f:k" || set["c"] != "${other}" {
		t.Errorf("expanded to %v", set)
	}
	if err == nil || !strings.Contains(err.Error(), `link "l": b refers to ${env:B}`) {
		t.Errorf("the error is %v", err)
	}
	steps, _ := manifest.PlanLink(got.Links[0], nil)
	if text := fmt.Sprint(steps[0].Changes); !steps[0].Changes[0].Secret {
		t.Errorf("a value from a reference would be shown: %s", text)
	}
}

func TestSeveralDocumentsAreOneManifest(t *testing.T) {
	m, err := manifest.Read([]byte("topics: [{name: a}]\n---\ntopics: [{name: b}]\nacls: []\n"))
	if err != nil || len(m.Topics) != 2 || m.ACLs == nil || m.Links != nil {
		t.Errorf("read %+v, %v", m, err)
	}
}

func FuzzRead(f *testing.F) {
	f.Add("topics: [{name: a, configs: {a: [1, {b: c}]}}]")
	f.Add("quotas: [{user: a, limits: {x: 1e400}}]\n---\nlinks: null")
	f.Fuzz(func(t *testing.T, text string) {
		m, err := manifest.Read([]byte(text))
		if err != nil {
			return
		}
		if _, err := m.Write(manifest.Cluster{}); err != nil {
			t.Errorf("%q was read and cannot be written: %v", text, err)
		}
		_, _ = manifest.Compare(m, manifest.Cluster{})
	})
}

// pruned lists what --prune would do.
func pruned(t *testing.T, text string, have manifest.Cluster) string {
	t.Helper()
	m, err := manifest.Read([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	plan, err := manifest.Compare(m, have)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, step := range plan.Extra {
		got = append(got, step.String())
	}
	return strings.Join(got, "; ")
}

// A cluster reads True and TRUE as true, and keeps them as they were written.
func TestPruneKeepsWhatALinkCreatesInEverySpelling(t *testing.T) {
	have := manifest.Cluster{
		Links: map[string]manifest.LinkState{"l": {Configs: map[string]manifest.Config{
			"auto.create.mirror.topics.enable": config("True"), "acl.sync.enable": config("TRUE ")}}},
		Mirrors: map[string]manifest.MirrorState{"made": {Link: "l", Status: "ACTIVE"}},
		ACLs:    []api.CreateACLRequest{{Principal: "User:a", Operation: "READ"}},
	}
	for _, text := range []string{"mirrors: []", "acls: []",
		"mirrors: []\nlinks: [{name: l, configs: {auto.create.mirror.topics.enable: True, acl.sync.enable: true}}]"} {
		if got := pruned(t, text, have); got != "" {
			t.Errorf("%s: %s", text, got)
		}
	}
}

// No file lists the mirror topics that a link creates automatically. After a failover, they have the only copy of new records.
func TestPruneKeepsAutomaticMirrorTopicsAfterAFailover(t *testing.T) {
	have := manifest.Cluster{
		Topics:  map[string]manifest.TopicState{"made": {}, "old": {}},
		Links:   map[string]manifest.LinkState{"l": {}, "auto": {Configs: map[string]manifest.Config{"auto.create.mirror.topics.enable": config("true")}}},
		Mirrors: map[string]manifest.MirrorState{"made": {Link: "auto", Status: "STOPPED"}, "old": {Link: "l", Status: "STOPPED"}},
	}
	for _, text := range []string{"topics: []", "{topics: [], mirrors: []}"} {
		if got := pruned(t, text, have); got != `delete topic "old"` {
			t.Errorf("%s: %s", text, got)
		}
	}
}

func TestAnAliasIsTheValueOfItsAnchor(t *testing.T) {
	m, err := manifest.Read([]byte(`links:
  - {name: a, configs: {password: &p secret, time: &t 010, filters: &f {b: c}}}
  - {name: b, configs: {password: *p, time: *t, filters: *f}}`))
	if err != nil || !maps.Equal(m.Links[0].Configs, m.Links[1].Configs) {
		t.Errorf("read %+v, %v", m.Links, err)
	}
}

func TestAnExportedValueIsNoReference(t *testing.T) {
	const value = "a ${env:HOME} $${file:/x} ${dollar} ${other}"
	configs := map[string]manifest.Config{"consumer.offset.group.filters": {Value: value, HasValue: true, Set: true}}
	m, err := manifest.Export(manifest.Cluster{Links: map[string]manifest.LinkState{"l": {Configs: configs}}}).Expand(func(_, name string) (string, error) {
		return "", errors.New("it looks up " + name)
	})
	if got := m.Links[0].Configs["consumer.offset.group.filters"]; err != nil || got != value {
		t.Errorf("got %q: %v", got, err)
	}
}
