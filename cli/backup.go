package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"
)

// BackupOptions are the arguments of the commands of `hawser backup`. Each uses some of them.
type BackupOptions struct {
	Backups                        string // the URL of their store
	Settings                       map[string]string
	ClusterID, Name                string
	KeyFile                        string // of the backup, if the cluster has another key now
	Keep                           int
	ForgetSecrets, DryRun, InPlace bool
}

// Backup describes a backup.
type Backup struct {
	Name, Cluster string
	Taken         time.Time
	Objects       int
	Bytes         int64
	Passwords     bool
}

// Backups does the work of `hawser backup`.
type Backups interface {
	Create(context.Context, BackupOptions) (Backup, error)
	List(context.Context, BackupOptions) ([]Backup, error)
	Delete(context.Context, BackupOptions) error
	Restore(context.Context, BackupOptions) (Recovered, error)
}

type backupRow struct {
	Name      string `human:"Name" json:"name"`
	Cluster   string `human:"Cluster" json:"cluster_id"`
	Taken     string `human:"Taken" json:"taken"`
	Objects   int    `human:"Objects" json:"objects"`
	Bytes     int64  `human:"Bytes" json:"bytes"`
	Passwords bool   `human:"With Passwords" json:"with_passwords"`
}

func backupRowOf(b Backup) backupRow {
	return backupRow{b.Name, b.Cluster, b.Taken.Format(time.RFC3339), b.Objects, b.Bytes, b.Passwords}
}

func (a *app) backup() *cobra.Command {
	return a.group("backup", "Back up a running cluster or a broker on a local disk, and restore it",
		a.backupCreate(), a.backupList(), a.backupDelete(), a.backupRestore())
}

// backupCommand completes a command. settings is nil if it needs no cluster.
func (a *app) backupCommand(cmd *cobra.Command, opts *BackupOptions, settings *brokerSettings, run func(context.Context) error) *cobra.Command {
	cmd.Flags().StringVar(&opts.Backups, "backups", "", "`URL` of the bucket and prefix for the backups, in the form of --store")
	if cmd.Name() != "create" {
		cmd.Flags().StringVar(&opts.ClusterID, "cluster-id", "", "cluster whose backups to use, if the prefix has those of several")
	}
	var dir string
	if settings != nil {
		settings.addTo(cmd)
		cmd.Flags().StringVar(&dir, "data", "", "data `directory` of a broker without a bucket (default: log.dirs)")
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if opts.Backups == "" {
			own, err := envSettings(cmd)
			if err != nil {
				return err
			}
			opts.Backups = own["hawser.backup.url"]
		}
		switch {
		case a.hooks.Backups == nil:
			return errNoBroker
		case opts.Backups == "":
			return errors.New("name the place of the backups with --backups s3://BUCKET/PREFIX?endpoint=…, azblob://CONTAINER/PREFIX or gs://BUCKET/PREFIX")
		case opts.Keep < 0:
			return errors.New("--keep must be 0 or more")
		case len(args) > 0:
			opts.Name = args[0]
		}
		if settings != nil {
			if opts.Settings, err = settings.read(cmd); err != nil {
				return err
			}
		}
		if dir != "" {
			opts.Settings["log.dirs"] = dir
		}
		return run(cmd.Context())
	}
	return cmd
}

func (a *app) backupCreate() *cobra.Command {
	var opts BackupOptions
	cmd := &cobra.Command{Use: "create", Short: "Copy the state of one moment, while the brokers run", Args: noArgs,
		Long: "Copy the records and the metadata of one moment. Only objects that no earlier backup has are copied. The cluster is only read.",
		Example: "  hawser backup create --config broker.properties --backups s3://backups/production --keep 7\n" +
			"  hawser backup create --data /var/lib/hawser --backups s3://backups/production"}
	cmd.Flags().IntVar(&opts.Keep, "keep", 0, "afterwards, delete all but this `number` of the newest backups (default: delete none)")
	return a.backupCommand(cmd, &opts, new(brokerSettings), func(ctx context.Context) error {
		made, err := a.hooks.Backups.Create(ctx, opts)
		if err != nil {
			return err
		}
		return printOne(a, backupRowOf(made))
	})
}

func (a *app) backupList() *cobra.Command {
	var opts BackupOptions
	return a.backupCommand(&cobra.Command{Use: "list", Short: "List the backups, oldest first", Args: noArgs}, &opts, nil, func(ctx context.Context) error {
		list, err := a.hooks.Backups.List(ctx, opts)
		if err != nil {
			return err
		}
		rows := make([]backupRow, len(list))
		for i, b := range list {
			rows[i] = backupRowOf(b)
		}
		return printRows(a, rows)
	})
}

func (a *app) backupDelete() *cobra.Command {
	var opts BackupOptions
	cmd := &cobra.Command{Use: "delete <name>", Short: "Delete a backup, and the objects that no other one needs", Args: exactArgs("<name>")}
	cmd.Flags().BoolVar(&opts.DryRun, "dry-run", false, "only check that the backup exists")
	return a.backupCommand(cmd, &opts, nil, func(ctx context.Context) error {
		if err := a.hooks.Backups.Delete(ctx, opts); err != nil {
			return err
		}
		if opts.DryRun {
			return a.say("Would delete backup %s.", opts.Name)
		}
		return a.say("Deleted backup %s.", opts.Name)
	})
}

func (a *app) backupRestore() *cobra.Command {
	var opts BackupOptions
	cmd := &cobra.Command{Use: "restore <name>", Short: "Copy a backup into an empty cluster or directory, or back into its cluster", Args: exactArgs("<name>"),
		Long: "Copy a backup into the prefix of --store and into an etcd, or into the directory of --data. They must be empty, unless you add --in-place.\n" +
			"If the command is interrupted, run it again.",
		Example: "  hawser backup restore 20261224T020000.000Z --backups s3://backups/production --config restored.properties"}
	cmd.Flags().BoolVar(&opts.ForgetSecrets, "forget-secrets", false, "continue without the lost key of hawser.store.key.file. Links and users lose their passwords.")
	cmd.Flags().StringVar(&opts.KeyFile, "backup-key-file", "", "`file` with the key or passphrase of the backup, if it was changed since")
	cmd.Flags().BoolVar(&opts.InPlace, "in-place", false, "replace the stopped cluster that the backup is from. All that it got since is deleted.")
	cmd.Flags().BoolVar(&opts.DryRun, "dry-run", false, "only check the backup and the destination")
	force := cmd.Flags().Bool("force", false, "do not ask before a restore in place")
	return a.backupCommand(cmd, &opts, new(brokerSettings), func(ctx context.Context) error {
		if opts.InPlace && !opts.DryRun && !*force {
			if err := a.confirmInPlace(ctx, opts.Name); err != nil {
				return err
			}
		}
		found, err := a.hooks.Backups.Restore(ctx, opts)
		if err != nil {
			return err
		}
		return a.showRecovered(found, opts.DryRun)
	})
}

func (a *app) confirmInPlace(ctx context.Context, name string) error {
	if !isTerminal(a.in()) {
		return errors.New("nothing was changed. --in-place deletes all that the cluster got after the backup. Confirm it with --force")
	}
	answer := a.prompt(ctx, "This deletes all records and changes after the backup. To confirm, type the name of the backup: ")
	if answer != name {
		return errors.New("nothing was changed")
	}
	return nil
}
