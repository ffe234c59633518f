package readiness

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/rest/api"
)

// Operators must learn before a disaster which failback they have. This file tells it by reading. Package push has the trial that writes.

// busyMost is the part of its time that a copy may spend on the round trips for new transactions. At a half, it takes as long as the outage did.
const busyMost = 0.5

// Failback is what a check knows of the way back without the source.
type Failback struct {
	Planned  bool // the way back is a failback, and not a restore
	HasAdmin bool // it has credentials of its own
	// Unnamed says that the configs do not tell the principal of the link, and AdminUnnamed the same for the credentials of a failback.
	Unnamed, AdminUnnamed bool
	// ByAgents says that the link opens no connections, and HasAgent that an agent allows writes.
	ByAgents, HasAgent bool
	Trials             Trials
}

func readWayBack(ctx context.Context, src Source, there *There) error {
	writes, err := src.Writes(ctx)
	if err == nil {
		there.Writes = &writes
	}
	return err
}

// lackedPermissions lists the permissions that the link's user lacks for a failback.
func lackedPermissions(here Here, there There) (list []string) {
	if here.Failback.HasAdmin {
		return nil
	}
	if n := len(there.ReadOnly); n > 0 {
		list = append(list, fmt.Sprintf("WRITE or ALTER_CONFIGS on %d topics, such as '%s'", n, slices.Min(there.ReadOnly)))
	}
	if slices.Contains(there.Denied, "ALTER") {
		list = append(list, "ALTER on the cluster")
	}
	if w := there.Writes; w != nil && w.NoMarkers == "" && !w.AlterMarks && slices.Contains(there.Denied, "CLUSTER_ACTION") {
		list = append(list, "CLUSTER_ACTION on the cluster, which transaction markers need before Kafka 3.8")
	}
	return list
}

// unlockable lists the mirrored topics that no ACL can close to other writers.
func unlockable(here Here, there There) (topics []string, why string) {
	open := aclplan.IndexACLs(slices.DeleteFunc(slices.Clone(there.ACLs), func(a aclplan.ACL) bool { return a.Principal != "User:*" }))
	for _, name := range there.Topics {
		if m, is := here.Mirrors[name]; is && !m.OtherLink {
			if _, whyNot := aclplan.Lock(open.Of(name), name, "User:hawser"); whyNot != "" {
				topics, why = append(topics, name), whyNot
			}
		}
	}
	return topics, why
}

func methodOf(w source.Writes) string {
	switch {
	case w.NoRecords != "":
		return api.NoFailback
	case w.NoMarkers != "":
		return string(pushplan.TranslateOffsets)
	}
	return string(pushplan.SameOffsets)
}

// wayBack sums up the findings about a failback. It is nil if that is unknown.
func wayBack(here Here, there There) *api.WayBack {
	if !here.Failback.Planned || there.Writes == nil {
		return nil
	}
	way := &api.WayBack{Method: methodOf(*there.Writes), Agent: here.Failback.HasAgent, RoundTripMs: float64(there.Writes.RoundTrip.Microseconds()) / 1000}
	if way.Method == api.NoFailback {
		return way
	}
	if here.Failback.ByAgents && !way.Agent {
		way.Needs = append(way.Needs, "an agent with --allow-writes")
	} else if len(tooSlow(here, there)) > 0 {
		way.Needs = append(way.Needs, "an agent, to keep up with transactions")
	}
	if len(lackedPermissions(here, there)) > 0 {
		way.Needs = append(way.Needs, "more permissions than the link's user has")
	}
	if there.Open {
		way.Needs = append(way.Needs, "you to keep producers away from the source, which has no authorizer for a lock")
	} else if there.Refusals.ACLs != "" {
		way.Needs = append(way.Needs, "--no-lock, because hawser cannot change the ACLs of the source")
	} else if topics, _ := unlockable(here, there); len(topics) > 0 {
		way.Needs = append(way.Needs, "--no-lock for topics that everybody may write to")
	}
	return way
}

