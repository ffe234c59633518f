package object

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object/layout"
)

// ReadNotes replaces the names among the notes of a ledger with the notes that they name. last is the journal's last flush. Beside an
// error, it returns the notes that do not depend on an unread one.
func (f FastBuckets) ReadNotes(ctx context.Context, own Bucket, stored [][]byte, last uint64) ([][]byte, error) {
	notes, names, err := layout.SplitNotes(stored, last)
	if err != nil {
		return nil, err
	}
	buckets := map[string]func() (NoteBucket, error){"": func() (NoteBucket, error) { return own, nil }}
	for _, name := range names {
		for _, url := range []string{name.Bucket, f.URL} {
			if buckets[url] == nil {
				buckets[url] = sync.OnceValues(func() (NoteBucket, error) { return f.connect(ctx, url) })
			}
		}
	}
	read := func(url string, object layout.Ref) ([]byte, error) {
		bucket, err := buckets[url]()
		if err != nil {
			return nil, err
		}
		return readEntries(ctx, bucket, object)
	}
	found := make([][]byte, len(names))
	g, untilFailure := errgroup.WithContext(ctx)
	g.SetLimit(readsAtOnce)
	for i := 0; i < len(names) && untilFailure.Err() == nil; i++ {
		g.Go(func() (err error) {
			name := names[i]
			found[i], err = read(name.Bucket, name.Object)
			mayBeOurs := name.Bucket != "" && f.URL != "" && f.URL != name.Bucket
			if err != nil && mayBeOurs { // this machine may need another endpoint or file for the same bucket
				found[i], _ = read(f.URL, name.Object) // the first error says more
			}
			if found[i] == nil {
				return unreadNote(name, err)
			}
			return nil
		})
	}
	err = cmp.Or(g.Wait(), ctx.Err())
	firstUnread := uint64(math.MaxUint64)
	for i, note := range found {
		if note == nil {
			firstUnread = min(firstUnread, names[i].Number)
		} else {
			notes = append(notes, note)
		}
	}
	if err != nil {
		return layout.NotesBefore(notes, firstUnread), err
	}
	return notes, nil
}

func unreadNote(name layout.NoteName, why error) error {
	if d := new(*damage); errors.As(why, d) {
		why = *d // without the advice, because no backup has a note
	} else {
		why = fmt.Errorf("%w: %w", store.ErrAway, why)
	}
	return fmt.Errorf("read acknowledged records from %s: %w", cmp.Or(name.Bucket, "the bucket"), why)
}
