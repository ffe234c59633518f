// Package explain turns obstacles and their remedies into sentences and flags.
package explain
