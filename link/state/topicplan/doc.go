// Package topicplan decides which topics of a source a link mirrors, and what their mirror topics are called. The caller lists the topics
// of both clusters, and creates those that this package returns. The package has no clock and no I/O.
//
// # Invariants
//
//   - A mirror topic has the name of its source topic, after the prefix of its link.
//   - A link never fences, locks, writes or deletes a topic that the source cluster itself needs (rule L4). [ServiceTopic] recognizes such
//     topics.
//   - A filter for all topics matches neither Kafka's internal topics nor _schemas.
//
// # Example
//
// A link has the prefix "eu." and a filter for all topics. Its source has orders and __consumer_offsets. [AutoCreate] returns only orders,
// and [MirrorName] calls the copy eu.orders.
package topicplan
