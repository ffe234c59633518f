package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/gapplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/failover"
	"github.com/hawserio/hawser/link/switchover/rolechange"
	"github.com/hawserio/hawser/meta"
)

// topicsMax is how many topics one command may name.
const topicsMax = 100_000

// checkMax limits the time for one question to the source.
const checkMax = 15 * time.Second

// patternMax is the length of a pattern, in bytes.
const patternMax = 1000

// Command carries out a command to mirror topics of a link. It returns one Outcome for each topic, by name, once the command is stored. What the command
// starts continues in the background, also after a restart.
func (ls *Links) Command(ctx context.Context, link string, cmd Command) ([]Outcome, error) {
	event, err := cmd.event()
	if err != nil {
		return nil, err
	}
	img, rec, err := ls.named(link)
	if err != nil {
		return nil, err
	}
	names, err := selected(cmd.Topics, cmd.Pattern, matched(img, rec, event))
	if err != nil {
		return nil, err
	}
	if r := ls.runner(rec.ID); r != nil && (event == mirror.RestoreAsked || event == mirror.ReverseAsked) {
		r.roles.AwaitRoleChanges(ctx, names, event)
		img = r.roles.CheckHolds(ctx, ls.roles.AwaitStops(ctx, rec.ID, names), names)
	}
	e := newExecution(ls, rec, cmd, event)
	if err := cmp.Or(e.checkMove(), e.checkPair(stored.StepOf(img, e.link.ID)), e.chooseGap()); err != nil {
		return nil, err
	}
	if e.declinesFence() && !cmd.ValidateOnly {
		if err := ls.env.Metadata.RequireUpgraded(ctx); err != nil {
			return nil, failure.OfRequest("A promotion with --no-fence needs all brokers to run this version. %v", err)
		}
	}
	target := e.askTarget(ctx)
	e.check(ctx, img, names, target)
	if err := e.planLoss(ctx, img, target); err != nil {
		return nil, err
	}
	stopsAreStored, err := e.fenceSource(ctx, img)
	if err != nil {
		return nil, err
	}
	defer stopsAreStored()
	if cmd.Recovery != nil {
		if err := e.recover(ctx, img, names); err != nil {
			return nil, err
		}
	} else {
		e.removeTorn(ctx, img)
	}
	if !cmd.ValidateOnly && len(e.failbacks) > 0 {
		if err := e.abandonFailbacks(ctx); err != nil {
			return nil, err
		}
	}
	if !cmd.ValidateOnly && len(e.stranded) > 0 {
		if err := e.openHere(ctx); err != nil {
			return nil, err
		}
	}
	if !cmd.ValidateOnly && len(e.ids) > 0 && cmd.Recovery == nil {
		r := ls.runner(rec.ID)
		if err := e.storeAll(ctx, r); err != nil {
			if r != nil && e.willFence {
				r.pushes.Footprint().DoubtStop()
			}
			return nil, err
		}
	}
	list := make([]Outcome, 0, len(names))
	for _, name := range names {
		if out := e.outcomes[name]; cmd.Pattern == "" || !e.unrelated[name] {
			list = append(list, *out)
		}
	}
	return list, nil
}

// Matching lists the topics that a command selects with its pattern, sorted. So a caller can check the user's permissions for each of them, and then give
// the command for those topics.
func (ls *Links) Matching(link string, cmd Command) ([]string, error) {
	event, err := cmd.event()
	if err != nil {
		return nil, err
	}
	img, rec, err := ls.named(link)
	if err != nil {
		return nil, err
	}
	return selected(nil, cmd.Pattern, matched(img, rec, event))
}

// selected lists the topics of a command, sorted, each once.
func selected(topics []string, pattern string, match func(whole *regexp.Regexp) []string) ([]string, error) {
	switch {
	case len(topics) == 0 && pattern == "":
		return nil, failure.OfRequest("No mirror topics are selected. Set mirror topic names, or a pattern that matches full names.")
	case len(topics) > topicsMax:
		return nil, failure.OfRequest("The command has %d topics. The maximum is %d.", len(topics), topicsMax)
	case len(pattern) > patternMax:
		return nil, failure.OfRequest("The pattern has %d characters. The maximum is %d.", len(pattern), patternMax)
	}
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	if pattern == "" {
		return topics, nil
	}
	// Compile it without brackets first. A pattern such as "a)|(b" would close them, and then match the beginnings of names.
	_, err := regexp.Compile(pattern)
	if err != nil {
		return nil, failure.OfRequest("The pattern %q is not a valid regular expression: %v.", pattern, err)
	}
	whole, err := regexp.Compile(`\A(?:` + pattern + `)\z`)
	if err != nil {
		return nil, failure.OfRequest("The pattern %q cannot be used: %v.", pattern, err)
	}
	names := match(whole)
	if len(topics) > 0 {
		names = slices.DeleteFunc(names, func(name string) bool { _, asked := slices.BinarySearch(topics, name); return !asked })
	}
	return names, nil
}

