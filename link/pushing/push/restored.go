package push

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// restoreProblem is shown for pushes and fences that wait for the confirmation of a restore.
var restoreProblem = mirror.Problem{Code: string(mirror.InvalidRequest), Text: meta.RestoreWaits}

// awaitRestore is a step while the other cluster must stay as it is. What does not need that cluster continues.
func (r *Runner) awaitRestore(ctx context.Context) (rest time.Duration) {
	r.thaw(ctx)
	r.stager.replace(ctx, r.jobs(pushplan.Replacing))
	img := r.broker.Metadata.Image()
	for _, rec := range stored.PushesOver(img, r.id) {
		if !stored.StageOf(rec).Ended() {
			r.show(r.jobOf(img, rec), restoreProblem)
		}
	}
	r.fences.Await(restoreProblem)
	return retryAfter
}

// warnOfLeftovers names what keeps producers out after a failback or a move, and has no record here. A restored cluster has forgotten the locks and fences
// that it created after its backup. They cannot be told from ACLs of the operator, so they stay.
func (r *assessor) warnOfLeftovers(ctx context.Context, target source.Target, v review, list []candidate) {
	if len(list) == 0 || !list[0].rec.Failback && !stored.OfMove(list[0].rec) || v.noACLs != "" {
		return
	}
	if v.acls == nil {
		list, _ := target.ACLs(ctx) // a failback that writes nothing needs no permission for this
		index := aclplan.IndexACLs(list)
		v.acls = &index
	}
	isClosed := sync.OnceValue(func() bool {
		acls, err := target.ACLs(ctx)
		found, unread := carry.ReadTarget(ctx, target, r.link.Settings(), access.Probes{Principal: list[0].rec.Principal, ACLs: acls})
		return err == nil && unread == nil && found.Default == access.Closed
	})
	own := stored.Locks(r.broker.Metadata.Image(), r.id)
	for _, a := range list {
		getsFirstACL := len(v.acls.Of(a.rec.Target.Name)) == 0 && len(v.coming.Of(a.rec.Target.Name)) > 0
		if appends := a.target.Exists && a.plan.Method == pushplan.TranslateOffsets; appends && getsFirstACL && !isClosed() {
			a.out.warn("The topic has no ACL on the target, and gets those of the source. Its present users there then need ACLs of their own.")
		}
		for _, entry := range aclplan.LikeLock(v.acls.Of(a.rec.Target.Name), a.rec.Target.Name, a.rec.Principal) {
			switch {
			case own[entry], a.rec.Merged().Continued, slices.Contains(stored.PlanACLs(a.rec.Target.Lock), entry):
			case !a.rec.Failback && !entry.Denies() && (len(v.coming.Of(a.rec.Target.Name)) > 0 || isClosed()): // it is hawser's own permission
			case !a.rec.Failback && !slices.Contains(v.coming.Of(a.rec.Target.Name), entry):
				a.out.Warnings = append(a.out.Warnings, "The target has the ACL "+entry.String()+", which stays after the promotion, and can keep "+
					"producers out. If an earlier move has left it, delete it just after the promotion.")
			case a.rec.Failback:
				a.out.Warnings = append(a.out.Warnings, "The source keeps the ACL "+entry.String()+", which can keep producers out. If an "+
					"earlier failback or fence has left it, delete it afterwards, and check the topic's retention, compaction and timestamp configs.")
			}
		}
	}
}
