// Package configplan decides which configs the copy of a topic gets, and what a config means for the records that a topic keeps. It also
// has the names of the topic configs that other decisions need. The package has no clock and no I/O.
//
// # Invariants
//
//   - A mirror topic gets the effective values of its source, because the two clusters can have different defaults.
//   - A value that cannot be set is skipped and reported. It does not stop the other configs.
//   - If both clusters have changed a limit such as retention.ms, a failback chooses the value that keeps more records.
//
// # Example
//
// The topic orders inherits 30 days of retention from its brokers, and the default of this cluster is 7 days. [Reconfigure] sets
// retention.ms of the mirror topic to 30 days. If the source later goes down to one day, [DeletesMore] tells a standby that this change
// removes records.
package configplan
