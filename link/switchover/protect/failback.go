package protect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/standing"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/clients"
	"github.com/hawserio/hawser/link/switchover/outage"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// away is the topics that a failback is about. All lists are sorted.
type away struct {
	old     []string // have a mirror record, or had one over a deleted link
	created []string // during the outage
	staying []string // were created during the outage, but do not belong to the link
	own     []string // were created here before, and never had a source
	deleted []string // here, during the outage
	sinceMs int64
}

func (a away) returning() []string {
	return slices.Sorted(slices.Values(slices.Concat(a.old, a.created)))
}

func (r *Runner) away(img *meta.Image, s meta.Switchover, leave []string) away {
	a, link, set := away{sinceMs: math.MaxInt64}, img.Links[r.ID], r.Remote.Settings()
	if link == nil {
		return a
	}
	if plan.Step(s.Step).Open() && s.FailoverMs != 0 {
		a.sinceMs = s.FailoverMs
	}
	for _, m := range r.mirrors(img) {
		if !m.State.Live() && !slices.Contains(leave, m.Topic.Name) {
			a.old, a.sinceMs = append(a.old, m.Topic.Name), min(a.sinceMs, m.Rec.StateMs)
		}
	}
	for id, awaited := range outage.Awaited(img, link) {
		if t := img.Topics[id]; awaited && !slices.Contains(leave, t.Name) {
			a.old, a.sinceMs = append(a.old, t.Name), min(a.sinceMs, t.Origin.StoppedMs)
		}
	}
	beganMs := outage.Began(img, r.ID, a.sinceMs)
	for id, t := range img.Topics {
		name, prefixed := strings.CutPrefix(t.Name, set.Prefix)
		switch {
		case img.Mirrors[id] != nil || t.Origin != nil || kafka.IsInternal(t.Name) || quarantine.Is(t.Name):
		case slices.Contains(leave, t.Name):
		case t.CreatedMs < beganMs:
			a.own = append(a.own, t.Name)
		case !prefixed || name == "" || set.AutoCreate.Enabled && !set.AutoCreate.Filters.Match(name):
			a.staying = append(a.staying, t.Name)
		default:
			a.created = append(a.created, t.Name)
		}
	}
	for _, h := range img.Histories {
		if h.Stop != nil && h.Stop.Outage == r.ID && img.TopicByName(h.Name) == nil {
			a.deleted = append(a.deleted, h.Name)
		}
	}
	for _, list := range [][]string{a.old, a.created, a.staying, a.own, a.deleted} {
		slices.Sort(list)
	}
	a.deleted = slices.Compact(a.deleted)
	return a
}

// failback is a command to fail back, with what it has found out.
type failback struct {
	*Runner
	*planning
	cmd      Command
	rq       api.FailbackRequest
	link     *meta.Link
	s        meta.Switchover
	options  meta.Return
	away     away
	outcomes []push.Outcome
	needed   []string // topics that need a method
}

func (r *Runner) failBack(ctx context.Context, cmd Command, p *planning) error {
	s, step := r.record()
	f := &failback{Runner: r, planning: p, cmd: cmd, rq: *cmd.Failback, link: r.image().Links[r.ID], s: s}
	if !step.Open() {
		f.s = successor(s)
	}
	switch {
	case step.Fences():
		p.await("FAILING_OVER", nil, "The link is still failing over.")
		return nil
	case step == plan.StepSwitching || step == plan.StepOpening:
		p.Summary = "The topics are switching to the source."
		return r.storeAdmin(ctx, cmd, p, s)
	}
	if err := f.chooseOptions(); err != nil {
		return err
	}
	if len(f.away.returning()) == 0 && !step.Open() {
		p.finished("The source is live already.")
		return nil
	}
	if r.image().Restore.Waits(r.ID) {
		p.block("RESTORE_NOT_CONFIRMED", nil, "The link cannot change its source: %s.", meta.RestoreWaits)
		return nil
	}
	if err := f.plan(ctx); err != nil {
		return err
	}
	f.suggest()
	if p.stops(cmd) {
		return nil
	}
	f.options.AtMs, f.options.Finish, f.s.Undone, f.s.Return = r.nowMs(), !f.rq.Prepare, "", &f.options
	f.reportPlan()
	r.show(wait{})
	return r.store(ctx, f.s, plan.StepCopying, cmd.Admin)
}

