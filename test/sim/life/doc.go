// Package life simulates the whole life of a link. It runs the shipped broker and command line on a simulated clock, against a Kafka in memory.
// README.md says how to add a scenario, a generator or a judge.
package life
