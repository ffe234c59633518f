package aclplan

import (
	"strings"
	"testing"
)

func TestFollowUsers(t *testing.T) {
	// Each letter is a user.
	for name, c := range map[string]struct{ followed, disabled, fresh, there, want string }{
		"a new import":        {"", "", "ab", "a", "+a"},
		"a deletion":          {"ab", "", "", "a", "-b"},
		"the only user":       {"a", "", "", "", "-a"},
		"a user returns":      {"a", "bc", "", "ab", ""},
		"an empty source":     {"ab", "", "", "", ""},
		"most users are lost": {"abcdefg", "", "", "a", ""},
	} {
		var here []ImportedCredential
		for _, user := range strings.Split(c.followed+c.disabled+c.fresh, "") {
			here = append(here, ImportedCredential{Credential: Credential{user, "256"}, Followed: !strings.Contains(c.fresh, user),
				Disabled: strings.Contains(c.disabled, user)})
		}
		there := map[string][]string{}
		for _, user := range c.there {
			there[string(user)] = []string{"256"}
		}
		follow, disable := FollowUsers(here, there)
		got := ""
		for _, one := range follow {
			got += "+" + one.User
		}
		for _, one := range disable {
			got += "-" + one.User
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