// storeAdmin lets a step that cannot be planned again have new credentials.
func (r *Runner) storeAdmin(ctx context.Context, cmd Command, p *planning, s meta.Switchover) error {
	if p.stops(cmd) || len(cmd.Admin) == 0 {
		return nil
	}
	return r.store(ctx, s, plan.Step(s.Step), cmd.Admin)
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func without(list, some []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(name string) bool { return slices.Contains(some, name) })
}

// chooseOptions adds the options of the command to those of the failback that it resumes.
func (f *failback) chooseOptions() error {
	rq, o, img := f.rq, &f.options, f.image()
	if f.s.Return != nil {
		*o = *f.s.Return
	}
	all := f.Runner.away(img, f.s, nil)
	known := slices.Concat(all.old, all.created, all.staying)
	for flag, names := range map[string][]string{"--recreate": rq.Recreate, "--translate-offsets": rq.TranslateOffsets, "--leave": rq.Leave} {
		if unknown := without(names, known); len(unknown) > 0 && len(known) > 0 {
			return refuse("Topic '%s' of %s was neither failed over nor created during the outage. Nothing was changed.", unknown[0], flag)
		}
	}
	if unknown := without(rq.Delete, all.deleted); len(unknown) > 0 && len(known) > 0 {
		return refuse("Topic '%s' of --delete was not deleted here during the outage. Nothing was changed.", unknown[0])
	}
	named := slices.Concat(union(rq.Recreate, nil), union(rq.TranslateOffsets, nil), union(rq.Leave, nil))
	if len(union(named, nil)) < len(named) {
		return refuse("A topic can be in only one of --recreate, --translate-offsets and --leave. Nothing was changed.")
	}
	for _, name := range rq.Leave {
		if stored.Running(img.FailbackOf(img.TopicIDs[name])) {
			return refuse("Topic '%s' is being copied to the source. To leave it here, first run 'hawser mirror failback %[1]s --cancel'.", name)
		}
	}
	o.Recreate, o.Translate = union(without(o.Recreate, named), rq.Recreate), union(without(o.Translate, named), rq.TranslateOffsets)
	o.Leave = union(without(o.Leave, named), rq.Leave)
	o.NoLock, o.AcceptDifference = o.NoLock || rq.NoLock, o.AcceptDifference || rq.AcceptDifference
	o.NoClients = o.NoClients || rq.NoLock
	f.away = f.Runner.away(img, f.s, o.Leave)
	return nil
}

// plan finds all that the failback does, and all of its obstacles.
func (f *failback) plan(ctx context.Context) error {
	a, cluster, err := f.connect(ctx)
	if err != nil || a == nil {
		return err
	}
	defer a.Close()
	replaced := cluster != f.link.RemoteClusterID
	if replaced && !f.planReplacement(cluster) {
		return nil
	}
	_, err = a.ACLs(ctx)
	if kafka.CodeOf(err) == kafka.SecurityDisabled {
		f.options.NoLock = true
		f.warn("The source has no authorizer, so it cannot be locked. Keep producers away from it: one foreign record ends the copy of its topic.")
	}
	if replaced {
		f.s.Rebuilt = true
		err = f.assessReplacement(ctx, a)
	} else {
		err = f.assess(ctx)
	}
	if err == nil && f.planFalseAlarm() {
		return nil
	}
	if err == nil {
		f.planTopics()
		f.planSchemas(ctx)
		err = errors.Join(f.planDeletions(ctx, a), f.planAccess(ctx, a))
	}
	if err != nil && ctx.Err() == nil {
		f.await(errcode.Of(err), nil, "The source cannot be compared with this cluster: %s", sentence(err.Error()))
		return nil
	}
	if err != nil || !replaced || f.stops(f.cmd) {
		return err
	}
	f.s.Return = nil // its failbacks have written to the old cluster
	if err := f.store(ctx, f.s, plan.StepHere, nil); err != nil {
		return err
	}
	if err := f.replaceSource(ctx, cluster); err != nil {
		return err
	}
	f.s, _ = f.record()
	f.link, f.needed = f.image().Links[f.ID], nil
	f.SwitchPlan = api.SwitchPlan{Lines: f.Lines[:1], Warnings: []string{}, Obstacles: []api.Obstacle{}}
	if f.link == nil {
		return errDeleted
	}
	if err = f.plan(ctx); len(f.Obstacles) > 0 {
		f.warn("The link has accepted cluster %s as its source.", cluster)
	}
	return err
}

