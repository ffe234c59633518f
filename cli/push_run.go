package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/phrase"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// pushRun is a command for pushes or failbacks.
type pushRun struct {
	*app
	command      client.PushCommand
	request      api.PushRequest
	link         string
	dryRun, wait bool
	// confirm gets the result of a dry run before anything is changed; nil for none.
	confirm func(ctx context.Context, planned []api.PushOutcome) error
}

func (r *pushRun) bind(cmd *cobra.Command, waitHelp string) {
	cmd.Flags().StringVar(&r.link, "link", "", "`link` to the other cluster")
	cmd.Flags().StringVar(&r.request.TopicNamePattern, "pattern", "", "all topics whose full name matches this regular `expression`. Use it "+
		"instead of topic names.")
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "show what the command would change, and which permissions are missing")
	cmd.Flags().BoolVar(&r.wait, "wait", false, waitHelp)
}

func (r *pushRun) bindLock(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&r.request.NoLock, "no-lock", false, "do not keep other writers out with ACLs. One foreign record ends the copy.")
	cmd.Flags().StringVar(&r.request.Principal, "principal", "", "`name` of the credentials on the other cluster, such as User:admin. The lock "+
		"needs it if that cluster does not tell it.")
}

// run sends the command. findLink is asked if --link is missing.
func (r *pushRun) run(cmd *cobra.Command, topics []string, findLink func(*client.Client) (string, error)) error {
	ctx := cmd.Context()
	if err := checkSelection(cmd, topics, r.link, r.request.TopicNamePattern); err != nil {
		return err
	}
	c, err := r.client(ctx)
	if err == nil && r.link == "" {
		r.link, err = findLink(c)
	}
	if err != nil {
		return err
	}
	r.request.TopicNames = topics
	if r.confirm != nil && !r.dryRun {
		planned, err := r.send(ctx, c, client.ValidateOnly)
		if err == nil {
			err = r.confirm(ctx, planned)
		}
		if err != nil {
			return err
		}
		r.request.TopicNames, r.request.TopicNamePattern = nil, "" // a topic that matches only now was not confirmed
		for _, one := range planned {
			r.request.TopicNames = append(r.request.TopicNames, one.TopicName)
		}
	}
	done, err := r.send(ctx, c, mode(r.dryRun))
	if err != nil {
		return err
	}
	if err := r.printOutcomes(done); err != nil {
		return err
	}
	var accepted, refused []string
	for _, one := range done {
		if one.ErrorCode == 0 {
			accepted = append(accepted, one.TopicName)
		} else {
			refused = append(refused, one.TopicName)
		}
	}
	if !r.dryRun && len(accepted) > 0 {
		err = r.follow(ctx, c, accepted, done)
	}
	if len(refused) > 0 {
		err = errors.Join(err, fmt.Errorf("%d of %d topics were refused: %s. See the lines above", len(refused), len(done), someOf(refused)))
	}
	return err
}

// isComparing reports whether the broker has compared records for some seconds, and goes on with the next request.
func isComparing(o api.PushOutcome) bool { return o.ErrorCode == http.StatusAccepted }

func (r *pushRun) send(ctx context.Context, c *client.Client, mode client.Mode) ([]api.PushOutcome, error) {
	done, err := c.AlterPushes(ctx, r.link, r.command, r.request, mode)
	for err == nil && slices.ContainsFunc(done, isComparing) {
		progress := phrase.Progress(done[slices.IndexFunc(done, isComparing)].ErrorMessage)
		fmt.Fprintln(r.err, clean(progress))
		done, err = c.AlterPushes(ctx, r.link, r.command, r.request, mode)
	}
	if err == nil && len(done) == 0 { // a script must not mistake this for a success
		err = fmt.Errorf("no topic that the command can be used for matches the pattern %q. The pattern must match the full name. Nothing was changed",
			r.request.TopicNamePattern)
	}
	return done, err
}

func (r *pushRun) printOutcomes(done []api.PushOutcome) error {
	if r.format != "human" {
		return r.printData(done)
	}
	var lines []string
	if r.dryRun {
		lines = append(lines, dryRunMark(true)+"Nothing was changed.")
	}
	if len(done) > linesMost {
		lines = []string{strings.Join(append(lines, outcomeTotals(done)), " ")}
		lines = append(lines, outcomeCauses(done, r.dryRun)...)
	} else {
		for _, one := range done {
			lines = append(lines, outcomeLines(one, r.dryRun)...)
		}
	}
	for _, line := range lines {
		if err := r.say("%s", line); err != nil {
			return err
		}
	}
	return nil
}

