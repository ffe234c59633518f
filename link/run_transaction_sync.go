package link

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/create"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// hiddenSources has the internal topic of the source that each kind of hidden mirror topic follows.
var hiddenSources = map[string]string{stored.Transactions: kafka.TransactionStateTopic, stored.Offsets: kafka.ConsumerOffsetsTopic}

// hiddenEvery is how often a link looks for those. A source creates them when they are first used.
const hiddenEvery = 500 * time.Millisecond

// transactionSync creates and deletes the hidden mirror topics that a consistent failover reads. They are fetched like the others.
type transactionSync struct {
	*runner

	mu     sync.Mutex
	failed map[string]string // guarded by mu: why a topic is not created, by kind
	// idle says that the last look has wanted none. So a missing topic does not yet mean that the source lacks it.
	idle atomic.Bool

	// Only run uses these. They say whether the last look has found a transaction in a mirror topic, and when the next look is due.
	seesTransactions bool
	nextLook         time.Time
}

// A link that tracks no transactions looks for the first one at most every lookEvery, and spends a thousandth of its time on that. If its
// source refuses the transaction log, it asks again after refusedRest, because each refusal is a line in the source's log.
const (
	lookEvery   = 2 * time.Second
	lookRest    = 1000
	refusedRest = time.Minute
)

// beginsByItself reports whether a link without transaction.sync.enable wants the hidden topics. It keeps them as long as it mirrors anything.
func (t *transactionSync) beginsByItself(ctx context.Context, img *meta.Image) bool {
	_, hasLog := stored.Hidden(img, stored.Transactions, t.id)
	began := time.Now()
	if began.Before(t.nextLook) {
		return hasLog && t.seesTransactions
	}
	live := slices.DeleteFunc(stored.Mirrors(img, t.id), func(m stored.Mirror) bool { return !m.State.Live() })
	t.seesTransactions = len(live) > 0 && (hasLog || len(t.transactional(ctx, live)) > 0)
	t.nextLook = time.Now().Add(min(max(lookEvery, lookRest*time.Since(began)), refusedRest))
	return t.seesTransactions
}

func (t *transactionSync) run(ctx context.Context) {
	var link *meta.Link
	var isAsked, mayBegin bool
	for ticker := time.NewTicker(hiddenEvery); ; {
		img := t.ls.env.Metadata.Image()
		if now := img.Links[t.id]; now != link && now != nil {
			link, t.nextLook = now, time.Time{}
			isAsked, mayBegin = settings.RecoveryOf(now).Transactions && canMirror(now), settings.MayTrackTransactions(now) && canMirror(now)
		}
		wanted := isAsked || mayBegin && t.beginsByItself(ctx, img)
		_, hasLog := stored.Hidden(img, stored.Transactions, t.id)
		err := t.follow(ctx, img, stored.Transactions, wanted)
		if wanted || !mayBegin { // the check shows a refusal until the next attempt
			t.note(stored.Transactions, err)
		}
		if !isAsked && kafka.CodeOf(err) == kafka.TopicAuthorizationFailed {
			t.nextLook = time.Now().Add(refusedRest)
		}
		t.note(stored.Offsets, t.follow(ctx, img, stored.Offsets, isAsked || wanted && hasLog))
		t.idle.Store(!wanted && link != nil && canMirror(link))
		select {
		case <-ctx.Done():
			ticker.Stop()
			return
		case <-ticker.C:
		}
	}
}

func (t *transactionSync) follow(ctx context.Context, img *meta.Image, kind string, wanted bool) error {
	m, exists := stored.Hidden(img, kind, t.id)
	if exists && !wanted {
		return t.ls.broker.DeleteTopic(ctx, m.Topic.ID)
	}
	if _, blocked := t.remote.Blocked(); !wanted || blocked || exists && !t.creation.Unfinished(img, m) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, create.CommandMax)
	defer cancel()
	if exists {
		return t.creation.SetUp(ctx, m.Topic.ID)
	}
	src, err := t.remote.KnownSource()
	if err != nil {
		return err
	}
	found, err := src.Topics(ctx, []string{hiddenSources[kind]})
	if err != nil || len(found) == 0 || kafka.CodeOf(found[0].Err) == kafka.UnknownTopicOrPartition {
		return err
	}
	if err := found[0].Err; err != nil {
		return err
	}
	id, now := kafka.NewTopicID(), t.ls.env.Now().UnixMilli()
	return t.creation.Open(ctx, &create.Draft{
		Starts: make([]kafka.Offset, found[0].Partitions), // Kafka only compacts these topics, so they start at 0
		Topic: &meta.Topic{ID: id, Name: stored.OwnTopic(kind, t.id), Partitions: found[0].Partitions, ReplicationFactor: 1,
			Configs: window.OwnConfigs(), CreatedMs: now},
		Mirror: &meta.Mirror{Topic: id, Link: t.id, SourceTopic: found[0].Name, SourceTopicID: found[0].ID, State: mirror.Active.String(), StateMs: now}})
}

func (t *transactionSync) note(kind string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil {
		delete(t.failed, kind)
		return
	}
	t.failed[kind] = err.Error()
}

// refusal says why a link that has found transactions cannot track them. It is empty if nothing is known to prevent that.
func (t *transactionSync) refusal(img *meta.Image, link *meta.Link) string {
	for _, kind := range []string{stored.Transactions, stored.Offsets} {
		t.mu.Lock()
		why := t.failed[kind]
		t.mu.Unlock()
		if m, is := stored.Hidden(img, kind, t.id); is {
			why = t.infoOf(img, link, m).ErrText
		}
		if why != "" {
			return fmt.Sprintf("The link cannot read %s: %s.", hiddenSources[kind], strings.TrimSuffix(why, "."))
		}
	}
	return ""
}

func (t *transactionSync) infoOf(img *meta.Image, link *meta.Link, hidden stored.Mirror) MirrorInfo {
	return t.ls.mirrorInfo(img, link, hidden, hear(t.ls, ReportAsked{Links: []kafka.TopicID{t.id}, Topic: hidden.Topic.ID}))
}

// problems says what keeps the internal topics of the source from being mirrored, by their names.
func (t *transactionSync) problems(img *meta.Image, link *meta.Link) map[string]string {
	all, idle := map[string]string{}, t.idle.Load()
	for kind, name := range hiddenSources {
		t.mu.Lock()
		why := t.failed[kind]
		t.mu.Unlock()
		if m, is := stored.Hidden(img, kind, t.id); is {
			why = cmp.Or(why, t.checkedMirror(t.infoOf(img, link, m), m.Topic).Trouble())
		} else if idle {
			why = "Its mirror has not begun."
		}
		if why != "" {
			all[name] = why
		}
	}
	return all
}
