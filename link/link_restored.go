package link

import (
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/meta"
)

// checkConfirmed refuses a command that would only wait, because the link waits for the confirmation of a restore.
func (ls *Links) checkConfirmed(link *meta.Link) error {
	if ls.env.Metadata.Image().Restore.Waits(link.ID) {
		return failure.OfRequest("Cluster link '%s' cannot change its other cluster: %s.", link.Name, meta.RestoreWaits)
	}
	return nil
}
