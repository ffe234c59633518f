package meta

import (
	"crypto/sha256"

	"github.com/hawserio/hawser/kafka"
)

// Outage is the time in which topics of a link accept writes here instead of on their source. Each topic's share is in its History, because
// one record for 10,000 partitions would not fit into etcd. Both outlive the link.
type Outage struct {
	Link    kafka.TopicID `json:"link"`
	SinceMs int64         `json:"since_ms"` // Unix ms at which its first topic stopped
	// Access is who could use this cluster then. If that is too much for one record, Pages has its keys in Image.AccessPages instead.
	Access *Access         `json:"access,omitempty"`
	Pages  []kafka.TopicID `json:"pages,omitempty"`
	// UncheckedMs is the time of a stop after which the source has not been asked yet whether it is there. DownMs is that of the first stop after
	// which it did not answer. Both are Unix ms, or 0.
	UncheckedMs int64 `json:"unchecked_ms,omitempty"`
	DownMs      int64 `json:"down_ms,omitempty"`
	// Whole says that a stop has left the link without mirror topics.
	Whole bool `json:"whole,omitempty"`
	// LostCommits has the first LostCommitsMax, in the order of their arrival.
	LostCommits []LostCommit `json:"lost_commits,omitempty"`
}

// LostCommitsMax keeps an outage below the size limit of etcd.
const LostCommitsMax = 2000

// LostCommit is a transaction of the source whose commit this cluster has refused, because its logs do not prove it (rule P8).
type LostCommit struct {
	ID       string           `json:"id"` // the transactional ID, shortened and printable
	Producer kafka.ProducerID `json:"producer"`
	Epoch    int16            `json:"epoch"`
	// Maybe says that the logs end with COMMIT markers of this epoch, which can be those of an earlier transaction.
	Maybe bool `json:"maybe,omitempty"`
	// Sink says that the producer looks like Flink's sink, which never writes the records again.
	Sink bool `json:"sink,omitempty"`
	// Repaired says that a repair of the whole link has finished since the refusal.
	Repaired bool `json:"repaired,omitempty"`
}

// Access has the ACLs, the client quotas and the SCRAM users of a cluster.
type Access struct {
	ACLs   []ACL             `json:"acls,omitempty"`
	Quotas []Quota           `json:"quotas,omitempty"`
	Users  map[string]string `json:"users,omitempty"` // a digest of the user's salts, which are new for each password
}

// AccessPage is a part of the Access of an outage. It is stored before the outage, and never changes.
type AccessPage struct {
	Link   kafka.TopicID `json:"link"`
	Access Access        `json:"access"`
}

// PutAccessPage writes a page.
func PutAccessPage(id kafka.TopicID, p *AccessPage) Change {
	return Change{key: idKey(kindAccessPage, id), value: p}
}

// DeleteAccessPage removes a page.
func DeleteAccessPage(id kafka.TopicID) Change { return Change{key: idKey(kindAccessPage, id)} }

// History is what a topic of this cluster has in common with one other cluster, over whichever link.
type History struct {
	Topic   kafka.TopicID `json:"topic"`
	Name    string        `json:"name"` // of the topic, which may be deleted
	Cluster string        `json:"cluster"`
	// Stop is the topic when it stopped mirroring that cluster. Its partitions have the stop offsets. It is nil once the topic mirrors again.
	Stop *TopicAtStop `json:"stop,omitempty"`
	// The records that were deleted with their link or push. They have the pushed ranges, and the changes on that cluster. The next failback
	// or push takes them over.
	Mirror *Mirror `json:"mirror,omitempty"`
	Push   *Push   `json:"push,omitempty"`
	Fence  *Fence  `json:"fence,omitempty"`
}

// TopicAtStop is the state that a failback compares both clusters with.
type TopicAtStop struct {
	Outage  kafka.TopicID     `json:"outage"` // its key in Image.Outages
	AtMs    int64             `json:"at_ms"`  // as in LastStop. Topics that stopped together have the same
	Configs map[string]string `json:"configs,omitempty"`
	// Groups has committed offsets by group and partition. It lacks groups that had members here, and those that were too many.
	Groups map[string]map[int32]kafka.Offset `json:"groups,omitempty"`
	// Forgotten has those of them that the source no longer had at a planned failover, sorted.
	Forgotten []string `json:"forgotten,omitempty"`
	// Back has those of them that continue where the source had lost records, sorted.
	Back []string `json:"back,omitempty"`
}

// HistoryID is the key of a history in Image.Histories.
func HistoryID(topic kafka.TopicID, cluster string) kafka.TopicID {
	sum := sha256.Sum256(append(topic[:], cluster...))
	return kafka.TopicID(sum[:len(kafka.TopicID{})])
}

// HistoryOf returns a copy of a topic's history with a cluster, or an empty one.
func (img *Image) HistoryOf(topic *Topic, cluster string) History {
	if h := img.Histories[HistoryID(topic.ID, cluster)]; h != nil {
		return *h
	}
	return History{Topic: topic.ID, Name: topic.Name, Cluster: cluster}
}

// PutHistory writes a history, or removes an empty one.
func PutHistory(h History) Change {
	c := Change{key: idKey(kindHistory, HistoryID(h.Topic, h.Cluster))}
	if h.Stop != nil || h.Mirror != nil || h.Push != nil || h.Fence != nil {
		c.value = &h
	}
	return c
}

// PutOutage writes an outage.
func PutOutage(o Outage) Change { return Change{key: idKey(kindOutage, o.Link), value: &o} }

// DeleteOutage removes the outage of a link.
func DeleteOutage(link kafka.TopicID) Change { return Change{key: idKey(kindOutage, link)} }
