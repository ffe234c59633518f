package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// RehearseOptions is what `hawser rehearse` was told.
type RehearseOptions struct {
	Client           *client.Client
	Link             string
	Request          api.RehearsalRequest
	Dir              string
	Kafka, Advertise string
	Settings         map[string]string
	Version          string
	Ready            func(address string, planned api.RehearsalPlanned, took time.Duration)
}

// rehearsing is one run of the command.
type rehearsing struct {
	*app
	opts                       RehearseOptions
	state                      recoveryFlags
	file, parent, report, page string
	set                        []string
	length                     time.Duration
}

func (a *app) rehearse() *cobra.Command {
	r := &rehearsing{app: a}
	cmd := &cobra.Command{Use: "rehearse", Short: "Start a writable clone of the mirror topics, as a failover would leave them", Args: noArgs,
		Long: "Start a writable clone with the topics, offsets, groups, configs, users and ACLs that a failover would leave.\n" +
			"Applications need only its address. Mirroring continues, and nothing that they write leaves the clone.\n" +
			"It ends with Ctrl-C or --duration, and then reports who has used it.",
		Example: "  hawser rehearse --link dr --kafka 0.0.0.0:9192 --advertise drill-host:9192 --report drill.jws --page drill.html\n" +
			"  hawser rehearse --link dr --as-of 2026-12-26T14:05:00Z",
		RunE: r.run}
	flags := cmd.Flags()
	flags.StringVar(&r.opts.Link, "link", "", "`link` whose mirror topics are cloned")
	flags.StringVar(&r.opts.Request.MirrorTopicNamePattern, "pattern", "", "clone only the mirror topics whose full name matches this regular `expression`")
	flags.StringVar(&r.opts.Kafka, "kafka", "127.0.0.1:9192", "`HOST:PORT` for Kafka clients of the clone")
	flags.StringVar(&r.opts.Advertise, "advertise", "", "`HOST:PORT` to advertise to them (default: the address of --kafka)")
	flags.StringVar(&r.opts.Request.ListenerName, "listener", "", "require the logins of the cluster's listener with this `name` (default: the first "+
		"one with SASL or TLS)")
	flags.StringVar(&r.file, "config", "", "properties `file` of a broker of the cluster. Only the secrets and key stores of the listener are used.")
	flags.StringArrayVar(&r.set, "set", nil, "such a config as `key=value`. Can be repeated.")
	flags.StringVar(&r.parent, "temp-dir", "", "`directory` for the records that are written to the clone (default: the system's)")
	flags.DurationVar(&r.length, "duration", 0, "end after this `time`, such as 30m (default: at Ctrl-C)")
	flags.StringVar(&r.report, "report", "", "write the signed report to this `file`")
	flags.StringVar(&r.page, "page", "", "write the report as a web page to this `file`")
	r.state.bind(cmd)
	return cmd
}

func (r *rehearsing) check(cmd *cobra.Command) (err error) {
	switch {
	case r.hooks.Rehearse == nil:
		return errors.New("this binary was built without a broker")
	case r.opts.Link == "":
		return errors.New("--link is missing. To list the links, run 'hawser link list'")
	case r.length < 0:
		return errors.New("--duration is negative")
	}
	if r.opts.Request.Recovery, _, err = r.state.read(cmd); err != nil {
		return err
	}
	if err := (&ServeOptions{DataDir: ".", Kafka: r.opts.Kafka, Advertise: r.opts.Advertise, HTTP: r.opts.Kafka}).check(); err != nil {
		return err
	}
	for _, file := range []string{r.report, r.page} { // a wrong path must not cost the report of a whole drill
		if file != "" {
			probe, err := os.CreateTemp(filepath.Dir(file), ".hawser-")
			if err != nil {
				return fmt.Errorf("cannot write %s: %w", file, err)
			}
			_, _ = probe.Close(), os.Remove(probe.Name())
		}
	}
	r.opts.Settings, err = serveSettings(r.file, r.set, "")
	return err
}

func (r *rehearsing) run(cmd *cobra.Command, _ []string) (err error) {
	if err := r.check(cmd); err != nil {
		return err
	}
	if r.opts.Client, err = r.client(cmd.Context()); err != nil {
		return err
	}
	dir, remove, err := guardedDir(r.parent)
	if err != nil {
		return err
	}
	defer remove()
	ctx, end := context.WithCancel(cmd.Context())
	defer end()
	r.opts.Dir, r.opts.Version = dir, r.hooks.Version
	r.opts.Ready = func(address string, planned api.RehearsalPlanned, took time.Duration) {
		fmt.Fprintf(r.err, "The clone of %d topics accepts writes at %s, after %.1f s. To end the rehearsal, press Ctrl-C.\n", planned.Topics, address,
			took.Seconds())
		if r.length > 0 {
			time.AfterFunc(r.length, end)
		}
	}
	signed, failed := r.hooks.Rehearse(ctx, r.opts)
	if signed == "" {
		return failed
	}
	return errors.Join(failed, r.writeReport(signed))
}

// dirPrefix begins the names of the directories of clones.
const dirPrefix = "hawser-rehearsal-"

// guardedDir creates a temporary directory, and starts a process that removes it when this one ends, even by SIGKILL.
func guardedDir(parent string) (dir string, remove func(), _ error) {
	program, err := os.Executable()
	if err == nil {
		dir, err = os.MkdirTemp(parent, dirPrefix)
	}
	if err != nil {
		return "", nil, fmt.Errorf("create the directory of the clone: %w", err)
	}
	guard := exec.Command(program, removeCloneName, dir)
	guard.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // a signal to the terminal's processes must not end it
	pipe, err := guard.StdinPipe()
	if err == nil {
		err = guard.Start()
	}
	if err != nil {
		return "", nil, errors.Join(fmt.Errorf("start the process that removes the clone: %w", err), os.Remove(dir))
	}
	return dir, func() { _, _, _ = os.RemoveAll(dir), pipe.Close(), guard.Wait() }, nil
}

const removeCloneName = "remove-clone"

// removeClone is that process.
func (a *app) removeClone() *cobra.Command {
	return &cobra.Command{Use: removeCloneName + " <directory>", Short: "Remove the directory of a rehearsal when standard input ends", Hidden: true,
		Args: exactArgs("<directory>"),
		RunE: func(_ *cobra.Command, args []string) error {
			if !strings.HasPrefix(filepath.Base(args[0]), dirPrefix) {
				return fmt.Errorf("%s is not the directory of a rehearsal", args[0])
			}
			_, _ = io.Copy(io.Discard, a.in()) // any end of it means that the clone is gone
			return os.RemoveAll(args[0])
		}}
}
