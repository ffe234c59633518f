// Package parallel works through a list with a limited number of goroutines. The functions differ in what an error does. Each of them returns
// when all calls have ended.
package parallel

import (
	"context"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// Do calls do for each item, for at most limit of them at a time. If there is nothing to overlap, it starts no goroutine.
func Do[T any](limit int, items []T, do func(i int, item T)) {
	if limit == 1 || len(items) == 1 {
		for i, item := range items {
			do(i, item)
		}
		return
	}
	_ = All(limit, items, func(i int, item T) error { // no call fails
		do(i, item)
		return nil
	})
}

// Errors is like Do, and returns the error of each item.
func Errors[T any](limit int, items []T, do func(i int, item T) error) []error {
	errs := make([]error, len(items))
	Do(limit, items, func(i int, item T) { errs[i] = do(i, item) })
	return errs
}

// All is like Do, and returns the first error. The other items still get their turn.
func All[T any](limit int, items []T, do func(i int, item T) error) error {
	var (
		workers sync.WaitGroup
		taken   atomic.Int64
		first   atomic.Pointer[error]
	)
	for range min(limit, len(items)) { // a goroutine for each item would cost more than most calls do
		workers.Go(func() {
			for i := int(taken.Add(1)) - 1; i < len(items); i = int(taken.Add(1)) - 1 {
				if err := do(i, items[i]); err != nil {
					first.CompareAndSwap(nil, new(err))
				}
			}
		})
	}
	workers.Wait()
	if err := first.Load(); err != nil {
		return *err
	}
	return nil
}

// UntilError is like All, but the first error cancels the calls that run, and leaves out the rest.
func UntilError[T any](ctx context.Context, limit int, items []T, do func(ctx context.Context, i int, item T) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(limit)
	for i, item := range items {
		g.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return do(ctx, i, item)
		})
	}
	return g.Wait()
}
