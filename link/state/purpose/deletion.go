package purpose

import (
	"cmp"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/rest/api"
)

// copiesShown limits the topics that a warning names.
const copiesShown = 10

// LeftByStandby says what the deletion of a link leaves on each cluster, if its target stands by. The arguments are from before the deletion.
// spare names the copies that go with the link.
func LeftByStandby(link string, configs map[string]string, status api.LinkStatus, spare []string, hasFences bool) (warnings []string) {
	if configs[config.TargetLink] == "" || configs[config.LinkPurpose] != api.PurposeStandby {
		return nil
	}
	if hasFences { // only a forced deletion passes them, and its hint has said so
		release := shellword.Command("hawser link release", link, "--source-bootstrap-server", cmp.Or(status.Clusters.Source.Address, "HOST:PORT"),
			"--admin-config", "FILE")
		warnings = append(warnings, "The Kafka that was live before stays fenced. To let producers write there again, run: "+release)
	} else if status.State != api.FailedOver {
		warnings = append(warnings, "Without the link, the standby gets no more records, and has no locks. Keep applications away from its topics.")
	}
	if len(spare) > 0 {
		return append(warnings, "Hawser deletes its own copies with the link, because the live Kafka has their records: "+brief.List(spare, copiesShown)+".")
	}
	return append(warnings, "Without the link, hawser's own copies of the topics accept writes. Hawser keeps them, because they may have records "+
		"that the Kafkas lack. No application should use them, so delete them when you no longer need them.")
}

// LeftByMove says that the deletion of a move or migration leaves its fences on the source.
func LeftByMove(link string, configs map[string]string, hasFences bool) []string {
	if !hasFences || !Of(configs[config.LinkPurpose], false).Moves {
		return nil
	}
	return []string{"The source keeps the ACLs that deny writes to the topics that have moved. To allow writes there again, delete the ACLs that " +
		"'" + shellword.Command("hawser link fences", link, "--all") + "' lists, or run '" + shellword.Command("hawser link unfence", link) + "' before you delete the link."}
}
