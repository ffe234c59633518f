// Package footprint says what hawser should have on the other cluster of a link: fences, locks, DENYs by pattern, temporary configs and an
// undo. It has no clock and no I/O. The loop of package fence reads that cluster, stores what this package adds, and sends what Next returns.
//
// # Invariants
//
//  1. An ACL belongs to hawser only if a record has it. It is stored before it is created, and only if the cluster lacks it then. So an equal
//     ACL that the user had before is never removed.
//  2. An ACL stays while any owner wants it. The owners are the fence of a topic, the lock of a push, the fence of the whole link, a repair, and
//     the copies that a push makes for applications. An owner can also store an ACL that another one has created.
//  3. The order is: records, removals that nothing replaces, the undo, additions, the other removals, and last the deletion of the undo. A push
//     gets its configs back before it loses its lock.
//  4. "Fenced" and "locked" mean that all brokers show the wish. An ACL is forgotten as soon as no broker has it, or another owner
//     keeps it. A later equal one is not hawser's.
//  5. A request is stored before it is sent, and cleared when it is answered. Without an answer, it stays in Doubts, even if its repetition
//     succeeds. If it appears when nobody wants it, it is undone, also after a restart.
//  6. Patterns are created only while the source has an undo, because only that tells a release of them.
//  7. A fence that the source lacks is set only if it never was, if its undo stands, or if hawser has watched it go. Never after a new release.
//
// # Example
//
// User:app may write to all topics, and the link mirrors all of them. The source has these things for topic t:
//
//	stage                    DENY User:* on t   DENY User:app on *   temporary configs   undo
//	mirroring                -                  -                    -                   -
//	failed over              yes                yes                  -                   yes
//	failback, LOCKING        until locked       yes                  -                   yes
//	failback, COPYING        -                  yes, as the lock     yes                 yes
//	failback, CANCELING      again              yes                  until restored      yes
//	failback, OPENING        -                  until Finished       until restored      until the ACLs are gone
//	released                 -                  -                    -                   - (the marks of the release stay)
//
// A writer whose ALLOW names only t gets a DENY on t from the lock instead.
package footprint
