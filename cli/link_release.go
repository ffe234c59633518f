package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/brief"
)

// ReleaseOptions is the command line of 'hawser link release'.
type ReleaseOptions struct {
	Link   string
	Source map[string]string // the configs of the connection
	Topics []string          // whose fences have no undo; none for the whole link
	// Confirm gets what would be changed, and says whether to do it.
	Confirm func(Release) (bool, error)
	// Amend gets the final plan. A hawser that still ran may have added to the confirmed one.
	Amend func(Release)
}

// Release is what 'hawser link release' does to the source.
type Release struct {
	// CompleteMs is the Unix time in ms up to which the source has all records and group offsets; nil if that is unknown.
	CompleteMs *int64   `json:"complete_ms"`
	Topics     []string `json:"topics"`
	Locks      []string `json:"deleted_locks"`
	// Changes has the ACLs, quotas and configs of the outage.
	Changes     []string `json:"changes"`
	WithFillers []string `json:"topics_with_fillers"`
	Contested   []string `json:"topics_with_unmirrored_values"`
	Users       []string `json:"changed_users"`
	// Undo is the topic that the plan comes from. Unless an ACL has Vouched for it, the release only deletes the Locks, and prints Commands.
	Undo              string   `json:"undo_topic"`
	Vouched           bool     `json:"vouched"`
	Commands          []string `json:"commands,omitempty"`
	MayEndWithFillers []string `json:"topics_that_may_end_with_fillers,omitempty"`
	// Denying has the ACLs that still keep a writer out of the Topics afterwards.
	Denying []string `json:"remaining_denies,omitempty"`
	// Locked has the topics that look like the locked copies of a move. Temporary has their configs that the move may have set for the copy.
	Locked    []string `json:"locked_topics,omitempty"`
	Temporary []string `json:"configs_that_may_be_temporary,omitempty"`
	// Standby says that the cluster is the standby of another Kafka. Incomplete has its topics whose copy has never caught up, or has stopped.
	Standby    bool     `json:"standby,omitempty"`
	Incomplete []string `json:"incomplete_topics,omitempty"`
	// Gap is the most offsets that a partition of such a standby leaves unused. WithoutGap has its topics that leave none.
	Gap        int64    `json:"gap,omitempty"`
	WithoutGap []string `json:"topics_without_gap,omitempty"`
	// Repeated says that such a standby was released before.
	Repeated bool `json:"repeated,omitempty"`
}

func (a *app) linkRelease() *cobra.Command {
	var address string
	var topics []string
	run := &switchRun{app: a}
	cmd := &cobra.Command{Use: "release <link>", Short: "Make the source live when hawser is lost", Args: exactArgs("<link>"),
		Long: "Lift the fence or lock of the source. A prepared source also gets the configs, ACLs and quotas of the outage.\nThe command needs no hawser broker.\n" +
			"The source lacks the last records of hawser, so use 'hawser link failback' while hawser works.\n" +
			"With the address of a Kafka that stands by for another, it makes that standby live. Its last transactions can be torn.\n" +
			"With the address of a move's target, it prints the commands that remove the locks there.",
		Example: "  hawser link release prod --source-bootstrap-server broker-1.example:9092 --admin-config admin.properties"}
	cmd.Flags().StringVar(&address, "source-bootstrap-server", "", "`addresses` of the source, as host:port")
	cmd.Flags().StringSliceVar(&topics, "topics", nil, "lift the fences of these source `topics`, if they were fenced singly or by a bidirectional link")
	run.admin.bind(cmd, "Use those of the failover or failback.")
	cmd.Flags().BoolVar(&run.dryRun, "dry-run", false, "show the plan, and change nothing")
	cmd.Flags().BoolVar(&run.yes, "yes", false, "do not ask for a confirmation")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkNotEmpty(cmd, "topics"); err != nil {
			return err
		}
		set, err := readLinkConfigs(a.err, nil, run.admin.values)
		if err != nil {
			return fmt.Errorf("--admin-config: %w", err)
		}
		set = a.connectionConfigs(set)
		set["bootstrap.servers"] = cmp.Or(address, set["bootstrap.servers"])
		if set["bootstrap.servers"] == "" {
			return errors.New("the address of the source is missing. Set --source-bootstrap-server HOST:PORT")
		}
		run.link = args[0]
		return run.release(cmd.Context(), set, topics)
	}
	return cmd
}

