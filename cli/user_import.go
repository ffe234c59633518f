package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/auth/userfiles"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// userImport is one run of 'hawser user import'.
type userImport struct {
	*app
	only, reserved           []string
	dryRun, prune, overwrite bool
}

func (a *app) userImport() *cobra.Command {
	u := &userImport{app: a}
	cmd := &cobra.Command{Use: "import <path-1> [path-2 …]", Short: "Import the users of a Kafka, with their passwords",
		Long: "Import the users of a Kafka, so that applications keep their passwords. A path is one of these, or - for standard input:\n\n" +
			"  a copy of Kafka's directory __cluster_metadata-0, or the directory that has it\n" +
			"  the output of kafka-dump-log --cluster-metadata-decoder\n" +
			"  the output of kafka-configs --zookeeper HOST:PORT --describe --entity-type users\n" +
			"  the Secrets of one Strimzi cluster, as kubectl prints them in YAML or JSON\n" +
			"  a JAAS file, server.properties, ConfigMap, Compose file or env file with the users of PLAIN\n" +
			"  a plain-users.json, which maps names to passwords\n" +
			"  a list in CSV, JSON or YAML with the fields user and password\n\n" +
			"The command sends only the credentials to the cluster. Repeat it when passwords change. It changes only what differs.",
		Example: "  hawser user import ./kafka-data --dry-run\n" +
			"  kubectl get secrets -l strimzi.io/kind=KafkaUser,strimzi.io/cluster=prod -o yaml | hawser user import - --prune",
		RunE: u.run}
	flags := cmd.Flags()
	flags.StringSliceVar(&u.only, "only", nil, "import and prune only these users: "+nameWords)
	flags.StringSliceVar(&u.reserved, "allow-reserved", nil, "import the users with these `names`, although hawser's super.users or sasl.jaas.config has them")
	flags.BoolVar(&u.prune, "prune", false, "delete the users that were imported from this kind of file, and that it no longer has")
	flags.BoolVar(&u.overwrite, "overwrite", false, "also replace passwords that were set on this cluster, or imported from another kind of file, and enable disabled users")
	flags.BoolVar(&u.dryRun, "dry-run", false, "show what would change")
	return cmd
}

func (u *userImport) run(cmd *cobra.Command, paths []string) error {
	ctx := cmd.Context()
	if len(paths) == 0 {
		return fmt.Errorf("<path> is missing. Usage: %s", cmd.UseLine())
	}
	selects, err := u.filter(cmd)
	if err != nil {
		return err
	}
	found, err := userfiles.Read(paths, interruptible{ctx, u.in()})
	if err != nil {
		return err
	}
	for _, note := range found.Notes {
		fmt.Fprintln(u.err, "Note: "+clean(note))
	}
	c, err := u.client(ctx)
	if err != nil {
		return err
	}
	requests, err := u.requests(ctx, c, found, selects)
	if err != nil {
		return err
	}
	results, err := sendUsers(ctx, c, requests, client.ValidateOnly) // a mistake in the last request must not leave half an import
	if err == nil && !u.dryRun {
		if results, err = sendUsers(ctx, c, requests, client.Do); err != nil {
			err = fmt.Errorf("the import is not complete. Run it again: %w", err)
		}
	}
	if err != nil {
		return err
	}
	return u.print(results)
}

func (u *userImport) filter(cmd *cobra.Command) (func(user string) bool, error) {
	if !cmd.Flags().Changed("only") {
		return func(string) bool { return true }, nil
	}
	if len(u.only) == 0 {
		return nil, errors.New("--only is empty. Name users, or leave it out for all")
	}
	names, err := nameFilters(u.only)
	if err != nil {
		return nil, fmt.Errorf("--only: %w", err)
	}
	filters, err := config.ParseGroupFilters(filterJSON("groupFilters", names)) // like those of groups, names can have any character
	return filters.Match, err
}

// importedAtOnce users fit into a request, and the broker hashes their passwords within seconds.
const importedAtOnce = 100

