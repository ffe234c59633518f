package object

import (
	"context"
	"errors"
	"fmt"
	"runtime"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store/object/layout"
)

// Handover describes where the files of partitions are that another broker gives up, or had when its life ended. It can be stored as
// JSON.
type Handover struct {
	layout.Writer
	// Files is the object with the file lists. If it is missing, the complete journal is meant.
	Files layout.Ref `json:"files,omitzero"`
	tree  *layout.Tree
}

// errHandedOver means that a directory must not be changed any more.
var errHandedOver = errors.New("the partition was handed over to another broker")

const (
	// adoptAtOnce and flushExtents limit the directories and extents that are adopted in one flush, which delays the later ones.
	adoptAtOnce, flushExtents = 2000, 200_000
	// entryExtents limits those in one entry of it. All writes wait while an entry is applied.
	entryExtents = 2000
)

// HandOver makes directories available to another broker. Their files must be closed. From now on they cannot be changed: this broker keeps
// them until Drop, or takes them back with Adopt. It may be repeated.
func (s *Store) HandOver(ctx context.Context, ids []kafka.PartitionID) (Handover, error) {
	key := layout.HandoverKey(s.cfg.Life, s.cfg.name())
	s.mu.Lock()
	s.takeBack(ids)
	for _, id := range ids {
		s.handed[id] = key
	}
	s.live.Share(ids)
	err := s.await(s.last)
	s.mu.Unlock()
	if err != nil {
		return Handover{}, fmt.Errorf("hand partitions over: %w", err)
	}
	s.lockKept()
	lists := s.kept.EncodePart(ids)
	s.keptMu.Unlock()
	files, err := s.putTwins(ctx, key, lists)
	if err != nil {
		return Handover{}, fmt.Errorf("hand partitions over: %w", err)
	}
	return Handover{Writer: s.writer, Files: files}, nil
}

// Sealed ends the life of a broker that is gone, and returns its files. before is a revision of the metadata at which the broker was
// not registered, or the life of the caller. It fails with layout.ErrLaterLife if the broker has returned since. Any broker can repeat
// it.
func (s *Store) Sealed(ctx context.Context, stream string, before layout.Life) (Handover, error) {
	at, tree, err := s.seal(ctx, stream, before)
	if err != nil {
		return Handover{}, fmt.Errorf("take over the journal of node %s: %w", stream, err)
	}
	return Handover{Writer: layout.Writer{Stream: stream, Life: at.Life}, tree: tree}, nil
}

func (s *Store) seal(ctx context.Context, stream string, before layout.Life) (at Committed, tree *layout.Tree, err error) {
	if plant.On("adopt-before-seal") {
		refs, err := s.ledger.References(ctx)
		if err != nil {
			return at, nil, err
		}
		at = refs.Streams[stream]
	} else if at, err = s.ledger.Seal(ctx, stream, before); err != nil {
		return at, nil, err
	}
	tree, err = s.readEnded(ctx, stream, &at)
	return at, tree, err
}

// Adopt makes directories of another broker part of this journal, in the place of those that it has. They are durable when it returns, and no
// byte of them was copied. Directories that the other broker never made are left out. It may be repeated, but not for partitions that this
// broker leads already: they would lose what it has written. If the other broker has begun a new life since, it returns layout.ErrLaterLife, and nothing was adopted.
//
// The caller then stores that this broker leads the partitions, on condition that their entries still name the life that had them. If that
// fails, it drops those whose entries name another life.
func (s *Store) Adopt(ctx context.Context, from Handover, ids []kafka.PartitionID) error {
	if from.Stream == s.cfg.Stream {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.takeBack(ids)
		return nil // this journal has already continued with them
	}
	tree, err := s.lists(ctx, from)
	if err != nil {
		return fmt.Errorf("adopt partitions of node %s: %w", from.Stream, err)
	}
	for _, some := range tree.Portions(ids, adoptAtOnce, flushExtents) {
		if err := s.adopt(tree, some); err != nil {
			return fmt.Errorf("adopt partitions of node %s: %w", from.Stream, err)
		}
	}
	// Only while the other journal had them, too, was nothing deleted that they need.
	latest, err := s.ledger.Latest(ctx, from.Stream)
	if err == nil && latest != from.Life {
		err = errors.Join(layout.ErrLaterLife, s.Drop(ctx, ids))
	}
	if err != nil {
		return fmt.Errorf("adopt partitions of node %s: %w", from.Stream, err)
	}
	return nil
}

