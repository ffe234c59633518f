package aclplan

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/config"
)

func readersOf(t *testing.T, topicFilters string, source ...ACL) ACLFacts {
	filters, err := config.ParseACLFilters(`{"aclFilters":[{"accessFilter":{"permissionType":"deny"}},{"accessFilter":{"operation":"read"}},` +
		`{"accessFilter":{"operation":"describe"}}],"topicFilters":[` + topicFilters + `]}`)
	if err != nil {
		t.Fatal(err)
	}
	return ACLFacts{Source: source, OfTopics: true, Match: func(a ACL) bool {
		return slices.ContainsFunc(filters, func(f config.ACLFilter) bool {
			return f.Match(config.ACL{ResourceType: a.ResourceType, PatternType: a.PatternType, Name: a.Resource, Operation: a.Operation, Permission: a.Permission})
		})
	}}
}

func topicACL(permission, operation, pattern, name string) ACL {
	return ACL{"TOPIC", name, pattern, "User:app", "*", operation, permission}
}

func TestACLsOfSomeTopics(t *testing.T) {
	const pay = `{"name":"pay","patternType":"PREFIXED","filterType":"INCLUDE"}`
	const all = `{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"},{"name":"log","patternType":"LITERAL","filterType":"EXCLUDE"}`
	read, readAll := topicACL("ALLOW", "READ", "LITERAL", "pay1"), topicACL("ALLOW", "READ", "LITERAL", "*")
	denied, deniedP := topicACL("DENY", "ALL", "LITERAL", "pay1"), topicACL("DENY", "ALL", "PREFIXED", "p")
	deniedLog := topicACL("DENY", "ALL", "LITERAL", "log")
	for name, c := range map[string]struct {
		topics, prefix string
		source, want   []ACL
	}{
		"a DENY of all operations": {pay, "", []ACL{read, denied}, []ACL{denied, read}},
		"a DENY for a prefix":      {pay, "", []ACL{read, deniedP}, []ACL{denied, read}},
		"a DENY for all topics":    {pay, "", []ACL{read, topicACL("DENY", "ALL", "LITERAL", "*")}, []ACL{denied, read}},
		"a DENY that limits nothing": {pay, "", []ACL{read, deniedLog, topicACL("DENY", "ALL", "PREFIXED", "pay2"),
			deny("GROUP", "LITERAL", "pay1", "User:app")}, []ACL{read}},
		"ALL becomes READ": {pay, "", []ACL{topicACL("ALLOW", "ALL", "LITERAL", "pay1"), deniedP}, []ACL{denied, read}},
		"ALTER describes":  {pay, "", []ACL{topicACL("ALLOW", "ALTER", "LITERAL", "pay1")}, []ACL{topicACL("ALLOW", "DESCRIBE", "LITERAL", "pay1")}},
		"other ALLOWs": {pay, "", []ACL{readAll, topicACL("ALLOW", "READ", "PREFIXED", "pay"), topicACL("ALLOW", "WRITE", "LITERAL", "pay1"),
			topicACL("ALLOW", "READ", "LITERAL", "log"), allow("GROUP", "LITERAL", "pay1", "User:app")}, nil},
		"all topics":               {all, "", []ACL{readAll, deniedP, deniedLog}, []ACL{deniedLog, deniedP, readAll}},
		"all topics with a prefix": {all, "eu.", []ACL{readAll, deniedP}, []ACL{topicACL("DENY", "ALL", "PREFIXED", "eu.p")}},
	} {
		f := readersOf(t, c.topics, c.source...)
		f.TopicPrefix = c.prefix
		changes, problems := SyncACLs(f)
		for _, change := range changes {
			f.Copied = append(f.Copied, change.ACL)
		}
		if !slices.Equal(f.Copied, c.want) || len(problems) > 0 {
			t.Errorf("%s: copies %v with problems %v, want %v", name, f.Copied, problems, c.want)
		}
		changes, _ = SyncACLs(f)
		if len(changes) > 0 {
			t.Errorf("%s: a second run changes %v", name, changes)
		}
		f.Source = nil
		changes, _ = SyncACLs(f)
		if Held(len(f.Copied), changes) != 0 {
			t.Errorf("%s: without the originals, only %v", name, changes)
		}
	}
}

func TestAFenceIsNotDividedIntoTopics(t *testing.T) {
	read, fence := topicACL("ALLOW", "READ", "LITERAL", "t"), topicACL("DENY", "WRITE", "LITERAL", "*")
	f := readersOf(t, `{"name":"t","patternType":"LITERAL","filterType":"INCLUDE"}`, read, fence)
	f.FromHere = func(a ACL) bool { return a == fence }
	if changes, _ := SyncACLs(f); !slices.Equal(changes, []ACLChange{{ACL: read}}) {
		t.Errorf("changes %v", changes)
	}
}
