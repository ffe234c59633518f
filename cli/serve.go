package cli

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/config"
)

// ServeOptions is what `hawser serve` was told.
type ServeOptions struct {
	DataDir   string
	Kafka     string // HOST:PORT to listen on for Kafka; port 0 takes a free one
	Advertise string // HOST:PORT that clients are told; empty: what is listened on
	HTTP      string // HOST:PORT to listen on for REST, console, metrics
	ClusterID string // empty: that of the data directory, or a new one
	NodeID    int32  // the broker's id

	FromCopy      bool // the data was copied or restored
	StartEmpty    bool // the metadata is lost
	ForgetSecrets bool // the key file is lost
	UndoUpgrade   bool // put back the metadata of the old version, and end

	ShowsToken bool // the log goes to a terminal

	Settings map[string]string // of --config and then --set, by the broker keys' names; not yet checked against the table
}

// DemoOptions is what `hawser demo` was told.
type DemoOptions struct {
	Once    bool   // end when everything was shown, in place of running on
	Move    bool   // show a move in place of a standby
	Standby bool   // show a standby between two Kafkas
	Step    bool   // wait for Enter before each step
	Dir     string // where the two brokers keep their data; empty: a temporary directory
}

func (a *app) serve() *cobra.Command {
	var opts ServeOptions
	var file, late, bucket string
	var set []string
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a broker",
		Long: "Run a broker. Kafka clients connect to --kafka. REST, the console and metrics are at --http.\n" +
			"Without --store, all data is in --data. To stop the broker, send SIGINT or SIGTERM.",
		Example: "  hawser serve --data /var/lib/hawser\n" +
			"  hawser serve --data ./b --kafka 127.0.0.1:9192 --http 127.0.0.1:8190 --set log.retention.hours=24",
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.hooks.Serve == nil {
				return errors.New("this binary was built without a broker")
			}
			var err error
			if opts.Settings, err = serveSettings(file, set, bucket); err != nil {
				return err
			}
			if err := a.awaitConfig(cmd.Context(), late, opts.Settings); err != nil {
				return err
			}
			if token := strings.TrimSpace(os.Getenv(envServeToken)); token != "" && opts.Settings[config.TokenKey] == "" {
				opts.Settings[config.TokenKey] = token
			}
			opts.ShowsToken = isTerminal(a.err)
			if err := opts.fromSettings(cmd.Flags().Changed); err != nil {
				return err
			}
			if err := opts.check(); err != nil {
				return err
			}
			for _, flag := range []string{"kafka", "advertise"} {
				if cmd.Flags().Changed(flag) && opts.Settings["listeners"] != "" {
					fmt.Fprintf(a.err, "Warning: --%s has no effect, because the config listeners sets the addresses: %s.\n", flag,
						clean(opts.Settings["listeners"]))
				}
			}
			return a.hooks.Serve(cmd.Context(), opts)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&opts.DataDir, "data", "hawser-data", "data `directory`. Created if it does not exist.")
	flags.StringVar(&opts.Kafka, "kafka", "127.0.0.1:9092", "`HOST:PORT` for Kafka clients. Use 0.0.0.0 or an empty host to listen on all addresses.")
	flags.StringVar(&opts.Advertise, "advertise", "", "`HOST:PORT` to advertise to Kafka clients (default: the address of --kafka)")
	flags.StringVar(&opts.HTTP, "http", "127.0.0.1:8090", "`HOST:PORT` for REST, console and metrics")
	flags.StringVar(&opts.ClusterID, "cluster-id", "", "cluster id (default: the id stored in --data, or a new id)")
	flags.Int32Var(&opts.NodeID, "node-id", 1, "broker id")
	flags.BoolVar(&opts.FromCopy, "from-copy", false,
		"use once after you copy or restore the data. Producers get new ids, and old decisions wait for 'hawser cluster confirm-restore'")
	flags.BoolVar(&opts.StartEmpty, "start-empty", false,
		"use once if the metadata is lost. Starts a new cluster without topics, links and users. The old records are moved aside, not deleted.")
	flags.BoolVar(&opts.ForgetSecrets, "forget-secrets", false,
		"start without the lost encryption key file. Links lose their stored credentials.")
	flags.BoolVar(&opts.UndoUpgrade, "undo-upgrade", false,
		"put back the metadata from before the last upgrade, and exit, so that the old version can start. Stop all brokers first.")
	flags.StringVar(&file, "config", "", "properties `file` with broker configs, like Kafka's server.properties")
	flags.StringVar(&late, "wait-for-config", "", "properties `file` that another program writes. The broker starts when the file has content. "+
		"Overrides --set.")
	flags.StringVar(&bucket, "store", "", "`URL` of a bucket to store all records in: s3://BUCKET/PREFIX?endpoint=https://HOST:PORT, "+
		"azblob://CONTAINER/PREFIX?account=NAME or gs://BUCKET/PREFIX "+
		"(default: store them in --data)")
	flags.StringArrayVar(&set, "set", nil, "broker config as `key=value`. Overrides --config. Can be repeated.")
	return cmd
}

func noArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("unexpected argument %q. Usage: %s", args[0], cmd.UseLine())
	}
	return nil
}

