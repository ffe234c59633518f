package replay

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A registry gives the ID of a schema that it has lost to the next new one. A record with that ID would be decoded with the wrong schema.

// schemaIDs has a hash of the schema of each ID.
type schemaIDs map[uint32]uint64

func (ids schemaIDs) read(log *reader, from kafka.Offset) error {
	rest := log.patient().committed(from, log.Stable)
	return rest.Batches(func(b batch.Batch) (bool, error) {
		return true, rest.Records(b, func(record batch.Record) {
			var entry struct {
				ID     uint32
				Schema json.RawMessage
			}
			if json.Unmarshal(record.Value, &entry) == nil && entry.Schema != nil {
				ids[entry.ID] = hashOf(entry.Schema)
			}
		})
	})
}

// usedBy reports whether the key or the value of a record begins as a serializer marks it with one of the IDs.
func (ids schemaIDs) usedBy(record batch.Record) bool {
	return len(ids) > 0 && slices.ContainsFunc([][]byte{record.Key, record.Value}, func(data []byte) bool {
		if len(data) < 5 || data[0] != 0 {
			return false
		}
		_, is := ids[binary.BigEndian.Uint32(data[1:])]
		return is
	})
}

// findLostSchemas keeps the IDs whose schemas the live registry lacks, and does not get from the repair. It does not depend on the progress of
// the registry's own topic.
func (r *repairRun) findLostSchemas(ctx context.Context, debts []*debt) error {
	d := r.newDebt(unmirrored, config.SchemasTopic, nil, 0)
	if d.Err != nil || d.mirror == nil || !slices.ContainsFunc(debts, func(d *debt) bool { return d.kind != deletedTopic && len(d.parts) > 0 }) {
		return nil //nolint:nilerr // the link does not mirror a registry's topic
	}
	p := &partitionRun{run: r.run, ctx: ctx, job: d.job}
	never, returning := schemaIDs{}, schemaIDs{}
	read := func(into schemaIDs, from kafka.Offset, open func() (*reader, error)) error {
		log, err := open()
		if err != nil {
			return fmt.Errorf("read %s: %w", config.SchemasTopic, err)
		}
		defer log.Close()
		return into.read(log, from)
	}
	var err error
	stop := r.img.Partitions[d.topic.ID].List[0].Stop
	if stored.NewMirror(d.mirror, nil).State == mirror.Stopped && stop != nil && r.down == nil {
		if err = read(never, stop.Offset, func() (*reader, error) { return p.remote(false) }); kafka.CodeOf(err) == kafka.UnknownTopicOrPartition {
			err = nil
		}
	}
	for _, a := range r.asides[config.SchemasTopic] {
		into := never
		if a.Cause == meta.CauseLostEnd && !a.Settled {
			into = returning
		}
		if a.Whole == nil {
			err = cmp.Or(err, read(into, 0, func() (*reader, error) { return p.local(a.Topic.ID) }))
		}
	}
	if err != nil || len(never)+len(returning) == 0 {
		return err
	}
	live := schemaIDs{}
	if err := read(live, 0, func() (*reader, error) { err := p.openLive(); return p.live, err }); err != nil {
		return err
	}
	r.lostSchemas = lostOf(never, returning, live)
	return nil
}

// lostOf leaves out the schemas that the live registry has. The repair writes those in returning too, unless one of their IDs is in use again.
func lostOf(never, returning, live schemaIDs) schemaIDs {
	lost := schemaIDs{}
	var reused bool
	for id, hash := range returning {
		reused = reused || live[id] != 0 && live[id] != hash
	}
	for id, hash := range returning {
		if reused && live[id] != hash {
			lost[id] = hash
		}
	}
	for id, hash := range never {
		if live[id] != hash {
			lost[id] = hash
		}
	}
	return lost
}
