package object

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"
)

const (
	// pageKeys is how many new keys one response has at most. Services return up to 1,000, and some begin with the last known one.
	pageKeys = 999
	// listTimeout limits one page of a listing. Delete markers can make it slow.
	listTimeout = 3 * time.Minute
)

// page lists up to n objects after a key, and repeats failed requests. Fewer than n means that there are no more.
func (r *Remote) page(ctx context.Context, prefix, after string, n int) (list []Info, err error) {
	from := ""
	if after != "" && after >= prefix {
		from = r.prefix + after
	}
	err = again(ctx, listTimeout, func(ctx context.Context) error {
		list = nil
		return classify(r.service.list(ctx, r.prefix+prefix, from, n+1, func(o Info) bool {
			o.Key = strings.TrimPrefix(o.Key, r.prefix)
			if after == "" || o.Key > after { // also, a server that ignores the start must not cause an endless listing
				list = append(list, o)
			}
			return len(list) < n
		}))
	})
	if err != nil {
		return nil, fmt.Errorf("list objects: %w", err)
	}
	return list, nil
}

// List implements Bucket.
func (r *Remote) List(ctx context.Context, prefix, after string) ([]Info, error) {
	return r.list(ctx, prefix, after, math.MaxInt)
}

// Page implements Bucket.
func (r *Remote) Page(ctx context.Context, after string, most int) ([]Info, error) {
	return r.list(ctx, "", after, most)
}

// Scan implements FastBucket.
func (r *Remote) Scan(ctx context.Context, prefix string, most int) (list []Info, _ error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	err := r.service.list(ctx, r.prefix+prefix, "", pageKeys, func(o Info) bool {
		o.Key = strings.TrimPrefix(o.Key, r.prefix)
		list = append(list, o)
		return len(list) < most
	})
	if err != nil {
		return nil, fmt.Errorf("list objects: %w", classify(err))
	}
	return list, nil
}

// list gives each response its own time limit, so a listing can have millions of objects.
func (r *Remote) list(ctx context.Context, prefix, after string, most int) (list []Info, err error) {
	for {
		page, err := r.page(ctx, prefix, after, min(pageKeys, most-len(list)))
		if err != nil {
			return nil, err
		}
		list = append(list, page...)
		if len(page) < pageKeys || len(list) == most {
			return list, nil
		}
		after = page[len(page)-1].Key
	}
}

// First returns the key of any object, or "" if there is none.
func (r *Remote) First(ctx context.Context) (string, error) { return r.FirstOutside(ctx, "\x00/") }

// FirstOutside returns the key of any object that is not in a directory, or "" if there is none. dir ends with a slash.
func (r *Remote) FirstOutside(ctx context.Context, dir string) (string, error) {
	for after := ""; ; after = afterDir(dir) {
		page, err := r.page(ctx, "", after, 2)
		if len(page) > 0 && page[0].Key == "" { // some consoles create an empty object for the prefix itself
			page = page[1:]
		}
		if err != nil || len(page) == 0 {
			return "", err
		}
		if !strings.HasPrefix(page[0].Key, dir) || after != "" {
			return page[0].Key, nil
		}
	}
}

// afterDir returns a text that is greater than the keys of hawser in a directory, and less than all later keys.
func afterDir(dir string) string { return dir + "~" }

// Dirs lists the first directories below the prefix, up to a limit.
func (r *Remote) Dirs(ctx context.Context, most int) (dirs []string, err error) {
	for after, looks := "", 0; looks < most; looks++ {
		page, err := r.page(ctx, "", after, 2)
		if err != nil || len(page) == 0 || len(page) == 1 && page[0].Key == "" {
			return dirs, err
		}
		after = page[0].Key
		if after == "" {
			after = page[1].Key
		}
		if dir, _, nested := strings.Cut(after, "/"); nested {
			dirs, after = append(dirs, dir), max(after, afterDir(dir+"/"))
		}
	}
	return dirs, nil
}
