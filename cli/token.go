package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/localkey"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// envToken has the token for commands, and envServeToken the one that a broker is to accept.
	envToken      = "HAWSER_REST_TOKEN"
	envServeToken = "HAWSER_TOKEN"
)

// tokenFor returns the token for a REST URL, and the URL to send it to. A user who logs in by name gets only the permissions of that name.
func (a *app) tokenFor(address string) (token, sendTo string) {
	if user, _ := a.endpoint.login(); user != "" || a.endpoint.cert != "" {
		return "", address
	}
	if given := strings.TrimSpace(os.Getenv(envToken)); given != "" {
		return given, address
	}
	if a.endpoint.commandConfig != "" { // it can have a client certificate
		return "", address
	}
	return localkey.Find(a.hooks.KeyDir, address)
}

// clientID returns the Kafka client ID with which the holder of the token reads closed topics. Everybody else gets the plain one.
func (a *app) clientID(ctx context.Context) string {
	// With --bootstrap-server, only the listener says which cluster it belongs to, so it could be anybody's.
	if d := a.endpoint; d.bootstrap != "" || d.commandConfig != "" || d.user != "" {
		return api.CLIClientID
	}
	c, err := a.client(ctx)
	if err != nil || !c.HasToken() {
		return api.CLIClientID
	}
	owner, _ := c.Token(ctx) // a broker of the previous release has none, and needs none
	return cmp.Or(owner.KafkaClientID, api.CLIClientID)
}

func (a *app) token() *cobra.Command {
	var console bool
	cmd := &cobra.Command{
		Use: "token", Short: "Print the token that gives full access to the HTTP port", Args: noArgs,
		Long: "Print the token that gives full access to the HTTP port. Run this on the machine of a broker, as its system user.\n" +
			"That user needs no token for other commands. Other users and machines need it in " + envToken + " to use a link with a login.",
		Example: "  sudo -u hawser hawser token\n  hawser token --console",
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.client(cmd.Context())
			if err != nil {
				return err
			}
			owner, err := c.Token(cmd.Context())
			if err != nil {
				return err
			}
			shown := struct {
				Token      string `json:"token"`
				ConsoleURL string `json:"console_url"`
			}{owner.Token, api.ConsoleURL(strings.TrimSuffix(strings.TrimSuffix(c.URL(), "/v3"), "/kafka"), owner.Token)}
			switch {
			case a.format != "human":
				return a.printData(shown)
			case console:
				_, err = fmt.Fprintln(a.out, clean(shown.ConsoleURL))
			default:
				_, err = fmt.Fprintln(a.out, clean(shown.Token))
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&console, "console", false, "print a URL that opens the console with the token")
	return cmd
}
