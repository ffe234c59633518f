// Package fetchplan decides how a mirror partition keeps following its source: which fetch session it uses, what a failed fetch means,
// where two logs stop being equal, and when a topic must be copied again. The package has no clock and no I/O.
//
// # Invariants
//
//   - Equal offsets do not prove that two logs are equal. Their leader epochs and last batches must agree too.
//   - A restore truncates only at the end of a batch that both logs have. Without such a proof, the partition is copied again (rules T4 and
//     T5).
//   - A source that cannot be reached never fails a mirror topic, however long that takes.
//
// # Example
//
// Somebody removes the link's READ on orders. [JudgeFault] lets the mirror topic wait, because the ACL may return. After
// cluster.link.retry.timeout.ms, it fails the topic, unless the link is a standby.
package fetchplan
