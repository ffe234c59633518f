package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// passwordMax limits the length of a password in bytes. A longer one is rejected, because nobody could log in with a shortened one.
const passwordMax = 64 << 10

func (a *app) user() *cobra.Command {
	return a.group("user", "Manage SCRAM users", a.userList(), a.userSet(), a.userImport(), a.userDelete())
}

type userRow struct {
	Name       string `human:"User" json:"user_name"`
	Mechanism  string `human:"Mechanism" json:"mechanism"`
	Iterations int32  `human:"Iterations" json:"iterations"`
	Origin     string `json:"origin,omitempty"`
	Disabled   bool   `json:"disabled,omitempty"`
}

func userRows(u api.User) []userRow {
	var rows []userRow
	for _, c := range u.Credentials {
		rows = append(rows, userRow{u.UserName, c.Mechanism, c.Iterations, c.Origin, c.Disabled})
	}
	return rows
}

func (a *app) userList() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List the users and their SCRAM mechanisms", Args: noArgs}
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		users, err := c.Users(cmd.Context())
		if err != nil {
			return err
		}
		var rows []userRow
		for _, u := range users {
			rows = append(rows, userRows(u)...)
		}
		a.noteDisabled(users)
		return printRows(a, rows)
	})
	return cmd
}

func (a *app) noteDisabled(users []api.User) {
	var names []string
	for _, u := range users {
		if !canLogIn(u) {
			names = append(names, u.UserName)
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(a.err, "Note: These users are disabled, because the source has deleted them: %s. To let one log in, set its password with "+
			"'hawser user add', or import it with --overwrite.\n", clean(brief.Quoted(names)))
	}
}

func canLogIn(u api.User) bool {
	return slices.ContainsFunc(u.Credentials, func(c api.Credential) bool { return !c.Disabled })
}

func (a *app) userSet() *cobra.Command {
	var mechanisms []string
	var iterations int32
	cmd := &cobra.Command{Use: "add <user>", Aliases: []string{"create", "update"},
		Short: "Create a user or change a password. The password is read from standard input.", Args: exactArgs("<user>"),
		Example: "  hawser user add alice < password-file\n  hawser user add alice --mechanism SCRAM-SHA-512 --iterations 16384"}
	flags := cmd.Flags()
	flags.StringSliceVar(&mechanisms, "mechanism", nil, "`name` of the mechanism: SCRAM-SHA-256 or SCRAM-SHA-512 (default: both)")
	flags.Int32Var(&iterations, "iterations", 0, "number of hash iterations, 4096 to 16384 (default: set by the broker)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.CalledAs() != "update" && isTerminal(a.in()) {
			if err := a.confirmReplacing(cmd.Context(), args[0]); err != nil {
				return err
			}
		}
		password, err := a.readPassword(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		rq := api.SetUserRequest{UserName: args[0], Password: password, Mechanisms: mechanisms}
		if iterations != 0 {
			rq.Iterations = &iterations
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		u, err := c.SetUser(cmd.Context(), rq)
		if err != nil {
			return err
		}
		return printRows(a, userRows(u))
	}
	return cmd
}

// confirmReplacing asks a person who adds a user that exists.
func (a *app) confirmReplacing(ctx context.Context, user string) error {
	c, err := a.client(ctx)
	if err != nil {
		return err
	}
	users, err := c.Users(ctx)
	if err != nil || !slices.ContainsFunc(users, func(u api.User) bool { return u.UserName == user }) {
		return err
	}
	if !a.ask(ctx, fmt.Sprintf("User %q already exists. To replace its password, type yes: ", clean(user)), "yes") {
		return errors.New("nothing was changed")
	}
	return nil
}

// readPassword reads one line. A flag would show the password to everybody on the machine. A terminal does not show the input.
func (a *app) readPassword(ctx context.Context, user string) (string, error) {
	in := a.in()
	if file, is := in.(*os.File); is && isTerminal(file) {
		fmt.Fprintf(a.err, "Password of %s: ", clean(user))
		defer fmt.Fprintln(a.err)
		fd := int(file.Fd())
		if before, err := term.GetState(fd); err == nil {
			defer func() { _ = term.Restore(fd, before) }() // an interrupted read would leave the terminal without echo
		}
		in = hiddenInput(fd)
	}
	line, err := bufio.NewReader(io.LimitReader(interruptible{ctx, in}, passwordMax+2)).ReadString('\n')
	switch {
	case ctx.Err() != nil:
		return "", errors.New("interrupted: nothing was changed")
	case err != nil && !errors.Is(err, io.EOF):
		return "", fmt.Errorf("read the password: %w", err)
	}
	line = strings.TrimRight(line, "\r\n")
	if line == "" {
		return "", errors.New("standard input has no password; write it as the first line")
	}
	if len(line) > passwordMax {
		return "", fmt.Errorf("the password on standard input is longer than the limit of %d bytes", passwordMax)
	}
	return line, nil
}

func (a *app) userDelete() *cobra.Command {
	var mechanism string
	cmd := &cobra.Command{Use: "delete <user>", Short: "Delete the credentials of a user", Args: exactArgs("<user>")}
	cmd.Flags().StringVar(&mechanism, "mechanism", "", "delete only the credentials for the mechanism with this `name`: SCRAM-SHA-256 or SCRAM-SHA-512")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkNotEmpty(cmd, "mechanism"); err != nil {
			return err
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		if err := c.DeleteUser(cmd.Context(), args[0], mechanism); err != nil {
			return err
		}
		return a.say("Deleted the credentials of \"%s\".", args[0])
	}
	return cmd
}