func (r *switchRun) release(ctx context.Context, set map[string]string, topics []string) error {
	if r.hooks.Release == nil {
		return errors.New("this program cannot release a source")
	}
	plans := []Release{}
	to := r.out
	if r.format != "human" {
		to = r.err
	}
	amend := func(p Release) {
		shown := slices.Sorted(slices.Values(plans[len(plans)-1].lines()))
		plans[len(plans)-1] = p
		for _, line := range p.lines() {
			if _, known := slices.BinarySearch(shown, line); !known {
				fmt.Fprintln(to, line)
			}
		}
	}
	err := r.hooks.Release(ctx, ReleaseOptions{Link: r.link, Source: set, Topics: topics, Amend: amend, Confirm: func(p Release) (bool, error) {
		plans = append(plans, p)
		fmt.Fprintln(to, dryRunMark(r.dryRun)+strings.Join(p.lines(), "\n"))
		switch {
		case r.dryRun || r.yes:
		case !isTerminal(r.in()):
			return false, errors.New("nothing was changed. Confirm the plan with --yes")
		case !r.ask(ctx, "To "+p.aim()+", type the name of the link: ", r.link):
			return false, errors.New("nothing was changed")
		}
		return !r.dryRun, nil
	}})
	switch {
	case err != nil:
		return err
	case r.format != "human":
		return r.printData(plans)
	case r.dryRun:
		return r.say("Nothing was changed.")
	case slices.ContainsFunc(plans, func(p Release) bool { return len(p.Locked) > 0 }):
		return r.say("The release is marked, but the topics above are still locked. Review their commands, and run them. Then check the ACLs of your " +
			"applications, because a move copies some of them only when their topic becomes writable.")
	case !slices.ContainsFunc(plans, func(p Release) bool { return p.Vouched || len(p.Locks) > 0 }):
		return r.say("The release is marked. No ACL was deleted. Review the plan above, and check that the source accepts writes.")
	}
	subject := "The " + plans[0].role()
	switch {
	case slices.ContainsFunc(plans, func(p Release) bool { return len(p.Commands) > 0 }):
		return r.say("%s is released. Review the commands above, then start the applications with its own address.", subject)
	case slices.ContainsFunc(plans, func(p Release) bool { return len(p.Denying) > 0 }):
		return r.say("%s is released. Check that those ACLs are your own, then start the applications with its own address.", subject)
	}
	return r.say("%s is live. Start the applications with its own address.", subject)
}

func (p Release) role() string {
	if p.Standby {
		return "standby"
	}
	return "source"
}

func (p Release) aim() string {
	if len(p.Locked) > 0 {
		return "mark the release"
	}
	return "make the " + p.role() + " live"
}

func (p Release) lines() []string {
	lines := []string{"It is unknown whether the source has caught up. It may lack any records of the outage."}
	if p.Standby {
		lines[0] = "It is unknown how far the standby has caught up."
	}
	if p.CompleteMs != nil {
		lines[0] = fmt.Sprintf("The %s has all records up to %s. Its groups continue from then, and can repeat later records.",
			p.role(), time.UnixMilli(*p.CompleteMs).UTC().Format(time.RFC3339))
	}
	if p.Repeated {
		lines[0] = "The standby was released before, so nothing is left to unlock."
	}
	if len(p.Locked) > 0 {
		lines[0] = "These topics seem to have the lock of a move, and may lack its last records: " + clean(brief.Quoted(p.Locked)) + "."
	}
	for _, change := range p.Changes {
		lines = append(lines, "  "+clean(change))
	}
	for _, lock := range p.Locks {
		lines = append(lines, "  Delete   "+clean(lock))
	}
	asks := "These ACLs can also keep writers out. Remove only those of hawser:"
	if len(p.Locked) > 0 {
		asks = "These commands remove the locks. Leave out any ACL that is your own:"
	}
	if p.Undo != "" {
		asks = "The topic also asks for these changes. Save them, and run only those that you recognize:"
		change := "  Replace  topic " + clean(p.Undo) + " and its ACLs by an empty topic and ACLs that mark the release"
		if p.Standby && p.Vouched {
			change = "  Mark     the release in topic " + clean(p.Undo) + ", with an empty topic and with ACLs, so that a returning hawser changes nothing here"
		}
		lines = append(lines, change)
	}
	if p.Gap > 0 {
		lines = append(lines, fmt.Sprintf("  Leave    a gap of at most %d offsets in a partition, so that jobs with their own offsets skip no new record", p.Gap),
			"Warning: The gap is too short if the other Kafka has gone on accepting records after hawser was lost.")
	}
	if p.Standby {
		lines = append(lines, "Warning: The last transactions can be torn, because the standby may have got only a part of each.",
			"Warning: Nothing fences the other Kafka. Keep the applications away from it if it comes back.")
	}
	if p.Undo != "" && !p.Vouched {
		lines = append(lines, "Warning: No ACL vouches for that topic, so an earlier version of hawser or any application may have written it. "+
			"The release deletes only ACLs that have the shape of hawser's lock.")
	}
	if len(p.Commands) > 0 {
		lines = append(lines, asks)
	}
	for _, command := range p.Commands {
		lines = append(lines, "  "+clean(command))
	}
	warn := func(names []string, text string) {
		if len(names) > 0 {
			lines = append(lines, "Warning: "+text+": "+clean(strings.Join(names, ", "))+".")
		}
	}
	warn(p.WithoutGap, "These topics get no gap, so new records get offsets that the other Kafka may have used")
	warn(p.WithFillers, "These incomplete copies have records without key and value, and stay locked. Save what you need, then delete them and hawser's ACLs")
	warn(p.Incomplete, "The copies of these topics are not complete, so they can also lack older records and group offsets")
	warn(p.Temporary, "These configs may be temporary. Compare them with your definitions, and remember that a shorter retention deletes records")
	warn(p.MayEndWithFillers, "These topics may end with records without key and value. If so, remove them with kafka-delete-records.sh")
	warn(p.Contested, "Keys of these topics may have the values of unmirrored records")
	warn(p.Users, "These users were changed on hawser. Change them on the source too")
	warn(p.Denying, "These ACLs still deny writes")
	return lines
}
