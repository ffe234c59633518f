package resttest

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/check/verify"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/rest/api"
)

// Links has links and mirror topics in memory, with enough of their rules to test a server or client.
type Links struct {
	pushes   []push.Info
	fences   []fence.Info
	mu       sync.Mutex
	links    map[string]*link.Info          // guarded by mu
	configs  map[string]map[string]string   // by link; guarded by mu
	mirrors  map[string]*link.MirrorInfo    // by "link/topic"; guarded by mu
	verified map[string]verify.Verification // the same
	nowMs    int64

	// Fail, if set, is the error of the next call of any method.
	Fail error
	// AllowNoBootstrap allows links that do not open connections.
	AllowNoBootstrap bool
	// Made can change a mirror topic that was just created.
	Made func(*link.MirrorInfo)
	// Open is returned as the open transactions of each command.
	Open []link.OpenTransaction
	// Waits is returned as the errors that each command would wait for.
	Waits []link.Coded
	// Stays is returned as the warnings of each command.
	Stays []link.Coded
	// Unheard is returned as the error that prevents requests to the source.
	Unheard *link.Coded
	// Missing is returned as the missing permissions of each command.
	Missing []link.MissingACL
	// Offline is returned as the offline partitions of each command.
	Offline []link.Offline
	// ReleasedHold is returned as the restore from which each command releases a topic.
	ReleasedHold *link.ReleasedTopic
	// After is called at the end of each command.
	After func()
	// Ordinary has topics that are not mirror topics, which a restore can select too.
	Ordinary []string
	// Commands has the commands that were run, such as "promote my-link a,b".
	Commands []string
}

// NewLinks returns a value without links.
func NewLinks() *Links {
	return &Links{links: map[string]*link.Info{}, configs: map[string]map[string]string{}, mirrors: map[string]*link.MirrorInfo{},
		nowMs: 1_700_000_000_000}
}

// linkConfigs has the configs of every link. "" means not set.
var linkConfigs = map[string]string{
	"bootstrap.servers": "", "cluster.link.paused": "false", "cluster.link.prefix": "", "consumer.offset.sync.enable": "false",
	"consumer.offset.group.filters": "", "auto.create.mirror.topics.enable": "false", "auto.create.mirror.topics.filters": "",
	"acl.sync.enable": "false", "acl.filters": "", "link.mode": "DESTINATION", "connection.mode": "OUTBOUND",
	"sasl.jaas.config": "", "sasl.mechanism": "GSSAPI", "security.protocol": "PLAINTEXT", "local.listener": "",
	"local.sasl.jaas.config": "", "local.sasl.mechanism": "GSSAPI", "local.security.protocol": "PLAINTEXT", "topic.config.sync.include": "",
}

// Put adds a link as the test needs it.
func (ls *Links) Put(info link.Info) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if info.ID == "" {
		info.ID = kafka.NewTopicID().String()
	}
	ls.links[info.Name] = &info
}

// PutMirror adds a mirror topic as the test needs it.
func (ls *Links) PutMirror(m link.MirrorInfo) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.mirrors[m.Link+"/"+m.Topic] = &m
}

func (ls *Links) failing() error {
	err := ls.Fail
	ls.Fail = nil
	return err
}

func (ls *Links) find(name string) (*link.Info, error) {
	if info, ok := ls.links[name]; ok {
		return info, nil
	}
	return nil, &link.Error{Kind: link.NotFound, Code: "LINK_NOT_FOUND_ERROR", Text: fmt.Sprintf("Cluster link '%s' does not exist.", name)}
}

// Create makes a link.
func (ls *Links) Create(_ context.Context, spec link.CreateSpec) (link.Info, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if err := ls.failing(); err != nil {
		return link.Info{}, err
	}
	if _, ok := ls.links[spec.Name]; ok {
		return link.Info{}, &link.Error{Kind: link.Exists, Text: fmt.Sprintf("Cluster link '%s' already exists.", spec.Name)}
	}
	if err := checkLinkConfigs(spec.Configs); err != nil {
		return link.Info{}, err
	}
	if spec.Configs["bootstrap.servers"] == "" && !ls.AllowNoBootstrap {
		return link.Info{}, &link.Error{Kind: link.BadRequest, Text: "bootstrap.servers is missing.", Hint: "Give the source's addresses."}
	}
	info := link.Info{
		Name: spec.Name, ID: kafka.NewTopicID().String(), RemoteClusterID: spec.RemoteClusterID,
		Mode: spec.Configs["link.mode"], State: "ACTIVE", Err: "NO_ERROR",
	}
	made := info
	made.Warnings = config.LinkWarnings(spec.Configs)
	if !spec.ValidateOnly {
		ls.links[spec.Name] = &info
		ls.configs[spec.Name] = maps.Clone(spec.Configs)
	}
	return made, nil
}

