package task

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

const (
	// lookEvery is how often it is checked whether the link has another connection, or syncs offsets at all.
	lookEvery = time.Second
	// collectFor is how long groups are collected before their offsets are read. One request then serves many groups.
	collectFor = 100 * time.Millisecond
	// aheadWait is the pause before groups are synced again whose offsets lie above what is mirrored.
	aheadWait = 300 * time.Millisecond
	// commitsSyncMax limits the time for one sync of these groups.
	commitsSyncMax = 15 * time.Second
	// retryMax is the longest pause before the source's offsets topic is tried again. A new READ permission takes effect within that time. Until
	// then, offsets are synced every consumer.offset.sync.ms.
	retryMax = 10 * time.Second
	// groupsMax is how many groups wait at most. The periodic sync finds the others.
	groupsMax = 100_000
)

// committed collects the groups that have committed offsets on the source.
type committed struct {
	mu     sync.Mutex // guards groups
	groups map[string]bool
	more   chan struct{} // room for one
}

func (c *committed) add(names []string) {
	c.mu.Lock()
	for _, name := range names {
		if len(c.groups) < groupsMax {
			c.groups[name] = true
		}
	}
	c.mu.Unlock()
	wakeup.Send(c.more)
}

func (c *committed) take() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	names := slices.Sorted(maps.Keys(c.groups))
	clear(c.groups)
	return names
}

// followCommits syncs committed offsets within a second instead of with the next periodic run. It reads the source's offsets topic, if the link has
// the permission, and syncs the groups that it finds there.
func (t *Tasks) followCommits(ctx context.Context) {
	found := &committed{groups: map[string]bool{}, more: make(chan struct{}, 1)}
	var syncs sync.WaitGroup
	syncs.Go(func() { t.syncCommitted(ctx, found) })
	syncs.Go(func() { t.followShares(ctx, found) })
	defer syncs.Wait()
	told := ""
	for wait := lookEvery; ctx.Err() == nil; {
		if !t.offsetConditions().Runs() {
			wait = lookEvery
			backoff.Sleep(ctx, lookEvery)
			continue
		}
		begun := time.Now()
		err := t.watch(ctx, found)
		if ctx.Err() != nil {
			return
		}
		if text := err.Error(); text != told && !errors.Is(err, errReplaced) {
			told = text
			t.broker.Logger.Info("cannot read the source's offsets topic. Committed offsets are synced periodically instead", "link", t.name,
				"error", err, "every", t.link.Settings().Offsets.Period, "hint", "grant READ and DESCRIBE on "+kafka.ConsumerOffsetsTopic+
					" to the link's user")
		}
		wait = min(2*wait, retryMax)
		if time.Since(begun) > retryMax {
			wait = lookEvery
		}
		backoff.Sleep(ctx, wait)
	}
}

// errReplaced ends reading over a connection that the link has replaced or does not need any more.
var errReplaced = errors.New("the link changed")

// watch reads the source's offsets topic until that fails, or until the link has another connection.
func (t *Tasks) watch(ctx context.Context, found *committed) error {
	src, err := t.link.Source()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for ctx.Err() == nil {
			backoff.Sleep(ctx, lookEvery)
			if now, err := t.link.Source(); err != nil || now != src || !t.offsetConditions().Runs() {
				cancel(errReplaced)
			}
		}
	}()
	t.rest.watch.Store(time.Now().UnixNano())
	defer t.rest.watch.Store(0)
	if err := src.WatchCommits(ctx, found.add); ctx.Err() == nil {
		return err
	}
	return context.Cause(ctx)
}

// syncCommitted syncs the groups that have committed offsets, and syncs those again whose records are not mirrored yet. The periodic run reports
// errors.
func (t *Tasks) syncCommitted(ctx context.Context, found *committed) {
	var ahead []string
	var mirrors []Mirror
	var listed *meta.Image // mirrors are at least as new
	for ctx.Err() == nil {
		if len(ahead) == 0 {
			select {
			case <-ctx.Done():
				return
			case <-found.more:
			}
		}
		backoff.Sleep(ctx, collectFor)
		groups := append(found.take(), ahead...)
		slices.Sort(groups)
		groups = slices.Compact(groups)
		ahead = nil
		if len(groups) == 0 || !t.offsetConditions().Runs() {
			continue
		}
		t.letRoleChangesPass(ctx)
		bounded, cancel := context.WithTimeout(ctx, commitsSyncMax)
		// An error means that bounded ended before the sync began.
		late := t.runners.offsets.Exclusive(bounded, func(ctx context.Context) {
			if img := t.broker.Metadata.Image(); img != listed {
				listed = img
				mirrors = thisCluster{t}.Mirrors()
			}
			var counts OffsetCounts
			var err error
			ahead, counts, err = t.offsets.SyncGroups(ctx, mirrors, groups)
			t.rest.followed(err)
			t.syncRemoteGroups(ctx, groups)
			t.count(counts)
			t.broker.Logger.Debug("committed offsets synced", "link", t.name, "groups", len(groups), "written", counts.Written,
				"ahead", len(ahead), "error", err)
		})
		cancel()
		t.rest.followed(late)
		if len(ahead) > 0 {
			backoff.Sleep(ctx, aheadWait)
		}
	}
}

// rolesFirst is how long these groups wait for topics that are being reversed.
const rolesFirst = time.Second

// letRoleChangesPass waits while topics are reversed, but not for long. Their last offsets are read while both clusters refuse writes.
func (t *Tasks) letRoleChangesPass(ctx context.Context) {
	for until := time.Now().Add(rolesFirst); time.Now().Before(until) && ctx.Err() == nil && t.roles().Busy(); {
		backoff.Sleep(ctx, 10*time.Millisecond)
	}
}
