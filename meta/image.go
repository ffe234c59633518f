package meta

import (
	"fmt"
	"maps"

	"github.com/hawserio/hawser/kafka"
)

// Image has all records at one revision. It never changes, so it can be read at any time without a lock.
type Image struct {
	Revision int64
	// Changed is the revision of the last known change of a record. The images of all brokers reach it. Revision can be higher after a start,
	// because etcd has other keys too.
	Changed    int64
	Cluster    Cluster
	Restore    *Restore // nil unless the cluster was restored lately
	Topics     map[kafka.TopicID]*Topic
	TopicIDs   map[string]kafka.TopicID // by name
	Partitions map[kafka.TopicID]*Partitions
	Links      map[kafka.TopicID]*Link
	LinkIDs    map[string]kafka.TopicID // by name
	Mirrors    map[kafka.TopicID]*Mirror
	Pushes     map[kafka.TopicID]*Push    // by PushID
	Fences     map[kafka.TopicID]*Fence   // by FenceID
	Outages    map[kafka.TopicID]*Outage  // by link
	Histories  map[kafka.TopicID]*History // by HistoryID

	AccessPages map[kafka.TopicID]*AccessPage
	OffsetPages map[kafka.TopicID]*OffsetPage // by OffsetPage.ID

	Deletions map[kafka.TopicID]*Deletion
	Replays   map[kafka.TopicID]*Replay // by Replay.ID

	Switchovers map[kafka.TopicID]*Switchover // by link
	RemovedACLs map[kafka.TopicID]*RemovedACL // by ACL.Key
	// Configs has the dynamic configs of brokers, with a node id as the key, or "" for the cluster-wide default. It also has those
	// of groups (group:NAME) and client metrics subscriptions (client-metrics:NAME), with names in the form of a URL path,
	// the last report of each link's check (link-check:ID), and what link/local/closed stores (closed:NAME).
	Configs map[string]map[string]string
	ACLs    map[kafka.TopicID]*ACL // by ACL.Key
	Scrams  map[ScramKey]*Scram
	Quotas  map[QuotaEntity]*Quota

	// shown has the stored IDs of topics, by Topic.ShownID.
	shown map[kafka.TopicID]kafka.TopicID
	// revs has every record as it is stored, by type and id.
	revs map[string]map[string]stored
	// decoded has what the next version of a record in Partitions can reuse.
	decoded map[kafka.TopicID]decodedEntries
}

// stored is the value of a record, and the revision of its last change.
type stored struct {
	revision int64
	value    []byte
}

// TopicByName returns the topic with this name, or nil.
func (img *Image) TopicByName(name string) *Topic {
	id, ok := img.TopicIDs[name]
	if !ok {
		return nil
	}
	return img.Topics[id]
}

// LinkByName returns the link with this name, or nil.
func (img *Image) LinkByName(name string) *Link {
	id, ok := img.LinkIDs[name]
	if !ok {
		return nil
	}
	return img.Links[id]
}

// rev returns the revision of the last change of the record, or 0 if it does not exist.
func (img *Image) rev(k recordKey) int64 { return img.revs[k.kind][k.id].revision }

func emptyImage() *Image {
	return &Image{
		Topics:      map[kafka.TopicID]*Topic{},
		TopicIDs:    map[string]kafka.TopicID{},
		Partitions:  map[kafka.TopicID]*Partitions{},
		Links:       map[kafka.TopicID]*Link{},
		LinkIDs:     map[string]kafka.TopicID{},
		Mirrors:     map[kafka.TopicID]*Mirror{},
		Pushes:      map[kafka.TopicID]*Push{},
		Fences:      map[kafka.TopicID]*Fence{},
		Outages:     map[kafka.TopicID]*Outage{},
		Histories:   map[kafka.TopicID]*History{},
		AccessPages: map[kafka.TopicID]*AccessPage{},
		OffsetPages: map[kafka.TopicID]*OffsetPage{},
		Switchovers: map[kafka.TopicID]*Switchover{},
		Deletions:   map[kafka.TopicID]*Deletion{},
		Replays:     map[kafka.TopicID]*Replay{},
		Configs:     map[string]map[string]string{},
		ACLs:        map[kafka.TopicID]*ACL{},
		RemovedACLs: map[kafka.TopicID]*RemovedACL{},
		Scrams:      map[ScramKey]*Scram{},
		Quotas:      map[QuotaEntity]*Quota{},
		shown:       map[kafka.TopicID]kafka.TopicID{},
		revs:        map[string]map[string]stored{},
		decoded:     map[kafka.TopicID]decodedEntries{},
	}
}

// record is a change that was read from the store, at the start or from the watch.
type record struct {
	key      string // the complete key in etcd
	value    []byte // nil if it was deleted
	revision int64
}

// draft is an image that is being created. It clones a map of the previous image before the first change, and shares the others.
type draft struct {
	schema schema
	img    Image
	owned  map[string]bool // by type
}

func newDraft(s schema, from *Image) *draft {
	d := &draft{schema: s, img: *from, owned: map[string]bool{}}
	d.img.revs = maps.Clone(from.revs)
	return d
}

// apply adds a record to the image. All records are added here.
func (d *draft) apply(r record) error {
	k, err := parseKey(r.key)
	if err != nil {
		return err
	}
	kind, ok := d.schema[k.kind]
	if !ok {
		return fmt.Errorf("the metadata has %q, which this version does not know. Start the newer hawser version that wrote it", r.key)
	}
	if !d.owned[k.kind] {
		kind.own(&d.img)
		d.img.revs[k.kind] = maps.Clone(d.img.revs[k.kind])
		if d.img.revs[k.kind] == nil {
			d.img.revs[k.kind] = map[string]stored{}
		}
		d.owned[k.kind] = true
	}
	d.img.Revision, d.img.Changed = max(d.img.Revision, r.revision), max(d.img.Changed, r.revision)
	if r.value == nil {
		delete(d.img.revs[k.kind], k.id)
		return kind.remove(&d.img, k.id)
	}
	body, err := unwrap(r.value, kind.version)
	if err != nil {
		return fmt.Errorf("read metadata %q: %w", r.key, err)
	}
	if err := kind.put(&d.img, k.id, body); err != nil {
		return fmt.Errorf("read metadata %q: %w", r.key, err)
	}
	d.img.revs[k.kind][k.id] = stored{r.revision, r.value}
	return nil
}