func checkLinkConfigs(set map[string]string) error {
	var faults []string
	refused := false
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if _, ok := linkConfigs[name]; !ok {
			faults = append(faults, fmt.Sprintf("Unknown link config '%s'.", name))
			refused = true
		}
	}
	for enable, filters := range map[string]string{"consumer.offset.sync.enable": "consumer.offset.group.filters",
		"auto.create.mirror.topics.enable": "auto.create.mirror.topics.filters", "acl.sync.enable": "acl.filters"} {
		if set[enable] == "true" && set[filters] == "" {
			faults = append(faults, fmt.Sprintf("%s=true needs %s.", enable, filters))
			refused = refused || enable != "consumer.offset.sync.enable"
		}
	}
	if !refused {
		return nil
	}
	slices.Sort(faults)
	return &link.Error{Kind: link.BadRequest, Text: strings.Join(faults, "\n")}
}

// Delete removes a link.
func (ls *Links) Delete(_ context.Context, name string, force, validateOnly bool) error {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if err := ls.failing(); err != nil {
		return err
	}
	if _, err := ls.find(name); err != nil {
		return err
	}
	var live []string
	for _, m := range ls.mirrors {
		if m.Link == name && m.Status != "STOPPED" {
			live = append(live, m.Topic)
		}
	}
	slices.Sort(live)
	if len(live) > 0 && !force {
		return &link.Error{Kind: link.InUse, Text: fmt.Sprintf("Cluster link '%s' has %d mirror topics that are not stopped: %s.", name,
			len(live), strings.Join(live, ", ")),
			Hint: "Promote, fail over or delete them first, or use 'hawser link delete --with-live-mirrors'."}
	}
	if validateOnly {
		return nil
	}
	delete(ls.links, name)
	delete(ls.configs, name)
	maps.DeleteFunc(ls.mirrors, func(_ string, m *link.MirrorInfo) bool { return m.Link == name })
	return nil
}

// List lists links in no order.
func (ls *Links) List() []link.Info {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	var out []link.Info
	for _, info := range ls.links {
		out = append(out, ls.described(*info))
	}
	return out
}

func (ls *Links) described(info link.Info) link.Info {
	info.Topics = slices.Clone(info.Topics)
	for _, m := range ls.mirrors {
		if m.Link == info.Name && !slices.Contains(info.Topics, m.Topic) {
			info.Topics = append(info.Topics, m.Topic)
		}
	}
	return info
}

// Describe finds a link.
func (ls *Links) Describe(name string) (link.Info, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if err := ls.failing(); err != nil {
		return link.Info{}, err
	}
	info, err := ls.find(name)
	if err != nil {
		return link.Info{}, err
	}
	return ls.described(*info), nil
}

// Configs returns the configs of a link in any order, including the values of secrets, so that a test notices if the server returns
// one.
func (ls *Links) Configs(name string) ([]link.ConfigEntry, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if _, err := ls.find(name); err != nil {
		return nil, err
	}
	var out []link.ConfigEntry
	for key, otherwise := range linkConfigs {
		entry := link.ConfigEntry{Name: key, Default: true, Sensitive: strings.HasSuffix(key, "sasl.jaas.config"), ReadOnly: key == "link.mode"}
		if otherwise != "" {
			entry.Value = &otherwise
		}
		if value, ok := ls.configs[name][key]; ok {
			entry.Value, entry.Default = &value, false
		}
		out = append(out, entry)
	}
	return out, nil
}

