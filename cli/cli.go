// Package cli is the command line, with one file for each command. cmd/hawser calls it, and provides the broker and the demo through
// Hooks. All other commands send requests to the REST API with rest/client. The package does not use the broker, and uses the Kafka
// protocol only as a client.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/phrase"
	"github.com/hawserio/hawser/rest/client"
)

// Hooks are the commands that the caller implements. If one is nil, its command returns an error.
type Hooks struct {
	// Serve runs a broker until ctx ends.
	Serve func(ctx context.Context, opts ServeOptions) error
	// Agent opens the connections of a link until ctx ends.
	Agent func(ctx context.Context, opts AgentOptions) error
	// Release makes the source of a link live without a broker.
	Release func(ctx context.Context, opts ReleaseOptions) error
	// Demo runs two brokers with a link between them.
	Demo func(ctx context.Context, opts DemoOptions) error
	// Rehearse runs a clone until ctx ends. It returns the signed report, if there is one, also beside an error.
	Rehearse func(ctx context.Context, opts RehearseOptions) (signed string, err error)
	// Migrate moves the data of a stopped broker.
	Migrate func(ctx context.Context, opts MigrateOptions) (Migrated, error)
	// Recover builds an etcd again from the bucket.
	Recover func(ctx context.Context, opts RecoverOptions) (Recovered, error)
	// Backups makes and restores the backups of a cluster.
	Backups Backups
	// Pages is the manual, which `hawser explain` prints.
	Pages fs.FS
	// Version is what `hawser version` prints, as "0.1.0 (abcdef0)".
	Version string
	// Program is the name that the process was started with. As kafka-mirrors or kafka-cluster-links, it behaves like these tools.
	Program string
	// In is the input for records to produce and for confirmations. nil means standard input.
	In io.Reader
	// HTTP sends the requests to the REST API. nil means the network.
	HTTP http.RoundTripper
	// KeyDir has the keys of the brokers that this system user runs. Empty: the command line looks for none.
	KeyDir string
}

// errReported ends a command that has already printed its errors.
var errReported = errors.New("some topics failed. See the rows above")

// Main runs one command line, without the program name in args. It returns the exit code of the process: 0, 1 if anything failed,
// or 2 for the differences of apply --exit-code.
func Main(ctx context.Context, args []string, stdout, stderr io.Writer, hooks Hooks) int {
	app := &app{hooks: hooks, out: stdout, err: stderr}
	root := app.root(slices.Contains(args, aliasGroup))
	// Cobra keeps completions in a global map. A process that runs many commands could never free them, nor their hooks.
	if slices.Contains(args, cobra.ShellCompRequestCmd) || slices.Contains(args, cobra.ShellCompNoDescRequestCmd) {
		_ = root.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
		app.complete(root)
	}
	root.SetArgs(personality(hooks.Program, args))
	root.SetOut(stdout)
	root.SetErr(stderr)
	err := errors.Join(root.ExecuteContext(ctx), app.endSaying())
	switch {
	case errors.Is(err, errQuiet):
		return 1
	case err != nil:
		fmt.Fprintln(stderr, "Error: "+app.explain(err))
		return 1
	case app.differs:
		return 2
	}
	return 0
}

// app is one run, with its global flags and outputs.
type app struct {
	hooks    Hooks
	out, err io.Writer

	endpoint endpoint
	format   string

	differs bool     // apply --exit-code has found differences
	printed bool     // the data for programs was printed
	said    []string // the notes that were printed beside the data
}

// aliasGroup is a hidden command with a second copy of most others. Building it almost doubles the cost of the command line.
const aliasGroup = "kafka"

func (a *app) root(withAliases bool) *cobra.Command {
	root := a.group("hawser", "A Kafka-compatible broker with cluster links and mirror topics", a.removeClone())
	section := sectionsOf(root) // in the order of the manual
	section("Start", a.demo(), a.serve())
	root.AddCommand(idle())
	section("Mirror, rehearse and switch", a.link(), a.mirror(), a.agent(), a.rehearse(), a.push())
	section("Use topics", a.topic(), a.produce("produce"), a.consume("consume"), a.consumerGroup())
	section("Operate", a.cluster(), a.broker(), a.config(), a.acl(), a.user(), a.token(), a.backup(), a.recoverEtcd(), a.scrub(), a.migrate())
	section("Automate", a.apply(), a.export(), a.kafkaMirrors(), a.kafkaClusterLinks())
	section("Get help", a.explainCommand(), a.version())
	root.SetHelpCommandGroupID("Get help")
	root.SetCompletionCommandGroupID("Get help")
	if withAliases {
		spelled := a.group(aliasGroup, "Aliases of commands for scripts written for another command line",
			a.link(), a.mirror(), a.topic(), a.consumerGroup(), a.acl(), a.cluster())
		spelled.Hidden = true
		root.AddCommand(spelled)
	}
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetUsageFunc(a.usage)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return fmt.Errorf("%w. To list the flags, run '%s --help'", err, cmd.CommandPath())
	})
	root.Example = "  hawser serve --data ./hawser-data\n" +
		"\n  # Move from one Kafka to another\n" +
		"  hawser link create move --auto-mirror '*' \\\n" +
		"    --source-bootstrap-server broker-1:9092 --target-bootstrap-server new-1:9092\n" +
		"  hawser link status move\n" +
		"  hawser mirror promote orders --link move --wait\n" +
		"\n  # Keep a second Kafka as the standby, and try a failover\n" +
		"  hawser link create prod --protect \\\n" +
		"    --source-bootstrap-server broker-1:9092 --target-bootstrap-server new-1:9092\n" +
		"  hawser link status prod\n" +
		"  hawser link failover prod\n" +
		"  hawser link failback prod"
	root.Version = a.hooks.Version
	flags := root.PersistentFlags()
	a.endpoint.bind(root)
	flags.StringVarP(&a.format, "output", "o", "human", "output format: human, json or yaml")
	root.PersistentPreRunE = func(*cobra.Command, []string) error { return a.checkFormat() }
	return root
}

