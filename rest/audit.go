package rest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/rest/api"
)

// orders has the name of each route that changes something, for the audit log.
var orders = map[string]string{
	"POST " + atLinks:                              "create-link",
	"DELETE " + atLink:                             "delete-link",
	"PUT " + atLinkConfig:                          "alter-link-configs",
	"DELETE " + atLinkConfig:                       "alter-link-configs",
	"POST " + atLink + "/configs:compare":          "compare-link-configs",
	"POST " + atLink + "/configs:plan-move":        "plan-move",
	"PUT " + atLink + "/configs:alter":             "alter-link-configs",
	"POST " + atLink + "/configs:alter":            "alter-link-configs",
	"POST " + atLink + "/sync:resume":              "resume-sync",
	"POST " + atLink + "/source:follow":            "follow-source",
	"POST " + atLink + "/repairs":                  "repair-link",
	"POST " + atLink + "/protection":               "protect-link",
	"POST " + atLink + "/switchover:failover":      "failover-link",
	"POST " + atLink + "/switchover:failback":      "failback-link",
	"POST " + atLink + "/switchover:cancel":        "cancel-switchover",
	"POST " + atLink + "/readiness:try-failback":   "try-failback",
	"POST " + atLink + "/fences:create":            "fence",
	"POST " + atLink + "/fences:delete":            "unfence",
	"POST " + atMirrors:                            "create-mirror",
	"POST " + atMirror + "/verification":           "verify",
	"POST " + atLink + "/rehearsals":               "start-rehearsal",
	"DELETE " + atRehearsal:                        "cancel-rehearsal",
	"POST " + atRehearsal + "/renewal":             "renew-rehearsal",
	"POST " + atRehearsal + "/reads":               "read-for-rehearsal",
	"POST " + atRehearsal + "/report":              "end-rehearsal",
	"POST " + atTopics:                             "create-topic",
	"POST " + atDeleted + "/{topic_name}/undelete": "undelete-topic",
	"POST " + atRecords:                            "produce",
	"PATCH " + atTopic:                             "add-partitions",
	"DELETE " + atTopic:                            "delete-topic",
	"PUT " + atConfig:                              "alter-topic-configs",
	"DELETE " + atConfig:                           "alter-topic-configs",
	"PUT " + atTopic + "/configs:alter":            "alter-topic-configs", "POST " + atTopic + "/configs:alter": "alter-topic-configs",
	"PUT " + atBroker + "/configs/{config_name}":            "alter-broker-configs",
	"DELETE " + atBroker + "/configs/{config_name}":         "alter-broker-configs",
	"POST " + atBroker + "/configs:alter":                   "alter-broker-configs",
	"PUT " + atCluster + "/broker-configs/{config_name}":    "alter-broker-configs",
	"DELETE " + atCluster + "/broker-configs/{config_name}": "alter-broker-configs",
	"POST " + atCluster + "/broker-configs:alter":           "alter-broker-configs",
	"DELETE " + atBroker:                                    "remove-broker",
	"POST " + atCluster + "/restore/confirm":                "confirm-restore",
	"POST " + atCluster + "/restore/keep":                   "keep-restored",
	"POST " + atCluster + "/scrub":                          "scrub",
	"POST " + atPartition + "/skip-lost":                    "skip-lost-records",
	"POST " + atBroker + "/drain":                           "drain-broker",
	"DELETE " + atBroker + "/drain":                         "undrain-broker",
	"DELETE " + atGroup:                                     "delete-group",
	"POST " + atGroup + "/configs:alter":                    "alter-group-configs",
	"POST " + atGroup + "/offsets:reset":                    "reset-group-offsets",
	"POST " + atGroup + "/offsets:delete":                   "delete-group-offsets",
	"POST " + atUsers:                                       "set-user", "DELETE " + atUsers + "/{user_name}": "delete-user",
	"POST " + atUsers + ":import":    "import-users",
	"POST " + atCluster + "/replays": "replay",
	"POST " + atQuotas + ":alter":    "alter-client-quotas",
	"POST " + atACLs:                 "create-acls", "POST " + atACLs + ":batch": "create-acls", "DELETE " + atACLs: "delete-acls",
}

// auditName is the name of a route in the audit log.
func auditName(method, path string) string {
	if name := orders[method+" "+path]; name != "" {
		return name
	}
	if _, verb, ok := strings.Cut(path, "/mirrors:"); ok {
		return verb
	}
	if _, verb, ok := strings.Cut(path, "/pushes:"); ok {
		return verb + "-push"
	}
	return strings.ToLower(method) + " " + strings.TrimPrefix(path, atCluster)
}

