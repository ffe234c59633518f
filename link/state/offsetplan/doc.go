// Package offsetplan decides where a group continues on the other cluster: on a mirror topic, on the target of a move, or on the source
// after a failback. It covers the offsets of consumer groups, the states of share groups, and the configs of groups. The package has no
// clock and no I/O.
//
// # Invariants
//
//   - A copied position is never beyond the records that the copy has. In doubt, a group reads records again, and skips none.
//   - A group that has moved, and has committed on its new cluster, is not taken back by its old position (rules G6 and G9).
//
// # Example
//
// The group billing has committed offset 120 on the source, but the mirror topic ends at 100. [CopyOffsets] gives it 100 here. With 120, it
// would skip the first 20 records that producers write after a failover.
package offsetplan
