// Package waiting keeps a topic that one Kafka of a pair has deleted on the other Kafka, when no push does that (rule B10). A push belongs to one
// link, and a reversal replaces the links. So such a deletion gets a meta.WaitingTopic, which names one Kafka and one topic ID.
//
// # Invariants
//
//  1. The topic is locked until its record has an end, and nothing mirrors it or copies into it. Its groups keep their offsets.
//  2. It has a quarantine topic, which can be empty. So the guard reports the deletion, and ends it, as it does with any other.
//  3. Hawser deletes it only by its ID, after the guard has let go or its records are saved, and while this hawser is in charge of the pair.
//  4. A lock is stored before it is created, also in the undo of a standby. It is forgotten when no broker shows it.
//
// # Example
//
// Someone deletes orders on B during an outage of A, so the reversal finds it only on A. This package then creates the record, which names A.
// Seven days after the deletion, the guard stores the end, and this package deletes the topic. A failback to A saves the records, and stores that
// end earlier.
//
// An emergency can also make a Kafka live before hawser has saved such a topic there. The reversal then turns its push into a record.
package waiting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// lookEvery is the pause between two looks at the stored records. Without a change of them, the Kafka is asked once in askEvery.
	lookEvery, askEvery = time.Second, 5 * time.Second
	// lookMax limits one look, and endMax the wait of a command.
	lookMax, endMax = time.Minute, 20 * time.Second
	// warnAfter is the number of failed looks that is logged. The first ones of a new link can fail because it is still connecting.
	warnAfter = 5
	// missingFor is how long a Kafka must lack a topic before that counts as deleted. A broker that has just started can lack any topic.
	missingFor = 4 * time.Second
)

// Sender changes the Kafka of a link, and undoes a request that arrives too late. fence.Keeper implements it.
type Sender interface {
	Send(ctx context.Context, target source.Target, login logins.Login, c footprint.Change) (bool, error)
	SendConfigs(ctx context.Context, target source.Target, login logins.Login, owners []footprint.Configs,
		changes map[string]map[string]*string) (map[string]error, error)
}

// Keeper keeps the waiting topics on the Kafka of one link of a pair. It runs on the broker that coordinates that link.
type Keeper struct {
	Broker *local.Broker
	Link   kafka.TopicID
	Sender Sender
	// Connect reaches the Kafka of the link. Principal returns the name under which the link reads there.
	Connect   func(logins.Login) (source.Target, error)
	Principal func(context.Context) string
	// Live lists some topics of the Kafka that the pair mirrors.
	Live func(ctx context.Context, pair kafka.TopicID, names []string) ([]source.Topic, error)
	// AwaitUndo waits until the undo on a standby lists the locks that are stored.
	AwaitUndo func(context.Context)
	// InCharge returns an error unless this hawser may still change the pair (rule B6).
	InCharge func(ctx context.Context, pair kafka.TopicID) error

	askedAt  time.Time
	missing  map[string]time.Time // since when the live Kafka lacks a copy's original, or this Kafka a waiting topic
	failures int                  // of the last looks in a row
}

// Run looks after the topics until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	k.missing = map[string]time.Time{}
	for {
		bounded, cancel := context.WithTimeout(ctx, lookMax)
		err := k.look(bounded)
		cancel()
		k.failures++
		if err == nil {
			k.failures = 0
		} else if k.failures == warnAfter && ctx.Err() == nil {
			k.Broker.Logger.Warn("cannot look after the deleted topics that a Kafka of the pair still has", "link", k.Link, "error", err)
		}
		if !backoff.Sleep(ctx, min(lookEvery*time.Duration(1+k.failures), askEvery)) {
			return
		}
	}
}

// visit is one look at the Kafka.
type visit struct {
	*Keeper
	pair   *meta.Link
	target source.Target
	login  logins.Login
	isLive bool // applications use this Kafka
}

func (k *Keeper) look(ctx context.Context) error {
	img := k.Broker.Metadata.Image()
	own := img.Links[k.Link]
	pair := stored.OtherOfPair(img, own)
	if pair != nil && stored.IsPair(own) {
		pair = own
	}
	if pair == nil || stored.PairEnd(pair) != "" || stored.Clears(img, k.Link) || img.Restore.Waits(pair.ID) {
		return nil
	}
	var err error
	if pair != own {
		err = k.findDeleted(ctx, img, pair)
	}
	v := visit{Keeper: k, pair: pair, isLive: (pair == own) != (stored.StepOf(img, pair.ID) == pushplan.StepHere)}
	return errors.Join(err, v.keepAll(ctx))
}