func outcomeTotals(done []api.PushOutcome) string {
	words := make([]string, len(done))
	for i, one := range done {
		switch {
		case one.ErrorCode != 0:
			words[i] = "refused"
		case one.Method != "":
			words[i] = "with method " + one.Method
		default:
			words[i] = "accepted"
		}
	}
	return fmt.Sprintf("%d topics: %s.", len(done), countWords(words))
}

// outcomeCauses is outcomeLines for many topics: the obstacles, the changes and the warnings, each once.
func outcomeCauses(done []api.PushOutcome, dryRun bool) (lines []string) {
	var obstacles, changes, warnings causes
	for _, one := range done {
		if one.ErrorCode != 0 {
			obstacles.add("", one.TopicName, "refused: "+one.ErrorMessage)
		}
		for _, p := range one.MissingPermissions {
			obstacles.add("", one.TopicName, missingText(p))
		}
		for _, text := range changesOf(one, dryRun) {
			changes.add("  - ", one.TopicName, text)
		}
		for _, text := range one.Warnings {
			warnings.add("Warning: ", one.TopicName, text)
		}
	}
	lines = obstacles.lines()
	if list := changes.lines(); len(list) > 0 {
		lines = append(append(lines, fmt.Sprintf("On the cluster that gets the records, hawser %s:", would(dryRun, "will", "would"))), list...)
	}
	return append(lines, warnings.lines()...)
}

func missingText(p api.MissingPermission) string {
	return fmt.Sprintf("missing permission: %s on %s %s", p.Operation, p.ResourceType, p.ResourceName)
}

func changesOf(one api.PushOutcome, dryRun bool) (list []string) {
	if one.ErrorCode == 0 || dryRun {
		list = slices.Clone(one.Changes)
	}
	if one.OffsetsToFill > 0 {
		list = append(list, fmt.Sprintf("Use up %d offsets before the first record. That takes about %v.", one.OffsetsToFill,
			max(time.Duration(one.FillMs)*time.Millisecond, time.Second).Round(time.Second)))
	}
	return list
}

func outcomeLines(one api.PushOutcome, dryRun bool) (lines []string) {
	if one.ErrorCode != 0 {
		lines = append(lines, fmt.Sprintf("%s: refused: %s", one.TopicName, one.ErrorMessage))
	}
	if len(one.Changes) > 0 && (one.ErrorCode == 0 || dryRun) {
		lines = append(lines, fmt.Sprintf("%s: method %s. On the cluster that gets the records, hawser %s:", one.TopicName, one.Method, would(dryRun, "will", "would")))
	} else if one.ErrorCode == 0 && dryRun && one.Method != "" {
		lines = append(lines, fmt.Sprintf("%s: method %s.", one.TopicName, one.Method))
	}
	for _, change := range changesOf(one, dryRun) {
		lines = append(lines, "  - "+change)
	}
	for _, p := range one.MissingPermissions {
		lines = append(lines, one.TopicName+": "+missingText(p))
	}
	for _, text := range one.Warnings {
		lines = append(lines, fmt.Sprintf("Warning: %s: %s", one.TopicName, text))
	}
	return lines
}

// pushPoll is short, because applications wait for the end of a failback.
const pushPoll = 100 * time.Millisecond

// follow waits for the pushes if that is wanted, and prints their states.
func (r *pushRun) follow(ctx context.Context, c *client.Client, topics []string, done []api.PushOutcome) error {
	shown := map[string]string{}
	for {
		pushes, err := c.Pushes(ctx, r.link)
		if err != nil {
			return fmt.Errorf("the command was accepted and continues, but its result could not be read: %w", err)
		}
		pushes = slices.DeleteFunc(pushes, func(p api.Push) bool { return !slices.Contains(topics, p.TopicName) })
		if !r.wait || !slices.ContainsFunc(pushes, func(p api.Push) bool { return !r.reached(p) }) {
			return r.printEnd(pushes, topics, done)
		}
		r.showProgress(pushes, shown)
		if !backoff.Sleep(ctx, pushPoll) {
			return fmt.Errorf("stopped waiting, but the work continues. To see it, run 'hawser push list': %w", ctx.Err())
		}
	}
}

