package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// A return with --recreate only deletes the old topic on the source of its move. Its push creates the new one, with the old configs and replicas.
//
// By default, Kafka creates a missing topic as soon as a client asks for it, and gives it the broker's defaults. So the push can find such a
// topic in the place of the deleted one. It plans as if there were none, and later deletes that topic right before its own creation.

// straysMax limits how often a push deletes a topic that a client has created.
const straysMax = 10

// recreationOf returns the old topic that a push replaces, or nil. It is also nil once the return knows the ID of the new topic.
func recreationOf(img *meta.Image, rec *meta.Push) *meta.Recreation {
	ret := stored.ServedReturn(img, rec)
	if ret == nil || !stored.IsHidden(img.Links[rec.Link]) || !ret.Replacement.IsZero() {
		return nil
	}
	return ret.Recreate
}

// overlookStray makes the push of such a return plan the creation of its topic.
func (a *assessment) overlookStray() {
	if recreationOf(a.img, a.rec) != nil {
		a.target = pushplan.Target{DeniedIfCreated: slices.Concat(a.target.Denied, a.target.DeniedIfCreated)}
	}
}

// createsAgain reports whether a push has yet to find the topic that it creates in the place of a deleted one.
func (r *shaper) createsAgain(j *job) bool {
	return j.Target.Created && j.Target.ID.IsZero() && recreationOf(r.broker.Metadata.Image(), j.Push) != nil
}

// isAsDesigned reports whether a topic is what the push would have created. It can still get more partitions.
func (j *job) isAsDesigned(t pushplan.Target) bool {
	return t.Partitions <= j.topic.Partitions && (j.Target.Replicas <= 0 || t.Replicas == j.Target.Replicas) &&
		maps.EqualFunc(t.Set, j.Target.Configs, configplan.SameValue)
}

// replaceStray reports whether an existing topic can take the copy. If a client has created another one, it replaces that.
func (r *shaper) replaceStray(ctx context.Context, target source.Target, j *job, t pushplan.Target) (isUsable bool, _ error) {
	ret := stored.ServedReturn(r.broker.Metadata.Image(), j.Push)
	if ret == nil || t.ID == ret.SourceID { // this broker does not know of the deletion yet
		return false, nil
	}
	bounds, err := r.allBounds(ctx, target, j.Target.Name, t.ID, 0, int(t.Partitions))
	switch {
	case err != nil:
		return false, err
	case slices.ContainsFunc(bounds, func(b pushplan.Bounds) bool { return b.End > 0 }):
		return false, errcode.Invalid(fmt.Sprintf("A producer has created topic '%s' again after its deletion, and has written to it. Stop that "+
			"producer, and save its records.", j.Target.Name))
	case j.isAsDesigned(t):
		return true, nil
	}
	j.live.strays = withNew(j.live.strays, []kafka.TopicID{t.ID})
	if len(j.live.strays) > straysMax {
		return false, errcode.Invalid(fmt.Sprintf("Clients have created topic '%s' %d times before hawser could. Stop them, or turn off "+
			"auto.create.topics.enable, and repeat the failback.", j.Target.Name, len(j.live.strays)))
	}
	return false, leaders.Change(ctx, r.broker, func() error {
		if err := target.DeleteTopic(ctx, j.Target.Name, t.ID); err != nil {
			return err
		}
		return target.CreateTopic(ctx, j.Target.Name, j.topic.Partitions, j.Target.Replicas, j.Target.Configs)
	})
}

// Replacement is a topic that a return is about to delete.
type Replacement struct {
	Old  pushplan.Target // as the source of the move has it
	Live *meta.Topic     // the partitions and configs of the topic whose records it gets
}

// ReplacementTrial is what the source would refuse after the deletion. It is zero if that is nothing.
type ReplacementTrial struct {
	Refusal string
	// Untried is a name that the principal must be allowed to create, or else the creation cannot be tried.
	Untried string
}

