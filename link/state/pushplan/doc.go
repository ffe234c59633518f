// Package pushplan decides how records get into another Kafka at the offsets that they have here. That is called a push, and both failbacks
// and moves use it. Kafka gives each record the next free offset, so a push must use up each offset that has no record, with an empty
// record (a filler) or a transaction marker. This package chooses the method, the stages, the temporary configs and the pace. Package push
// acts on them. The package has no clock and no I/O.
//
// # Invariants
//
//   - During the first copy, the target's configs keep the timestamps of each record, and remove no record that was not compared yet.
//   - A push cannot be canceled once the target may accept the writes of applications.
//   - The names of methods and stages are stored, so they never change.
//
// # Example
//
// The topic orders failed over at offset 100, and now ends at 150. Kafka is back, and still ends at 100. [PlanPush] chooses [SameOffsets],
// and begins at offset 100.
package pushplan