// SourceTopics lists two topics, of which one is mirrored already.
func (ls *Links) SourceTopics(_ context.Context, name string) ([]link.SourceTopic, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if _, err := ls.find(name); err != nil {
		return nil, err
	}
	return []link.SourceTopic{
		{Name: "clicks", Partitions: 3, MirrorTopic: "eu.clicks"},
		{Name: "orders", Partitions: 1, MirrorTopic: "eu.orders", Obstacle: "Topic 'eu.orders' already exists."},
	}, nil
}

// TryConfigs rejects a bootstrap address in unreachable.example.
func (ls *Links) TryConfigs(_ context.Context, _ string, changes []link.AlterConfig) error {
	for _, change := range changes {
		if change.Value != nil && strings.HasPrefix(*change.Value, "unreachable.example:") {
			return &link.Error{Kind: link.Unreachable, Text: "Cannot reach the source cluster with these configs.", Hint: "Check the address."}
		}
	}
	return nil
}

// TryFilters accepts all filters.
func (ls *Links) TryFilters(context.Context, string, []link.AlterConfig) ([]string, error) {
	return nil, nil
}

// PlanMove plans a move of the link's mirror topics.
func (ls *Links) PlanMove(_ context.Context, name string, _ []link.AlterConfig) (api.MovePlan, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	info, err := ls.find(name)
	if err != nil {
		return api.MovePlan{}, err
	}
	return api.MovePlan{Summary: "Move the mirror topics.", Topics: len(info.Topics), Translated: []string{}, Refused: []string{}, Costs: []api.PlanLine{},
		Refusals: []api.PlanLine{}, Steps: []api.PlanLine{}}, nil
}

// CompareConfigs names the configs that the changes would give another value.
func (ls *Links) CompareConfigs(name string, changes []link.AlterConfig) ([]string, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if _, err := ls.find(name); err != nil {
		return nil, err
	}
	var differing []string
	for _, change := range changes {
		value := linkConfigs[change.Name]
		if change.Value != nil {
			value = *change.Value
		}
		now, set := ls.configs[name][change.Name]
		if !set {
			now = linkConfigs[change.Name]
		}
		if now != value {
			differing = append(differing, change.Name)
		}
	}
	return differing, nil
}

// AlterConfigs changes a link's configs.
func (ls *Links) AlterConfigs(_ context.Context, name string, changes []link.AlterConfig, validateOnly bool) error {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if err := ls.failing(); err != nil {
		return err
	}
	info, err := ls.find(name)
	if err != nil {
		return err
	}
	set := maps.Clone(ls.configs[name])
	if set == nil {
		set = map[string]string{}
	}
	for _, change := range changes {
		if _, ok := linkConfigs[change.Name]; !ok {
			return &link.Error{Kind: link.BadRequest, Text: fmt.Sprintf("Unknown link config '%s'.", change.Name)}
		}
		if change.Name == "link.mode" {
			return &link.Error{Kind: link.BadRequest, Text: "link.mode of a link cannot be changed.", Hint: "Create a new link."}
		}
		delete(set, change.Name)
		if change.Value != nil {
			set[change.Name] = *change.Value
		}
	}
	if validateOnly {
		return nil
	}
	ls.configs[name] = set
	info.State = "ACTIVE"
	if set["cluster.link.paused"] == "true" {
		info.State = "PAUSED"
	}
	return nil
}

// CreateMirror makes a mirror with two partitions.
func (ls *Links) CreateMirror(_ context.Context, name string, spec link.MirrorSpec) (link.MirrorInfo, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if err := ls.failing(); err != nil {
		return link.MirrorInfo{}, err
	}
	if _, err := ls.find(name); err != nil {
		return link.MirrorInfo{}, err
	}
	prefix := ls.configs[name]["cluster.link.prefix"]
	topic := spec.MirrorTopic
	if topic == "" && prefix != "" {
		return link.MirrorInfo{}, &link.Error{Kind: link.BadRequest, Text: fmt.Sprintf("The link has the prefix '%s': give both names.", prefix)}
	}
	if topic == "" {
		topic = spec.SourceTopic
	}
	if topic != prefix+spec.SourceTopic {
		return link.MirrorInfo{}, &link.Error{Kind: link.BadRequest, Text: "Topic renaming for mirroring not yet supported."}
	}
	for _, m := range ls.mirrors {
		if m.Topic == topic {
			return link.MirrorInfo{}, &link.Error{Kind: link.Exists, Text: fmt.Sprintf("Topic '%s' already exists.", topic)}
		}
	}
	if spec.ValidateOnly {
		return link.MirrorInfo{Link: name, Topic: topic, SourceTopic: spec.SourceTopic, Partitions: 2}, nil
	}
	m := &link.MirrorInfo{Link: name, Topic: topic, SourceTopic: spec.SourceTopic, Partitions: 2, Status: "ACTIVE", StateMs: ls.nowMs,
		Lags: []link.Lag{{Partition: 1, LastSourceFetch: -1}, {Partition: 0, LastSourceFetch: -1}}}
	if ls.Made != nil {
		ls.Made(m)
	}
	ls.mirrors[name+"/"+topic] = m
	return *m, nil
}

