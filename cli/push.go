package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) push() *cobra.Command {
	remove := a.pushEnd("delete", "Stop pushing, and restore the configs and ACLs of the target's topics", client.DeletePush)
	remove.Long = remove.Short + ".\n" +
		"In a move, it can also DELETE a failed copy that hawser has created on the target. --dry-run says whether it would."
	return a.group("push", "Copy topics into another Kafka at the same offsets", a.pushCreate(), a.pushList(),
		a.pushEnd("complete", "Push the remaining records and offsets, compare, and make the target's topics writable", client.CompletePush),
		remove)
}

func (a *app) pushCreate() *cobra.Command {
	r := &pushRun{app: a, command: client.CreatePush}
	var translate bool
	cmd := &cobra.Command{Use: "create <topic-1> [topic-2 …]", Short: "Start to copy topics into the target of a link",
		Long: "Start to copy topics into the target of a link with the mode PUSH. The target can be Apache Kafka 2.8 or later.\n" +
			"A managed service may refuse what a push needs. --dry-run asks it.\n" +
			"Offsets, keys, values, headers and timestamps are kept. Batch headers, producer IDs and aborted records are not.\n" +
			"In a move, it continues a topic that the target has already, if that has the source's records at the same offsets.",
		Example: "  hawser link create to-new --target-bootstrap-server new-1:9092 --sync-groups '*'\n  hawser push create orders --link to-new --wait"}
	r.bind(cmd, "wait until the pushes have caught up")
	r.bindLock(cmd)
	cmd.Flags().BoolVar(&translate, "translate-offsets", false, "append the records without gaps, and translate the offsets of groups. It needs no "+
		"permission on the target cluster itself.")
	cmd.Flags().Int16Var(&r.request.ReplicationFactor, "replication-factor", 0, "replicas of the target's topics. 0 means those of the original topic, "+
		"or the target's default if that has only one.")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if translate {
			r.request.Method = api.TranslateOffsets
		}
		if r.link == "" {
			return errors.New("--link is missing. To list the links, run 'hawser link list'")
		}
		return r.run(cmd, args, nil)
	}
	return cmd
}

func (a *app) pushEnd(use, short string, command client.PushCommand) *cobra.Command {
	r := &pushRun{app: a, command: command}
	cmd := &cobra.Command{Use: use + " <topic-1> [topic-2 …]", Short: short, Example: "  hawser push " + use + " orders --link to-new --wait"}
	r.bind(cmd, "wait until the pushes have ended")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return r.run(cmd, args, func(c *client.Client) (string, error) { return pushLinkOf(cmd.Context(), c, args) })
	}
	return cmd
}

// pushLinkOf returns the link over which all these topics are pushed.
func pushLinkOf(ctx context.Context, c *client.Client, topics []string) (link string, _ error) {
	pushes, err := c.Pushes(ctx, client.AnyLink)
	if err != nil {
		return "", err
	}
	for _, p := range pushes {
		if p.Type != api.TypePush || !slices.Contains(topics, p.TopicName) {
			continue
		}
		if link != "" && link != p.LinkName {
			return "", errors.New("the topics are pushed over more than one link. Select one with --link")
		}
		link = p.LinkName
	}
	if link == "" {
		return "", fmt.Errorf("topic %q has no push. To list the pushes, run 'hawser push list'", topics[0])
	}
	return link, nil
}

type pushRow struct {
	Link   string `human:"Link"`
	Topic  string `human:"Topic"`
	Type   string `human:"Type"`
	State  string `human:"State"`
	Since  int64  `human:"State Time (ms)" screen:"Since" unit:"ms"`
	Method string `human:"Method"`
	Lag    string `human:"Lag"`
	Error  string `human:"Error"`
}

func (a *app) pushList() *cobra.Command {
	var link string
	cmd := &cobra.Command{Use: "list", Short: "List the pushes and failbacks, with their state, lag and errors", Args: noArgs}
	cmd.Flags().StringVar(&link, "link", client.AnyLink, "show only those of this `link`")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		pushes, err := c.Pushes(cmd.Context(), link)
		if err != nil {
			return err
		}
		if a.format != "human" {
			return a.printData(pushes)
		}
		rows := make([]pushRow, len(pushes))
		for i, p := range pushes {
			rows[i] = pushRow{p.LinkName, p.TopicName, p.Type, p.State, p.StateTimeMs, p.Method, pushLag(p), pushError(p)}
		}
		if err := printRows(a, rows); err != nil {
			return err
		}
		a.warnOfSlowPushes(pushes)
		return nil
	})
	return cmd
}

// warnOfSlowPushes prints the warnings of pushes that are behind, because those can name the cause, such as a quota.
func (a *app) warnOfSlowPushes(pushes []api.Push) {
	var warnings causes
	for _, p := range pushes {
		if p.State != api.PushCopying || p.KeepsUp {
			continue
		}
		for _, text := range p.Warnings {
			warnings.add("Warning: ", p.TopicName, text)
		}
	}
	for _, line := range warnings.lines() {
		fmt.Fprintln(a.out, line)
	}
}

func pushLag(p api.Push) string {
	if p.Lag < 0 {
		return "unknown"
	}
	if p.Fill != nil {
		return fmt.Sprintf("%d (%s)", p.Lag, fillText(*p.Fill))
	}
	return fmt.Sprint(p.Lag)
}

func filledPercent(f api.PushFill) int {
	return int(100 * float64(f.OffsetsFilled) / float64(max(f.OffsetsToFill, 1)))
}

func fillText(f api.PushFill) string {
	text := fmt.Sprintf("%d %% of the way to the first record", filledPercent(f))
	if f.TimeLeftMs != nil {
		text += fmt.Sprintf(", about %v left", max(time.Duration(*f.TimeLeftMs)*time.Millisecond, time.Second).Round(time.Second))
	}
	return text
}

func pushError(p api.Push) string {
	for _, e := range []*api.CodedError{p.Error, p.WaitingFor} {
		if e != nil {
			return e.ErrorCode + ": " + e.ErrorMessage
		}
	}
	return ""
}
