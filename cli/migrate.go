package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

// MigrateOptions are the arguments of `hawser migrate`.
type MigrateOptions struct {
	DataDir  string
	NodeID   int32
	ToDisk   bool
	Settings map[string]string // like in ServeOptions
}

// Migrated is what a migration copied and compared.
type Migrated struct {
	Cluster    string   `human:"Cluster" json:"cluster_id"`
	Topics     int      `human:"Topics" json:"topics"`
	Partitions int      `human:"Partition directories" json:"partitions"`
	Files      int      `human:"Files" json:"files"`
	Bytes      int64    `human:"Bytes" json:"bytes"`
	Batches    int64    `human:"Record batches" json:"batches"`
	Damaged    []string `human:"Damaged in the source" json:"damaged_in_source"`
	Aside      int      `human:"Directories set aside, not copied" json:"set_aside"`
}

func (a *app) migrate() *cobra.Command {
	return a.group("migrate", "Move the data of a stopped broker into a bucket, or back",
		a.migrateTo(false, "to-bucket", "Copy a data directory into an empty bucket",
			"Copy the data of a stopped broker from --data into an empty bucket, and into an empty etcd if you set one. Then compare the copy with the source.\n"+
				"The data directory is not changed. If the command is interrupted, run it again. It continues where it stopped.",
			"  hawser migrate to-bucket --data ./hawser-data --set hawser.metadata.endpoints=etcd1:2379 \\\n"+
				"    --store 's3://bucket/prefix?endpoint=https://s3.example.com'"),
		a.migrateTo(true, "to-disk", "Copy the data in a bucket into an empty data directory",
			"Copy the data of a stopped broker from its bucket and its etcd into --data, which must be empty. Then compare the copy with the source.\n"+
				"The bucket and etcd are not changed. If the command is interrupted, run it again. It continues where it stopped.",
			"  hawser migrate to-disk --data ./new-data --set hawser.metadata.endpoints=etcd1:2379 \\\n"+
				"    --store 's3://bucket/prefix?endpoint=https://s3.example.com'"))
}

func (a *app) migrateTo(disk bool, use, short, long, example string) *cobra.Command {
	opts := MigrateOptions{ToDisk: disk}
	var settings brokerSettings
	cmd := &cobra.Command{Use: use, Short: short, Long: long, Example: example, Args: noArgs}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if a.hooks.Migrate == nil {
			return errNoBroker
		}
		var err error
		if opts.Settings, err = settings.read(cmd); err != nil {
			return err
		}
		serve := ServeOptions{DataDir: opts.DataDir, NodeID: opts.NodeID, Settings: opts.Settings}
		if err := serve.fromSettings(cmd.Flags().Changed); err != nil {
			return err
		}
		opts.DataDir, opts.NodeID = serve.DataDir, serve.NodeID
		done, err := a.hooks.Migrate(cmd.Context(), opts)
		if err != nil {
			if errors.Is(cmd.Context().Err(), context.Canceled) {
				return fmt.Errorf("interrupted. Run the command again to continue: %w", err)
			}
			return err
		}
		return printOne(a, done)
	}
	flags := cmd.Flags()
	flags.StringVar(&opts.DataDir, "data", "hawser-data", "data `directory`")
	flags.Int32Var(&opts.NodeID, "node-id", 1, "broker id")
	settings.addTo(cmd)
	return cmd
}
