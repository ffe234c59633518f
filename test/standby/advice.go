package standby

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/rest/api"
)

// operator does what the check advises, and nothing else. It can read the files of Kafka.
type operator struct {
	scenario
	source    *cluster
	standby   *hawser
	zooKeeper bool
	imported  bool
}

// follow returns the findings that are left when the link is protected, and no advice changes anything.
func (o *operator) follow() (left []api.Finding) {
	h := o.standby
	eventually.Within(h.t, patience, "the link is PROTECTED", func() (bool, string) {
		out, _ := h.try("link", "check", "prod", "-o", "json")
		var report api.Readiness
		if json.NewDecoder(strings.NewReader(out)).Decode(&report) != nil {
			return false, out
		}
		left = report.Findings
		before := fmt.Sprint(o.hawser)
		for _, f := range left {
			o.act(f)
		}
		if fmt.Sprint(o.hawser) != before {
			h.t.Logf("hawser gets %+v", o.hawser)
			h.serveSecured(o.hawser)
			return false, out
		}
		status, err := h.try("link", "status", "prod")
		return report.Ready && err == nil && strings.HasPrefix(status, "PROTECTED"), status + out
	})
	return left
}

func (o *operator) act(f api.Finding) {
	_, line, hasLine := strings.Cut(f.Fix, "restart it: ")
	switch {
	case f.Code == "CONFIG_HIDDEN" && f.Subject == unlisted:
		o.hawser.configs[unlisted] = cmp.Or(o.kafka.configs[unlisted], "false")
	case hasLine:
		name, value, _ := strings.Cut(line, "=")
		o.hawser.configs[name] = value
	case f.Fix == "hawser link update prod --protect":
		o.standby.run(strings.Fields(f.Fix)[1:]...)
	case f.Code == "NO_AUTHORIZER":
		o.hawser.authorizer = true
	case strings.Contains(f.Fix, unlisted+"=true"):
		o.hawser.configs[unlisted] = "true"
	case f.Code == "LOGIN_NOT_REQUIRED":
		o.hawser.open = false
	case f.Code == "NO_LIKE_LISTENER" && f.Subject == "PLAINTEXT":
		o.hawser.open = true
	case f.Code == "NO_CREDENTIALS" || f.Subject == "sasl.jaas.config":
		o.importUsers()
	}
}

func (o *operator) importUsers() {
	if o.imported {
		return
	}
	o.imported = true
	t := o.standby.t
	o.standby.run("user", "import", write(t, "KafkaServer {\n"+jaas(append([]user{reader}, o.users...)...)+"\n};\n"))
	switch {
	case o.zooKeeper: // Kafka's tool for its keys would cost another JVM
		o.standby.createScramUsers(o.users)
	case slices.ContainsFunc(o.users, func(u user) bool { return u.mechanism == scramLogin }):
		dir := filepath.Join(t.TempDir(), "copy")
		must(t, os.CopyFS(dir, os.DirFS(filepath.Join(o.source.dir, "__cluster_metadata-0"))))
		o.standby.run("user", "import", dir)
	}
}
