package cli

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
)

// AgentOptions is what `hawser agent` was told.
type AgentOptions struct {
	Link                string
	Source, Destination map[string]string // link configs; not yet checked against the table
	AllowWrites         bool
	// BootstrapListener is where the agent offers the bootstrap address, or "".
	BootstrapListener, ClientServers string
	SourceLiveUntil                  time.Time
}

func (a *app) agent() *cobra.Command {
	var opts AgentOptions
	sides := []struct {
		word, what, bootstrap string
		configs               []string
		into                  *map[string]string
	}{{word: "source", what: "the Kafka beside the agent", into: &opts.Source}, {word: "destination", what: "hawser", into: &opts.Destination}}
	cmd := &cobra.Command{Use: "agent", Short: "Open the connections of a link from beside its source", Args: noArgs,
		Long: "Run beside any Kafka, and open the connections to a hawser that cannot reach it. The credentials of the source stay with the agent.\n" +
			"Create the link on hawser with connection.mode=INBOUND. Run two agents, so that one can fail.\n" +
			"With --allow-writes, it also writes the failbacks and pushes of a link that connects directly. Transactions then need not cross\n" +
			"the distance one by one. Give it the login of the failback. For a push, the source of the agent is the target of the link.\n" +
			"If a Kafka is the standby of another, run an agent beside each one that is far from hawser. It needs no restart after a switch.\n" +
			"With --bootstrap-listener, it offers a second bootstrap address, so that applications can start while hawser is down.",
		Example: "  hawser agent --link prod --source-bootstrap-server broker-1:9092 --source-config kafka.properties \\\n" +
			"    --destination-bootstrap-server hawser.example:9093 --destination-config hawser.properties"}
	flags := cmd.Flags()
	flags.StringVar(&opts.Link, "link", "", "`name` of the link on hawser")
	flags.BoolVar(&opts.AllowWrites, "allow-writes", false, "also serve failbacks, pushes, fences and forwarding, which change the Kafka beside the agent")
	flags.StringVar(&opts.BootstrapListener, "bootstrap-listener", "", "`HOST:PORT` of a bootstrap address that is open while the source is the live cluster")
	flags.StringVar(&opts.ClientServers, "client-bootstrap-server", "", "`HOST:PORT` that this address leads to, if clients use another listener than the agent")
	liveUntil := flags.String("source-live-until", "", "open this address without an answer from hawser until this `time`, such as 2027-01-31T18:00:00Z")
	for i := range sides {
		s := &sides[i]
		flags.StringVar(&s.bootstrap, s.word+"-bootstrap-server", "", "`HOST:PORT` of "+s.what+", or several with commas")
		flags.StringArrayVar(&s.configs, s.word+"-config", nil, "client properties `file` or key=value with the login at "+s.what+". Can be repeated.")
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case a.hooks.Agent == nil:
			return errors.New("this binary was built without a broker")
		case opts.Link == "":
			return errors.New("the name of the link is missing. Set --link")
		case opts.BootstrapListener == "" && opts.ClientServers+*liveUntil != "":
			return errors.New("--client-bootstrap-server and --source-live-until apply to a bootstrap address. Set --bootstrap-listener")
		}
		if *liveUntil != "" {
			until, err := time.Parse(time.RFC3339, *liveUntil)
			if err != nil {
				return fmt.Errorf("--source-live-until cannot be %q. Give a time with its zone, such as 2027-01-31T18:00:00Z", *liveUntil)
			}
			opts.SourceLiveUntil = until
		}
		for _, s := range sides {
			set, err := readLinkConfigs(a.err, nil, s.configs)
			if err != nil {
				return fmt.Errorf("--%s-config: %w", s.word, err)
			}
			set["bootstrap.servers"] = cmp.Or(s.bootstrap, set["bootstrap.servers"])
			if set["bootstrap.servers"] == "" {
				return fmt.Errorf("the address of %s is missing. Set --%s-bootstrap-server HOST:PORT", s.what, s.word)
			}
			*s.into = set
		}
		return a.hooks.Agent(cmd.Context(), opts)
	}
	return cmd
}
