package settings

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// NoStandby is why a move cannot protect its source.
const NoStandby = "the target of a move is no standby. A link to a standby gets --protect when it is created"

// Translates reports whether the operator has listed a topic of a move for translated offsets.
func Translates(link *meta.Link, topic string) bool {
	return isListed(reader{v: config.Link.Values(link.Configs)}.list(config.TranslatedTopics), topic)
}

// AsTargetOf returns the settings of a link that a migration names as its target. It syncs what that one does, and rests with it.
func (s Settings) AsTargetOf(move *meta.Link, its Settings) Settings {
	s.Push = Push{Offsets: its.Offsets, ACLs: its.ACLs, Quotas: its.Quotas, Move: move.ID}
	s.Configs.Include = its.Configs.Include
	s.Paused = s.Paused || its.Paused
	return s
}

// checkTarget returns an error if target.link does not fit the other configs of its link. They have passed the table's check.
func checkTarget(link *meta.Link) error {
	set := link.Configs
	if strings.TrimSpace(set[config.TargetLink]) == "" {
		return nil
	}
	synced := configplan.Synced(SyncedConfigs(link))
	isPair := stored.IsPair(link)
	var why string
	switch {
	case isPair && set[KeyProtection] != "" && !IsTrue(set[KeyProtection]):
		why = "a standby on a target always keeps what its source loses. Remove " + KeyProtection
	case isPair && strings.TrimSpace(set[config.TranslatedTopics]) != "":
		why = "a standby has the offsets of its source. Remove " + config.TranslatedTopics
	case isPair && HoldOf(link).Bytes >= 0:
		why = "a standby keeps what its source deletes, however little space hawser has. Remove " + KeyHoldBytes
	case OffsetGapMax(link) > OffsetGap(link):
		why = "on a target, each offset of a gap costs a marker. Leave out failover.offset.gap.max"
	case !isPair && (Protecting(link) || Window(link) > 0):
		why = NoStandby + ". Leave out the recovery window and " + KeyProtection
	case !isPair && strings.TrimSpace(set[config.LinkPurpose]) != api.PurposeMigration:
		why = "only a migration or a standby has a target. Set " + config.LinkPurpose + " to " + api.PurposeMigration + " or " + api.PurposeStandby
	case ModeOf(set) != protocol.Destination:
		why = "only a link with the mode DESTINATION has a target"
	case PrefixOf(set) != "":
		why = "topics keep their names on the target. Use a link without " + KeyPrefix
	case ClientsOf(set).Moves() || IsTrue(set[KeyForward]):
		why = fmt.Sprintf("applications go from the source to the target, and never to this cluster. Remove %s, %s and %s", KeyClientListener,
			KeyRedirect, KeyForward)
	case slices.ContainsFunc(configplan.Synced(nil), func(name string) bool { return !slices.Contains(synced, name) }):
		why = "the target gets the retention and compaction of the source. Remove " + KeyConfigInclude + ", or set it to *"
	default:
		return nil
	}
	return fmt.Errorf("%s cannot be used: %s", config.TargetLink, why)
}