// connect returns a connection to whichever cluster answers at the address of the source, and its ID. It is nil after an obstacle.
func (f *failback) connect(ctx context.Context) (a admin, cluster string, _ error) {
	anyone, err := f.dial(f.link, f.cmd.Admin, "")
	if err != nil {
		return nil, "", refuse("The credentials cannot be used: %v.", err)
	}
	defer anyone.Close()
	asking, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	answer, err := anyone.Probe(asking)
	switch {
	case errcode.Of(err) == string(mirror.Authentication) && err != nil:
		f.block(api.NeedsCredentials, nil, "The source refuses the credentials: %s Create that user there, or name others with --admin-config.",
			sentence(err.Error()))
		return nil, "", nil
	case err != nil:
		f.block("SOURCE_DOWN", nil, "The source does not answer: %s", sentence(err.Error()))
		return nil, "", ctx.Err()
	}
	f.Remote.Check() // the link may not know yet that its source is back
	a, err = f.dial(f.link, f.cmd.Admin, answer.ClusterID)
	return a, answer.ClusterID, err
}

// pushCommand returns the command that begins the failbacks of some topics.
func pushCommand(o meta.Return, topics, created []string) push.Command {
	whole := &push.Whole{Methods: map[string]plan.Method{}, New: created, NoClients: o.NoClients}
	for _, name := range o.Recreate {
		whole.Methods[name] = plan.Recreate
	}
	for _, name := range o.Translate {
		whole.Methods[name] = plan.TranslateOffsets
	}
	return push.Command{Verb: push.Failback, Topics: topics, Whole: whole, Prepare: true, LiveWins: true, NoLock: o.NoLock,
		AcceptDifference: o.AcceptDifference}
}

// assess compares the topics with the source. Those that need another method are tried with it, because it can meet other obstacles.
func (f *failback) assess(ctx context.Context) (err error) {
	cmd := pushCommand(f.options, f.away.returning(), f.away.created)
	cmd.Configs, cmd.ValidateOnly = f.cmd.Admin, true
	if f.outcomes, err = f.Pushes.Command(ctx, cmd); err != nil {
		return err
	}
	var reasons standing.Same
	for _, out := range f.outcomes {
		if out.Found.NeedsMethod {
			f.needed, cmd.Whole.Methods[out.Topic] = append(f.needed, out.Topic), plan.Recreate
			if slices.Contains(f.away.created, out.Topic) {
				out.Text = fmt.Sprintf("Topic '%s' was created here during the outage, and the source has another one with this name.", out.Topic)
			}
			reasons.Add(out.Topic, withoutOptions(out.Text))
		}
	}
	if len(f.needed) == 0 {
		return nil
	}
	f.needMethod(strings.Join(reasons.Texts(2), " "))
	cmd.Topics = f.needed
	again, err := f.Pushes.Command(ctx, cmd)
	for _, out := range again {
		f.outcomes[slices.IndexFunc(f.outcomes, func(first push.Outcome) bool { return first.Topic == out.Topic })] = out
	}
	return err
}

func (f *failback) needMethod(why string) {
	f.block(api.NeedsMethod, f.needed, "%s --recreate saves the source's own records in a quarantine topic, deletes its "+
		"topic, and creates it again. --translate-offsets appends to it instead, at other offsets.", why)
}

