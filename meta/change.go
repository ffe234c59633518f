package meta

import (
	"fmt"

	"github.com/hawserio/hawser/kafka"
)

// Change writes or deletes one record. Create changes with the functions below.
type Change struct {
	key    recordKey
	name   recordKey // the unique name that belongs to the record, for topics and links
	former recordKey // the name that a renamed topic or link gives up
	owner  kafka.TopicID
	value  any  // nil to delete the record
	keep   bool // only check that the record exists and has not changed
}

// Partitions returns the partition states that the change writes, or nil.
func (c Change) Partitions() *Partitions { p, _ := c.value.(*Partitions); return p }

// PutTopic and the other Put functions write a complete record.
func PutTopic(t *Topic) Change {
	return Change{key: idKey(kindTopic, t.ID), name: recordKey{kindTopicName, t.Name}, owner: t.ID, value: t}
}

// DeleteTopic deletes the topic, so that its name can be used again.
func DeleteTopic(id kafka.TopicID, name string) Change {
	return Change{key: idKey(kindTopic, id), name: recordKey{kindTopicName, name}, owner: id}
}

// PutPartitions writes the states of a topic's partitions.
func PutPartitions(p *Partitions) Change {
	return Change{key: idKey(kindPartitions, p.Topic), value: p}
}

// DeletePartitions deletes the states of a topic's partitions.
func DeletePartitions(id kafka.TopicID) Change { return Change{key: idKey(kindPartitions, id)} }

// PutLink writes a link. Its secrets are encrypted.
func PutLink(l *Link) Change {
	return Change{key: idKey(kindLink, l.ID), name: recordKey{kindLinkName, l.Name}, owner: l.ID, value: l}
}

// DeleteLink deletes the link, so that its name can be used again. It is only deleted if no mirror record is newer than the image, because
// that record could belong to the link.
func DeleteLink(id kafka.TopicID, name string) Change {
	return Change{key: idKey(kindLink, id), name: recordKey{kindLinkName, name}, owner: id}
}

// PutMirror writes a mirror.
func PutMirror(r *Mirror) Change { return Change{key: idKey(kindMirror, r.Topic), value: r} }

// DeleteMirror removes the mirror record of a topic.
func DeleteMirror(topic kafka.TopicID) Change { return Change{key: idKey(kindMirror, topic)} }

// PutDeletion records that a topic was deleted.
func PutDeletion(d *Deletion) Change { return Change{key: idKey(kindDeletion, d.Topic), value: d} }

// DeleteDeletion removes the record of a deletion.
func DeleteDeletion(topic kafka.TopicID) Change { return Change{key: idKey(kindDeletion, topic)} }

// PutConfigs writes the dynamic configs of a broker, or deletes them if the map is empty. entity is a key of Image.Configs.
func PutConfigs(entity string, configs map[string]string) Change {
	c := Change{key: recordKey{kindConfigs, entity}}
	if entity == "" {
		c.key.id = defaultConfigs
	}
	if len(configs) > 0 {
		c.value = configs
	}
	return c
}

// KeepLink writes nothing. The other changes are only made if the link's record is still the same as in the image.
func KeepLink(id kafka.TopicID) Change { return Change{key: idKey(kindLink, id), keep: true} }

// KeepMirror is KeepLink for a mirror.
func KeepMirror(topic kafka.TopicID) Change { return Change{key: idKey(kindMirror, topic), keep: true} }

func idKey(kind string, id kafka.TopicID) recordKey { return recordKey{kind, id.String()} }

// op is an operation on one key of the store.
type op struct {
	rev   int64  // of the record that is replaced, or 0 if there must be none
	value []byte // nil to delete the key
	keep  bool   // only compare the revision
}

// write is a transaction that is being prepared.
type write struct {
	ops      map[recordKey]op
	size     int  // the total size of all values in bytes
	ordinary bool // rejected when space is low
	leased   bool // made only while this life of the broker is registered
	// mirrorsAt is the revision after which no mirror record may have been written; 0 for any.
	mirrorsAt int64
}

// txnBytes is the target size for the values of a transaction. By default, etcd rejects requests above 1.5 MiB.
const txnBytes = 1 << 20

// recordBytes limits a record, and so a transaction with only this record. The states of 10,000 stopped mirror partitions need 1.7
// MB, and each later reversal adds to them. The limit must never prevent the failover of a topic that could be mirrored.
const recordBytes = 8 << 20

var errNameTaken = fmt.Errorf("name is taken: %w", ErrConflict)

