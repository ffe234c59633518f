package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// protectPatience is how long --protect waits for the first mirror topics before it prints the status.
const protectPatience = 10 * time.Second

// adminFlag names credentials that may change the source.
type adminFlag struct{ values []string }

const withoutAdminConfig = "Without it, the stored ones or else those of the link are used."

func (f *adminFlag) bind(cmd *cobra.Command, usage string) {
	cmd.Flags().StringArrayVar(&f.values, "admin-config", nil, "client properties `file` or key=value with credentials that may change ACLs and write "+
		"to the source. "+usage)
}

// bindBothNames is bind for the commands that also call the flag --config.
func (f *adminFlag) bindBothNames(cmd *cobra.Command) {
	f.bind(cmd, withoutAdminConfig)
	cmd.Flags().Var(cmd.Flags().Lookup("admin-config").Value, "config", "the same as --admin-config `file`")
}

func (f *adminFlag) read(a *app) ([]api.ConfigData, error) {
	set, err := readLinkConfigs(a.err, nil, f.values)
	if err != nil {
		return nil, fmt.Errorf("--admin-config: %w", err)
	}
	set = a.connectionConfigs(set)
	if len(f.values) > 0 && len(set) == 0 {
		return nil, errors.New("--admin-config has no credentials. Name a client properties file with sasl.* or ssl.* configs")
	}
	return configData(set), nil
}

// repeatIn adds the flag to a command that the broker offers, which does not know the names of the files. A key=value can hold a password, so it is
// not printed.
func (f *adminFlag) repeatIn(command string) string {
	for _, value := range f.values {
		if strings.Contains(value, "=") {
			value = "FILE"
		}
		if flag := " --admin-config=" + shellword.Quote(value); !strings.HasSuffix(command, flag) {
			command += flag
		}
	}
	return command
}

// protectFlags make a link the standby of its whole source.
type protectFlags struct {
	on, removeAdmin, brokerConfigs bool
	admin                          adminFlag
}

func (f *protectFlags) bind(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.on, "protect", false, "make this cluster, or the target, the standby of the whole source: mirror all topics, sync groups, ACLs and quotas, "+
		"leave an offset gap, and keep transactions whole")
	f.admin.bind(cmd, "Hawser tests and stores them, for the fence and the failback.")
}

func (f *protectFlags) used() bool {
	return f.on || f.removeAdmin || f.brokerConfigs || len(f.admin.values) > 0
}

// asPurpose turns --protect into the purpose of a link with a target. Such a link is a standby from its first moment, because its pushes must not
// begin as those of a move.
func (f *protectFlags) asPurpose(body *api.CreateLinkRequest, given map[string]string) error {
	if !f.on && given[config.LinkPurpose] != api.PurposeStandby {
		return nil
	}
	if other := given[config.LinkPurpose]; other != "" && other != api.PurposeStandby {
		return fmt.Errorf("--protect makes the link a standby, so it cannot have the purpose %s. Leave one of them out", other)
	}
	given[config.LinkPurpose] = api.PurposeStandby
	if filters, changes := config.Protection(given, keptConfigs(given), config.Protectable{})[topicFiltersKey]; changes && given[topicFiltersKey] != "" {
		given[topicFiltersKey] = filters
	}
	body.Configs = configData(given)
	f.on = false
	return nil
}

// request returns what the flags ask for. The configs that the same command sets stay.
func (f *protectFlags) request(a *app, given map[string]string) (rq api.ProtectRequest, err error) {
	rq = api.ProtectRequest{OnlyAdmin: !f.on, BrokerConfigs: f.brokerConfigs, RemoveAdmin: f.removeAdmin, Keep: keptConfigs(given)}
	rq.AdminConfigs, err = f.admin.read(a)
	return rq, err
}

const topicFiltersKey = "auto.create.mirror.topics.filters"

// keptConfigs names those of a command that --protect leaves as they are. A registry's topic belongs to '*' here, although auto-mirroring alone
// leaves it out.
func keptConfigs(given map[string]string) []string {
	names := slices.Sorted(maps.Keys(given))
	if filters, _ := config.ParseTopicFilters(given[topicFiltersKey]); filters.Match("*") {
		return slices.DeleteFunc(names, func(name string) bool { return name == topicFiltersKey })
	}
	return names
}

// protect sends the request, and says what the link does now and where it stands.
func (a *app) protect(ctx context.Context, c *client.Client, link string, rq api.ProtectRequest, dryRun bool) error {
	done, err := c.Protect(ctx, link, rq, mode(dryRun))
	if err != nil {
		return err
	}
	if a.format != "human" {
		return a.printData(done)
	}
	for _, text := range done.Set {
		fmt.Fprintln(a.out, "  "+clean(text))
	}
	for _, text := range done.NotSet {
		fmt.Fprintln(a.out, "  Not set: "+clean(text))
	}
	for _, text := range done.Warnings {
		fmt.Fprintln(a.out, "  Warning: "+clean(text))
	}
	if dryRun {
		return a.say("%sWould change the link%s", dryRunMark(true), allConfigs(done.Configs))
	}
	if rq.OnlyAdmin {
		return nil
	}
	status, err := settledStatus(ctx, c, link, protectPatience)
	if err == nil {
		writeStatus(a.out, status, false)
	}
	return err
}

// allConfigs ends a sentence with configs that are no secrets.
func allConfigs(configs []api.ConfigData) string {
	if len(configs) == 0 {
		return "."
	}
	out := " with configs:"
	for _, one := range configs {
		out += fmt.Sprintf("\n%s=%s", one.Name, kafka.OrEmpty(one.Value))
	}
	return out
}

// protectNew protects a link that the command has created. A link that does not do what was asked for is deleted again. standby
// says that the command has named that purpose.
func (a *app) protectNew(ctx context.Context, c *client.Client, link string, rq api.ProtectRequest, standby bool) error {
	_, err := c.Protect(ctx, link, rq, client.ValidateOnly)
	if err == nil && standby {
		err = c.AlterLinkConfigs(ctx, link, []api.AlterConfig{{Name: config.LinkPurpose, Value: new(api.PurposeStandby)}}, client.Do)
	}
	if err != nil {
		if c.DeleteLink(ctx, link, client.DeleteOptions{}) != nil { // it has mirror topics already
			return fmt.Errorf("%w\nThe link was created. Correct that, and repeat the flags with 'hawser link update'.", err)
		}
		return fmt.Errorf("%w\nThe link was not created.", err)
	}
	if err := a.say("Created cluster link \"%s\".", link); err != nil {
		return err
	}
	return a.protect(ctx, c, link, rq, false)
}

// protectedConfigs returns what --protect would set on a new link, if its source allows all of it.
func protectedConfigs(given map[string]string, rq api.ProtectRequest) []api.ConfigData {
	if rq.OnlyAdmin {
		return nil
	}
	set := config.Protection(given, rq.Keep, config.Protectable{ACLs: true, Quotas: true, Transactions: true, TopicConfigs: true})
	if config.LacksRateLimit(given) {
		set[config.BacklogLimit] = config.ConsiderateBacklog
	}
	return configData(set)
}
