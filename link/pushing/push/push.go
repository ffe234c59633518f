// Package push writes topics of this cluster into another Kafka, at the same offsets or after the records that it has. A failback is a push to
// the former source of a topic, which then mirrors that source again. Package link runs this code for real links, and package test/sim/life
// against a simulated Kafka. DESIGN.md explains the method.
package push
