// Package damage simulates a protecting link whose Kafka answers, but loses and deletes things. It runs the whole link with its fetchers,
// tasks and partitions, on a simulated clock, network and store. A seed chooses the steps and the crashes, but not the order of goroutines.
package damage
