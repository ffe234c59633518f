// Package roleplan decides how two hawser clusters exchange the roles of source and mirror, in a reversal or a restore, and which of them
// took a topic over last. Package rolechange sends the messages, and stores the results. The package has no clock and no I/O.
//
// # Invariants
//
//   - Every message carries the ID of its role change, so a late message cannot affect another one (rules R1 and R4).
//   - The two topics never accept writes at the same time, unless an operator has forced that on both.
//   - A reversal never truncates the old source.
//
// # Example
//
// Cluster B mirrors orders from A, and begins a reversal. A checks [MayFreeze], and stops its producers at offset 500. When [Drained] finds
// all 500 records on B, A checks [MayHandOver]. Only then does B accept writes.
package roleplan
