package meta

import (
	"crypto/sha256"

	"github.com/hawserio/hawser/kafka"
)

// AllTopics is the name of the fence of a whole link. It has no topic, and its ACLs have patterns.
const AllTopics = "*"

// Fence keeps producers from writing to the former source of a topic. It outlives the topic of this cluster, so that it can still be lifted.
type Fence struct {
	Link  kafka.TopicID `json:"link"`
	Topic kafka.TopicID `json:"topic"` // of this cluster
	Name  string        `json:"name"`  // of the topic on the source
	State string        `json:"state"` // a link/state/aclplan.FenceState
	// Login names the secret of the link that has the command's own credentials. Empty: those of the link are used.
	Login  string `json:"login,omitempty"`
	Reader string `json:"reader,omitempty"` // the link's principal on the source; empty if unknown
	// ACLs are those that the fence has created on the source. Each is stored before it is created.
	ACLs []ACL `json:"acls,omitempty"`
	// Undo is the topic on the source that says how to lift all fences of the link (rule F19). AllTopics has it, until the source is released.
	// When a link is deleted, the fences of its topics keep it for the next one, with the ACLs of AllTopics in Patterns.
	Undo     string `json:"undo,omitempty"`
	Patterns []ACL  `json:"patterns,omitempty"`
}

// FenceID is the key of a fence in Image.Fences.
func FenceID(link kafka.TopicID, sourceTopic string) kafka.TopicID {
	sum := sha256.Sum256(append(link[:], sourceTopic...))
	return kafka.TopicID(sum[:len(kafka.TopicID{})])
}

// ID is the key of the fence in Image.Fences.
func (f *Fence) ID() kafka.TopicID { return FenceID(f.Link, f.Name) }

// PutFence writes a fence.
func PutFence(f *Fence) Change { return Change{key: idKey(kindFence, f.ID()), value: f} }

// DeleteFence removes the record of a fence.
func DeleteFence(f *Fence) Change { return Change{key: idKey(kindFence, f.ID())} }