// lists reads the file lists of a handover.
func (s *Store) lists(ctx context.Context, from Handover) (*layout.Tree, error) {
	if from.tree != nil {
		return from.tree, nil
	}
	if from.Files.Key == "" {
		_, tree, err := s.seal(ctx, from.Stream, from.Life+1)
		return tree, err
	}
	lists, err := readLists(ctx, s.bucket, from.Files)
	if err != nil {
		return nil, err
	}
	return layout.DecodeTree(lists)
}

// adopt adds directories of another tree to the journal, and waits until they are committed.
func (s *Store) adopt(tree *layout.Tree, ids []kafka.PartitionID) error {
	for _, some := range tree.Portions(ids, len(ids), entryExtents) {
		if err := s.recordAdoption(tree, some); err != nil {
			return err
		}
		runtime.Gosched() // writers that wait for the lock go first
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.await(s.last)
}

func (s *Store) recordAdoption(tree *layout.Tree, ids []kafka.PartitionID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed != nil {
		return s.failed
	}
	e, objects := s.live.Adopting(tree, ids)
	for id, o := range objects {
		s.live.AddObject(id, o.Key, o.Size)
		s.live.Object(id).Shared = true
		s.filling.add(id, o)
	}
	s.takeBack(ids)
	return s.record(e, nil)
}

// add adds an object that the entries of the flush refer to.
func (f *flush) add(id layout.ObjectID, o layout.Object) {
	if f.Others == nil {
		f.Others = map[layout.ObjectID]layout.Object{}
	}
	f.Others[id] = layout.Object{Key: o.Key, Size: o.Size}
}

// takeBack allows changes to these directories again. The caller must hold mu.
func (s *Store) takeBack(ids []kafka.PartitionID) {
	lists := map[string]bool{}
	for _, id := range ids {
		if key, handed := s.handed[id]; handed {
			lists[key] = true
			delete(s.handed, id)
		}
	}
	for _, key := range s.handed {
		delete(lists, key)
	}
	for key := range lists {
		s.upkeep.dropTwins(key)
	}
}

// Drop removes directories that another broker has now. Their bytes stay as long as a journal refers to them.
func (s *Store) Drop(_ context.Context, ids []kafka.PartitionID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed != nil {
		return s.failed
	}
	s.live.Share(ids)
	s.takeBack(ids)
	for _, id := range ids {
		if !s.live.HasDir(id) {
			continue
		}
		if err := s.record(&layout.Entry{Op: layout.OpRemoveDir, Dir: id}, nil); err != nil {
			return fmt.Errorf("drop partitions: %w", err)
		}
	}
	if err := s.await(s.last); err != nil {
		return fmt.Errorf("drop partitions: %w", err)
	}
	return nil
}

// Retire forgets all partitions of a broker that is gone, so that their objects can be deleted. Before it is called, the entries of all its
// partitions must name other lives. What was set aside for a person stays. before is as for Sealed.
func (s *Store) Retire(ctx context.Context, stream string, before layout.Life) error {
	at, tree, err := s.seal(ctx, stream, before)
	if err == nil && (len(tree.Dirs()) > 0 || len(at.Flushes) > 0) { // flushes keep the objects of dropped partitions
		tree.OnlyAside()
		var image layout.Ref
		if image, err = s.putImage(ctx, at.Last(), tree.Encode()); err == nil {
			err = s.ledger.Retire(ctx, stream, at, image)
		}
	}
	if err != nil {
		return fmt.Errorf("retire the journal of node %s: %w", stream, err)
	}
	return nil
}
