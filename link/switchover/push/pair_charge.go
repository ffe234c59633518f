package push

import (
	"context"
	"errors"
	"fmt"

	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/switchover/undo"
)

// CheckInCharge reads the undo on the standby before a deletion. It returns an error if that Kafka was released, or if another hawser has taken
// it over (rule B6). Any goroutine may call it. The runner's own watch then ends the pair.
func (r *Runner) CheckInCharge(ctx context.Context) error {
	img := r.broker.Metadata.Image()
	link := r.pairLink()
	if link == nil || link.Pair == nil {
		return errors.New("the link has no undo on a standby")
	}
	target, err := r.leader.Connect(logins.Login{})
	if err != nil {
		return err
	}
	name := link.Pair.Undo
	found, errMarker := target.Describe(ctx, []string{undo.Marker(name)})
	authority, errAuthority := undo.ReadAuthority(ctx, target)
	u, errUndo := undo.Read(ctx, target, name)
	if undo.Refused(errUndo) { // a standby that gives hawser no undo has none of another hawser either
		errUndo = nil
	}
	if err := errors.Join(errMarker, errAuthority, errUndo); err != nil {
		return fmt.Errorf("read who is in charge of the standby: %w", err)
	}
	isReleased := authority.Releases(name, found[undo.Marker(name)].Exists)
	if isReleased || u.Vouched && u.Pair.Overrules(footprint.Link{Image: img, ID: r.id}.Pair()) {
		return errors.New("the standby was released, or another hawser is in charge of it")
	}
	return nil
}
