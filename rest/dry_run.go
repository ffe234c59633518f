package rest

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/textfile"
)

// dryRuns are the names in the audit log of the commands that have a dry run, besides the routes that hasDryRun finds by their paths.
var dryRuns = []string{"create-link", "delete-link", "compare-link-configs", "create-mirror", "create-topic", "reset-group-offsets",
	"delete-group-offsets", "skip-lost-records", "fence", "unfence", "undelete-topic", "confirm-restore", "keep-restored", "resume-sync",
	"import-users", "replay", "protect-link", "failover-link", "failback-link", "cancel-switchover", "try-failback", "follow-source", "repair-link"}

func hasDryRun(rt route) bool {
	return strings.HasSuffix(rt.path, ":alter") || strings.HasPrefix(rt.path, atMirrors+":") || strings.HasPrefix(rt.path, atPushes+":") ||
		slices.Contains(dryRuns, auditName(rt.method, rt.path))
}

// checkDryRun rejects a dry run of a command that has none. The command would run, although its client expects no change.
func (c *call) checkDryRun(rt route) error {
	if rt.method == http.MethodGet || hasDryRun(rt) {
		return nil
	}
	asked, err := c.queryBool("validate_only", false)
	if rt.path != atRecords { // this body can be endless
		asked, err = c.validateOnly()
	}
	if asked {
		return badRequest("This command has no dry run, so nothing was checked or changed. To run the command, remove validate_only.")
	}
	return err
}

// validateOnly reports whether a command is a dry run. Some routes of Kafka REST have the flag in the query and others in the body. Both
// count everywhere, also on routes that need no body, so that a command never runs because a client chose the other place.
func (c *call) validateOnly() (bool, error) {
	inQuery, err := c.queryBool("validate_only", false)
	if err != nil {
		return false, err
	}
	raw, err := c.wholeBody()
	if err != nil {
		return false, err
	}
	var body struct {
		ValidateOnly bool `json:"validate_only"`
	}
	if raw, err = textfile.Text(raw); err == nil {
		err = json.Unmarshal(raw, &body)
	}
	// A route that needs its body reports the other errors.
	if wrong := (*json.UnmarshalTypeError)(nil); errors.As(err, &wrong) && wrong.Field != "" {
		return false, badJSON(err)
	}
	c.audited.dryRun = inQuery || body.ValidateOnly
	return c.audited.dryRun, nil
}
