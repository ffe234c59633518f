package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

// AgentOptions is what `hawser agent` was told.
type AgentOptions struct {
	Link                string
	Source, Destination map[string]string // link configs; not yet checked against the table
	AllowWrites         bool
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
			"the distance one by one. Give it the login of the failback. For a push, the source of the agent is the target of the link.",
		Example: "  hawser agent --link prod --source-bootstrap-server broker-1:9092 --source-config kafka.properties \\\n" +
			"    --destination-bootstrap-server hawser.example:9093 --destination-config hawser.properties"}
	flags := cmd.Flags()
	flags.StringVar(&opts.Link, "link", "", "`name` of the link on hawser")
	flags.BoolVar(&opts.AllowWrites, "allow-writes", false, "also serve failbacks, pushes, fences and forwarding, which change the Kafka beside the agent")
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
		}
		for _, s := range sides {
			set, err := readLinkConfigs(a.err, nil, s.configs)
			if err != nil {
				return fmt.Errorf("--%s-config: %w", s.word, err)
			}
			set["bootstrap.servers"] = orElse(s.bootstrap, set["bootstrap.servers"])
			if set["bootstrap.servers"] == "" {
				return fmt.Errorf("the address of %s is missing. Set --%s-bootstrap-server HOST:PORT", s.what, s.word)
			}
			*s.into = set
		}
		return a.hooks.Agent(cmd.Context(), opts)
	}
	return cmd
}
