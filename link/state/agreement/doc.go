// Package agreement decides what to believe when the brokers of one Kafka give different answers. Each broker answers from its own copy of
// the metadata, which can be behind for any time. So a sync reads all brokers before it changes anything (rule L6). The package has no
// clock and no I/O.
//
// # Invariants
//
//   - A disputed config never changes to a value that removes more records.
//   - The text of a dispute names the brokers on each side, so that an operator can find the one that is behind.
//
// # Example
//
// A mirror topic keeps 7 days. Brokers 1 and 2 of its source report 7 days, but broker 3 still has the 1 day of last week. [AgreedConfigs]
// keeps 7 days, and [Dissent] describes the two views.
package agreement