// serveSettings combines the configs of a file, of --set and of --store. The later ones count.
func serveSettings(file string, set []string, bucket string) (map[string]string, error) {
	settings := map[string]string{}
	if file != "" {
		if err := readProperties(file, settings); err != nil {
			return nil, err
		}
	}
	for _, text := range set {
		key, value, ok := strings.Cut(text, "=")
		key = strings.TrimSpace(key)
		if !ok || key == "" {
			return nil, fmt.Errorf("--set %q is not key=value", text)
		}
		settings[key] = strings.TrimSpace(value)
	}
	if bucket != "" {
		settings["hawser.store.url"] = bucket
	}
	return settings, nil
}

// fromSettings uses configs for the options that no flag sets. A server.properties file names its own directory and node ID.
func (o *ServeOptions) fromSettings(given func(flag string) bool) error {
	take := func(flag string, to *string, names ...string) {
		for _, name := range names {
			if value, ok := o.Settings[name]; ok && !given(flag) && value != "" {
				*to = value
				return
			}
		}
	}
	take("data", &o.DataDir, "log.dirs", "log.dir")
	if !given("data") && strings.Contains(o.Settings["log.dirs"], ",") {
		return fmt.Errorf("log.dirs has more than one directory: %s. Only one is supported. Set it with --data, or keep one in log.dirs", o.Settings["log.dirs"])
	}
	if address, set := o.Settings["hawser.http.listener"]; set && !given("http") {
		o.HTTP = address
	}
	take("cluster-id", &o.ClusterID, "hawser.cluster.id")
	var id string
	take("node-id", &id, "node.id", "broker.id")
	if id == "" || id == "-1" {
		return nil
	}
	n, err := strconv.ParseInt(id, 10, 32)
	if err != nil {
		return fmt.Errorf("node.id %q is not a number", id)
	}
	o.NodeID = int32(n)
	return nil
}

// check rejects options that cannot work on any machine. The broker checks the others.
func (o *ServeOptions) check() error {
	if o.DataDir == "" {
		return errors.New("--data is empty. Set the data directory")
	}
	if misnamed := withBlanks(o.DataDir); misnamed != "" {
		return fmt.Errorf("the data is in the directory %q, which an earlier version named with the blanks behind log.dirs. "+
			"Rename it to %q", misnamed, o.DataDir)
	}
	if o.NodeID < 0 {
		return fmt.Errorf("--node-id is %d; it must be 0 or more", o.NodeID)
	}
	for _, a := range []struct{ flag, text string }{{"--kafka", o.Kafka}, {"--http", o.HTTP}, {"--advertise", o.Advertise}} {
		off, set := o.Settings["hawser.http.listener"]
		if a.text == "" && (a.flag == "--advertise" || a.flag == "--http" && set && off == "") {
			continue
		}
		host, port, err := net.SplitHostPort(a.text)
		if err != nil {
			return fmt.Errorf("%s %q is not valid. Use HOST:PORT, for example 127.0.0.1:9092", a.flag, a.text)
		}
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil {
			return fmt.Errorf("%s %q: the port must be a number from 0 to 65535", a.flag, a.text)
		}
		if a.flag == "--advertise" && (host == "" || host == "0.0.0.0" || host == "::" || n == 0) {
			return fmt.Errorf("--advertise %q: clients cannot connect to this address. Set a host name or address that clients can reach, and the port", a.text)
		}
	}
	return nil
}

// withBlanks finds the data directory that an earlier version made with blanks behind its name. Without it the broker would start empty.
func withBlanks(dir string) string {
	if _, err := os.Stat(filepath.Join(dir, "meta")); err == nil {
		return ""
	}
	siblings, err := os.ReadDir(filepath.Dir(dir))
	if err != nil {
		return ""
	}
	for _, sibling := range siblings {
		name := sibling.Name()
		if name == filepath.Base(dir) || strings.TrimRight(name, " \t") != filepath.Base(dir) {
			continue
		}
		misnamed := filepath.Join(filepath.Dir(dir), name)
		if _, err := os.Stat(filepath.Join(misnamed, "meta")); err == nil {
			return misnamed
		}
	}
	return ""
}

func (a *app) demo() *cobra.Command {
	var opts DemoOptions
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Start two linked brokers and demonstrate mirroring, failover and failback",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.hooks.Demo == nil {
				return errors.New("this binary was built without a broker")
			}
			return a.hooks.Demo(cmd.Context(), opts)
		},
	}
	cmd.Flags().BoolVar(&opts.Once, "once", false, "exit after the last step, with code 1 if a check failed")
	cmd.Flags().BoolVar(&opts.Move, "move", false, "show a move between two Kafkas instead. Hawser processes stand in for them.")
	cmd.Flags().BoolVar(&opts.Standby, "standby", false, "show a standby between two Kafkas instead, with a disaster, its repair and the way home. "+
		"Hawser processes stand in for them.")
	cmd.MarkFlagsMutuallyExclusive("move", "standby")
	cmd.Flags().BoolVar(&opts.Step, "step", false, "wait for Enter before each step")
	cmd.Flags().StringVar(&opts.Dir, "dir", "", "data `directory` for the brokers (default: a temporary directory that is deleted at the end)")
	return cmd
}

func (a *app) version() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: noArgs,
		RunE: func(*cobra.Command, []string) error {
			return printOne(a, struct {
				Version string `human:"Version" json:"version"`
			}{a.hooks.Version})
		},
	}
}
