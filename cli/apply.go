package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/textfile"
	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
	"github.com/hawserio/hawser/rest/client"
)

// manifestMax limits the size of a manifest and of each file that it refers to, in bytes.
const manifestMax = 16 << 20

// settleTime is how often apply --wait checks the mirror topics.
const settleTime = 500 * time.Millisecond

type applyFlags struct {
	file                     string
	yes, prune, dryRun, wait bool
	exitCode                 bool
}

func (a *app) apply() *cobra.Command {
	var f applyFlags
	cmd := &cobra.Command{
		Use: "apply", Short: "Change the cluster to match a YAML file", Args: noArgs,
		Long: "Show how the topics, links, mirror topics, ACLs and client quotas of the cluster differ from a YAML file, and change the\n" +
			"cluster to match it. Nothing is deleted without --prune. 'hawser export' writes such a file.",
		Example: "  hawser export > cluster.yaml\n  hawser apply -f cluster.yaml --dry-run\n  hawser apply -f cluster.yaml --yes",
	}
	flags := cmd.Flags()
	flags.StringVarP(&f.file, "file", "f", "", "YAML `file` with the desired state; - reads standard input")
	flags.BoolVar(&f.yes, "yes", false, "apply the changes without asking")
	flags.BoolVar(&f.prune, "prune", false, "also delete resources that are not in the file, but only in the sections that the file has")
	flags.BoolVar(&f.dryRun, "dry-run", false, "show and check the changes, but apply none")
	flags.BoolVar(&f.exitCode, "exit-code", false, "with --dry-run, exit with code 2 if the cluster differs from the file")
	flags.BoolVar(&f.wait, "wait", false, "wait until all mirror topics have the status that the file gives them")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return a.runApply(cmd.Context(), f) }
	return cmd
}

func (a *app) runApply(ctx context.Context, f applyFlags) error {
	if f.exitCode && !f.dryRun {
		return errors.New("--exit-code only reports differences. Use it with --dry-run")
	}
	want, err := a.readManifest(ctx, f.file)
	if err != nil {
		return err
	}
	c, err := a.client(ctx)
	if err != nil {
		return err
	}
	plan, err := live.Review(ctx, c, want, f.prune)
	if err != nil {
		return err
	}
	steps := plan.All()
	if err := a.showPlan(plan.Plan, steps, plan.Prunes); err != nil {
		return err
	}
	var held error
	if len(plan.Held) > 0 {
		held = fmt.Errorf("these links stay where they are. That blocks no other change:\n%w", plan.Held)
	}
	if f.dryRun {
		a.differs = f.exitCode && len(steps) > 0 && held == nil
		return held
	}
	if len(steps) == 0 {
		return held
	}
	if err := a.agree(ctx, f, steps); err != nil {
		return err
	}
	err = a.carryOut(ctx, c, plan.Plan, plan.Prunes)
	if err := errors.Join(err, held); err != nil || !f.wait {
		return err
	}
	return a.settle(ctx, c, want)
}

// readManifest reads the file and all files that it refers to.
func (a *app) readManifest(ctx context.Context, name string) (manifest.Manifest, error) {
	var none manifest.Manifest
	if name == "" {
		return none, errors.New("no file is given. Use -f FILE, or -f - for standard input")
	}
	var text []byte
	var err error
	if name == "-" {
		text, err = readBounded(interruptible{ctx, a.in()})
	} else {
		text, err = readFileBounded(name)
	}
	if err != nil {
		return none, fmt.Errorf("read the manifest: %w", err)
	}
	want, err := manifest.Read(text)
	if err == nil {
		want, err = want.Expand(lookup)
	}
	if err != nil {
		return none, fmt.Errorf("%s has errors, and nothing was changed:\n%w", name, err)
	}
	if want.Topics == nil && want.Links == nil && want.Mirrors == nil && want.ACLs == nil && want.Quotas == nil {
		return none, fmt.Errorf("%s is empty. It needs at least one of topics, links, mirrors, acls and quotas", name)
	}
	return want, nil
}

func readFileBounded(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return readBounded(file)
}

func readBounded(from io.Reader) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(from, manifestMax+1))
	if err == nil && len(text) > manifestMax {
		err = fmt.Errorf("it is longer than %d bytes. Split it", manifestMax)
	}
	if err != nil {
		return nil, err
	}
	return textfile.Text(text)
}