// TryReplacing asks the source of a move whether it would accept each step of some replacements (rule F8). It changes nothing.
func TryReplacing(ctx context.Context, cluster source.Target, topics map[string]Replacement) (map[string]ReplacementTrial, error) {
	refusal, err := cluster.TryWrites(ctx, true)
	if err != nil {
		return nil, err
	}
	deletes, err := deletesTopics(ctx, cluster)
	if err != nil {
		return nil, err
	}
	if !deletes {
		refusal = "it deletes no topics (delete.topic.enable=false)"
	}
	trials, err := tryCreations(ctx, cluster, topics)
	if err != nil {
		return nil, err
	}
	notCopied, err := tryCopies(ctx, cluster, topics)
	for name := range topics {
		trial := trials[name]
		if why := notCopied[name]; why != nil && !refusesConfig(why) {
			err = cmp.Or(err, why)
		} else if why != nil {
			trial.Refusal = cmp.Or(trial.Refusal, why.Error())
		}
		trial.Refusal = strings.TrimSuffix(cmp.Or(refusal, trial.Refusal), ".")
		trials[name] = trial
	}
	return trials, err
}

// tryCopies tries the temporary configs of the copies on the old topics.
func tryCopies(ctx context.Context, cluster source.Target, topics map[string]Replacement) (map[string]error, error) {
	var jobs []*job
	found, changes := map[string]pushplan.Target{}, topicChanges{}
	for name, t := range topics {
		rec := &meta.Push{Method: string(pushplan.SameOffsets), Target: meta.PushTarget{Name: name, Created: true}, Merge: &meta.PushDetails{Declared: true}}
		j := &job{Push: rec, topic: t.Live}
		jobs = append(jobs, j)
		found[name] = t.Old
		changes[name] = settingAll(j.copyConfigs(t.Old))
	}
	return fitCopies(ctx, cluster.TryConfigs, jobs, found, changes)
}

// tryCreations validates each topic under another name, because Kafka does not look at the rest of a request for a topic that exists. A name with
// the same beginning has the same policies. If the principal may not create that one, the name of a scratch topic can still show a success.
func tryCreations(ctx context.Context, cluster source.Target, topics map[string]Replacement) (map[string]ReplacementTrial, error) {
	existing, err := cluster.Topics(ctx, nil)
	if err != nil {
		return nil, err
	}
	taken := map[string]bool{}
	for _, t := range existing {
		taken[kafka.CollisionKey(t.Name)] = true
	}
	try := func(names map[string]string) (map[string]error, error) {
		designs := map[string]configplan.NewTopic{}
		for name, other := range names {
			t := topics[name]
			designs[other] = configplan.NewTopic{Partitions: t.Live.Partitions, Replicas: t.Old.Replicas, Configs: t.Old.Set}
		}
		return cluster.TryTopics(ctx, designs)
	}
	beside, scratch := map[string]string{}, map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		beside[name] = name + "0"
		for taken[kafka.CollisionKey(beside[name])] {
			beside[name] += "0"
		}
		taken[kafka.CollisionKey(beside[name])] = true
	}
	failed, err := try(beside)
	if err != nil {
		return nil, err
	}
	for name, other := range beside {
		if code := kafka.CodeOf(failed[other]); code == kafka.TopicAuthorizationFailed || code == kafka.InvalidTopicException {
			scratch[name] = topicplan.ScratchPrefix + "trial-" + strconv.Itoa(len(scratch))
		}
	}
	failedAgain, err := try(scratch)
	if err != nil {
		return nil, err
	}
	trials := map[string]ReplacementTrial{}
	for name, other := range beside {
		why := failed[other]
		isDenied := kafka.CodeOf(why) == kafka.TopicAuthorizationFailed
		if again, wasTried := scratch[name]; wasTried {
			why, other = failedAgain[again], again
		}
		switch code := kafka.CodeOf(why); {
		case why == nil:
		case isDenied:
			trials[name] = ReplacementTrial{Untried: beside[name]}
		case code == kafka.TopicAuthorizationFailed:
			trials[name] = ReplacementTrial{Untried: other}
		case refusesConfig(why), code == kafka.InvalidReplicationFactor, code == kafka.InvalidPartitions:
			trials[name] = ReplacementTrial{Refusal: strings.ReplaceAll(*kafka.MessageOf(why), "'"+other+"'", "'"+name+"'")}
		default:
			return nil, fmt.Errorf("try the creation of topic '%s': %w", name, why)
		}
	}
	return trials, nil
}
