package object

import (
	"context"
	"errors"

	"github.com/hawserio/hawser/store/object/layout"
)

// Copy copies a flush or a run of this size to another bucket. It returns store.ErrLost instead of copying damage.
func Copy(ctx context.Context, from, to Bucket, key string, size int64) error {
	body, err := getExactly(ctx, from, key, 0, size)
	if err != nil {
		return err
	}
	if !isIntact(key, body) {
		return &damage{key, "not as it was written", true, errChanged}
	}
	return to.Put(ctx, key, body)
}

// isIntact checks a whole flush or run, if it has a footer.
func isIntact(key string, body []byte) bool {
	if !layout.IsGuarded(key) {
		return true
	}
	footer, ok := layout.ParseFooter(key, int64(len(body)), body)
	for n := range int64(len(footer.Sums)) {
		ok = ok && footer.Matches(n, body[n*blockBytes:])
	}
	return ok
}

// CopyImage copies an image that has a twin to another bucket.
func CopyImage(ctx context.Context, from, to Bucket, image layout.Ref) error {
	body, err := readLists(ctx, from, image)
	if err != nil {
		return err
	}
	return errors.Join(to.Put(ctx, image.Key, body), to.Put(ctx, layout.Twin(image.Key), body))
}
