// Package phrase has the few words of hawser's messages that another program must recognize. All other wording can change freely.
//
// Code decides by a named error, a field or a remedy. But a released broker sends some facts only as text, so its peers and clients have nothing
// else to go by.
//
// Invariants:
//   - The code that writes such a message takes the words from here, and one function here reads them.
//   - The words never change, because released versions write and read them. The test has their messages.
package phrase

import "strings"

// The warnings of 'push create' on which the operator must act topic by topic.
const (
	NameTheTopic = "its name in place of the pattern."
	LeftByAMove  = "An earlier move may have left "
)

// IsTask reports whether a warning ends with NameTheTopic, or begins with LeftByAMove.
func IsTask(warning string) bool {
	return strings.HasSuffix(warning, NameTheTopic) || strings.HasPrefix(warning, LeftByAMove)
}

// RepeatRequest follows the progress of a comparison that takes several requests.
const RepeatRequest = " Nothing was changed. Repeat the request."

// Progress returns such a message without RepeatRequest, for a client that repeats the request by itself.
func Progress(message string) string {
	progress, _, _ := strings.Cut(message, RepeatRequest)
	return progress
}

// AlreadyMigrated is in the error of 'hawser migrate' if its destination has a copy.
const AlreadyMigrated = "already has the metadata of this cluster"

// IsAlreadyMigrated reports whether the output of that command has AlreadyMigrated in it.
func IsAlreadyMigrated(output string) bool { return strings.Contains(output, AlreadyMigrated) }

// ClientCertificate is in the refusal of a REST request that needs one.
const ClientCertificate = "client certificate"

// AsksForCertificate reports whether a refusal has ClientCertificate in it.
func AsksForCertificate(refusal string) bool { return strings.Contains(refusal, ClientCertificate) }

var sourceToTarget = strings.NewReplacer("the source cluster", "the target cluster", "source broker", "target broker")

// AboutTarget corrects the error of a connection to the target of a move. A connection calls every other cluster "the source cluster", and its
// brokers "source broker". Such an error can be stored, or come from another broker.
func AboutTarget(text string) string { return sourceToTarget.Replace(text) }
