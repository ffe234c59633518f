// Command hawser is the broker and its command line.
package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/cli/release"
	"github.com/hawserio/hawser/cluster/recovery"
	"github.com/hawserio/hawser/demo"
	"github.com/hawserio/hawser/docs"
	"github.com/hawserio/hawser/internal/localkey"
	"github.com/hawserio/hawser/link/clients/agent"
)

// version is stamped by the build; a plain go install has its module's.
var version string

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := cli.Main(ctx, os.Args[1:], os.Stdout, os.Stderr, cli.Hooks{
		Serve: serve, Agent: runAgent, Release: release.Hook(nil), Demo: tour, Rehearse: rehearse, Migrate: migrate, Recover: recoverEtcd, Backups: backups{},
		Version: programVersion(), Program: os.Args[0], Pages: docs.Pages, KeyDir: localkey.Dir(),
	})
	stop()
	os.Exit(code)
}

func serve(ctx context.Context, o cli.ServeOptions) error {
	return broker.Run(ctx, broker.Config{
		Dir: o.DataDir, Kafka: o.Kafka, Advertise: o.Advertise, HTTP: o.HTTP,
		ClusterID: o.ClusterID, NodeID: o.NodeID, Settings: o.Settings, Version: programVersion(), Pages: docs.Pages,
		FromCopy: o.FromCopy, StartEmpty: o.StartEmpty, ForgetSecrets: o.ForgetSecrets, UndoUpgrade: o.UndoUpgrade,
		KeyDir: localkey.Dir(), ShowsToken: o.ShowsToken, NeedsStoreKey: true,
	}, os.Stderr)
}

func rehearse(ctx context.Context, o cli.RehearseOptions) (string, error) {
	return broker.Rehearse(ctx, broker.RehearseConfig(o), os.Stderr)
}

func runAgent(ctx context.Context, o cli.AgentOptions) error {
	return agent.Run(ctx, agent.Config{Link: o.Link, Source: o.Source, Destination: o.Destination, AllowWrites: o.AllowWrites,
		Bootstrap: agent.Bootstrap{Listener: o.BootstrapListener, Servers: o.ClientServers, LiveUntil: o.SourceLiveUntil},
		Logger:    slog.New(slog.NewTextHandler(os.Stderr, nil))})
}

func migrate(ctx context.Context, o cli.MigrateOptions) (cli.Migrated, error) {
	done, err := broker.Migrate(ctx, broker.MigrateConfig{Dir: o.DataDir, NodeID: o.NodeID, ToDisk: o.ToDisk, Settings: o.Settings}, os.Stderr)
	return cli.Migrated(done), err
}

func recoverEtcd(ctx context.Context, o cli.RecoverOptions) (cli.Recovered, error) {
	found, err := broker.Recover(ctx, broker.RecoverConfig(o), os.Stderr)
	return recovered(found), err
}

func recovered(r recovery.Report) cli.Recovered {
	return cli.Recovered{Cluster: r.Cluster, Topics: r.Topics, Partitions: r.Partitions, Links: r.Links, Mirrors: r.Mirrors, ACLs: r.ACLs, Users: r.Users,
		Uncertain: append([]string{}, r.Uncertain...), Lost: append([]string{}, r.Lost...), Passwords: append([]string{}, r.Passwords...),
		Waiting: append([]string{}, r.Waiting...), Expiring: append([]string{}, r.Expiring...)}
}

func tour(ctx context.Context, o cli.DemoOptions) error {
	return demo.Run(ctx, demo.Options{Once: o.Once, Move: o.Move, Standby: o.Standby, Step: o.Step, Dir: o.Dir, In: os.Stdin, Out: os.Stdout})
}

// programVersion is what the build knows of itself.
func programVersion() string {
	if version != "" {
		return version
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	text := info.Main.Version
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" && len(s.Value) >= 7 {
			text += " (" + s.Value[:7] + ")"
		}
	}
	return text
}
