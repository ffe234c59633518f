package readiness

import (
	"fmt"
	"strings"
	"testing"
)

func TestAUserWithAnotherMechanismOnTheTarget(t *testing.T) {
	var f findings
	f.targetUsers(Here{}, There{Users: map[string][]string{"app": {"SCRAM-SHA-512"}}}, There{Users: map[string][]string{"app": {"SCRAM-SHA-256"}}})
	if text := fmt.Sprint(f); !strings.Contains(text, "SCRAM-SHA-512 on the source, but only for SCRAM-SHA-256 on the target") {
		t.Error(text)
	}
}

func TestAStandbyMustHaveEachSCRAMUser(t *testing.T) {
	here := Here{Target: &Target{Standby: &Standby{OwnUsers: []string{"User:admin"}}}}
	var f findings
	f.targetUsers(here, There{Users: map[string][]string{"app": {"SCRAM-SHA-512"}, "admin": {"SCRAM-SHA-512"}}}, There{Open: true})
	if len(f) != 1 || f[0].Severity != Error || f[0].Subject != "User:app" {
		t.Error(f)
	}
}
