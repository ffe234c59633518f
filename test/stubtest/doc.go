// Package stubtest has a Kafka in memory, and a mirror partition in memory. Tests and simulators of links use them.
//
// A link reaches the Kafka over the wire protocol. It behaves like Kafka 4.1 with share groups, but without streams groups. A request that it
// lacks fails the test. Applications, damage and judges use the methods of Cluster. It has no randomness, and no timers of its own: see Maintain.
// Replication and changes of metadata take no time. The tests TestKafkaInMemory* in test/e2e compare it with Apache Kafka.
package stubtest
