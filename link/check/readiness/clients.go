package readiness

import (
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
)

// Clients is what a check knows about the way of running clients to this cluster.
type Clients struct {
	OwnIDs []string // mirror topics that do not show the ID of their source
	// Bootstrap says that the link has a bootstrap address. Listening brokers offer it, and Problems says why others do not.
	Bootstrap bool
	Listening int
	Problems  []string
	Pinned    bool // client.target is source
	// NoListener says why no listener can serve the bootstrap address. Guessed is the one that does, if the source's protocol is unknown.
	NoListener, Guessed string
	Forwards            bool
	ReadingAgent        bool // an agent of the link passes only reads
	Unguarded           bool // forwarding lacks its authorizer
	Restored            bool // the link waits for the confirmation of a restore
}

func (f *findings) clients(here Here) {
	c := here.Clients
	if c.Restored {
		f.advise(Error, "RESTORE_NOT_CONFIRMED", "", typed("hawser cluster restore-status"),
			"The cluster was restored. Until that is confirmed, the link moves no clients, and cannot fence or fail back.")
		return
	}
	if len(c.OwnIDs) > 0 {
		f.advise(Warning, "OWN_TOPIC_IDS", "", here.set("mirror.source.topic.ids", "all"),
			"%d mirror topics, such as '%s', do not show the ID of their source. Running franz-go clients would need a restart.",
			len(c.OwnIDs), c.OwnIDs[0])
	}
	if c.Bootstrap && (c.Listening == 0 || len(c.Problems) > 0) {
		severity := Warning
		if c.Listening == 0 {
			severity = Error
		}
		f.add(severity, "BOOTSTRAP_NOT_OFFERED", "", "free the port of client.bootstrap.listener, or choose another",
			"%d brokers offer the bootstrap address. %s", c.Listening, strings.Join(c.Problems, "; "))
	}
	if c.NoListener != "" {
		f.add(Error, "BOOTSTRAP_NO_LISTENER", "", "add a listener like that of the source, or correct client.bootstrap.local.listener",
			"The bootstrap address cannot lead clients to this cluster: %s.", c.NoListener)
	}
	if c.Guessed != "" {
		f.advise(Warning, "LISTENER_GUESSED", "", here.set("client.bootstrap.local.listener", c.Guessed),
			"Listener %s would serve the bootstrap address. Check that it asks for the same login as client.bootstrap.servers.", c.Guessed)
	}
	if c.Unguarded {
		f.add(Error, "FORWARDING_REFUSED", "", "set authorizer.class.name on the brokers",
			"Writes are not forwarded, because this cluster has no authorizer any more.")
	}
	if c.Pinned {
		f.advise(Warning, "CLIENTS_PINNED", "", typed(shellword.Command("hawser link switch", here.Link, "--to", "auto")),
			"Clients would still be sent to the source, because client.target is source.")
	}
}

func (f *findings) forwarding(here Here, there There) {
	switch {
	case !here.Clients.Forwards:
	case here.Clients.ReadingAgent:
		f.add(Error, "FORWARDING_FAILS", "", "start each agent of the link with --allow-writes",
			"Writes are forwarded, but an agent passes only reads. Producers time out.")
	case len(there.NoWrite) > 0:
		f.add(Error, "FORWARDING_FAILS", "", "give the link's user WRITE on these topics of the source",
			"Writes to %s are forwarded, but the source refuses them.", brief.Quoted(there.NoWrite))
	}
}
