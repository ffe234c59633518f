package reverse

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The new links begin empty, so that nothing of the old direction survives by accident. This file lists what they get.

type newIDs struct{ link, target, pair kafka.TopicID }

// successors returns the two new links, without what the topics add.
func successors(old, oldTarget *meta.Link, turns bool, ids newIDs, nowMs int64) (link, target *meta.Link) {
	live, standby := old, oldTarget
	if turns {
		live, standby = oldTarget, old
	}
	link, target = successor(old, live, ids.link, nowMs), successor(oldTarget, standby, ids.target, nowMs)
	link.Swapped = old.Swapped != turns
	link.Reversal = &meta.Reversal{Stage: stored.ReversalClearing, SinceMs: nowMs}
	if oldTarget.CreatedWith == old.ID {
		target.CreatedWith = link.ID
	}
	return link, target
}

// successor returns a link with the name and the job of one link, which reaches the Kafka of another.
func successor(job, kafkaOf *meta.Link, id kafka.TopicID, nowMs int64) *meta.Link {
	next := &meta.Link{ID: id, Name: job.Name, Configs: job.Configs, Secrets: map[string]meta.Secret{}, CreatedMs: nowMs, PausedMs: job.PausedMs,
		RehearsedMs: job.RehearsedMs, Protected: job.Protected, SetsAside: job.SetsAside, HoldsRecords: job.HoldsRecords,
		Schemas: job.Schemas, SeenReleases: kafkaOf.SeenReleases, Brokers: kafkaOf.Brokers}
	for name, secret := range job.Secrets {
		if !settings.IsLogin(name) { // the credentials of a command stay with its fence
			next.Secrets[name] = secret
		}
	}
	return settings.WithConnectionOf(next, kafkaOf)
}

// nextPair returns the record that keeps this cluster in charge (rule B6). A switch has counted itself. A replacement that makes a Kafka live is a
// switch too. old is nil if the link never had a push.
func nextPair(old *meta.Pair, how Replacement, ids newIDs, newUndo string) *meta.Pair {
	next := &meta.Pair{ID: ids.pair, Undo: newUndo}
	if old != nil {
		next.ID, next.Undo, next.Count = old.ID, old.Undo, old.Count
		if !how.Turns && how.Rebuilt == "" {
			next.Stranded, next.StrandedConfigs = old.Stranded, old.StrandedConfigs
		}
		next.Overtook = old.Switched != how.Turns || old.Overtook && !old.Switched
	}
	if old == nil || !old.Switched || !how.Turns {
		next.Count++
	}
	return next
}

// acceptRebuilt gives the new links an empty standby. Nothing that hawser knew of the cluster before it holds for that one.
func acceptRebuilt(link, target *meta.Link, cluster string) {
	gone := target.RemoteClusterID
	target.RemoteClusterID, target.Brokers, target.SeenReleases = cluster, nil, nil
	link.Pair.Copies = nil
	if !link.Swapped {
		link.Pair.OwnTopics = nil
	}
	target.Owners.Waiting = slices.DeleteFunc(slices.Clone(target.Owners.Waiting), func(w meta.WaitingTopic) bool { return w.Kafka == gone })
}
