package link

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/rolechange"
	"github.com/hawserio/hawser/meta"
)

// A topic that the other cluster restores from is in use by that restore. If that cluster is gone, a forced failover releases the topic.

// heldTopics lists the topics of a link that restores use, by name.
func heldTopics(img *meta.Image, link kafka.TopicID) []string {
	var names []string
	for _, m := range stored.Mirrors(img, link) {
		if m.Rec.Hold != nil {
			names = append(names, m.Topic.Name)
		}
	}
	return names
}

// CheckDeletion says why a topic cannot be deleted: a restore uses it, and would have no source left. Or its link cannot let go of it.
// CheckDeletion first asks the other cluster
// whether the restore is over. The deletion itself checks again, without asking.
func (ls *Links) CheckDeletion(ctx context.Context, id kafka.TopicID) error {
	img := ls.env.Metadata.Image()
	rec, topic := img.Mirrors[id], img.Topics[id]
	if rec != nil && stored.IsReplaced(img.Links[rec.Link]) { // only its reversal knows the topic
		return nil
	}
	if topic != nil {
		if isDecided, err := checkReturnDeletion(img, topic); isDecided {
			return err
		}
	}
	if rec != nil && topic != nil && stored.OnTarget(img, rec) {
		return ls.checkLetGo(ctx, img, stored.NewMirror(rec, topic))
	}
	if rec == nil || rec.Hold == nil || topic == nil {
		return nil
	}
	if r := ls.runner(rec.Link); r != nil {
		img = r.roles.CheckHolds(ctx, img, []string{topic.Name})
	}
	return stored.Activities(img, topic).Allow(mirror.Delete)
}

// ReleasedTopic is a topic that a forced failover releases from a restore, or would release.
type ReleasedTopic struct {
	Restore string // the restore's id
	Cluster string // which restores its topic from this one
	Topic   string // that topic
	SinceMs int64  // Unix ms at which the restore began to use it
	Says    string // what that cluster says of the restore now: link/state/roleplan.Word's name, SILENT where it does not answer
	Text    string // what follows
}

// releaseOf describes the release of a topic from a restore.
func releaseOf(p *meta.Hold, word roleplan.Word, err error) *ReleasedTopic {
	says := "reports the restore as " + word.String()
	if word == roleplan.Silent {
		says = fmt.Sprintf("does not respond (%v)", err)
	}
	return &ReleasedTopic{
		Restore: p.ID, Cluster: p.Cluster, Topic: p.Name, SinceMs: p.SinceMs, Says: word.String(),
		Text: fmt.Sprintf("This topic is released from the restore of topic '%s' on cluster %s. That cluster %s. You can then restore, reverse and "+
			"delete this topic. If cluster %s comes back and has removed no records yet, its topic stays read-only until you fail it over or restore "+
			"it again. Otherwise, its topic continues as a mirror of this topic.",
			p.Name, p.Cluster, says, p.Cluster),
	}
}

// askRestoring asks the clusters whose restores use the topics of the command, so that the response says whether they are alive.
func (e *execution) askRestoring(ctx context.Context, img *meta.Image, names []string) {
	ctx, cancel := context.WithTimeout(ctx, restoringMax)
	defer cancel()
	var mu sync.Mutex // guards e.released
	e.each(ctx, img, names, func(m stored.Mirror) bool { return e.command(m).Releases(m) },
		func(ctx context.Context, roles *rolechange.Runner, m stored.Mirror) {
			word, err := roles.AskRestore(ctx, m.Rec.Hold)
			mu.Lock()
			defer mu.Unlock()
			e.released[m.Topic.ID] = releaseOf(m.Rec.Hold, word, err)
		})
}

// restoringMax bounds the wait for those clusters.
const restoringMax = 2 * time.Second

// bound is the error for deleting a link whose topics are in use by restores: these restores need the link.
func bound(link string, held []string) error {
	return &Error{
		Kind: InUse,
		Text: fmt.Sprintf("Cluster link '%s' cannot be deleted: restores on the other cluster use %d of its topics: %s.", link,
			len(held), some(held)),
		Hint: "Wait until the restores are complete. If that cluster is gone for good, release the topics with 'hawser link delete " +
			"--with-live-mirrors' or with force=true in REST.",
	}
}