// matched returns how a pattern selects the topics of a command, sorted.
func matched(img *meta.Image, link *meta.Link, event mirror.Event) func(*regexp.Regexp) []string {
	return func(whole *regexp.Regexp) (names []string) {
		if event == mirror.RestoreAsked {
			return restorable(img, link.ID, whole)
		}
		for _, m := range stored.Mirrors(img, link.ID) {
			if whole.MatchString(m.Topic.Name) {
				names = append(names, m.Topic.Name)
			}
		}
		for name, ret := range link.Returns { // such a topic may have no mirror topic, and must not stay closed unnoticed
			isClosed := stored.ReturnIn(ret, stored.ReturnLocking, stored.ReturnOpening, stored.ReturnReleasing)
			if event == mirror.FailoverAsked && isClosed && whole.MatchString(name) {
				names = append(names, name)
			}
		}
		slices.Sort(names)
		return slices.Compact(names)
	}
}

// execution is a command that is being carried out.
type execution struct {
	ls        *Links
	link      *meta.Link
	cmd       Command
	event     mirror.Event
	begun     time.Time
	outcomes  map[string]*Outcome
	ids       []kafka.TopicID        // of the topics that accept the command
	failbacks []string               // topics whose failback a failover ends
	stranded  []stored.Mirror        // topics that a failover opens here in place of a target
	gap       int64                  // offsets that a failover leaves unused
	removed   map[string][]int64     // offsets that the last cut of a pair removes, by topic and partition
	gaps      map[string]gapplan.Gap // replace gap if the link has a target

	tracksTransactions bool // it is read once, so that all parts of the command agree
	willFence          bool // the source accepts the fences of the command

	// Results of the checks before the command is stored:
	states    leaders.Parts[leaders.State] // of all mirror topics, in a failover
	proven    map[kafka.TopicID]bool       // FAILED, but the source is still the one that was mirrored
	ended     map[kafka.TopicID]string     // the reversal that the mirror topic has ended for this failover, after the hand-over
	restores  map[kafka.TopicID]*rolechange.PlannedRestore
	doubts    map[kafka.TopicID]string // why a restore may be on the wrong cluster
	unrelated map[string]bool          // topics that the other cluster never mirrored, so a pattern does not select them
	refusals  map[kafka.TopicID]error  // why the other cluster, or its state, does not allow the command
	released  map[kafka.TopicID]*ReleasedTopic
	answered  map[kafka.TopicID]bool    // the source has told its end offsets during the command
	written   map[kafka.TopicID][]int32 // in the dry run of a promotion: the partitions that are not quiet
}

func newExecution(ls *Links, link *meta.Link, cmd Command, event mirror.Event) *execution {
	return &execution{
		ls: ls, link: link, cmd: cmd, event: event, begun: ls.env.Now(), outcomes: map[string]*Outcome{}, proven: map[kafka.TopicID]bool{},
		ended: map[kafka.TopicID]string{}, restores: map[kafka.TopicID]*rolechange.PlannedRestore{}, unrelated: map[string]bool{},
		refusals: map[kafka.TopicID]error{}, released: map[kafka.TopicID]*ReleasedTopic{}, doubts: map[kafka.TopicID]string{},
		answered: map[kafka.TopicID]bool{}, gaps: map[string]gapplan.Gap{},
		tracksTransactions: settings.TracksTransactions(ls.env.Metadata.Image(), link),
	}
}