// lookup returns the value of ${env:NAME}, ${file:/path} and ${file:/path.properties:key}.
func lookup(provider, name string) (string, error) {
	if provider == "env" {
		value, set := os.LookupEnv(name)
		if !set {
			return "", fmt.Errorf("the environment variable %s is not set. Set it", name)
		}
		return value, nil
	}
	path, key := manifest.FileKey(name)
	if key == "" {
		text, err := readFileBounded(path)
		return strings.TrimRight(string(text), "\r\n"), err
	}
	set := map[string]string{}
	if err := readProperties(path, set); err != nil {
		return "", err
	}
	value, is := set[key]
	if !is {
		return "", fmt.Errorf("%s has no key %q. Add it there", path, key)
	}
	return value, nil
}

// agree asks the user for confirmation. Scripts must use --yes.
func (a *app) agree(ctx context.Context, f applyFlags, steps []manifest.Step) error {
	if f.yes {
		return nil
	}
	if f.file == "-" || !isTerminal(a.in()) {
		return errors.New("nothing was changed. Use --yes to apply the changes without a question, or --dry-run to only show them")
	}
	for _, step := range steps {
		if step.Destroys() {
			fmt.Fprintln(a.err, "Warning: these changes delete records.")
			break
		}
	}
	answer := a.prompt(ctx, "Apply these changes? Type yes to continue: ")
	switch {
	case ctx.Err() != nil:
		return errors.New("interrupted: nothing was changed")
	case answer != "yes":
		return errors.New("nothing was changed")
	}
	return nil
}

// carryOut does the steps in their order. If one fails, the others are still done, but nothing is deleted.
func (a *app) carryOut(ctx context.Context, c *client.Client, plan manifest.Plan, prune bool) error {
	failed, done := 0, 0
	run := func(steps []manifest.Step) {
		for _, step := range steps {
			if err := a.takeStep(ctx, c, step); err != nil {
				failed++
				fmt.Fprintf(a.err, "Failed to %s: %s\n", clean(step.String()), a.explain(err))
				continue
			}
			done++
		}
	}
	run(plan.Steps)
	if prune && failed == 0 {
		run(plan.Extra)
	}
	if failed > 0 {
		return fmt.Errorf("%d changes failed and %d were applied. Correct the errors above, then run the command again", failed, done)
	}
	return a.say("Applied %d changes.", done)
}

// takeStep carries out a step. New configs of a link can change its failover or failback, so that is planned and shown again.
func (a *app) takeStep(ctx context.Context, c *client.Client, step manifest.Step) error {
	if step.Switches() && step.AfterConfigs {
		again, err := live.Preview(ctx, c, step)
		if err != nil {
			return err
		}
		for _, line := range live.PlanLines(again.Shown) {
			if !slices.Contains(live.PlanLines(step.Shown), line) {
				fmt.Fprintln(a.err, clean(line))
			}
		}
		step.Shown = cmp.Or(step.Shown, again.Shown) // the plan that the user has confirmed stays binding
	}
	if step.Switches() {
		fmt.Fprintf(a.err, "Waiting for the %s of link %s. It continues if you interrupt this command.\n", step.Action, clean(step.Name))
	}
	return live.Complete(ctx, c, step)
}

// settle waits until the cluster matches the manifest. Some changes of mirror topics take time, and may need another command.
func (a *app) settle(ctx context.Context, c *client.Client, want manifest.Manifest) error {
	told := ""
	for {
		have, err := live.Read(ctx, c, want)
		if err != nil {
			return err
		}
		plan, err := manifest.Compare(want, have)
		if err != nil {
			return err
		}
		if len(plan.Held) > 0 {
			return plan.Held
		}
		plan.Steps = slices.DeleteFunc(plan.Steps, func(s manifest.Step) bool { return s.Optional }) // they were tried once
		if len(plan.Steps) == 0 {
			return a.say("The cluster matches the file.")
		}
		now := "Waiting for " + plan.Steps[0].Name + ": " + cmp.Or(plan.Steps[0].Note, string(plan.Steps[0].Action))
		if now != told {
			fmt.Fprintln(a.err, clean(now))
			told = now
		}
		for _, step := range plan.Steps {
			if err := live.Run(ctx, c, step, client.Do); err != nil {
				return err
			}
		}
		if !backoff.Sleep(ctx, settleTime) {
			return errors.New("interrupted. The cluster continues to apply the changes. To see their state, run the command again")
		}
	}
}
