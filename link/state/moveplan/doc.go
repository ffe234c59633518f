// Package moveplan decides what a move needs beyond a push: which configs and quotas a topic keeps on its new Kafka, what to do if that
// Kafka refuses a config, and how much time and disk the move takes. The package has no clock and no I/O.
//
// # Invariants
//
//   - A moved topic behaves as it did on its source, also where it had a value only from the defaults of its brokers (rule F24).
//   - The plan and the copy use the same functions to replace a refused config, so the plan shows what will happen (rule F29).
//   - A quota that the target's owner has changed is left alone.
//
// # Example
//
// The topic orders keeps 30 days, and the target's default is 7. During the first copy, it keeps everything on the target. Once all records
// were compared, [SettledConfigs] gives it the 30 days.
package moveplan
