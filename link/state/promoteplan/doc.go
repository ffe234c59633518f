// Package promoteplan decides whether a mirror topic can be promoted, and what its operator must know about that: who still uses the topic
// on the source, and which configs and offsets differ. The package has no clock and no I/O.
//
// # Invariants
//
//   - The records must have caught up before offsets are compared. Otherwise, groups that keep committing would delay a promotion forever
//     (rule G2).
//   - A lag of 0 does not show that the producers have stopped. The source must also have been without new records for a while.
//
// # Example
//
// A producer writes to orders every few seconds, so the lag is 0 most of the time. [PromoteObstacles] still makes the promotion wait, with
// the problem of [StillWritten].
package promoteplan