// planTopics sums up the outcomes of all topics.
func (f *failback) planTopics() {
	byVerb := map[string][]string{}
	var warnings, refused, passing standing.Same
	var groups, configured, streams, missing []string
	var total push.Found
	var unused int64
	var fill time.Duration
	old, known, img := 0, 0, f.image()
	for _, out := range f.outcomes {
		found := out.Found
		f.Topics = append(f.Topics, out.JSON())
		for _, text := range out.Warnings {
			warnings.Add(out.Topic, text)
		}
		switch {
		case len(out.Missing) > 0:
			for _, p := range out.Missing {
				missing = append(missing, p.Operation+" on "+strings.ToLower(p.ResourceType)+"s")
			}
		case out.Code != 0 && found.Passing:
			passing.Add(out.Topic, strings.ReplaceAll(out.Text, ", and try again", ""))
		case out.Code != 0:
			refused.Add(out.Topic, strings.ReplaceAll(out.Text, " --config", " --admin-config"))
		}
		add := func(verb string, is bool) {
			if is {
				byVerb[verb] = append(byVerb[verb], out.Topic)
			}
		}
		add("Continue", !found.Assessed && out.Code == 0)
		if !found.Assessed {
			continue
		}
		add("Create", !found.Exists)
		add("Recreate", found.Exists && out.Method == plan.Recreate)
		add("Append", found.Exists && out.Method == plan.TranslateOffsets)
		add("Return", found.Exists && out.Method != plan.Recreate && out.Method != plan.TranslateOffsets)
		add("Keep", found.Unmirrored > 0 && out.Method != plan.Recreate)
		add("Repair", found.Keys > 0)
		add("Clean", found.Fillers)
		add("Change", found.Configs > 0 || found.Widens && out.Method != plan.Recreate)
		total.Offsets, total.Keys, groups = total.Offsets+found.Offsets, total.Keys+found.Keys, append(groups, found.Groups...)
		configured, streams = union(configured, found.Configured), union(streams, found.Streams)
		unused, fill = unused+out.OffsetsToFill, fill+out.FillTime
		if out.Method != plan.Recreate {
			total.Unmirrored += found.Unmirrored
		}
		if !slices.Contains(f.away.created, out.Topic) {
			old++
		}
		// A topic that an unfinished failback has deleted says nothing about the source.
		if p := img.FailbackOf(img.TopicIDs[out.Topic]); found.Known || p != nil && p.Target.Deleted && stored.StageOf(p) != plan.Complete {
			known++
		}
	}
	f.s.Rebuilt = f.s.Rebuilt || old > 0 && old == len(f.away.old) && known == 0
	f.Summary = fmt.Sprintf("The failback returns %s to the source.", standing.Count(len(f.outcomes), "topic"))
	if total.Offsets > 0 {
		f.Summary += fmt.Sprintf(" It copies about %s.", standing.Count(int(total.Offsets), "record"))
	}
	f.about("Continue", "the copy of %s: %s", byVerb["Continue"])
	f.about("Return", "%s at the same offsets: %s", byVerb["Return"])
	f.about("Create", "%s that the source lacks: %s", byVerb["Create"])
	f.about("Recreate", "%s: %s. That saves the records that only the source has, and DELETES its topics", byVerb["Recreate"])
	f.about("Append", "to %s, at other offsets: %s", byVerb["Append"])
	f.about("Change", "the configs or partitions of %s: %s", byVerb["Change"])
	f.about("Keep", "up to "+standing.Count(int(total.Unmirrored), "unmirrored record")+" in %s: %s. Consumer groups that have gone on here skip them", byVerb["Keep"])
	f.about("Repair", standing.Count(total.Keys, "key")+" of those in %s, to the values of this cluster: %s. That undoes what producers have written there since", byVerb["Repair"])
	if fill >= time.Second {
		f.line("Fill", "up to %s, such as those of the gap, with transaction markers. That takes about %s", standing.Count(int(unused), "unused offset"),
			standing.Duration(&fill))
	}
	f.about("Clean", "%s of the fillers that use up their holes: %s. For that, hawser turns on compaction and new segments, and keeps consumers "+
		"out if it can lock", byVerb["Clean"])
	groups = union(groups, nil)
	if len(groups) > 0 {
		f.line("Commit", "the offsets of %s: %s", standing.Count(len(groups), "group"), standing.List(groups))
	}
	if len(streams) > 0 {
		f.line("Create", "%s that the source lacks: %s", standing.Count(len(streams), "streams group"), standing.List(streams))
	}
	if clients.NeedsTransactionLog(img, f.link) {
		f.line("Create", "%s", clients.TransactionLogText)
	}
	if len(configured) > 0 {
		f.line("Change", "the configs of %s: %s", standing.Count(len(configured), "group"), standing.List(configured))
	}
	if !f.options.NoLock && len(f.outcomes) > len(byVerb["Continue"]) {
		f.line("Lock", "the source's topics with ACLs, and turn off their retention and compaction, until the switch")
	}
	left := union(f.away.staying, f.options.Leave)
	f.about("Leave", "%s on this cluster: %s", left)
	if f.Remote.Settings().Prefix == "" {
		f.about("Leave", "%s that only this cluster had before the outage: %s. 'hawser push create' copies a topic", f.away.own)
	}
	if slices.ContainsFunc(left, func(name string) bool { return f.image().Mirrors[f.image().TopicIDs[name]] != nil }) && settings.ClientsOf(f.link.Configs).Moves() {
		f.warn("Clients of the bootstrap address stay here while topics do. To move them, run 'hawser link switch --to source' afterwards.")
	}
	f.Warnings = append(f.Warnings, warnings.Texts(textsMax)...)
	if len(missing) > 0 {
		f.block(api.NeedsCredentials, nil, "The credentials lack permissions on the source: %s. Grant them, or name others with --admin-config.",
			strings.Join(union(missing, nil), ", "))
	}
	f.refused(&refused, false)
	f.refused(&passing, true)
}

