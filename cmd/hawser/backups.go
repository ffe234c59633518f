package main

import (
	"context"
	"os"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/cli"
)

// backups implements cli.Backups.
type backups struct{}

func (backups) Create(ctx context.Context, o cli.BackupOptions) (cli.Backup, error) {
	made, err := broker.CreateBackup(ctx, broker.BackupConfig(o), os.Stderr)
	return cli.Backup(made), err
}

func (backups) List(ctx context.Context, o cli.BackupOptions) (list []cli.Backup, err error) {
	found, err := broker.ListBackups(ctx, broker.BackupConfig(o))
	for _, b := range found {
		list = append(list, cli.Backup(b))
	}
	return list, err
}

func (backups) Delete(ctx context.Context, o cli.BackupOptions) error {
	return broker.DeleteBackup(ctx, broker.BackupConfig(o))
}

func (backups) Restore(ctx context.Context, o cli.BackupOptions) (cli.Recovered, error) {
	found, err := broker.RestoreBackup(ctx, broker.BackupConfig(o), os.Stderr)
	return recovered(found), err
}