// check checks the command for each topic, and changes nothing. A dry run ends here.
func (e *execution) check(ctx context.Context, img *meta.Image, names []string, target *moveplan.TargetState) {
	e.prove(ctx, img, names)
	e.states = e.failoverStates(ctx, img)
	open := e.openTransactions(img, names, e.states)
	e.askPeer(ctx, img, names, open)
	e.askRestoring(ctx, img, names)
	e.planRestores(ctx, img, names)
	missing := e.listMissing(ctx, img, names)
	unheard := e.askEnds(ctx, img, names)
	readers := e.askReaders(ctx, img, names)
	h := hear(e.ls, ReportAsked{Links: []kafka.TopicID{e.link.ID}})
	returning := e.heldByReturns(ctx, img)
	for _, name := range names {
		out := &Outcome{Topic: name}
		e.outcomes[name] = out
		if why := returning[name]; why != "" {
			out.Code, out.Text = 400, why
			continue
		}
		m, err := e.find(img, name)
		if err != nil {
			out.Code, out.Text = 404, err.Error()
			continue
		}
		if img.Mirrors[m.Topic.ID] != nil {
			out.Lags = e.ls.mirrorInfo(img, e.link, m, h).Lags
			e.showUnheard(m, out, unheard[m.Topic.ID], h)
			e.showTarget(m, out, target)
		}
		out.Open, out.Released = open[m.Topic.ID], e.released[m.Topic.ID]
		out.Missing, out.Warnings = missing[m.Topic.ID], slices.Concat(e.warnings(m), e.mayTear(m), e.disturbs(img, m), readers[name])
		out.Warnings = slices.Concat(out.Warnings, e.losesForwarded(out.Lags), e.acceptedDifferences(m, target), e.lackedRecords(img, m))
		if name == names[0] { // it is about the link
			aboutLink := slices.Concat(e.notReady(), e.staying(img, names))
			if target != nil {
				out.LinkWarnings = aboutLink
			} else {
				out.Warnings = append(out.Warnings, aboutLink...)
			}
		}
		out.Offline = failover.OfflineOf(m, e.states)
		e.showRestore(m.Topic.ID, out)
		if e.endsFailback(img, m) {
			e.failbacks = append(e.failbacks, name)
			continue
		}
		if opensWithoutTarget := e.stops() && m.State.Live() && stored.TargetName(e.link) == ""; (opensWithoutTarget || e.opensHere(img, m)) &&
			stored.HasFreed(img, m.Topic.ID) {
			out.Code, out.Text = 400, fmt.Sprintf("Topic '%s' cannot open on hawser, which has freed its older records. Use it on the source or on the "+
				"target, or delete the mirror topic and mirror it again.", name)
			continue
		}
		if e.opensHere(img, m) {
			e.stranded = append(e.stranded, m)
			continue
		}
		if e.awaitsTarget(img, m) {
			continue
		}
		if err := e.allowed(m); err != nil {
			out.Code, out.Text, out.Already = 400, err.Error(), e.already(m)
			continue
		}
		e.ids = append(e.ids, m.Topic.ID)
		out.Gap, _ = e.gapOf(m)
	}
}

// already reports whether a promotion or failover has nothing to do, because the topic is STOPPED. This does not count for a topic that a restore uses:
// a failover may be meant to release it, which needs Release.
func (e *execution) already(m stored.Mirror) bool {
	stops := e.event == mirror.PromoteAsked || e.event == mirror.FailoverAsked
	staysRefused := m.Rec.Move != nil && stored.TargetName(e.link) == "" // the operator expects it to open here
	return stops && m.State == mirror.Stopped && m.Rec.Hold == nil && !staysRefused
}

// command is the command to one topic, with what was found out about the topic.
func (e *execution) command(m stored.Mirror) stored.Command {
	id, change := m.Topic.ID, m.Rec.RoleChange
	gap, gaps := e.gapOf(m)
	return stored.Command{
		Event: e.event, Name: e.cmd.Verb.name(), Link: e.link, TwoWay: settings.Bidirectional(e.link),
		Paused: e.cmd.Verb == ReverseAndPause || e.cmd.Paused, TwoWriters: e.cmd.TwoWriters, Release: e.cmd.Release,
		NoFence: e.declinesFence(), Proven: e.proven[id], Gap: gap, Gaps: gaps, Refusal: e.refusals[id],
		Ended: change != nil && change.ID == e.ended[id], // the topic may have been handed over again since (rule R2)
	}
}

// allowed returns an error if the topic refuses the command.
func (e *execution) allowed(m stored.Mirror) error {
	return e.command(m).Check(e.ls.env.Metadata.Image(), m)
}

// prove finds the FAILED mirror topics that may be resumed. Their source topics have the same id as before, and at least as many partitions. The fetcher
// compares the last batches before it appends anything.
func (e *execution) prove(ctx context.Context, img *meta.Image, names []string) {
	if e.event != mirror.ResumeAsked {
		return
	}
	var failed []stored.Mirror
	var sources []string
	for _, name := range names {
		m, err := mirrorNamed(img, e.link, name)
		if err == nil && m.State == mirror.Failed {
			failed = append(failed, m)
			sources = append(sources, m.Rec.SourceTopic)
		}
	}
	r := e.ls.runner(e.link.ID)
	if len(failed) == 0 || r == nil {
		return
	}
	src, err := r.remote.Source()
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	topics, err := src.Topics(ctx, sources)
	if err != nil {
		return
	}
	for _, m := range failed {
		for _, t := range topics {
			if t.Name == m.Rec.SourceTopic && t.Err == nil {
				e.proven[m.Topic.ID] = fetchplan.MayResume(m.Rec.SourceTopicID, t.ID, m.Topic.Partitions, t.Partitions)
			}
		}
	}
}

