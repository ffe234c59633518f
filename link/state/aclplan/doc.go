// Package aclplan decides about the access of clients: which ACLs, quotas and users a link copies, and which ACLs keep producers out of a
// topic on another Kafka. A fence keeps out all producers, and a lock keeps out all but hawser. Package access builds on this one, to
// protect what the target of a move has of its own. The package has no clock and no I/O.
//
// # Invariants
//
//   - Changes come in an order in which no ALLOW is ever in effect without the DENY that limits it.
//   - A sync deletes only entries that its link has copied.
//   - A lock never keeps hawser itself from writing.
//
// # Example
//
// The target lets User:shop and User:mover write to orders, and hawser logs in as User:mover. A DENY for everybody would stop hawser too,
// so [Lock] returns one DENY of WRITE for User:shop.
package aclplan
