package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// Commands that depend on the links and link configs that the cluster has.

// onlyLink returns the link that a command names, or else the only one of the cluster.
func onlyLink(ctx context.Context, c *client.Client, args []string) (string, error) {
	if len(args) > 0 {
		return args[0], nil
	}
	links, err := c.Links(ctx)
	if err != nil {
		return "", err
	}
	var names []string
	for _, l := range links {
		names = append(names, l.LinkName)
	}
	switch len(names) {
	case 0:
		return "", errors.New("this cluster has no link. To create one, run 'hawser link create'")
	case 1:
		return names[0], nil
	}
	return "", fmt.Errorf("<link> is missing. Name one of %s", someOf(names))
}

// storedConfig returns the value of a link config, or "" if it cannot be read. The change that follows reports that error.
func storedConfig(ctx context.Context, c *client.Client, link, name string) string {
	configs, _ := c.LinkConfigs(ctx, link)
	for _, one := range configs {
		if one.Name == name {
			return kafka.OrEmpty(one.Value)
		}
	}
	return ""
}

// newLogin adds the configs of another user or password. The link keeps its SASL mechanism and protocol, if it has them.
func newLogin(ctx context.Context, c *client.Client, link string, set map[string]string, key, secret string) error {
	if key != "" && set["sasl.jaas.config"] != "" {
		return errors.New("--source-api-key sets sasl.jaas.config. Do not set it with --config as well")
	}
	if key != "" && set["security.protocol"] == "" {
		if protocol := storedConfig(ctx, c, link, "security.protocol"); protocol == "SASL_PLAINTEXT" || protocol == "SASL_SSL" {
			set["security.protocol"] = protocol
		}
	}
	if key != "" && set["sasl.mechanism"] == "" {
		if mechanism := storedConfig(ctx, c, link, "sasl.mechanism"); mechanism == "SCRAM-SHA-256" || mechanism == "SCRAM-SHA-512" {
			set["sasl.mechanism"] = mechanism
		}
	}
	return credentials(set, "", "source-api", key, secret)
}

// keepSchemas keeps the topic of a schema registry among the names of --auto-mirror, because '*' alone leaves it out.
func (a *app) keepSchemas(ctx context.Context, c *client.Client, link string, names []string, set map[string]string) {
	const key = "auto.create.mirror.topics.filters"
	if len(names) == 0 || slices.Contains(names, "!"+config.SchemasTopic) {
		return
	}
	before, _ := config.ParseTopicFilters(storedConfig(ctx, c, link, key)) // invalid filters name nothing
	after, _ := config.ParseTopicFilters(set[key])
	switch {
	case !before.NamesLiterally(config.SchemasTopic) || after.NamesLiterally(config.SchemasTopic):
	case after.Match(config.SchemasTopic):
		filters, _ := nameFilters(append(slices.Clone(names), config.SchemasTopic)) // the others were checked
		set[key] = filterJSON("topicFilters", filters)
	default:
		fmt.Fprintf(a.err, "Warning: The new filters leave out %[1]s, the topic of a schema registry. To keep it, add %[1]s to --auto-mirror.\n",
			config.SchemasTopic)
	}
}

// printSetConfigs prints the configs that someone has set, with their whole values. A table of all is longer than any screen.
func (a *app) printSetConfigs(configs []api.LinkConfig) error {
	defaults := 0
	for _, one := range configs {
		value := kafka.OrEmpty(one.Value)
		if one.IsSensitive {
			value = "(hidden)"
		}
		if one.Source == api.SourceDefault {
			defaults++
		} else if err := a.say("%s=%s", clean(one.Name), clean(value)); err != nil {
			return err
		}
	}
	return a.say("%d more configs have their defaults. To list them too, add --all.", defaults)
}