// Command returns the complete command line, to generate manual pages and shell completion.
func Command() *cobra.Command {
	a := &app{out: io.Discard, err: io.Discard}
	return a.root(true)
}

// personality returns the arguments of the command that the program name stands for.
func personality(program string, args []string) []string {
	name := strings.TrimSuffix(filepath.Base(program), ".sh")
	if name == mirrorsTool || name == linksTool {
		return append([]string{name}, args...)
	}
	return args
}

func envOr(name, otherwise string) string {
	if v := os.Getenv(name); v != "" {
		return v
	}
	return otherwise
}

// group returns a command that only contains other commands. For an unknown subcommand, Cobra would print the help and succeed,
// which would mislead scripts.
func (a *app) group(use, short string, below ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: cobra.ArbitraryArgs}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		return unknownCommand(cmd, args[0])
	}
	cmd.AddCommand(below...)
	return cmd
}

func unknownCommand(cmd *cobra.Command, arg string) error {
	cmd.SuggestionsMinimumDistance = 2
	text := fmt.Sprintf("unknown command %q for %q.", arg, cmd.CommandPath())
	if below := cmd.Commands(); len(below) == 1 {
		return fmt.Errorf("%s Did you mean %q?", text, below[0].CommandPath()+" "+arg)
	}
	if near := cmd.SuggestionsFor(arg); len(near) > 0 {
		text += fmt.Sprintf(" Did you mean %q?", cmd.CommandPath()+" "+near[0])
	}
	return fmt.Errorf("%s To list the commands, run '%s --help'", text, cmd.CommandPath())
}

// exactArgs requires arguments with these names, so that the error can name a missing one.
func exactArgs(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < len(names) {
			return fmt.Errorf("%s is missing. Usage: %s", names[len(args)], cmd.UseLine())
		}
		if len(args) > len(names) {
			return fmt.Errorf("unexpected argument %q. Usage: %s", args[len(names)], cmd.UseLine())
		}
		return nil
	}
}

func atLeastOne(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return fmt.Errorf("%s is missing. Usage: %s", name, cmd.UseLine())
		}
		return nil
	}
}

// explain returns the message for an error, with what to do next.
func (a *app) explain(err error) string {
	if gone, ok := errors.AsType[*client.Unreachable](err); ok {
		if errors.Is(err, context.Canceled) {
			return "interrupted."
		}
		var ofNetwork *net.OpError // a connection attempt can time out too
		if errors.Is(err, context.DeadlineExceeded) && !errors.As(err, &ofNetwork) {
			return fmt.Sprintf("the broker at %s has not answered in time.\nThe command may still have taken effect, so check that before you repeat "+
				"it. If it fails again, and involves a Kafka that is far away, run the broker nearer to that Kafka.", gone.URL)
		}
		return fmt.Sprintf("cannot connect to %s: %v.\nIs a broker running there? Start one with 'hawser serve', or set the address with --url or %s. "+
			"For the address of a Kafka listener, use --bootstrap-server.",
			gone.URL, clean(gone.Err.Error()), envURL)
	}
	if refused, ok := errors.AsType[*client.Error](err); ok {
		text := cleanLines(strings.Replace(err.Error(), refused.Message, indented(refused.Message), 1))
		if refused.Status == 401 || refused.Status == 403 && strings.Contains(text, "User:ANONYMOUS") {
			if refused.Status == 403 {
				text += "\nThe request had no valid credentials."
			}
			if phrase.AsksForCertificate(text) {
				return text + "\nSet the client certificate with --client-cert-path and --client-key-path, and an https address with --url."
			}
			if strings.Contains(text, "hawser token") {
				return text + "\nSet the token with " + envToken + "."
			}
			text += fmt.Sprintf("\nSet a SASL user of the cluster with --user or %s, and its password with %s.", envUser, envPassword)
		}
		return text
	}
	text := err.Error()
	if !strings.HasSuffix(text, ".") && !strings.HasSuffix(text, "?") {
		text += "."
	}
	return cleanLines(text)
}
