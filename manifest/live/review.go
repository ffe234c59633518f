package live

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// Reviewed is a plan whose steps the cluster has accepted in a dry run.
type Reviewed struct {
	manifest.Plan
	// Prunes says that the extra steps are to be done. It is false while a move is held: the manifest may be an old one.
	Prunes bool
	Have   manifest.Cluster
}

// All returns the steps to take.
func (r Reviewed) All() []manifest.Step {
	if r.Prunes {
		return slices.Concat(r.Steps, r.Extra)
	}
	return r.Steps
}

// Review plans the steps to a manifest, and tries each on the cluster. It changes nothing.
func Review(ctx context.Context, c *client.Client, want manifest.Manifest, prune bool) (r Reviewed, err error) {
	if r.Have, err = Read(ctx, c, want); err != nil {
		return r, err
	}
	if r.Plan, err = planMoves(ctx, c, want, r.Have); err != nil {
		return r, fmt.Errorf("nothing was changed:\n%w", err)
	}
	r.Prunes = prune && len(r.Held) == 0
	switch {
	case r.Prunes && len(r.Unprunable) > 0:
		return r, fmt.Errorf("nothing was changed:\n%w", r.Unprunable)
	case r.Prunes:
		r.Plan = r.Pruning()
	case prune && len(r.Extra) > 0:
		r.Notes = append(r.Notes, "Nothing is deleted or reset while a link is not where the file wants it.")
		r.Extra = nil
	}
	var faults manifest.Faults
	left := map[string]bool{}
	for i, step := range r.All() {
		switch {
		case step.Switches():
			continue
		case step.BeginsMove(): // no extra step does
			r.Steps[i].Move, err = PreviewMove(ctx, c, step)
		default:
			err = Run(ctx, c, step, client.ValidateOnly)
		}
		switch {
		case err == nil:
		case errors.As(err, new(*client.Unreachable)):
			return r, err
		case step.Optional && !forbidden(err):
			left[step.String()] = true
			r.Notes = append(r.Notes, fmt.Sprintf("Left out: %s. %v", step, err))
		default:
			faults = append(faults, fmt.Sprintf("%s: %v", step, err))
		}
	}
	if len(faults) > 0 {
		return r, fmt.Errorf("the cluster rejected these changes, and nothing was changed:\n%w", faults)
	}
	r.Steps = slices.DeleteFunc(r.Steps, func(s manifest.Step) bool { return left[s.String()] })
	return r, nil
}

func forbidden(err error) bool {
	refused, is := errors.AsType[*client.Error](err)
	return is && (refused.Status == http.StatusForbidden || refused.Status == http.StatusUnauthorized)
}

// planMoves is manifest.Compare, with what the cluster plans for each failover and failback. Those that are blocked are held.
func planMoves(ctx context.Context, c *client.Client, want manifest.Manifest, have manifest.Cluster) (manifest.Plan, error) {
	plan, err := manifest.Compare(want, have)
	if err != nil {
		return plan, err
	}
	shown := map[string]*api.SwitchPlan{}
	var held manifest.Faults
	for _, step := range plan.Steps {
		if !step.Switches() {
			continue
		}
		step, err := Preview(ctx, c, step)
		if errors.As(err, new(*client.Unreachable)) {
			return plan, err
		}
		shown[step.Name] = step.Shown
		if err != nil && !step.AfterConfigs { // the new configs may remove the obstacle
			held = append(held, fmt.Sprintf("%s: %v", step, err))
			want = want.Holding(step.Name)
		}
	}
	if len(held) > 0 { // the mirror topics of those links count again
		plan, err = manifest.Compare(want, have)
		plan.Held = append(plan.Held, held...)
	}
	for i, step := range plan.Steps {
		if step.Switches() {
			plan.Steps[i].Shown = shown[step.Name]
		}
	}
	return plan, err
}

// CheckTopicDeletion refuses to delete a topic that may have the only copy of the records of an outage.
func CheckTopicDeletion(ctx context.Context, c *client.Client, topic string) error {
	links, err := c.Links(ctx)
	if forbidden(err) {
		return nil // this user manages only topics
	}
	for _, l := range links {
		have, err := linkState(ctx, c, l)
		if err != nil && !forbidden(err) && !client.NotFound(err) {
			return err
		}
		if !have.HasOnlyCopies() {
			continue
		}
		if exists, err := Topic(ctx, c, topic); exists == nil || err != nil {
			return err
		}
		return manifest.Impossible(fmt.Sprintf("topic %q is not deleted while link %q is failed over, because it may have the only copy of "+
			"its records. Fail back first, or run 'hawser topic delete %s'", topic, l.LinkName, topic))
	}
	return err
}
