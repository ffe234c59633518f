package readiness

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

func ready() (Here, There) {
	here, there := readyClusters()
	here.Selection = topicplan.Selection{Manual: true, Taken: func(_, source string) topicplan.Taken {
		if _, stopped := here.Stopped[source]; stopped || here.serves(source) {
			return topicplan.Ours
		}
		return topicplan.Free
	}}
	return here, there
}

func readyClusters() (Here, There) {
	acl := aclplan.ACL{Principal: "User:app", Permission: "ALLOW"}
	quota := map[string]float64{"producer_byte_rate": 5}
	now := time.Unix(1e9, 0)
	sasl := Listener{Listener: apps.Listener{Name: "IN", Protocol: "SASL_SSL"}, Mechanisms: []string{"SCRAM-SHA-512"}}
	values := func(set map[string]string) config.Values { return config.GroupValues(set) }
	return Here{Broker: Broker{Authorizer: true, OneDisk: true, GroupValues: values}, Now: now, OffsetGap: 1, Failback: Failback{Planned: true},
			Recovery: Recovery{Window: time.Hour, LastRehearsalMs: now.UnixMilli()},
			HasRoom:  func(bytes int64) bool { return bytes <= 100 }, Certificate: now.AddDate(1, 0, 0),
			Mirrors: map[string]Mirror{"orders": {Topic: "orders", Status: "ACTIVE", RPO: new(time.Duration), Replicas: 1},
				"elsewhere": {Topic: "elsewhere", OtherLink: true, Status: "ACTIVE", RPO: new(time.Duration)}},
			Link: "l", Listeners: []Listener{sasl}, Login: sasl, Stopped: map[string]Stopped{"moved": {Topic: "moved"}}, ACLs: map[aclplan.ACL]bool{acl: true}, Users: map[string][]string{"app": sasl.Mechanisms},
			Quotas: map[meta.QuotaEntity]*meta.Quota{{User: "app"}: {Values: quota}},
			GroupConfigs: func(_ string, there map[string]string) offsetplan.GroupConfigs {
				return offsetplan.GroupConfigs{Here: map[string]string{"share.isolation.level": "read_committed"}, There: there}
			},
			SyncsGroup: func(group string) bool { return group == "billing" }, SyncsACL: func(aclplan.ACL) bool { return false }},
		There{Bytes: map[string]int64{"orders": 100, "elsewhere": 500}, Topics: []string{"orders", "elsewhere", "moved"}, ACLs: []aclplan.ACL{acl},
			Groups: map[string][]string{"billing": {"orders"}, "other": {"elsewhere"}}, Shares: map[string]ShareGroup{"billing": {}},
			GroupConfigs: map[string]map[string]string{"billing": {"share.isolation.level": "read_committed", "share.auto.offset.reset": "earliest"}},
			Users:        map[string][]string{"app": sasl.Mechanisms}, Quotas: aclplan.Quotas{{User: "app"}: quota}}
}

