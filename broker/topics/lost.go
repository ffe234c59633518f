package topics

import (
	"errors"
	"fmt"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
)

// directoriesAtOnce is how many directories are created or removed in parallel.
const directoriesAtOnce = 16

// make durably creates the directories of the partitions [from, to) before they are in the metadata. So a directory that is missing
// later was removed, and is not just new.
func (t *Topics) make(id kafka.TopicID, from, to int32) error {
	if t.env.Shared {
		return nil // the leaders create them, which can be other brokers. The metadata shows which partitions are new
	}
	var g errgroup.Group
	g.SetLimit(store.AtOnce(t.env.Store, directoriesAtOnce))
	for n := from; n < to; n++ {
		g.Go(func() error {
			_, err := t.env.Store.Dir(kafka.PartitionID{Topic: id, Partition: n})
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return kafka.Errorf(kafka.KafkaStorageError, "Cannot create the directories of the topic: %v.", err)
	}
	return nil
}

// unmake removes the directories that make created if the topic was then rejected. After other errors, the topic may exist, so
// unused directories are removed at the next start.
func (t *Topics) unmake(id kafka.TopicID, partitions int32, why error) {
	if !errors.Is(why, kafka.TopicAlreadyExists) && !errors.Is(why, kafka.InvalidTopicException) {
		return
	}
	for n := range partitions {
		if err := t.env.Store.Remove(kafka.PartitionID{Topic: id, Partition: n}); err != nil {
			t.env.Logger.Warn("cannot remove the empty directory of a rejected topic. It is removed at the next start", "error", err)
		}
	}
}

// IsEmpty reports whether the directory of a partition is empty.
func IsEmpty(st store.Store, id kafka.PartitionID) bool {
	dir, err := st.Dir(id)
	if err != nil {
		return false
	}
	files, err := dir.List()
	return err == nil && len(files) == 0
}

// withholdMissing keeps partitions offline whose directory is missing, because an operator or a disk has removed it. Otherwise, they
// would start empty and assign offsets again that consumers have already read. A mirror topic does start, because it copies its
// records again.
func (t *Topics) withholdMissing(img *meta.Image, found []kafka.PartitionID) {
	there := map[kafka.PartitionID]bool{}
	for _, id := range found {
		there[id] = true
	}
	for id, topic := range img.Topics {
		states := img.Partitions[id]
		if states == nil {
			continue
		}
		for n, state := range states.List {
			part := kafka.PartitionID{Topic: id, Partition: int32(n)}
			if there[state.LogID(part)] {
				continue
			}
			used := state.Epoch > 0 || state.Stop != nil || state.Truncations > 0
			path := filepath.Join(t.env.DataDir, state.LogID(part).String())
			switch {
			case state.Role == meta.RoleOpen, state.Role == meta.RoleFrozen && used:
				t.env.Partitions.Withhold(part,
					fmt.Errorf("its directory %s and the records in it are missing. Restore the directory and restart the broker. To continue without the "+
						"records, create an empty directory there and restart, or delete the topic", path))
			case used || state.Role == meta.RoleMirror && state.Generation > 0:
				t.env.Logger.Error("the directory of a mirror partition is missing. The partition is copied from the source again", "topic", topic.Name,
					"partition", n, "directory", path)
			}
		}
	}
}
