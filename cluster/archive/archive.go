// Package archive keeps a copy of an external etcd in the bucket: the records, and the ledger of the journals. Package broker writes it,
// and package recovery reads it. It has no secret that the bucket alone reveals.
package archive

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// lookEvery is how often a broker copies changes that no write has waited for, such as those of a broker that was killed.
	lookEvery = 5 * time.Second
	// renewEvery is how often everything is written again, which also replaces damaged objects.
	renewEvery = time.Hour
	// changesMost is the number of objects with changes after which all records are written as one.
	changesMost = 256
	// journalsKept is how many copies of the ledger stay.
	journalsKept = 4
	// attemptTime limits an upload of changes at first, and upkeepTime the work in the background.
	attemptTime = 5 * time.Second
	upkeepTime  = 2 * time.Minute
	retryFirst  = 50 * time.Millisecond
	retryLast   = time.Second
)

// Source is the etcd that is copied. meta.Meta implements it.
type Source interface {
	Image() *meta.Image
	Members() []meta.Member
	Life() int64
	Position(revision int64) int64
}

// Writer is one broker's part of the archive. Each broker writes its own chain of changes, so none depends on another.
type Writer struct {
	source Source
	ledger object.Ledger
	bucket object.Bucket
	lock   *Lock
	log    *slog.Logger

	last    atomic.Pointer[meta.Image] // the newest image in the bucket
	failing atomic.Pointer[string]

	turn    chan struct{} // has a value during an upload, and guards the following fields
	slow    int           // recent uploads that ran out of time. Each doubles the limit, so that a slow bucket is not one that never answers
	changes int           // objects since the last complete one
	whole   [2]int64      // the positions of the last complete object, and of the one before it
}

// New returns a Writer that has written nothing. lock can be nil.
func New(source Source, ledger object.Ledger, bucket object.Bucket, lock *Lock, log *slog.Logger) *Writer {
	return &Writer{source: source, ledger: ledger, bucket: bucket, lock: lock, log: log, turn: make(chan struct{}, 1)}
}

// Current returns when the bucket has all records that this broker knows.
func (w *Writer) Current(ctx context.Context) error { return w.Store(ctx, w.source.Image()) }

// Store implements meta.Archive. Callers that arrive during an upload share the next one.
func (w *Writer) Store(ctx context.Context, img *meta.Image) error {
	var failed error
	pause := backoff.Pause{First: retryFirst, Last: retryLast}
	for !w.has(img) {
		if failed != nil && !pause.Wait(ctx) {
			return failed
		}
		failed = w.write(ctx, img, false)
		if errors.Is(failed, store.ErrSuperseded) {
			return failed
		}
	}
	return nil
}

func (w *Writer) has(img *meta.Image) bool {
	last := w.last.Load()
	return last != nil && last.Revision >= img.Revision
}

// write uploads the changes up to an image or a later one, or all records if that is due or asked for.
func (w *Writer) write(ctx context.Context, img *meta.Image, all bool) error {
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		return fmt.Errorf("copy the metadata: %w", ctx.Err())
	}
	if w.has(img) && !all {
		return nil
	}
	old := w.last.Load()
	for _, other := range []*meta.Image{old, w.source.Image()} {
		if other != nil && other.Revision > img.Revision {
			img = other
		}
	}
	p := part{life: w.source.Life(), to: w.source.Position(img.Revision)}
	if all {
		old = nil
	}
	if old != nil {
		p.from = w.source.Position(old.Revision)
	}
	body, err := encodeRecords(img.ChangesSince(old), w.lock)
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, attemptTime<<w.slow+time.Duration(len(body))*time.Second/(256<<10))
		defer cancel()
		err = w.bucket.Put(ctx, p.key(), body)
		if ctx.Err() != nil {
			w.slow = min(w.slow+1, 3)
		}
	}
	if err != nil {
		return fmt.Errorf("copy the metadata: %w", err)
	}
	w.changes++
	if old == nil {
		w.changes, w.whole = 0, [2]int64{p.to, w.whole[0]}
	}
	w.slow = max(w.slow-1, 0)
	w.last.Store(img)
	return nil
}

// Run copies changes that nobody waits for, and removes old objects, until ctx ends.
func (w *Writer) Run(ctx context.Context) {
	renewed := time.Now().Add(time.Minute - renewEvery) // a broker that restarts often must remove old objects too
	for range backoff.Ticks(ctx, lookEvery) {
		all, err := w.keepUp(ctx, time.Since(renewed) >= renewEvery)
		if all && err == nil {
			renewed = time.Now()
		}
		if ctx.Err() == nil {
			w.report(err)
		}
	}
}

func (w *Writer) keepUp(ctx context.Context, due bool) (all bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, upkeepTime)
	defer cancel()
	w.turn <- struct{}{}
	all = due || w.changes >= changesMost
	<-w.turn
	if err := w.write(ctx, w.source.Image(), all); err != nil || !all {
		return all, err
	}
	refs, err := w.Ledger().References(ctx)
	if err != nil {
		return all, err
	}
	return all, w.removeOld(ctx, refs)
}

// removeOld removes what comes before this broker's previous complete object, except for the chains that other brokers may continue.
func (w *Writer) removeOld(ctx context.Context, refs layout.References) error {
	w.turn <- struct{}{}
	before := w.whole[1]
	<-w.turn
	running := map[int64]bool{}
	for _, m := range w.source.Members() {
		running[m.Life] = true
	}
	parts, err := listParts(ctx, w.bucket)
	if err != nil {
		return err
	}
	var keys []string
	for _, p := range parts {
		if p.to < before && (p.life == w.source.Life() || !running[p.life] && !refs.Alive[layout.Life(p.life)]) {
			keys = append(keys, p.key())
		}
	}
	copies, err := w.bucket.List(ctx, journalsDir, "")
	if err != nil {
		return err
	}
	for _, o := range copies[:max(0, len(copies)-journalsKept)] {
		keys = append(keys, o.Key)
	}
	return w.bucket.Delete(ctx, keys...)
}

func (w *Writer) report(err error) {
	if err == nil {
		w.failing.Store(nil)
		return
	}
	why := err.Error()
	if w.failing.Swap(&why) == nil {
		w.log.Error("cannot copy the metadata to the bucket. hawser tries again", "error", err)
	}
}

// Troubles says why the copy is not current, if it is not.
func (w *Writer) Troubles() []string {
	if why := w.failing.Load(); why != nil {
		return []string{*why}
	}
	return nil
}