// audit records a change with its result. Requests that only read are not recorded.
func (c *call) audit(rt route, failed error) {
	isApplication := rt.path == atRecords && !isFromConsole(c.r) // its records would fill the log
	if c.Audit == nil || rt.method == http.MethodGet || isApplication || strings.HasSuffix(rt.path, ":compare") {
		return
	}
	if failed == nil && (rt.path == atRehearsal+"/reads" || rt.path == atRehearsal+"/renewal") {
		return // they belong to the entry of its start
	}
	o := event.AuditEntry{
		At: time.Now(), Principal: c.principal, Client: c.r.RemoteAddr, Interface: "rest", Verb: auditName(rt.method, rt.path),
		Link: c.r.PathValue("link_name"), Topics: c.audited.topics, Configs: c.audited.configs, Users: c.audited.users,
		ACLs: c.audited.acls, DryRun: c.audited.dryRun, Forced: c.audited.forced, Err: c.audited.failed, Gap: c.audited.gap,
		Offsets: c.audited.offsets,
	}
	if failed == nil { // a refused value can be a password in the wrong field
		o.Values = c.audited.values
	}
	if isFromConsole(c.r) {
		o.Interface = "console"
	}
	if o.Link == "" {
		o.Link = cmp.Or(c.audited.link, c.r.URL.Query().Get("link_name"))
	}
	for _, key := range []string{"topic_name", "mirror_topic_name"} {
		if name := c.r.PathValue(key); name != "" {
			o.Topics = append(o.Topics, name)
		}
	}
	if name := c.groupID(); name != "" {
		o.Groups = []string{name}
	}
	if id := c.r.PathValue("broker_id"); id != "" {
		o.Brokers = []string{id}
	}
	if name := c.r.PathValue("user_name"); name != "" {
		o.Users = append(o.Users, name)
	}
	if rt.path == atACLs && rt.method == http.MethodDelete {
		f := c.aclFilter()
		o.ACLs = append(o.ACLs, event.ACLText(f.Permission, f.Principal, f.Host, f.Operation, f.ResourceType, f.ResourceName, f.PatternType))
	}
	if name := c.r.PathValue("config_name"); name != "" {
		o.Configs = append(o.Configs, name)
	}
	if failed != nil {
		f := failureOf(failed, rt.about)
		o.Err = fmt.Sprintf("%d: %s", f.status, f.text)
	}
	c.Audit(o)
}

// anonymous is Kafka's name for clients without authentication.
const anonymous = "User:ANONYMOUS"

// isFromConsole reports whether a request has the header that the console adds.
func isFromConsole(r *http.Request) bool { return r.Header.Get("X-Hawser-Console") != "" }

// audited has the details of a command for the audit log.
type audited struct {
	topics, configs []string
	users, acls     []string
	dryRun, forced  bool
	link, failed    string
	gap             int64
	values          map[string]*string
	offsets         []event.AuditedOffset
}

// auditedMax limits the names in one entry, because a command can have a hundred thousand topics.
const auditedMax = 1000

// note reads the names for the audit log from a request body.
func (o *audited) note(raw []byte) {
	var body struct {
		Topics  []string         `json:"mirror_topic_names"`
		Pattern string           `json:"mirror_topic_name_pattern"`
		Source  string           `json:"source_topic_name"`
		Mirror  string           `json:"mirror_topic_name"`
		Topic   string           `json:"topic_name"`
		Configs []api.ConfigData `json:"configs"`
		User    string           `json:"user_name"`
		Data    []struct {
			Name string `json:"name"`
		} `json:"data"`
	}
	_ = json.Unmarshal(raw, &body) // a route ignores fields of other routes, so one with a wrong type must not hide the names
	var acls struct {
		api.CreateACLRequest
		Data []api.CreateACLRequest `json:"data"`
	}
	_ = json.Unmarshal(raw, &acls) // another kind of body has no ACLs
	for _, a := range append(acls.Data, acls.CreateACLRequest) {
		if a.Principal != "" {
			o.acls = append(o.acls, event.ACLText(a.Permission, a.Principal, a.Host, a.Operation, a.ResourceType, a.ResourceName, a.PatternType))
		}
	}
	if body.User != "" {
		o.users = append(o.users, body.User)
	}
	o.acls = o.acls[:min(len(o.acls), auditedMax)]
	o.topics = body.Topics
	for _, name := range []string{body.Pattern, body.Topic, body.Mirror, body.Source} {
		if name != "" && !slices.Contains(o.topics, name) {
			o.topics = append(o.topics, name)
		}
	}
	for _, cfg := range body.Configs {
		o.configs = append(o.configs, cfg.Name)
	}
	for _, d := range body.Data {
		if d.Name != "" {
			o.configs = append(o.configs, d.Name)
		}
	}
	o.topics, o.configs = o.topics[:min(len(o.topics), auditedMax)], o.configs[:min(len(o.configs), auditedMax)]
}

// noteValues records the new values of configs. It leaves out secrets, and configs of which the table does not know whether they are secrets.
func (o *audited) noteValues(table *config.Table, changes []ConfigChange) {
	o.values = map[string]*string{}
	for _, change := range changes[:min(len(changes), auditedMax)] {
		key, isKnown := table.Key(change.Name)
		if change.Value == nil || isKnown && !key.IsSecret(*change.Value) {
			o.values[change.Name] = change.Value
		}
	}
}

func (o *audited) noteOffset(offset event.AuditedOffset) {
	if len(o.offsets) < auditedMax {
		o.offsets = append(o.offsets, offset)
	}
}

// noteQuota records whose limits are changed, in the same words as for Kafka clients.
func (o *audited) noteQuota(q api.AlterClientQuota) {
	for _, part := range [][2]string{{"user", q.User}, {"client-id", q.ClientID}, {"ip", q.IP}} {
		if part[1] != "" && len(o.users) < auditedMax {
			o.users = append(o.users, part[0]+" "+part[1])
		}
	}
	o.configs = append(o.configs, slices.Sorted(maps.Keys(q.Limits))...)
	o.configs = o.configs[:min(len(o.configs), auditedMax)]
}

// noteFailures sums up the errors of a command for many topics.
func (o *audited) noteFailures(answers []api.AlteredMirror) {
	bad, first := 0, ""
	for _, answer := range answers {
		if answer.ErrorCode == nil || *answer.ErrorCode == 0 {
			continue
		}
		if bad == 0 && answer.ErrorMessage != nil {
			first = *answer.ErrorMessage
		}
		bad++
	}
	if bad > 0 {
		o.failed = fmt.Sprintf("%d of %d topics failed: %s", bad, len(answers), first)
	}
}
