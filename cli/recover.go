package cli

import (
	"errors"
	"fmt"
	"maps"

	"github.com/spf13/cobra"
)

// RecoverOptions are the arguments of `hawser recover`.
type RecoverOptions struct {
	Settings                          map[string]string // like in ServeOptions
	ClusterID                         string
	ForgetSecrets, AcceptLoss, DryRun bool
}

// Recovered is what a recovery has found.
type Recovered struct {
	Cluster    string   `human:"Cluster" json:"cluster_id"`
	Topics     int      `human:"Topics" json:"topics"`
	Partitions int      `human:"Partitions" json:"partitions"`
	Links      int      `human:"Links" json:"links"`
	Mirrors    int      `human:"Mirror topics" json:"mirror_topics"`
	ACLs       int      `human:"ACLs" json:"acls"`
	Users      int      `human:"Users" json:"users"`
	Uncertain  []string `human:"Uncertain" json:"uncertain"`
	Lost       []string `human:"Lost" json:"lost"`
	Passwords  []string `human:"Passwords to set again" json:"passwords_to_set"`
	Waiting    []string `json:"waiting"`
	Expiring   []string `json:"expiring"`
}

// brokerSettings are the flags of a command that reaches the bucket and etcd as a broker does.
type brokerSettings struct {
	file, bucket string
	set          []string
}

func (s *brokerSettings) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&s.bucket, "store", "", "`URL` of the bucket: s3://BUCKET/PREFIX?endpoint=https://HOST:PORT, "+
		"azblob://CONTAINER/PREFIX?account=NAME or gs://BUCKET/PREFIX")
	flags.StringVar(&s.file, "config", "", "properties `file` with broker configs, as for 'hawser serve'")
	flags.StringArrayVar(&s.set, "set", nil, "broker config as `key=value`. Overrides --config. Can be repeated.")
}

func (s *brokerSettings) read(cmd *cobra.Command) (map[string]string, error) {
	settings, err := envSettings(cmd)
	if err != nil {
		return nil, err
	}
	given, err := serveSettings(s.file, s.set, s.bucket)
	maps.Copy(settings, given)
	return settings, err
}

var errNoBroker = errors.New("this binary was built without a broker")

func (a *app) recoverEtcd() *cobra.Command {
	var opts RecoverOptions
	var settings brokerSettings
	cmd := &cobra.Command{Use: "recover", Short: "Build a lost or outdated etcd again from the bucket", Args: noArgs,
		Long: "Write the metadata that the bucket has into an empty etcd, the cluster's etcd, or an older copy of it. Stop all brokers first.\n" +
			"Afterwards, no broker can use the bucket with the previous etcd. If the command is interrupted, run it again.",
		Example: "  hawser recover --dry-run --store 's3://bucket/prefix?endpoint=https://s3.example.com'\n" +
			"  hawser recover --config broker.properties"}
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if a.hooks.Recover == nil {
			return errNoBroker
		}
		if opts.Settings, err = settings.read(cmd); err != nil {
			return err
		}
		found, err := a.hooks.Recover(cmd.Context(), opts)
		if err != nil {
			return err
		}
		return a.showRecovered(found, opts.DryRun)
	}
	settings.addTo(cmd)
	flags := cmd.Flags()
	flags.StringVar(&opts.ClusterID, "cluster-id", "", "cluster to recover, if the prefix has several")
	flags.BoolVar(&opts.DryRun, "dry-run", false, "only show what would be recovered. It needs no etcd, and brokers can run.")
	flags.BoolVar(&opts.AcceptLoss, "accept-loss", false, "continue without the changes from a missing or damaged object on")
	flags.BoolVar(&opts.ForgetSecrets, "forget-secrets", false, "continue without the lost key of hawser.store.key.file. Links and users lose their passwords.")
	return cmd
}

func (a *app) showRecovered(found Recovered, dryRun bool) error {
	if err := printOne(a, found); err != nil {
		return err
	}
	if a.format == "human" {
		a.showRestore(found.Waiting, found.Expiring, "from 1 hour after the first start")
	}
	next := "Start the brokers. If they have a bucket, run 'hawser scrub' to check the records."
	if dryRun {
		next = "This was a dry run. Nothing was changed."
	}
	fmt.Fprintln(a.err, next)
	return nil
}