// Mirrors lists mirrors in no order.
func (ls *Links) Mirrors(name, status string) ([]link.MirrorInfo, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if err := ls.failing(); err != nil {
		return nil, err
	}
	if name != "" {
		if _, err := ls.find(name); err != nil {
			return nil, err
		}
	}
	var out []link.MirrorInfo
	for _, m := range ls.mirrors {
		if (name == "" || m.Link == name) && (status == "" || m.Status == status) {
			out = append(out, *m)
		}
	}
	return out, nil
}

// Mirror finds a mirror.
func (ls *Links) Mirror(name, topic string) (link.MirrorInfo, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if err := ls.failing(); err != nil {
		return link.MirrorInfo{}, err
	}
	if _, err := ls.find(name); err != nil {
		return link.MirrorInfo{}, err
	}
	m, ok := ls.mirrors[name+"/"+topic]
	if !ok {
		return link.MirrorInfo{}, &link.Error{Kind: link.NotFound, Code: "UNKNOWN_TOPIC_OR_PARTITION_ERROR",
			Text: fmt.Sprintf("Topic '%s' is not a mirror topic of cluster link '%s'.", topic, name)}
	}
	return *m, nil
}

// Verify starts a verification, which is complete at the next call of Verification.
func (ls *Links) Verify(name, topic string) (verify.Verification, error) {
	m, err := ls.Mirror(name, topic)
	if err != nil {
		return verify.Verification{}, err
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	v := verify.Verification{Link: name, Topic: topic, SourceTopic: m.SourceTopic, Started: time.UnixMilli(1_000_000), Verdict: verify.Identical,
		Partitions: []verify.Part{{From: 0, To: 10, At: 10, Verdict: verify.Identical, Batches: 2, Bytes: 200, SHA256: "00",
			Uncompared: []verify.Uncompared{{Side: "source", From: 10, To: 12}}}}}
	if ls.verified == nil {
		ls.verified = map[string]verify.Verification{}
	}
	done := v
	done.Finished = time.UnixMilli(2_000_000)
	if done.Signed, err = api.SignReport(reportKey, []byte(`{"mirror_topic":"`+topic+`"}`)); err != nil {
		return v, err
	}
	ls.verified[name+"/"+topic] = done
	return v, nil
}

// Verification is the last one.
func (ls *Links) Verification(name, topic string) (verify.Verification, error) {
	if _, err := ls.Mirror(name, topic); err != nil {
		return verify.Verification{}, err
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	v, is := ls.verified[name+"/"+topic]
	if !is {
		return v, &link.Error{Kind: link.NotFound, Text: fmt.Sprintf("Mirror topic '%s' has not been verified since the broker started.", topic)}
	}
	return v, nil
}

// after is the status after each command.
var after = map[link.Verb]string{link.Promote: "STOPPED", link.Failover: "STOPPED", link.Pause: "PAUSED", link.Resume: "ACTIVE",
	link.ReverseAndStart: "PENDING_SYNCHRONIZE", link.ReverseAndPause: "PENDING_SYNCHRONIZE",
	link.TruncateAndRestore: "PENDING_SETUP_FOR_RESTORE"}

// Command carries out a command.
func (ls *Links) Command(_ context.Context, name string, cmd link.Command) ([]link.Outcome, error) {
	if ls.After != nil {
		defer ls.After() // ls.mu is free again
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if err := ls.failing(); err != nil {
		return nil, err
	}
	if _, err := ls.find(name); err != nil {
		return nil, err
	}
	topics := cmd.Topics
	if cmd.Pattern != "" {
		asked := topics
		topics = slices.DeleteFunc(ls.matching(name, cmd), func(topic string) bool {
			return len(asked) > 0 &&
				!slices.Contains(asked, topic)
		})
	}
	var out []link.Outcome
	for _, topic := range topics {
		out = append(out, ls.runCommand(name, cmd.Verb, topic, cmd.ValidateOnly))
	}
	if !cmd.ValidateOnly {
		ls.Commands = append(ls.Commands, fmt.Sprintf("%s %s %s", shown(cmd), name, strings.Join(topics, ",")))
	}
	return out, nil
}

// shown is a command with its options, as REST has them.
func shown(cmd link.Command) string {
	switch {
	case cmd.TwoWriters:
		return string(cmd.Verb) + "?allow_two_writers=true"
	case cmd.Release:
		return string(cmd.Verb) + "?release_from_restore=true"
	case cmd.Paused:
		return string(cmd.Verb) + "?paused=true"
	}
	return string(cmd.Verb)
}

// Matching lists what a pattern means: mirrors, and in a restore the ordinary topics as well.
func (ls *Links) Matching(name string, cmd link.Command) ([]string, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	_, err := ls.find(name)
	return ls.matching(name, cmd), err
}

func (ls *Links) matching(name string, cmd link.Command) []string {
	whole := regexp.MustCompile(`\A(?:` + cmd.Pattern + `)\z`)
	var topics []string
	for _, m := range ls.mirrors {
		if m.Link == name && whole.MatchString(m.Topic) {
			topics = append(topics, m.Topic)
		}
	}
	if cmd.Verb == link.TruncateAndRestore {
		topics = append(topics, slices.DeleteFunc(slices.Clone(ls.Ordinary), func(topic string) bool { return !whole.MatchString(topic) })...)
	}
	slices.Sort(topics)
	return topics
}

func (ls *Links) runCommand(name string, verb link.Verb, topic string, validateOnly bool) link.Outcome {
	m, ok := ls.mirrors[name+"/"+topic]
	if !ok && slices.Contains(ls.Ordinary, topic) && verb == link.TruncateAndRestore {
		return link.Outcome{Topic: topic}
	}
	if !ok {
		return link.Outcome{Topic: topic, Code: 404, Text: fmt.Sprintf("Topic '%s' is not a mirror topic of cluster link '%s'.", topic, name)}
	}
	if m.Status == "STOPPED" && verb != link.TruncateAndRestore {
		already := verb == link.Promote || verb == link.Failover
		return link.Outcome{Topic: topic, Code: 400, Text: fmt.Sprintf("Topic '%s' has already stopped its mirror from '%s'", topic,
			name), Lags: m.Lags, Already: already}
	}
	out := link.Outcome{Topic: topic, Lags: m.Lags, Waits: ls.Waits, Unheard: ls.Unheard, Open: ls.Open, Missing: ls.Missing, Offline: ls.Offline,
		Released: ls.ReleasedHold, Warnings: ls.Stays}
	if verb == link.TruncateAndRestore {
		total := int64(7)
		out.Truncated = &total
		out.Parts = []link.Truncation{{Partition: 1, TruncatedTo: 90, Records: 4}, {Partition: 0, TruncatedTo: 100, Records: 3}}
		out.Groups = []link.LoweredOffset{{Group: "billing", Partition: 0, From: 103, To: 100}}
	}
	if !validateOnly {
		m.Status = after[verb]
		m.StateMs = ls.nowMs + 1
	}
	return out
}

// Readiness implements rest.Links.
func (ls *Links) Readiness(_ context.Context, name string, _ bool) (readiness.Report, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	_, err := ls.find(name)
	return readiness.Report{Findings: []readiness.Finding{{Code: "NO_OFFSET_GAP", Severity: readiness.Warning, Text: "No gap.", Fix: "Set one."}},
		ReadyFor: "a failover", WayBack: &api.WayBack{Method: "SAME_OFFSETS", Needs: []string{"--no-lock"}, RoundTripMs: 50}}, err
}

// RefuseHidden implements rest.Links. Nothing is hidden here.
func (ls *Links) RefuseHidden(string, ...string) error { return nil }