// tooSlow returns the commits per second of the busiest partition, for the topics that a copy could hardly follow.
func tooSlow(here Here, there There) map[string]float64 {
	if there.Writes == nil || methodOf(*there.Writes) != string(pushplan.SameOffsets) || here.Failback.HasAgent || here.Failback.ByAgents {
		return nil
	}
	return busyTopics(there.Traffic, there.Writes.RoundTrip)
}

func (f *findings) failback(here Here, there There) {
	if !here.Failback.Planned {
		return
	}
	f.trials(here)
	f.principals(here, there)
	const services = `plan another way back: see "Services" in docs/logins.md`
	switch w := there.Writes; {
	case w != nil && w.NoRecords != "":
		f.add(Warning, "NO_FAILBACK", "", services, "The source cannot take records back, because %s.", w.NoRecords)
		return
	case w != nil && w.NoMarkers != "":
		f.add(Warning, "FAILBACK_CHANGES_OFFSETS", "", services, "A failback needs --translate-offsets, because of the source: %s.", w.NoMarkers)
	}
	if lacks := lackedPermissions(here, there); len(lacks) > 0 {
		f.add(Warning, "NO_FAILBACK_PERMISSION", "", "have other credentials ready for hawser mirror failback --admin-config, and acknowledge this",
			"For a failback, the link's user lacks %s.", strings.Join(lacks, ", and "))
	}
	if topics, why := unlockable(here, there); len(topics) > 0 {
		f.add(Warning, "NO_FAILBACK_LOCK", "", "allow each writer by its name, or stop the producers on the source and use --no-lock",
			"A failback cannot keep other writers out of %d topics, such as '%s': %s.", len(topics), topics[len(topics)-1], why)
	}
	for topic, commits := range tooSlow(here, there) {
		trip := there.Writes.RoundTrip
		f.add(Warning, "FAILBACK_TOO_SLOW", topic, "run hawser agent --link "+shellword.Quote(here.Link)+" --allow-writes beside the source: see "+
			"docs/distance.md", "A partition gets %.1f commits per second. At a round trip of %v, a failback copies at most %.1f. It would take longer "+
			"than the outage, or never catch up.", commits, trip.Round(100*time.Microsecond), pushplan.CommitsMost(trip))
	}
}

func (f *findings) adminLogin(here Here, there There) {
	if here.Failback.HasAdmin && there.AdminProblem != "" {
		f.advise(Error, "ADMIN_LOGIN_FAILS", "", typed(here.update("--admin-config", "FILE")), "The stored admin credentials do not work on the source: %s. "+
			"A failover could not fence it, so both clusters would accept writes.", strings.TrimSuffix(there.AdminProblem, "."))
	}
}

// principals asks for the names that fences and locks need, unless the source tells them.
func (f *findings) principals(here Here, there There) {
	if there.Open || there.Writes == nil || there.Writes.TellsPrincipal {
		return
	}
	if here.Failback.Unnamed {
		f.add(Warning, "PRINCIPAL_UNKNOWN", "link", here.update("--config", "login.principal=User:NAME"),
			"Hawser cannot tell the principal of the link's login on the source. A fence and the lock of a failback can need it.")
	}
	if here.Failback.HasAdmin && here.Failback.AdminUnnamed {
		f.add(Warning, "PRINCIPAL_UNKNOWN", "admin", "add login.principal=User:NAME to their file, and run "+here.update("--admin-config", "FILE"),
			"Hawser cannot tell the principal of the admin credentials on the source. The lock of a failback needs it.")
	}
}

func (f *findings) trials(here Here) {
	trials, again := here.Failback.Trials, shellword.Command("hawser link check", here.Link, "--try-failback")
	if trials.Unfinished != nil && here.Now.Sub(trials.Unfinished.Began) > TrialMax {
		f.add(Warning, "FAILBACK_TRIAL_LEFT", "", again, "A trial was interrupted. The source may still have its scratch topic '%s', and ACLs for it.",
			trials.Unfinished.Topic)
	}
	if last := trials.Last; last != nil && last.Method != string(pushplan.SameOffsets) {
		f.add(Warning, "FAILBACK_TRIAL_FAILED", "", "correct that, and run "+again, "The last trial could not write at the same offsets. %s",
			strings.Join(last.Problems, " "))
	}
}
