package object

import (
	"context"
	"errors"
	"time"

	"github.com/cenkalti/backoff/v5"
)

// retryingAttempts limits how often a request of Retrying is sent. The pauses add up to about half a minute.
const retryingAttempts = 12

// Retrying returns a bucket that limits the time of each request and repeats failed ones, for commands that have no loop of their own.
func Retrying(bucket Bucket) Bucket { return retrying{bucket} }

type retrying struct{ bucket Bucket }

// again repeats a request that may take this long.
func again(ctx context.Context, limit time.Duration, do func(context.Context) error) error {
	pauses := &backoff.ExponentialBackOff{InitialInterval: retryFirst, MaxInterval: retryLast, Multiplier: 2}
	_, err := backoff.Retry(ctx, func() (none struct{}, err error) {
		try, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if err = do(try); errors.Is(err, ErrNoObject) || errors.Is(err, ErrDenied) {
			err = backoff.Permanent(err)
		}
		return none, err
	}, backoff.WithBackOff(pauses), backoff.WithMaxTries(retryingAttempts), backoff.WithMaxElapsedTime(0))
	return err
}

func (r retrying) Put(ctx context.Context, key string, body []byte) error {
	return again(ctx, patience*timeFor(len(body)), func(ctx context.Context) error { return r.bucket.Put(ctx, key, body) })
}

func (r retrying) Get(ctx context.Context, key string, from, n int64) (content []byte, err error) {
	err = again(ctx, patience*timeFor(int(n)), func(ctx context.Context) error {
		content, err = r.bucket.Get(ctx, key, from, n)
		return err
	})
	return content, err
}

// List and Page need no repetition here, because Remote repeats each request of a listing.
func (r retrying) List(ctx context.Context, prefix, after string) ([]Info, error) {
	return r.bucket.List(ctx, prefix, after)
}

func (r retrying) Page(ctx context.Context, after string, most int) ([]Info, error) {
	return r.bucket.Page(ctx, after, most)
}

func (r retrying) Delete(ctx context.Context, keys ...string) error {
	return again(ctx, patience*timeFor(0), func(ctx context.Context) error { return r.bucket.Delete(ctx, keys...) })
}
