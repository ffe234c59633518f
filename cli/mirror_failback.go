package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) mirrorFailback() *cobra.Command {
	r := &pushRun{app: a, command: client.Failback}
	var translate, recreate, discard, cancel, force bool
	var admin adminFlag
	cmd := &cobra.Command{Use: "failback <topic-1> [topic-2 …]", Short: "Return STOPPED topics to their source, and mirror them again",
		Long: "Return topics that were failed over or promoted to their source, which can be Kafka 2.8 or later.\n" +
			"Hawser locks the source's topic, copies the new records and group offsets there, compares them, and mirrors the topic again.\n" +
			"The records keep their offsets. If they cannot, the command changes nothing, and says which flag to use.\n" +
			"In a move, it returns moved topics from the target. Name all topics of their applications, because they switch together.",
		Example: "  hawser mirror failback orders --dry-run\n  hawser mirror failback orders --admin-config admin.properties --prepare --wait\n" +
			"  hawser mirror failback orders --wait"}
	r.bind(cmd, "wait until the topics are mirror topics again. With --prepare, wait until the copy has caught up.")
	r.bindLock(cmd)
	flags := cmd.Flags()
	flags.BoolVar(&r.request.Prepare, "prepare", false, "keep copying while the topics accept writes, so that the failback itself takes seconds")
	flags.BoolVar(&translate, "translate-offsets", false, "append the records after the source's own, and translate the offsets of groups")
	flags.BoolVar(&recreate, "recreate", false, "save the source's own records in a quarantine topic, delete its topic, and create it again with "+
		"the offsets of this cluster")
	flags.BoolVar(&discard, "discard-writes", false, "move the records that were written on this cluster to a quarantine topic, and mirror again")
	flags.BoolVar(&r.request.AcceptDifference, "accept-difference", false, "fail back although that undoes a recovery, keeps or tears a transaction that "+
		"only the source has, or adds partitions with --discard-writes. With --cancel in a move, give up a source that is lost")
	flags.BoolVar(&r.request.LiveWins, "live-wins", false, "in compacted topics, give the keys of the source's unmirrored records the values of this cluster")
	flags.BoolVar(&cancel, "cancel", false, "cancel the failback, and undo its changes of configs and ACLs. Records that were copied stay.")
	flags.BoolVar(&force, "force", false, "with --recreate, do not ask for confirmation")
	admin.bindBothNames(cmd)
	flags.BoolVarP(&force, "yes", "y", false, "the same as --force")
	flags.Bool("no-wait", false, "return when the command is stored, which is the default")
	cmd.MarkFlagsMutuallyExclusive("wait", "no-wait")
	cmd.MarkFlagsMutuallyExclusive("translate-offsets", "recreate", "discard-writes", "cancel")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		login, err := admin.read(a)
		if err != nil {
			return err
		}
		r.request.Configs = login
		switch {
		case cancel:
			r.command = client.CancelFailback
		case translate:
			r.request.Method = api.TranslateOffsets
		case discard:
			r.request.Method = api.DiscardWrites
		case recreate:
			r.request.Method = api.Recreate
			if !force {
				r.confirm = a.confirmRecreate
			}
		}
		return r.run(cmd, args, func(c *client.Client) (string, error) { return linkOf(cmd, c, args) })
	}
	return cmd
}

// connectionConfigs returns the configs of a client file that say how to connect, and names the others.
func (a *app) connectionConfigs(set map[string]string) map[string]string {
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if name != "bootstrap.servers" && name != "security.protocol" && name != config.LoginPrincipal &&
			!strings.HasPrefix(name, "sasl.") && !strings.HasPrefix(name, "ssl.") {
			fmt.Fprintf(a.err, "Note: %s is left out, because it is not a config of the connection.\n", clean(name))
			delete(set, name)
		}
	}
	return set
}

// confirmRecreate asks before topics are deleted on the source.
func (a *app) confirmRecreate(ctx context.Context, planned []api.PushOutcome) error {
	planned = slices.DeleteFunc(slices.Clone(planned), func(one api.PushOutcome) bool { return one.ErrorCode != 0 || len(one.Changes) == 0 })
	if len(planned) > 0 && !isTerminal(a.in()) {
		return errors.New("nothing was changed. --recreate deletes topics on the source. Check it with --dry-run, then confirm with --force")
	}
	for _, one := range planned {
		for _, line := range outcomeLines(one, true) {
			fmt.Fprintln(a.err, clean(line))
		}
		if a.prompt(ctx, "To delete the topic on the source and create it again, type its name: ") != one.TopicName {
			return errors.New("nothing was changed")
		}
	}
	return nil
}
