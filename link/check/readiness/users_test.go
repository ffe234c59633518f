package readiness

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

func TestImportedUsersWithMoreAccessAreNamed(t *testing.T) {
	const nowMs = 1 << 40
	other := kafka.TopicID{2}
	for _, c := range []struct {
		user meta.Scram
		want string
	}{
		{meta.Scram{User: "app", Origin: api.OriginKRaft, ImportedMs: nowMs}, ""},
		{meta.Scram{User: "app", Origin: api.OriginKRaft}, "USER_IMPORT_OLD"},
		{meta.Scram{User: "admin", Origin: api.OriginList, ImportedMs: nowMs}, "USER_NAME_RESERVED"},
		{meta.Scram{User: "gone", Origin: api.OriginKRaft}, "USER_NOT_ON_SOURCE"},
		{meta.Scram{User: "gone", Origin: api.OriginKRaft, Disabled: true}, ""},
		{meta.Scram{User: "elsewhere", Origin: api.OriginKRaft, Link: other}, ""},
		{meta.Scram{User: "plain", Origin: api.OriginJAAS, ImportedMs: nowMs}, ""},
		{meta.Scram{User: "app", Origin: auth.OriginReturned}, ""},
		{meta.Scram{User: "gone", Origin: auth.OriginReturned}, "USER_NOT_ON_SOURCE"},
		{meta.Scram{User: "local"}, ""},
	} {
		var f findings
		f.importedUsers(Here{Now: time.UnixMilli(nowMs), Credentials: map[meta.ScramKey]*meta.Scram{{}: &c.user},
			Reserved: map[string]bool{"admin": true}, OtherLinks: map[kafka.TopicID]bool{other: true}},
			There{Users: map[string][]string{"app": {"SCRAM-SHA-256"}}})
		got := ""
		for _, one := range f {
			got += one.Code
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.user.User, got, c.want)
		}
	}
}
