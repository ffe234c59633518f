package rest_test

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/resttest"
)

func TestTheProblemOfAMoveIsHiddenAsInTheStatus(t *testing.T) {
	c := resttest.New(t, func(d *rest.Deps) {
		d.Access = access{"admin": {"ALL"}, "team": {"DESCRIBE CLUSTER", "DESCRIBE_CONFIGS CLUSTER", "DESCRIBE TOPIC *"}}
	})
	const code, text = "INVALID_REQUEST_ERROR", "These groups use it: 'payroll'."
	c.Links.Put(link.Info{Name: "l"})
	c.Links.PutMirror(link.MirrorInfo{Link: "l", Topic: "t", SourceTopic: "t", Status: "ACTIVE", TransitionErrors: []link.Coded{{Code: code, Text: text}},
		OnTarget: &api.TargetCopy{Problem: &api.CodedError{ErrorCode: code, ErrorMessage: text}}})
	for user, seesGroups := range map[string]bool{"admin": true, "team": false} {
		body := as(t, c, user, "GET", base+"/links/l/mirrors/t?include_state_transition_errors=true", "").body
		if !strings.Contains(body, code) || strings.Contains(body, "payroll") != seesGroups {
			t.Errorf("%s gets %s", user, body)
		}
	}
}
