package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// anonymousFlag has the mirror topics that a link with a login opens to clients without one.
type anonymousFlag struct{ topics []string }

func (f *anonymousFlag) bind(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.topics, "allow-anonymous", nil, "let clients without a login read these mirror `topics`, although the link logs in. "+
		"A name can end with *. They are added to the broker config "+config.AnonymousTopicsKey+".")
}

// apply adds the topics to those that are open already.
func (f *anonymousFlag) apply(ctx context.Context, c *client.Client, link string, mode client.Mode) error {
	if len(f.topics) == 0 {
		return nil
	}
	entries, err := anonymousTopics(ctx, c)
	if err != nil {
		return fmt.Errorf("--allow-anonymous: %w", err)
	}
	for _, topic := range f.topics {
		if entry := link + "/" + strings.TrimSpace(topic); !slices.Contains(entries, entry) {
			entries = append(entries, entry)
		}
	}
	change := api.AlterConfig{Name: config.AnonymousTopicsKey, Value: new(strings.Join(entries, ","))}
	if err := c.AlterBrokerConfigs(ctx, client.EveryBroker, []api.AlterConfig{change}, mode); err != nil {
		return fmt.Errorf("--allow-anonymous: %w", err)
	}
	return nil
}

// anonymousTopics asks a broker, because the value for the cluster would replace one in the broker's file.
func anonymousTopics(ctx context.Context, c *client.Client) ([]string, error) {
	brokers, err := c.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range brokers {
		var configs []api.BrokerConfig
		if configs, err = c.BrokerConfigs(ctx, b.BrokerID); err != nil {
			continue // it may be down
		}
		if i := slices.IndexFunc(configs, func(one api.BrokerConfig) bool { return one.Name == config.AnonymousTopicsKey }); i >= 0 {
			return listed(kafka.OrEmpty(configs[i].Value)), nil
		}
	}
	return nil, err
}

const noWayToLogIn = "The link logs in to its source, but no listener of hawser has a login. So your applications could not log in to hawser."

// chooseWayIn is for a new link whose applications will continue on this cluster. If they could not log in here, the user has to choose before
// an outage: between logins on hawser, and topics that anybody can read.
func (a *app) chooseWayIn(ctx context.Context, c *client.Client, link client.NewLink, f *anonymousFlag) error {
	if len(f.topics) > 0 {
		return nil
	}
	link.ValidateOnly, link.SkipValidate = true, true
	tried, _ := c.CreateLink(ctx, link) // the creation reports the same error
	if !slices.Contains(tried.Warnings, config.NoWayToLogIn) {
		return nil
	}
	question := noWayToLogIn + "\nTo let anybody who reaches hawser read the copied topics instead, type yes: "
	if isTerminal(a.in()) && a.ask(ctx, question, "yes") {
		f.topics = []string{"*"}
		return nil
	}
	return errors.New("the link was not created. " + noWayToLogIn + "\nEither give hawser users and a listener with a login, as 'hawser explain " +
		"docs/security.md' shows.\nOr let anybody who reaches hawser read the copied topics: add --allow-anonymous '*'.\n" +
		"If a script of 0.11 has run this command, see 'Upgrade from 0.11' in CHANGELOG.md.")
}
