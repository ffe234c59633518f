package link

import (
	"context"

	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/meta"
)

// TryFailback tries a failback on a scratch topic of a link's source. Later checks show the result.
func (ls *Links) TryFailback(ctx context.Context, link string, cmd push.TrialCommand) (out push.TrialOutcome, _ error) {
	_, rec, err := ls.named(link)
	if err != nil {
		return out, err
	}
	if mode := settings.ModeOf(rec.Configs); mode != protocol.Destination {
		return out, failure.OfRequest("Cluster link '%s' has the mode %s, so its way back is not a failback. Only a link with the mode DESTINATION can "+
			"try one.", link, mode)
	}
	if err := ls.checkCredentials(rec, cmd.Configs); err != nil {
		return out, err
	}
	if err := ls.checkConfirmed(rec); err != nil {
		return out, err
	}
	r := ls.runner(rec.ID)
	if r == nil {
		return out, failure.NotRunning(link)
	}
	out, err = r.pushes.Trial(ctx, cmd)
	switch {
	case err == nil:
		return out, nil
	case obstacle.Of(err).Blocks():
		return out, failure.OfRequest("%s", explain.ForTopic(link, obstacle.Of(err)))
	case errcode.Of(err) == string(mirror.BrokerUnavailable):
		return out, failure.OfBroker("try the failback", err)
	}
	return out, failure.OfSource("try the failback", err)
}

func (r *runner) checkedFailback(link *meta.Link) readiness.Failback {
	own, _ := settings.Principal(link, nil)
	admin, _ := settings.Principal(link, settings.Admin(link))
	return readiness.Failback{Planned: settings.ModeOf(link.Configs) == protocol.Destination, HasAdmin: settings.Admin(link) != nil,
		Unnamed: own == "", AdminUnnamed: admin == "",
		ByAgents: settings.ConnectionOf(link.Configs) == protocol.Inbound, HasAgent: r.remote.HasAgent(), Trials: r.checker.Saved.Trials()}
}