func TestEachGapIsFoundAlone(t *testing.T) {
	late := 2 * time.Minute
	for want, plant := range map[string]func(*Here, *There){
		"":                              func(*Here, *There) {},
		"OLD_LAG_MONITORS:":             func(_ *Here, s *There) { s.Brokers.OldCommits = true },
		"TOPIC_NOT_MIRRORED:new":        func(_ *Here, s *There) { s.Topics = append(s.Topics, "new") },
		"SCHEMAS_NOT_MIRRORED:_schemas": func(_ *Here, s *There) { s.Topics = append(s.Topics, "_schemas") },
		"SCHEMAS_UNRESOLVED:orders":     func(_ *Here, s *There) { s.Schemas.Unresolved = map[string][]string{"orders": {"7"}} },
		"SCHEMAS_COPIED_TWICE:_schemas": func(h *Here, _ *There) {
			h.Registries.Syncs, h.Mirrors["_schemas"] = true, Mirror{Topic: "_schemas", Status: "ACTIVE", RPO: new(time.Duration)}
		},
		"NOT_CHECKED:schemas": func(h *Here, s *There) {
			h.SyncsSchemas = true
			h.Registries.Syncs, s.Topics, s.Schemas.Unread = true, append(s.Topics, "_schemas"), "The registry is down."
		},
		"MIRROR_NOT_ACTIVE:o": func(h *Here, _ *There) { h.Mirrors["orders"] = Mirror{Topic: "o", Status: "PAUSED"} },
		"MIRROR_BEHIND:o":     func(h *Here, _ *There) { h.Mirrors["orders"] = Mirror{Topic: "o", Status: "ACTIVE", RPO: &late} },
		"MIRROR_BEHIND:new":   func(h *Here, _ *There) { h.Mirrors["orders"] = Mirror{Topic: "new", Status: "ACTIVE"} },
		"ONE_DISK:": func(h *Here, _ *There) {
			h.Mirrors["orders"] = Mirror{Status: "ACTIVE", RPO: new(time.Duration), Replicas: 3}
		},
		"GROUP_NOT_SYNCED:audit": func(_ *Here, s *There) {
			s.Readers.Unsynced = []offsetplan.GroupGap{{Group: "audit"}, {Group: "audit"}, {Group: "billing"}}
		},
		"TABLE_INCOMPLETE:orders": func(_ *Here, s *There) { s.Readers.Incomplete = []string{"orders"} },
		"TOPIC_CONFIG_DIFFERS:orders": func(_ *Here, s *There) {
			s.Readers.Configs = []promoteplan.ConfigDifference{{Topic: "orders"}, {Topic: "own", Override: true}}
		},
		"SHARE_STATE_NOT_READ:": func(_ *Here, s *There) { s.Shares["billing"] = ShareGroup{StartsOnly: true} },
		"SHARE_GROUP_WITHOUT_POSITION:billing": func(_ *Here, s *There) {
			s.Shares["billing"] = ShareGroup{Undecided: []kafka.TopicPartition{{Topic: "orders"}}}
		},
		"GROUP_CONFIG_DIFFERS:billing": func(_ *Here, s *There) { s.GroupConfigs["billing"]["share.isolation.level"] = "read_uncommitted" },
		"GROUP_CONFIG_DIFFERS:new":     func(_ *Here, s *There) { s.GroupConfigs["new"] = map[string]string{"of.kafka.5": "1"} },
		"DEAD_LETTER_TOPIC:billing":    func(_ *Here, s *There) { s.GroupConfigs["billing"][deadLetters] = "dlq.billing" },
		"TWO_PHASE_COMMIT:":            func(_ *Here, s *There) { s.Unsupported.TwoPhaseCommit = true },
		"DELEGATION_TOKENS:":           func(_ *Here, s *There) { s.Unsupported.DelegationTokens = true },
		"CLIENT_TELEMETRY:all":         func(_ *Here, s *There) { s.Unsupported.Subscriptions = []string{"all"} },
		"TASK_IN_ERROR:AclSync":        func(h *Here, _ *There) { h.TaskErrors = map[string]string{"AclSync": "denied"} },
		"NO_CREDENTIALS:User:idle":     func(_ *Here, s *There) { s.Users["idle"] = s.Users["app"] },
		"SCRAM_NOT_ENABLED:":           func(h *Here, _ *There) { h.Listeners[0].Mechanisms, h.Login.Mechanisms = []string{"PLAIN"}, nil },
		"NO_LIKE_LISTENER:":            func(h *Here, _ *There) { h.Login.Protocol = "SASL_PLAINTEXT" },
		"CERTIFICATE_EXPIRED:IN":       func(h *Here, _ *There) { h.Listeners[0].Expires = h.Now },
		"CERTIFICATE_ENDS:IN":          func(h *Here, _ *There) { h.Listeners[0].Expires = h.Now.Add(time.Hour) },
		"NO_ACLS:orders":               func(_ *Here, s *There) { s.Open, s.ACLs = true, nil },
		"LOGIN_REQUIRED:": func(h *Here, s *There) {
			s.Open, s.ACLs, s.Users, h.Authorizer, h.Login = true, nil, nil, false, Listener{Listener: apps.Listener{Protocol: "PLAINTEXT"}}
		},
		"RECORDS_STRANDED:moved":       func(h *Here, _ *There) { h.Stopped["moved"] = Stopped{"moved", 1000} },
		"TOPIC_NOT_MIRRORED:elsewhere": func(h *Here, _ *There) { h.Mirrors["elsewhere"] = Mirror{Topic: "drill.elsewhere", OtherLink: true} },
		"MIRROR_NOT_ACTIVE:elsewhere": func(h *Here, _ *There) {
			h.Mirrors["elsewhere"] = Mirror{Topic: "elsewhere", OtherLink: true, Status: "PAUSED"}
		},
		"FORWARDING_FAILS:":         func(h *Here, _ *There) { h.Clients.Forwards, h.Clients.ReadingAgent = true, true },
		"SLOW_ACKS:":                func(h *Here, _ *There) { h.SlowAcks = true },
		"NO_AUTHORIZER:":            func(h *Here, _ *There) { h.Authorizer = false },
		"ACLS_NOT_SYNCED:User:app":  func(h *Here, _ *There) { h.ACLs = nil },
		"NO_CREDENTIALS:User:app":   func(h *Here, _ *There) { h.Users = nil },
		"QUOTA_DIFFERS:user=app":    func(h *Here, _ *There) { h.Quotas = nil },
		"NOT_CHECKED:ACLs":          func(_ *Here, s *There) { s.Unread = map[string]string{"ACLs": "denied"} },
		"OWN_TOPIC_IDS:":            func(h *Here, _ *There) { h.Clients.OwnIDs = []string{"orders"} },
		"BOOTSTRAP_NOT_OFFERED:":    func(h *Here, _ *There) { h.Clients.Bootstrap = true },
		"BOOTSTRAP_NO_LISTENER:":    func(h *Here, _ *There) { h.Clients.NoListener = "none fits" },
		"FORWARDING_REFUSED:":       func(h *Here, _ *There) { h.Clients.Unguarded = true },
		"LISTENER_GUESSED:":         func(h *Here, _ *There) { h.Clients.Guessed = "CLIENTS" },
		"RESTORE_NOT_CONFIRMED:":    func(h *Here, _ *There) { h.Clients.Restored = true },
		"CLIENTS_PINNED:":           func(h *Here, _ *There) { h.Clients.Pinned = true },
		"CERTIFICATE_ENDS:":         func(h *Here, _ *There) { h.Certificate = h.Now.AddDate(0, 0, 29) },
		"DISK_TOO_SMALL:":           func(_ *Here, s *There) { s.Bytes["orders"]++ },
		"NO_FAILBACK_PERMISSION:":   func(_ *Here, s *There) { s.ReadOnly = []string{"orders"} },
		"NO_OFFSET_GAP:":            func(h *Here, _ *There) { h.OffsetGap = 0 },
		"NO_RECOVERY_WINDOW:":       func(h *Here, _ *There) { h.Recovery.Window = 0 },
		"NOT_REHEARSED:":            func(h *Here, _ *There) { h.Now = h.Now.AddDate(0, 0, 91) },
		"WINDOW_NOT_KEPT:":          func(h *Here, _ *There) { h.Recovery.WindowError = "disk full" },
		"TRANSACTIONS_MAY_TEAR:o":   func(h *Here, _ *There) { h.Recovery.Transactional = []string{"o"} },
		"TRANSACTION_LOG_HIDDEN:t":  func(_ *Here, th *There) { th.HiddenLogs = []string{"t"} },
		"OFFSETS_OVER_LIMIT:t":      func(_ *Here, th *There) { th.Limits.Crowded = []string{"t"} },
		"TRANSACTIONS_OVER_LIMIT:":  func(_ *Here, th *There) { th.Limits.Unplanned = "Too many." },
		"TRANSACTIONS_NOT_SYNCED:t": func(h *Here, _ *There) { h.Recovery.Unsynced = map[string]string{"t": "denied"} },
	} {
		here, there := ready()
		plant(&here, &there)
		got := ""
		for _, f := range Evaluate(here, there, nil) {
			got += f.Code + ":" + f.Subject
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAShareGroupMustGetAsMuchTimeAsOnTheSource(t *testing.T) {
	const lock, tries = "share.record.lock.duration.ms", "share.delivery.count.limit"
	for _, c := range []struct {
		key, value string
		own        bool // otherwise, it is the default of the source's brokers
		fix        string
	}{
		{lock, "30000", false, ""},
		{lock, "60000", true, ""},
		{lock, "600000", true, "on this cluster, set group.share.max.record.lock.duration.ms=600000 for the brokers"},
		{tries, "9", false, "on this cluster, set share.delivery.count.limit=9 for the group"},
		{tries, "20", false, "on this cluster, set group.share.max.delivery.count.limit=20 for the brokers and share.delivery.count.limit=20 for the group"},
	} {
		here, there := ready()
		there.Shares["billing"] = ShareGroup{Values: map[string]string{c.key: c.value}}
		if c.own {
			there.GroupConfigs["billing"][c.key] = c.value
		}
		got := ""
		for _, f := range Evaluate(here, there, nil) {
			got += f.Fix
		}
		if got != c.fix {
			t.Errorf("%s=%s: %q", c.key, c.value, got)
		}
	}
}

func TestAnAcknowledgementMatchesOnlyItsFindings(t *testing.T) {
	here, there := ready()
	there.Topics = []string{"tmp.a", "tmp.b", "users"}
	for entry, want := range map[string]int{"TOPIC_NOT_MIRRORED": 0, "TOPIC_NOT_MIRRORED:tmp.*": 1, " TOPIC_NOT_MIRRORED:users": 2,
		"TOPIC_NOT_MIRRORED:tmp": 3, "GROUP_NOT_SYNCED:users": 3, "": 3} {
		if report := (Report{Findings: Evaluate(here, there, []string{entry})}); report.Open(Error) != want {
			t.Errorf("%q leaves %s, want %d errors", entry, fmt.Sprint(report.Findings), want)
		}
	}
}

func TestAStoredReportKeepsOnlyWhatNeedsTheSource(t *testing.T) {
	here, there := ready()
	here.OffsetGap = 0
	for i := range savedMax + 20 {
		there.Topics = append(there.Topics, fmt.Sprintf("t%04d", i))
	}
	saved := shortened(Evaluate(here, there, []string{"TOPIC_NOT_MIRRORED:t000*"}))
	here.OffsetGap, here.TaskErrors = 1, map[string]string{"AclSync": "denied"}
	got := Report{Findings: Recall(here, saved, []string{"TOPIC_NOT_MIRRORED:t0010"})}
	if last := got.Findings[len(got.Findings)-1]; got.Open(Error) != savedMax || got.Findings[0].Code != "TASK_IN_ERROR" || got.Open(Warning) != 1 ||
		last.Text != "The last check had 11 more findings, which were not stored." {
		t.Errorf("%d errors and %d warnings, from %v to %v", got.Open(Error), got.Open(Warning), got.Findings[0], last)
	}
}

func TestFixesQuoteNames(t *testing.T) {
	here, there := ready()
	there.ACLs[0].Principal = "User:x;touch marker"
	here.ACLs[there.ACLs[0]] = true
	if got := Evaluate(here, there, nil); len(got) != 1 || got[0].Fix != "hawser user create 'x;touch marker'" {
		t.Errorf("%+v", got)
	}
}

func TestWhatIsAnError(t *testing.T) {
	open := Listener{Listener: apps.Listener{Protocol: "PLAINTEXT"}}
	other := func(h *Here, s *There) {
		s.ACLs = append(s.ACLs, aclplan.ACL{Principal: "User:other", Permission: "ALLOW"})
		h.ACLs[s.ACLs[1]] = true
	}
	for name, c := range map[string]struct {
		plant  func(*Here, *There)
		errors int
	}{
		"unread ACLs and groups":   {func(_ *Here, s *There) { s.Unread = map[string]string{"ACLs": "x", "groups": "x", "quotas": "x"} }, 2},
		"a SCRAM user is missing":  {func(h *Here, _ *There) { h.Users = nil }, 1},
		"an ACL of a deleted user": {other, 0},
		"a PLAIN user is missing":  {func(h *Here, s *There) { other(h, s); s.Users = nil }, 1},
		"a PLAIN user is known":    {func(h *Here, s *There) { other(h, s); s.Users, h.Listeners[0].PlainUsers = nil, []string{"other"} }, 0},
		"both are open": {func(h *Here, s *There) {
			s.Open, s.ACLs, h.Authorizer, h.Users, h.Listeners, h.Login = true, nil, false, nil, []Listener{open}, open
		}, 0},
		"an open source, and an ACL for a prefix": {func(h *Here, s *There) {
			s.Open, s.ACLs = true, nil
			h.ACLs[aclplan.ACL{ResourceType: "TOPIC", PatternType: "PREFIXED", Resource: "ord", Permission: "ALLOW", Operation: "READ"}] = true
		}, 0},
	} {
		here, there := ready()
		c.plant(&here, &there)
		if got := (Report{Findings: Evaluate(here, there, nil)}); got.Open(Error) != c.errors {
			t.Errorf("%s: want %d errors, got %+v", name, c.errors, got.Findings)
		}
	}
}

func TestFixesDoNotUndoEachOther(t *testing.T) {
	for _, window := range []time.Duration{0, 48 * time.Hour} {
		here, there := ready()
		here.Recovery.Window, here.Recovery.Transactional = window, []string{"orders"}
		for _, f := range Evaluate(here, there, nil) {
			if _, ms, sets := strings.Cut(f.Fix, "recovery.window.ms="); sets != (window == 0) || sets && ms != "86400000" {
				t.Errorf("with a window of %v, the fix is %s", window, f.Fix)
			}
		}
	}
}

func TestALostSourceIsOneFindingWithItsCost(t *testing.T) {
	here, there := ready()
	here.TaskErrors = map[string]string{"AclSync": "no answer"}
	for i := range 1000 {
		here.Mirrors[fmt.Sprint(i)] = Mirror{Topic: fmt.Sprint(i), Status: "SOURCE_UNAVAILABLE", RPO: new(time.Duration(i) * time.Second), Lacks: 2}
	}
	here.Mirrors["paused"] = Mirror{Topic: "paused", Status: "PAUSED"}
	c := &Checker{Source: func() (Source, error) { return nil, errors.New("no answer") }, Here: func() Here { return here }, there: there, read: here.Now,
		Saved: Saved{Metadata: metatest.New(t)}, Settings: func() (time.Duration, []string) { return 0, nil }}
	got := c.Check(t.Context())
	if want := (Loss{Topics: 1002, Since: here.Now.Add(-999 * time.Second), Behind: 1, Records: 2000}); *got.Loss != want || len(got.Findings) != 2 ||
		got.Findings[0].Code != "SOURCE_NOT_READ" || got.Findings[1].Subject != "paused" {
		t.Errorf("the loss is %+v, with %d findings", got.Loss, len(got.Findings))
	}
}

func TestAGapMustLastTenSeconds(t *testing.T) {
	for gap, want := range map[int64]string{0: "=130000", 10_000: "=130000", 42_000: "", 130_000: ""} {
		here, there := ready()
		here.OffsetGap, there.Traffic = gap, Traffic{"orders": {{OffsetsPerSecond: 5}, {OffsetsPerSecond: 4200}}}
		got := Evaluate(here, there, nil)
		if (want == "") != (len(got) == 0) || want != "" && !strings.HasSuffix(got[0].Fix, "failover.offset.gap"+want) {
			t.Errorf("a gap of %d gives %+v", gap, got)
		}
	}
}

func TestTheLinksOwnUserGetsAQuestion(t *testing.T) {
	here := Here{Link: "prod", Principal: "User:link"}
	here.Authorizer = true
	var f findings
	f.users(here, There{Users: map[string][]string{"link": {"SCRAM-SHA-256"}, "app": {"SCRAM-SHA-256"}}})
	for _, one := range f {
		asks := strings.Contains(one.Fix, "hawser link check prod --acknowledge NO_CREDENTIALS:User:link")
		if one.Severity != Error || asks != (one.Subject == here.Principal) {
			t.Errorf("%+v", one)
		}
	}
	if len(f) != 2 {
		t.Errorf("%+v", f)
	}
}

func TestNobodyIsToldToDeleteTheTopicOfAnotherLink(t *testing.T) {
	here, there := ready()
	here.Taken = func(string, string) topicplan.Taken { return topicplan.Foreign }
	here.MirroredBy = func(string) string { return "eu" }
	there.Topics = []string{"sales"}
	got := slices.DeleteFunc(Evaluate(here, there, nil), func(f Finding) bool { return f.Subject != "sales" })
	if len(got) != 1 || !strings.Contains(got[0].Text, `Link "eu"`) || !strings.Contains(got[0].Fix, "prefix") || strings.Contains(got[0].Fix, "delete") {
		t.Errorf("got %+v", got)
	}
}