// showProgress prints what has changed since the last call. shown has what was last said of each topic.
func (r *pushRun) showProgress(pushes []api.Push, shown map[string]string) {
	var changed causes
	var states []string
	for _, p := range pushes {
		line := p.State
		if p.WaitingFor != nil {
			line += ", waits: " + p.WaitingFor.ErrorMessage
		}
		news := line
		if f := p.Fill; f != nil && f.TimeLeftMs != nil { // once for each tenth of the way
			news += fmt.Sprint(filledPercent(*f) / 10)
			line += ", " + fillText(*f)
		}
		if shown[p.TopicName] != news && (len(pushes) <= linesMost || p.WaitingFor != nil) {
			shown[p.TopicName] = news
			changed.add("", p.TopicName, line)
		}
		states = append(states, p.State)
	}
	if totals := fmt.Sprintf("%d topics: %s", len(pushes), countWords(states)); len(pushes) > linesMost && shown[""] != totals {
		shown[""] = totals
		fmt.Fprintln(r.err, clean(totals))
	}
	for _, line := range changed.lines() {
		fmt.Fprintln(r.err, clean(line))
	}
}

// reached reports whether waiting for a push is over.
func (r *pushRun) reached(p api.Push) bool {
	switch {
	case r.command == client.DeletePush:
		return false // until it is gone
	case p.State == api.PushComplete || p.State == api.PushCanceled || p.State == api.PushFailed:
		return true
	}
	return r.command != client.CancelFailback && !p.Finishing && (p.KeepsUp || p.State == api.PushCopying && p.Error != nil)
}

func (r *pushRun) printEnd(pushes []api.Push, topics []string, done []api.PushOutcome) error {
	var lines, failed []string
	if r.command == client.DeletePush && len(pushes) == 0 {
		line := "Deleted the push of " + someOf(topics) + "."
		if !slices.ContainsFunc(done, func(one api.PushOutcome) bool { return len(one.Changes) > 0 }) { // these delete a copy
			line += " The records that were pushed stay on the target."
		}
		lines = append(lines, line)
	}
	var notes causes
	for _, p := range pushes {
		ofEach := strings.NewReplacer(`of "`+p.TopicName+`"`, "of each", `Topic "`+p.TopicName+`"`, "Each")
		notes.addLine("", p.TopicName, ofEach.Replace(endLine(p)), endLine(p))
		if p.Error != nil || p.State == api.PushCanceled && r.command != client.CancelFailback {
			failed = append(failed, p.TopicName)
		}
		if p.QuarantineTopicName != "" && (p.State == api.PushFailed || p.State == api.PushCanceled) {
			notes.add("", p.TopicName, fmt.Sprintf("topic %s has the records that were saved before the failback ended.", p.QuarantineTopicName))
		} else if p.QuarantineTopicName != "" {
			notes.add("", p.TopicName, fmt.Sprintf("the records that were removed are in topic %s. Delete it when you no longer need them.",
				p.QuarantineTopicName))
		}
		told := done[slices.IndexFunc(done, func(o api.PushOutcome) bool { return o.TopicName == p.TopicName })].Warnings
		for _, text := range p.Warnings {
			if !slices.Contains(told, text) {
				notes.add("Warning: ", p.TopicName, text)
			}
		}
	}
	for _, line := range append(lines, notes.lines()...) {
		if r.format != "human" {
			fmt.Fprintln(r.err, clean(line))
		} else if err := r.say("%s", line); err != nil {
			return err
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("%d of %d topics failed: %s. See the lines above", len(failed), len(topics), someOf(failed))
	}
	return nil
}

func endLine(p api.Push) string {
	kind := "push"
	if p.Type == api.TypeFailback {
		kind = "failback"
	}
	switch {
	case p.Error != nil:
		return fmt.Sprintf("The %s of \"%s\" is %s: %s", kind, p.TopicName, p.State, pushError(p))
	case p.State == api.PushComplete && p.Type == api.TypeFailback:
		return fmt.Sprintf("Topic \"%s\" accepts writes on the source: move the clients there. On hawser, it is a mirror topic again.", p.TopicName)
	case p.State == api.PushComplete:
		return fmt.Sprintf("The push of \"%s\" is complete. The target's topic accepts writes: move the clients there.", p.TopicName)
	case p.State == "CANCELING": // it can still have kept up until now
	case p.KeepsUp && !p.Finishing && p.Type == api.TypeFailback:
		return fmt.Sprintf("The failback of \"%s\" is prepared, and keeps copying. To finish it, run the command without --prepare.", p.TopicName)
	case p.KeepsUp && !p.Finishing:
		return fmt.Sprintf("The push of \"%s\" has caught up, and keeps copying.", p.TopicName)
	}
	return fmt.Sprintf("The %s of \"%s\" is %s now.", kind, p.TopicName, p.State)
}
