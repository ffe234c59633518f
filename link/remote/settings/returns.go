package settings

import (
	"maps"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// The failback of moved topics is a second move over two hidden links. Nobody can configure those, so they follow the links of the move.

// Reading returns the configs of the hidden link that mirrors the target of a move. writer names the other hidden link. Never log them.
func Reading(move, target *meta.Link, writer string) map[string]string {
	set := transport(All(target))
	for name, value := range move.Configs {
		if strings.HasPrefix(name, "consumer.offset.") || name == "promote.quiet.ms" || name == KeyConfigInclude {
			set[name] = value
		}
	}
	set[config.LinkPurpose] = api.PurposeMigration
	set[config.TargetLink] = writer
	// The history is left out on purpose, and the plan of the command has judged the source's configs.
	set["check.acknowledged"] = moveplan.RecordsNotCopied + "," + moveplan.DefinitionLosesRecords
	return set
}

// Writing returns the configs of the hidden link that pushes to the source of a move, with a stored login. Never log them.
func Writing(move *meta.Link, login, principal string) (map[string]string, error) {
	all, err := ForLogin(move, login, nil)
	if err != nil {
		return nil, err
	}
	set := transport(all)
	set[KeyMode] = config.ModePush
	if principal != "" {
		set[config.LoginPrincipal] = principal
	}
	return set, nil
}

// transport leaves only the configs that say how to reach a cluster, and how much to ask of it.
func transport(set map[string]string) map[string]string {
	maps.DeleteFunc(set, func(name, _ string) bool {
		switch family, _, _ := strings.Cut(name, "."); family {
		case "availability", "connections", "default", "login", "metadata", "num", "push", "reconnect", "replica", "request", "retry", "socket":
			return false
		}
		return !isOfConnection(name) && name != "client.dns.lookup" && name != "link.max.bytes.per.second"
	})
	return set
}