// storeAll stores the command and wakes the link. No stop begins until all topics are stored. r is nil if the link does not run.
func (e *execution) storeAll(ctx context.Context, r *runner) error {
	if r == nil {
		return e.store(ctx)
	}
	r.storing.Add(1)
	defer func() {
		r.storing.Add(-1)
		r.hurry()
		wakeup.Send(r.checks)
		r.roles.Wake()
	}()
	return e.store(ctx)
}

// store stores the command before anything acts on it. A topic that has changed meanwhile is checked again.
func (e *execution) store(ctx context.Context) error {
	now := e.ls.env.Now().UnixMilli()
	if plant.On("act-before-store") {
		e.actFirst(ctx)
	}
	if e.event == mirror.RestoreAsked {
		return e.storeRestores(ctx, now)
	}
	err := e.ls.broker.UpdateMirrors(ctx, e.ids, func(img *meta.Image, rec *meta.Mirror) bool {
		topic := img.Topics[rec.Topic]
		if topic == nil {
			return false
		}
		out := e.outcomes[topic.Name]
		m := stored.NewMirror(rec, topic)
		if e.awaitsTarget(img, m) { // an earlier command has stopped it during the checks of this one
			return false
		}
		if err := e.command(m).Check(img, m); err != nil {
			out.Code, out.Text, out.Already = 400, err.Error(), e.already(m)
			return false
		}
		return e.command(m).Apply(rec, m.State, now)
	})
	if err != nil {
		if given, ok := errors.AsType[*Error](err); ok {
			return given
		}
		return failure.OfBroker("store the command", err)
	}
	e.logStored()
	return nil
}

func (e *execution) logStored() {
	names := slices.Sorted(maps.Keys(e.outcomes))
	e.ls.env.Logger.Info("command stored", "link", e.link.Name, "command", string(e.cmd.Verb), "topics", len(e.ids),
		"first", strings.Join(names[:min(len(names), 3)], ","))
}

// failoverStates reads the partitions of the link's mirror topics if the command is a failover. A broker that does not answer must not prevent the
// failover: the lags in the outcome say which partitions are unknown.
func (e *execution) failoverStates(ctx context.Context, img *meta.Image) leaders.Parts[leaders.State] {
	if e.event != mirror.FailoverAsked {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, hearMax)
	defer cancel()
	read := leaders.StatesWithTransactions
	if e.cmd.ValidateOnly { // only a dry run has time to wait
		read = leaders.AwaitTransactions
	}
	states, _ := read(ctx, e.ls.broker, leaders.Of(stored.Mirrors(img, e.link.ID)...))
	return states
}

// openShown is how many open transactions a command lists for one topic at most.
const openShown = 100

// openTransactions lists the transactions that a failover aborts, by topic. It marks those that are also open in another mirror topic of the link, which
// continues.
func (e *execution) openTransactions(img *meta.Image, names []string, states leaders.Parts[leaders.State]) map[kafka.TopicID][]OpenTransaction {
	stopped := make(map[kafka.TopicID][]OpenTransaction)
	if states == nil {
		return stopped
	}
	continues := map[kafka.ProducerID]bool{}
	for _, m := range stored.Mirrors(img, e.link.ID) {
		if !m.State.Live() {
			continue
		}
		_, asked := slices.BinarySearch(names, m.Topic.Name)
		for p := range m.Topic.Partitions {
			for _, producer := range states[m.Topic.ID][p].Transactions {
				switch {
				case !asked:
					continues[producer.ID] = true
				case len(stopped[m.Topic.ID]) < openShown:
					stopped[m.Topic.ID] = append(stopped[m.Topic.ID], OpenTransaction{Partition: p, Producer: producer.ID, From: producer.TxnStart})
				}
			}
		}
	}
	for _, list := range stopped {
		for i := range list {
			list[i].Split = continues[list[i].Producer]
		}
	}
	return stopped
}

// actFirst is a planted fault: it acts before the state is stored.
func (e *execution) actFirst(ctx context.Context) {
	if e.event == mirror.FailoverAsked {
		// The error is ignored, as after a crash.
		_ = e.ls.env.Partitions.StopMirrors(ctx, e.ids, e.link.ID.String())
	}
}
