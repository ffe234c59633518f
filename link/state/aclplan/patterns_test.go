package aclplan

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
)

func TestPatternsCloseOnlyTheTopicsOfTheLink(t *testing.T) {
	for _, c := range []struct{ name, acls, open, excluded, writer, want string }{
		{name: "all topics", acls: "app:* admin:* single:orders", want: "app:*"},
		{name: "a team without topics", acls: "app:or* team:day*", want: "app:or* team:day*"},
		{name: "topics that stay", acls: "app:*", open: "_schemas payroll", want: "app:o* app:paym*"},
		{name: "a longer name", acls: "app:pay*", open: "payments2"},
		{name: "a team outside of the filters", acls: "app:* team:of*", excluded: "of", want: "app:or* app:p*"},
		{name: "topics that the link cannot see", acls: "app:* admin:ord*", want: "app:ord*"},
		{name: "everybody", acls: "*:*", want: "*:o* *:p*"},
		{name: "the writer of a failback", acls: "*:* app:* other:*", writer: "User:other", want: "app:*"},
		{name: "no more than topics and ACLs", acls: "a:* b:* c:* d:*", open: "x", want: "a:o* b:o* c:o* d:o* a:p* b:p* c:p*"},
	} {
		var existing []ACL
		for _, text := range strings.Fields(c.acls) {
			user, name, _ := strings.Cut(text, ":")
			a := ACL{aclTopic, name, aclLiteral, "User:" + user, aclEvery, aclWrite, aclAllow}
			if prefix, is := strings.CutSuffix(name, "*"); is && prefix != "" {
				a.Resource, a.PatternType = prefix, aclPrefixed
			}
			existing = append(existing, a)
		}
		text := `{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}`
		if c.excluded != "" {
			text += `,{"name":"` + c.excluded + `.+","patternType":"REGEXP","filterType":"EXCLUDE"}`
		}
		filters, err := config.ParseTopicFilters(`{"topicFilters":[` + text + `]}`)
		var got []string
		for _, a := range Patterns(existing, Scope{Closed: []string{"orders", "orders.eu", "payments"}, Open: strings.Fields(c.open),
			Selects: filters.MatchesPrefix, Admin: "User:admin", Writers: strings.Fields(c.writer)}) {
			prefix, _ := a.prefix()
			got = append(got, strings.TrimPrefix(a.Principal, "User:")+":"+prefix+"*")
		}
		if strings.Join(got, " ") != c.want || err != nil {
			t.Errorf("%s: got %v and %v, want %s", c.name, got, err, c.want)
		}
	}
}