func (u *userImport) requests(ctx context.Context, c *client.Client, found userfiles.Found, selects func(string) bool) (list []api.ImportUsersRequest, err error) {
	existing, err := c.Users(ctx)
	if err != nil && u.prune { // otherwise, only notes need them
		return nil, err
	}
	if !u.prune && !u.overwrite {
		u.noteDisabled(existing)
		existing = slices.DeleteFunc(existing, func(one api.User) bool { return !canLogIn(one) })
	}
	read := 0
	for _, origin := range slices.Sorted(maps.Keys(found.Users)) {
		users, has := found.Users[origin], map[string]bool{}
		for _, one := range users {
			has[one.UserName] = true
		}
		read += len(users)
		for some := range slices.Chunk(slices.DeleteFunc(users, func(one api.ImportedUser) bool { return !selects(one.UserName) }), importedAtOnce) {
			list = append(list, api.ImportUsersRequest{Origin: origin, Data: some, Overwrite: u.overwrite, AllowReserved: u.reserved})
		}
		var gone []string
		for _, one := range existing {
			if len(has) > 0 && !has[one.UserName] && selects(one.UserName) &&
				slices.ContainsFunc(one.Credentials, func(c api.Credential) bool { return c.Origin == origin }) {
				gone = append(gone, one.UserName)
			}
		}
		if len(gone) > 0 && !u.prune {
			fmt.Fprintf(u.err, "Note: The input lacks these users of an earlier import: %s. To delete them, add --prune.\n", clean(brief.Quoted(gone)))
			continue
		}
		for some := range slices.Chunk(gone, importedAtOnce) {
			list = append(list, api.ImportUsersRequest{Origin: origin, Delete: some})
		}
	}
	switch {
	case read == 0: // with --prune, the files of a rebuilt Kafka would delete all users
		return nil, errors.New("the input has no users with a password. Nothing was changed. For users of PLAIN, name Kafka's server.properties or JAAS file")
	case len(list) == 0:
		return nil, fmt.Errorf("--only matches none of the %d users. Nothing was changed", read)
	}
	return list, nil
}

func sendUsers(ctx context.Context, c *client.Client, requests []api.ImportUsersRequest, mode client.Mode) (all []api.ImportResult, _ error) {
	for _, rq := range requests {
		results, err := c.ImportUsers(ctx, rq, mode)
		if err != nil {
			return nil, err
		}
		all = append(all, results...)
	}
	return all, nil
}

func (u *userImport) print(results []api.ImportResult) error {
	if u.format != "human" {
		return u.printData(results)
	}
	names := map[string][]string{}
	for _, r := range results {
		names[r.Result] = append(names[r.Result], clean(r.UserName))
	}
	var totals, lines []string
	for _, result := range []string{api.UserCreated, api.UserUpdated, api.UserDeleted, api.UserUnchanged, api.UserKept, api.UserReserved} {
		list, word := names[result], strings.ToLower(result)
		if len(list) == 0 {
			continue
		}
		totals = append(totals, fmt.Sprintf("%d %s", len(list), word))
		switch shown := brief.List(list, statesMost); result {
		case api.UserKept:
			lines = append(lines, fmt.Sprintf("kept: %s. Their passwords were set in another way, and can differ. To replace them, add --overwrite.", shown))
		case api.UserReserved:
			lines = append(lines, fmt.Sprintf("reserved: %s. They are left out, because they would get the permissions of hawser's own users with "+
				"these names (super.users, sasl.jaas.config). Rename those, or add --allow-reserved NAME.", shown))
		case api.UserDeleted:
			lines = append(lines, "deleted: "+strings.Join(list, ", "))
		case api.UserCreated, api.UserUpdated:
			lines = append(lines, word+": "+shown)
		}
	}
	head := dryRunMark(u.dryRun) + would(u.dryRun, "Users: ", "Nothing was changed. Users that would be: ") + strings.Join(totals, ", ") + "."
	return u.say("%s", strings.Join(append([]string{head}, lines...), "\n  "))
}