func (v visit) keepAll(ctx context.Context) (err error) {
	img := v.Broker.Metadata.Image()
	list := stored.WaitingOn(img, v.Link)
	hasWork := slices.ContainsFunc(list, func(w meta.WaitingTopic) bool {
		return !w.Locked || w.Quarantine.IsZero() || stored.EndOf(img, w, v.isLive) != ""
	})
	if len(list) == 0 || !hasWork && v.failures == 0 && v.Broker.Now().Sub(v.askedAt) < askEvery {
		return nil
	}
	v.askedAt = v.Broker.Now()
	v.login = logins.Login{Configs: v.adminLogin()}
	if v.target, err = v.Connect(v.login); err != nil {
		return err
	}
	names := make([]string, len(list))
	for i, w := range list {
		names[i] = w.Name
	}
	found, err := v.target.Describe(ctx, names)
	if err != nil {
		return err
	}
	var staying []meta.WaitingTopic
	var errs []error
	for _, w := range list {
		stays, err := v.keep(ctx, w, found[w.Name])
		if stays {
			staying = append(staying, w)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("topic '%s': %w", w.Name, err))
		}
	}
	return errors.Join(append(errs, v.lock(ctx, staying))...)
}

// keep takes the next step for one topic, and reports whether that still needs its lock.
func (v visit) keep(ctx context.Context, w meta.WaitingTopic, there pushplan.Target) (stays bool, _ error) {
	isReplaced := there.Exists && !w.ID.IsZero() && there.ID != w.ID
	end := stored.EndOf(v.Broker.Metadata.Image(), w, v.isLive)
	switch {
	case slices.Contains(there.Denied, "DESCRIBE"):
		return true, errors.New("hawser may not describe it")
	case isReplaced, v.hasLacked("here/"+w.Name, !there.Exists), !there.Exists && end == meta.WaitDeletes:
		return false, v.forget(ctx, w)
	case !there.Exists:
		return false, nil
	case end != w.End: // the guard may have stored another end since the record was read
		return true, v.change(ctx, w, func(next *meta.WaitingTopic) { next.End = cmp.Or(next.End, end) })
	case end == meta.WaitDeletes:
		return true, v.delete(ctx, w)
	case end != "":
		return false, v.open(ctx, w, there)
	case w.Quarantine.IsZero():
		return true, v.setAside(ctx, w, there)
	}
	return true, v.begin(ctx, w.Quarantine)
}

// hasLacked notes whether something is missing, and reports whether it has been for long enough.
func (k *Keeper) hasLacked(key string, isMissing bool) bool {
	since, was := k.missing[key]
	if !isMissing || was && k.Broker.Now().Sub(since) >= missingFor {
		delete(k.missing, key)
		return isMissing
	}
	if !was {
		k.missing[key] = k.Broker.Now()
	}
	return false
}

func (v visit) delete(ctx context.Context, w meta.WaitingTopic) error {
	if err := v.InCharge(ctx, v.pair.ID); err != nil {
		return err
	}
	if err := leaders.Change(ctx, v.Broker, func() error { return v.target.DeleteTopic(ctx, w.Name, w.ID) }); err != nil {
		return fmt.Errorf("delete it: %w", err)
	}
	v.audit("push-delete-topic", w.Name)
	return nil
}

func (v visit) audit(verb, topic string) {
	if v.Broker.Audit != nil {
		v.Broker.Audit(event.AuditEntry{Verb: verb, Link: v.pair.Name, Topics: []string{topic}})
	}
}

// change stores a change of a record, unless that is gone.
func (v visit) change(ctx context.Context, w meta.WaitingTopic, change func(*meta.WaitingTopic)) error {
	return v.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		return stored.ChangeWaiting(img, v.pair.ID, func(one *meta.WaitingTopic) {
			if isSame(*one, w) {
				change(one)
			}
		}), nil
	})
}

func isSame(a, b meta.WaitingTopic) bool { return a.Kafka == b.Kafka && a.Name == b.Name }

// AwaitEnds waits for a while until the ends that are stored for a pair have been carried out, and reports whether they have.
func AwaitEnds(ctx context.Context, b *local.Broker, pair kafka.TopicID) bool {
	isDone := func(img *meta.Image) bool {
		return !slices.ContainsFunc(stored.OwnersOf(img, pair).Waiting, func(w meta.WaitingTopic) bool { return w.End != "" })
	}
	if isDone(b.Metadata.Image()) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, endMax)
	defer cancel()
	b.Metadata.Watch(ctx, func(_, img *meta.Image) {
		if isDone(img) {
			cancel()
		}
	})
	return isDone(b.Metadata.Image())
}