// planDeletions finds the topics that were deleted here, and that the source still has.
func (f *failback) planDeletions(ctx context.Context, a admin) error {
	prefix := f.Remote.Settings().Prefix
	there := make([]string, len(f.away.deleted))
	for i, name := range f.away.deleted {
		there[i] = strings.TrimPrefix(name, prefix)
	}
	found, err := a.Describe(ctx, there)
	if err != nil {
		return err
	}
	before := f.options.Delete
	f.options.Delete = map[string]kafka.TopicID{}
	var kept []string
	for i, name := range f.away.deleted {
		switch t := found[there[i]]; {
		case !t.Exists:
		case !slices.Contains(f.rq.Delete, name) && (before[there[i]] != t.ID || t.ID.IsZero()):
			kept = append(kept, name)
		case slices.Contains(t.Denied, "DELETE"):
			f.block(api.NeedsCredentials, []string{name}, "The credentials may not delete topic '%s' on the source.", there[i])
		default:
			f.options.Delete[there[i]] = t.ID
		}
	}
	f.about("Delete", "%s on the source, with all records: %s", slices.Sorted(maps.Keys(f.options.Delete)))
	f.about("Mirror", "%s again that you deleted here: %s. --delete NAME deletes one on the source instead", kept)
	return nil
}

// suggest sets the command that gets past the obstacles, if options do.
func (f *failback) suggest() {
	rq, helps := f.rq, false
	for _, o := range f.Obstacles {
		switch o.Code {
		case api.NeedsMethod:
			rq.Recreate, rq.TranslateOffsets, helps = union(rq.Recreate, o.Names), without(rq.TranslateOffsets, o.Names), true
		case api.NeedsPasswords:
			rq.PasswordsSet, helps = true, true
		case api.NeedsClusterID:
			rq.NewClusterID, helps = o.Names[0], true
		}
	}
	if !helps {
		return
	}
	f.NextCommand = shellword.Command("hawser link failback", f.Name)
	for _, option := range []struct {
		flag   string
		on     bool
		values []string
	}{
		{"--prepare", rq.Prepare, nil}, {"--new-cluster-id", rq.NewClusterID != "", []string{rq.NewClusterID}}, {"--passwords-set", rq.PasswordsSet, nil},
		{"--no-lock", rq.NoLock, nil}, {"--accept-difference", rq.AcceptDifference, nil}, {"--delete", len(rq.Delete) > 0, rq.Delete},
		{"--leave", len(rq.Leave) > 0, rq.Leave}, {"--translate-offsets", len(rq.TranslateOffsets) > 0, rq.TranslateOffsets},
		{"--recreate", len(rq.Recreate) > 0, rq.Recreate},
	} {
		switch {
		case !option.on:
		case option.values == nil:
			f.NextCommand += " " + option.flag
		default:
			f.NextCommand += " " + option.flag + "=" + shellword.Quote(strings.Join(option.values, ","))
		}
	}
}

// reportPlan adds to the report what the command begins.
func (f *failback) reportPlan() {
	if f.s.Report == nil { // commands for single topics have failed the link over
		amend(&f.s, func(report *api.OutageReport) {
			report.SourceClusterID = f.link.RemoteClusterID
			report.Failover = &api.ReportedFailover{At: timeText(min(f.away.sinceMs, f.options.AtMs)), Topics: len(f.away.old)}
		})
		reportStops(&f.s, f.mirrors(f.image()), 0)
	}
	amend(&f.s, func(report *api.OutageReport) {
		back := cmp.Or(report.Failback, &api.ReportedFailback{At: timeText(f.options.AtMs)})
		report.Failback, back.Principal, back.Topics = back, f.cmd.Principal, len(f.outcomes)
		for _, line := range f.Lines {
			if line.Verb != "Continue" && !slices.Contains(back.Lines, line) && len(back.Lines) < linesMax {
				back.Lines = append(back.Lines, line)
			}
		}
		// The switch needs a confirmation of the passwords, which has its own line.
		back.Warnings = slices.DeleteFunc(withTexts(back.Warnings, f.Warnings), func(text string) bool { return strings.HasPrefix(text, noPasswords) })
		for _, out := range f.outcomes {
			if t := reported(report, out.Topic); out.Found.Assessed && t.Unmirrored == nil && !f.s.Rebuilt && (out.Found.Exists ||
				slices.Contains(f.away.created, out.Topic)) { // what a lost topic had is unknown
				t.Unmirrored = &out.Found.Unmirrored
			}
		}
	})
}
