package object

import (
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/store/object/layout"
)

// ErrNoObject means that an object does not exist.
var ErrNoObject = errors.New("no such object")

// ErrDenied means that the server has rejected the credentials, or that they lack a permission.
var ErrDenied = errors.New("access denied")

// ErrObjectExists means that an object was not created, because its key is in use.
var ErrObjectExists = errors.New("the object exists")

// ErrNoConditions means that the server cannot create an object on condition that its key is free.
var ErrNoConditions = errors.New("the server does not support conditional writes (If-None-Match)")

// Info describes an object.
type Info struct {
	Key      string
	Size     int64 // in bytes
	Modified time.Time
}

// NoteBucket has the operations on single objects, which are all that a note needs. Keys are never reused for other content, and no object
// is empty.
type NoteBucket interface {
	// Put stores an object. The caller owns body again afterwards, also after an error.
	Put(ctx context.Context, key string, body []byte) error
	// Get reads n bytes, starting at from, or fewer if the object ends before. It returns ErrNoObject if there is no such object. The
	// caller owns the result.
	Get(ctx context.Context, key string, from, n int64) ([]byte, error)
	// Delete deletes objects. Missing objects are not an error.
	Delete(ctx context.Context, keys ...string) error
}

// Bucket has the operations that hawser uses.
type Bucket interface {
	NoteBucket
	// List lists the objects whose keys start with prefix and are greater than after, sorted by key.
	List(ctx context.Context, prefix, after string) ([]Info, error)
	// Page lists the first objects whose keys are greater than after. Fewer than most means that there are no more.
	Page(ctx context.Context, after string, most int) ([]Info, error)
}

// FastBucket is a bucket only for notes. Some of the fastest ones cannot sort their listings.
type FastBucket interface {
	NoteBucket
	// Scan lists up to so many objects whose keys start with prefix, in any order.
	Scan(ctx context.Context, prefix string, most int) ([]Info, error)
}

// Ledger stores which objects belong to the journals. An object that was uploaded but not committed is ignored.
type Ledger interface {
	// Take ends the earlier lives of a writer's journal, and lets the writer upload objects. It returns what was committed.
	// It returns layout.ErrLaterLife if the journal has a later life.
	Take(ctx context.Context, w layout.Writer) (Committed, error)
	// Begin starts a life. Its first image contains everything that Take returned. ErrSuperseded is final.
	Begin(ctx context.Context, w layout.Writer, image layout.Ref, before Committed) error
	// Append commits flush n of a life; the first has number 1. It may be repeated until it succeeds. ErrSuperseded is final.
	Append(ctx context.Context, w layout.Writer, n uint64, flush layout.Ref) error
	// Note stores note n of a life until the given flush is committed. ErrSuperseded is final.
	Note(ctx context.Context, w layout.Writer, flush, n uint64, note []byte) error
	// Finish replaces the notes that Take or Seal has returned with one more flush. If another broker was first, it returns that one's flush.
	// It fails if the life that has uploaded the flush has ended, because a sweep may have deleted its object.
	Finish(ctx context.Context, by layout.Writer, stream string, sealed Committed, flush layout.Ref) (layout.Ref, error)
	// Checkpoint replaces the flushes up to n by an image. It may be repeated. ErrSuperseded is final.
	Checkpoint(ctx context.Context, w layout.Writer, n uint64, image layout.Ref) error
	// Seal ends all lives of a journal that are earlier than the given one, and returns what was committed. From then on they get ErrSuperseded.
	// It returns layout.ErrLaterLife if the journal has a later life.
	Seal(ctx context.Context, stream string, before layout.Life) (Committed, error)
	// Latest returns the latest life of a journal that has started.
	Latest(ctx context.Context, stream string) (layout.Life, error)
	// Retire replaces everything that an ended life has committed with an image. It returns ErrSuperseded if the journal has changed
	// since Seal.
	Retire(ctx context.Context, stream string, sealed Committed, image layout.Ref) error
	// References returns what all journals refer to, at one revision.
	References(ctx context.Context) (layout.References, error)
}

// Committed is the committed state of a journal.
type Committed = layout.Committed
