package explain

import (
	"strings"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/rest/api"
)

// The code that talks to another Kafka serves mirrors, moves and failbacks alike, so its errors speak of "the other cluster" and "the principal".
// A move has two of each. A Peer puts in their names before the operator reads the error.

// Peer is the other cluster of a link.
type Peer struct {
	Role    string // such as "source" or "target"
	Cluster api.LinkCluster
	User    string // the link's principal there; empty if unknown
	// Link is the link whose configs have the login. It is empty if the problem can be one of another login.
	Link string
}

// Text returns a message with the names of the cluster and the user.
func (p Peer) Text(text string) string {
	cluster := "he " + p.Role + apposed(p.Cluster)
	text = strings.Replace(text, "he other cluster", cluster, 1)
	text = strings.ReplaceAll(text, "he other cluster", "he "+p.Role)
	if p.User == "" || !strings.Contains(text, "principal") {
		return text
	}
	user := "he principal " + p.User
	return strings.NewReplacer("he link's principal", user, "he principal needs", user+" needs", "he principal may", user+" may",
		"he principal lacks", user+" lacks").Replace(text)
}

// Problem is Text for a problem. A refused login or permission always gets the user, also if its text is Kafka's. A refused
// login gets the command that replaces it.
func (p Peer) Problem(problem mirror.Problem) mirror.Problem {
	problem.Text = p.Text(problem.Text)
	isRefusal := problem.Code == string(mirror.Authentication) || problem.Code == string(mirror.Authorization)
	if isRefusal && !strings.Contains(problem.Text, p.User) {
		problem.Text = strings.TrimSuffix(problem.Text, ".") + ". Hawser logs in to the " + p.Role + apposed(p.Cluster) + " as " + p.User + "."
	}
	if problem.Code == string(mirror.Authentication) && p.Link != "" {
		problem.Text = strings.TrimSuffix(problem.Text, ".") + ". To store a new login, run '" +
			Line("hawser link update", []string{p.Link}, "--config", "FILE") + "'."
	}
	return problem
}