// plan compares the changes with the image and encodes them.
func (m *Meta) plan(img *Image, changes []Change) (*write, error) {
	w := &write{ops: make(map[recordKey]op, 2*len(changes))}
	for _, c := range changes {
		if _, twice := w.ops[c.key]; twice {
			return nil, fmt.Errorf("change metadata: BUG: %s is changed twice in one update", c.key.path())
		}
		if err := m.planRecord(img, w, c); err != nil {
			return nil, err
		}
	}
	// Names come last, because an update can free a name and use it for another id.
	for _, c := range changes {
		if c.name.id != "" && c.value == nil && img.owner(c.name) == c.owner {
			w.ops[c.name] = op{rev: img.rev(c.name)}
		}
		if c.former.id != "" && img.owner(c.former) == c.owner {
			w.ops[c.former] = op{rev: img.rev(c.former)}
		}
	}
	taken := map[recordKey]kafka.TopicID{}
	for _, c := range changes {
		if c.name.id == "" || c.value == nil {
			continue
		}
		if err := m.planName(img, w, c, taken); err != nil {
			return nil, err
		}
	}
	if w.size > recordBytes {
		return nil, fmt.Errorf("change metadata: the update has %d bytes, more than %d. Split it into several requests", w.size, recordBytes)
	}
	return w, nil
}

func (m *Meta) planRecord(img *Image, w *write, c Change) error {
	o := op{rev: img.rev(c.key), keep: c.keep}
	switch {
	case c.keep && o.rev == 0:
		return fmt.Errorf("%s was deleted: %w", c.key.path(), ErrConflict)
	case c.value == nil && !c.keep && o.rev == 0:
		return nil // there is nothing to delete
	case c.value != nil:
		value, err := m.encode(c.key, c.value)
		if err != nil {
			return err
		}
		o.value = value
	}
	if c.key.kind == kindLink && c.value == nil && !c.keep {
		w.mirrorsAt = img.Revision
	}
	w.put(c.key, o)
	w.ordinary = w.ordinary || isOrdinary(c, o)
	return nil
}

// isOrdinary reports whether a change is rejected when space is low. Changes that stop, delete or fail over must still work (rule
// D8).
func isOrdinary(c Change, o op) bool {
	if c.value == nil || c.keep {
		return false
	}
	switch c.key.kind {
	case kindPartitions, kindRestore, kindDeletion, kindOutage, kindAccessPage, kindHistory, kindSwitchover:
		return false
	case kindMirror, kindPush, kindFence:
		return o.rev == 0
	}
	return true
}

func (m *Meta) planName(img *Image, w *write, c Change, taken map[recordKey]kafka.TopicID) error {
	if other, twice := taken[c.name]; twice && other != c.owner {
		return fmt.Errorf("change metadata: BUG: two ids take %s in one update", c.name.path())
	}
	taken[c.name] = c.owner
	_, isFreed := w.ops[c.name]
	now := img.owner(c.name)
	switch {
	case now == c.owner && !isFreed:
		w.put(c.name, op{rev: img.rev(c.name), keep: true})
		return nil
	case !now.IsZero() && now != c.owner && !isFreed:
		return fmt.Errorf("%s: %w", c.name.path(), errNameTaken)
	case img.rev(c.key) != 0 && now != c.owner && img.owner(c.former) != c.owner:
		return fmt.Errorf("change metadata: BUG: %s would be renamed, and keep its old name too", c.key.path())
	}
	value, err := m.encode(c.name, c.owner)
	if err != nil {
		return err
	}
	w.put(c.name, op{rev: img.rev(c.name), value: value})
	return nil
}

func (w *write) put(k recordKey, o op) {
	w.ops[k] = o
	w.size += len(o.value)
}

// owner returns the id that uses the name, or zero.
func (img *Image) owner(name recordKey) kafka.TopicID {
	if name.kind == kindTopicName {
		return img.TopicIDs[name.id]
	}
	return img.LinkIDs[name.id]
}

func (m *Meta) encode(k recordKey, v any) ([]byte, error) {
	var err error
	switch secret := v.(type) {
	case *Link:
		v, err = m.sealer.sealLink(secret)
	case *Scram:
		v, err = m.sealer.sealScram(secret)
	}
	if err != nil {
		return nil, fmt.Errorf("encrypt secrets of %s: %w", k.path(), err)
	}
	value, err := wrap(m.schema[k.kind].version, v)
	if err == nil && m.embedded == nil && len(value) > txnBytes {
		value, err = pack(value) // an external etcd rejects requests above 1.5 MiB
	}
	if p, ok := v.(*Partitions); ok && err == nil && len(value) > txnBytes {
		value, err = m.encodeTrimmed(k, p)
	}
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", k.path(), err)
	}
	return value, nil
}

// encodeTrimmed reduces the record of a topic with very many partitions. It keeps fewer fingerprints, so a restore can compare fewer
// batches and may have to copy more.
func (m *Meta) encodeTrimmed(k recordKey, p *Partitions) ([]byte, error) {
	p = p.clone()
	for n := 32; ; n /= 2 {
		p.trimFingerprints(n)
		value, err := wrap(m.schema[k.kind].version, p)
		if err == nil && m.embedded == nil {
			value, err = pack(value)
		}
		if err != nil || len(value) <= txnBytes {
			return value, err
		}
		switch {
		case n > 0:
		case len(value) <= recordBytes:
			return value, nil
		default:
			return nil, fmt.Errorf("states of %d partitions need %d bytes, more than %d", len(p.List), len(value), recordBytes)
		}
	}
}
