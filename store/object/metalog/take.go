package metalog

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/store/object"
)

// ownerMost is the maximum size of an owner's object in bytes.
const ownerMost = 64 << 10

// Take makes this broker the only writer. Afterwards, Records has everything that earlier owners have stored. Take fails with
// ErrTakenOver if another broker has started since Open.
func (l *Log) Take(ctx context.Context, name, directory string) error {
	l.owner = Owner{Life: l.owner.Life + 1, Name: name, Directory: directory, Token: rand.Text()}
	if err := retry(ctx, l.announce); err != nil {
		return fmt.Errorf("take over the bucket: %w", err)
	}
	s := l.state
	err := retry(ctx, func(ctx context.Context) (err error) {
		if s == nil {
			s, err = readState(ctx, l.bucket)
		}
		if err == nil {
			err = l.seal(ctx, s)
		}
		if err != nil {
			s = nil
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("take over the bucket: %w", err)
	}
	l.state = s
	return nil
}

// announce creates the object of this owner. The previous owner stops when it sees it, so the seal can catch up with a busy one.
func (l *Log) announce(ctx context.Context) error {
	key := ownerKey(l.owner.Life)
	other, err := create(ctx, l.bucket, key, encode(l.owner))
	if other == nil {
		return err
	}
	return replacedBy(key, other)
}

// seal writes the seal at the first free number, and adds the entries before it to s.
func (l *Log) seal(ctx context.Context, s *state) error {
	for s.Owner.Life < l.owner.Life {
		e, key := entry{N: s.N + 1, Seal: &l.owner}, entryKey(s.N+1)
		other, err := create(ctx, l.bucket, key, encode(e))
		if other != nil {
			e = entry{}
			err = decode(key, other, &e)
		}
		if err == nil {
			err = s.apply(e, len(other))
		}
		if err != nil {
			return err
		}
	}
	if s.Owner != l.owner {
		return takenOver{s.Owner}
	}
	if plant.On("seal-in-deleted-entries") {
		return nil
	}
	return s.checkSnapshot(ctx, l.bucket)
}

// Confirm returns nil if no other broker had begun to take over when it was called.
func (l *Log) Confirm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	key := ownerKey(l.owner.Life + 1)
	body, err := l.bucket.Get(ctx, key, 0, ownerMost)
	switch {
	case errors.Is(err, object.ErrNoObject):
		return nil
	case err != nil:
		return err
	}
	return replacedBy(key, body)
}

// replacedBy explains the object of another owner. Its existence counts, even if it cannot be read.
func replacedBy(key string, body []byte) error {
	var other Owner
	if err := decode(key, body, &other); err != nil {
		other.Name = "see object " + key
	}
	return takenOver{other}
}
