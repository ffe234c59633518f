// Package protocol defines the messages about links between two hawser clusters: private API keys that use the same listeners and credentials as
// Kafka's. Package link asks and answers, handler checks the permissions, and link/remote/source sends the requests. The package has only tables and
// codecs, and must handle any input. It does not depend on the code that uses the messages.
package protocol

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Key is a private API key. Kafka's keys start at 0, and those of other vendors at 10000.
type Key int16

// The keys. A number is never reused. rows describes each key.
const (
	Hello             Key = 31200
	DescribeMirrors   Key = 31201
	Connect           Key = 31202
	Freeze            Key = 31203
	DescribeFreeze    Key = 31204
	HandOver          Key = 31205
	DescribeReverse   Key = 31206
	Hold              Key = 31207
	Release           Key = 31208
	Lineage           Key = 31209
	Chain             Key = 31210
	DescribeACLs      Key = 31211
	DescribeAncestors Key = 31212
	// DescribeSide has the request of Hello. Its answer is the name of a link/state/apps.Side.
	DescribeSide Key = 31213
	// DescribeCopies has the request of DescribeMirrors.
	DescribeCopies Key = 31214
)

// Relay has appends that an agent carries out on the cluster beside it. No broker serves it, so it has no row.
const Relay Key = 31299

// Row is what dispatch, ApiVersions and docs/protocol.md know of a key.
type Row struct {
	Key      Key
	Name     string
	Min, Max int16             // versions, inclusive
	Cluster  kmsg.ACLOperation // needed on the answering cluster; ACLOperationUnknown: nothing
	Topic    kmsg.ACLOperation // needed on every topic the request names; ACLOperationUnknown: it names none
	Link     LinkRule
	Doc      string // for docs/protocol.md
}

// LinkRule says whether the answering cluster must have the link too.
type LinkRule int8

// The two.
const (
	WithLink    LinkRule = iota // refused where there is no link of the id with the caller's cluster
	WithoutLink                 // answered even if this cluster does not have the link
)

// rows has all keys. A request that blocks producers or reads stop points needs ALTER on the topic and on the cluster (rule R9).
var rows = []Row{
	{Key: Hello, Name: "LinkHello", Cluster: kmsg.ACLOperationDescribe, Link: WithoutLink, Doc: "identifies the cluster, and describes its link with an id or name"},
	{Key: DescribeMirrors, Name: "LinkDescribeMirrors", Cluster: kmsg.ACLOperationDescribe, Link: WithoutLink,
		Doc: "lists the mirror topics that follow topics of the caller"},
	{Key: Connect, Name: "LinkConnect", Cluster: kmsg.ACLOperationAlter,
		Doc: "offers a connection, over which the other cluster then sends requests (source-initiated links)"},
	{Key: Freeze, Name: "LinkFreeze", Cluster: kmsg.ACLOperationAlter, Topic: kmsg.ACLOperationAlter,
		Doc: "begins a reversal: makes the source topics read-only"},
	{Key: DescribeFreeze, Name: "LinkDescribeFreeze", Cluster: kmsg.ACLOperationAlter, Topic: kmsg.ACLOperationAlter,
		Doc: "returns the end offsets of these read-only topics"},
	{Key: HandOver, Name: "LinkHandOver", Cluster: kmsg.ACLOperationAlter, Topic: kmsg.ACLOperationAlter, Doc: "completes a reversal"},
	{Key: DescribeReverse, Name: "LinkDescribeReverse", Cluster: kmsg.ACLOperationAlter, Topic: kmsg.ACLOperationAlter,
		Doc: "returns the state of a reversal"},
	{Key: Hold, Name: "LinkPledge", Cluster: kmsg.ACLOperationAlter, Topic: kmsg.ACLOperationAlter,
		Doc: "begins a restore: prevents other reversals and restores of the topics"},
	{Key: Release, Name: "LinkRelease", Cluster: kmsg.ACLOperationAlter, Topic: kmsg.ACLOperationAlter, Doc: "ends a restore, and releases the topic"},
	{Key: Lineage, Name: "LinkLineage", Cluster: kmsg.ACLOperationAlter, Topic: kmsg.ACLOperationAlter,
		Doc: "returns epochs, stop points and checksums, to compare two logs"},
	{Key: Chain, Name: "LinkChain", Topic: kmsg.ACLOperationDescribe, Link: WithoutLink,
		Doc: "follows a mirror topic to its first source, so that no topic becomes a mirror of itself"},
	{Key: DescribeACLs, Name: "LinkDescribeAcls", Cluster: kmsg.ACLOperationDescribe, Link: WithoutLink,
		Doc: "lists the ACLs that were copied from the caller, so that they are not copied back"},
	{Key: DescribeAncestors, Name: "LinkDescribeKin", Topic: kmsg.ACLOperationDescribe, Link: WithoutLink,
		Doc: "lists the topics on all clusters that a topic was copied from. Each can be restored from it"},
	{Key: DescribeSide, Name: "LinkDescribeSide", Cluster: kmsg.ACLOperationDescribe, Link: WithoutLink,
		Doc: "tells an agent which cluster the clients of a link belong to"},
	{Key: DescribeCopies, Name: "LinkDescribeCopies", Cluster: kmsg.ACLOperationDescribe,
		Doc: "lists the present and former mirror topics of the caller's topics, to find which cluster took each over last"},
}

// Rows lists the table, by key. It is a copy.
func Rows() []Row { return append([]Row(nil), rows...) }

// RowOf finds a key's row.
func RowOf(key Key) (Row, bool) {
	for _, row := range rows {
		if row.Key == key {
			return row, true
		}
	}
	return Row{}, false
}

// Name is the key's name, as Kafka's keys have one.
func (k Key) Name() string {
	if row, ok := RowOf(k); ok {
		return row.Name
	}
	return "unknown"
}

// ErrNotHawser means that the other cluster does not support the private keys, for example because it is Apache Kafka.
var ErrNotHawser = errors.New("the other cluster is not a hawser cluster. It does not support the private API keys of links")

// Limits of an envelope. Longer answers are sent in pages.
const (
	BodyMax   = 4 << 20 // bytes of a request's or an answer's body
	TopicsMax = 1000    // topics that one request names
	nameMax   = 249     // bytes of a topic's or a link's name
	idMax     = 200     // bytes of a cluster id
	wordsMax  = 4096    // bytes of an error's words
)
