package cli

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/shellword"
)

// MirrorMaker copies from one Kafka to a second one, but an imported link copies into hawser. So the import says that the second Kafka gets nothing,
// and prints the commands of a standby and of a move for those who want the records there.

// importedMove has the links between the two Kafkas of a MirrorMaker file. Command creates a move, and StandbyCommand a standby.
type importedMove struct {
	TargetAddress  string `json:"target_bootstrap_servers"`
	Command        string `json:"command"`
	StandbyCommand string `json:"standby_command"`
	targetLogsIn   bool
	withoutACLs    bool // the file turns their sync off. A move and a standby copy them by default
	// ofMirrorMaker excludes the topics that MirrorMaker creates on the second Kafka. A standby refuses a link that selects those.
	ofMirrorMaker []nameFilter
}

// The command names these files in place of the logins, so that it has no password.
const sourceLoginFile, targetLoginFile = "source.properties", "target.properties"

// keptByMove has the configs that choose what is copied. For all else, the defaults of a move or a standby fit better than those of MirrorMaker.
var keptByMove = []string{"auto.create.mirror.topics.enable", "auto.create.mirror.topics.filters", "consumer.offset.group.filters", "mirror.start.offset.spec"}

// target reads what the file says about the Kafka that MirrorMaker writes to. A connector's file may lack its address, because the worker has that.
func (m *mm2) target() {
	own := m.flow.target + "."
	move := &importedMove{TargetAddress: strings.TrimSpace(m.set[own+"bootstrap.servers"])}
	move.withoutACLs = !m.is("sync.topic.acls.enabled", true)
	for key, value := range m.set {
		name, isOwn := strings.CutPrefix(key, own)
		if isOwn {
			name = strings.TrimPrefix(strings.TrimPrefix(name, "producer."), "admin.")
		}
		move.targetLogsIn = move.targetLogsIn || needsLogin(name, value)
	}
	m.link.Move = move
}

// noteOwnTopics gets the prefix of MirrorMaker's copies, and that of its copied heartbeats, which have one under every policy.
func (m *mm2) noteOwnTopics(prefix, ofHeartbeats string) {
	move := m.link.Move
	if !strings.EqualFold(strings.TrimSpace(m.set[m.key("emit.heartbeats.enabled")]), "false") {
		move.ofMirrorMaker = append(move.ofMirrorMaker, nameFilter{"heartbeats", "LITERAL", excludes})
		if prefix == "" && ofHeartbeats != "" {
			move.ofMirrorMaker = append(move.ofMirrorMaker, nameFilter{ofHeartbeats + "heartbeats", "LITERAL", excludes})
		}
	}
	if prefix != "" {
		move.ofMirrorMaker = append(move.ofMirrorMaker, nameFilter{prefix, "PREFIXED", excludes})
	}
}

// standbyCommand also leaves out MirrorMaker's topics.
func (l imported) standbyCommand() string {
	if list, hasFilters := strings.CutSuffix(l.Configs[topicFiltersKey], "}]}"); hasFilters && len(l.Move.ofMirrorMaker) > 0 {
		l.Configs = maps.Clone(l.Configs)
		l.Configs[topicFiltersKey] = list + "}," + strings.TrimPrefix(filterList(l.Move.ofMirrorMaker), "[") + "}"
	}
	return l.commandWithTarget("--protect")
}

func (m *importedMove) leftOut() string {
	var names []string
	for _, f := range m.ofMirrorMaker {
		if f.pattern == "PREFIXED" {
			f.name += "*"
		}
		names = append(names, f.name)
	}
	return strings.Join(names, ", ")
}

func needsLogin(key, value string) bool {
	return isSecurity(key) && !strings.EqualFold(strings.TrimSpace(value), "PLAINTEXT")
}

func (l imported) sourceLogsIn() bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(l.Configs)), func(key string) bool { return needsLogin(key, l.Configs[key]) })
}

func (l imported) commandWithTarget(flags ...string) string {
	flags = append(flags, "--source-bootstrap-server", l.Configs["bootstrap.servers"], "--target-bootstrap-server", cmp.Or(l.Move.TargetAddress, "HOST:PORT"))
	if l.sourceLogsIn() {
		flags = append(flags, "--config-file", sourceLoginFile)
	}
	if l.Move.targetLogsIn {
		flags = append(flags, "--target-config-file", targetLoginFile)
	}
	for _, key := range keptByMove {
		if value, isSet := l.Configs[key]; isSet {
			flags = append(flags, "--config", key+"="+value)
		}
	}
	if l.Move.withoutACLs {
		flags = append(flags, "--config", "acl.sync.enable=false")
	}
	return shellword.Command("hawser link create", l.Name, flags...)
}

// moveLines says where the records of an imported link go, and how to get them to the second Kafka instead.
func (l imported) moveLines() []string {
	if l.Move == nil {
		return nil
	}
	second := "The Kafka that MirrorMaker writes to"
	if l.Move.TargetAddress != "" {
		second = "The Kafka at " + l.Move.TargetAddress
	}
	lines := []string{second + " gets no records from this link, because hawser takes its place.",
		"To keep that Kafka ready to take over, create this standby instead of the imported link:", "  " + l.Move.StandbyCommand,
		"To move the topics to that Kafka for good, create this link instead:", "  " + l.Move.Command}
	if names := l.Move.leftOut(); names != "" {
		lines = append(lines, "The standby's command leaves out the topics that MirrorMaker creates: "+names+".")
	}
	if l.Move.TargetAddress == "" {
		lines = append(lines, "Replace HOST:PORT with its address, which the file does not have.")
	}
	if l.sourceLogsIn() {
		lines = append(lines, "Put the login of the source into the client properties file "+sourceLoginFile+".")
	}
	if l.Move.targetLogsIn {
		lines = append(lines, "Put the login of the target into the client properties file "+targetLoginFile+".")
	}
	if prefix := l.Configs["cluster.link.prefix"]; prefix != "" {
		lines = append(lines, "A standby and a move keep the names of the topics. They cannot add the prefix \""+prefix+"\".")
	}
	return append(lines, "Neither can continue a copy that MirrorMaker has made. To make room for hawser's copies, see docs/mirrormaker.md.")
}
