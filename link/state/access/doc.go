// Package access decides which ACLs the target of a push or move gets for its applications. It has no clock and no I/O. Package carry gathers
// the facts, and package fence sends the difference.
//
// # Invariants
//
//  1. Access to a topic, group or transactional ID of the target's own, and to a topic that has moved, never changes (rules G7 and G11). A
//     pattern that would change it is narrowed. One that the source revokes leaves an entry for each such name.
//  2. No ALLOW reaches further than the DENYs that limit it, and none opens a locked topic (rule G12).
//  3. Hawser keeps its own access. It gets no DENY, and an ALLOW wherever a copy could close something that was open. The source's ALLOWs
//     for its users are not copied.
//  4. A copy goes only if the source no longer grants or denies that, or if a wider entry has replaced it. An ALLOW that a transactional ID
//     may need on the target stays even then (rule G15).
//  5. An ALLOW that the target had lost when its topic or group returned is not copied again (rule G17). Until then, no ALLOW gives
//     a user more access to a group that has moved.
//  6. In a pair, an entry that both Kafkas have had follows the live one, whoever has created it. What only the standby had when it became live,
//     what hawser has made of a pattern, and the entries of hawser's users are never copied. If the live Kafka revokes a part of a
//     pattern of the standby, the standby gets a DENY for that part (rule B9).
//  7. A standby keeps out the consumers of the live Kafka's groups until it becomes live, and deleted users also afterwards (rule B11).
//  8. A pair takes nothing away that the writers of its standby's own topics may need, and copies no entry about those topics (rule B14).
//
// # Example
//
// The link brings the topic orders, and the target has the topic salaries:
//
//	source                     closed target               target that is open without ACLs
//	ALLOW web READ on *        ALLOW web READ on orders    ALLOW web READ on ord*
//	ALLOW app READ on ord*     ALLOW app READ on ord*      ALLOW app READ on ord*, ALLOW hawser ALL on ord*
//	DENY app READ on salaries  -                           -
//	ALLOW ops ALTER, cluster   -                           -
package access
