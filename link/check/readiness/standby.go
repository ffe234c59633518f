package readiness

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// A target that stands by is checked as that of a move is. This file has what only a standby needs: either Kafka can be the live one some day, so
// hawser must be able to read, write and close both.

// CodeNoLock is the finding for a standby or its source without an authorizer. Whoever confirms the plan of the link acknowledges it.
const CodeNoLock = "PRODUCERS_NOT_KEPT_OUT"

// Standby is what a check knows of a target that stands by.
type Standby struct {
	// IsSwitching says that a failover has begun. The source is fenced from then on, and the standby gets topics of its own.
	IsSwitching bool
	// IsSwapped says that the live Kafka is the one that was typed as the target.
	IsSwapped bool
	// HasAgent says that an agent beside the standby allows writes.
	HasAgent bool
	// OwnUsers are the principals of hawser's logins on both Kafkas.
	OwnUsers []string
	// OwnTopics returns the topics of the standby that the link would select, and that are no copies.
	OwnTopics func(ctx context.Context, standby Source) ([]string, error)
	// AsAdmin connects to the source with the login that writes to it.
	AsAdmin func(context.Context, func(context.Context, source.Target) error) error
}

func (h Here) hasStandby() bool { return h.Target != nil && h.Target.Standby != nil }

// readStandby tries the direction that the link does not use yet. The copy itself proves the other one.
func readStandby(ctx context.Context, standby Source, here Here, from There, there *There, note func(part string, err error)) {
	s := here.Target.Standby
	if s.IsSwitching {
		return
	}
	note("round trip", readWayBack(ctx, standby, there))
	var err error
	there.OwnTopics, err = s.OwnTopics(ctx, standby)
	note(partTopics, err)
	if err := undo.Try(ctx, standby); err != nil {
		there.Refusals.Undo = *kafka.MessageOf(err)
	}
	if len(here.Recovery.Transactional) > 0 {
		there.LacksTransactions, err = lacksCoordinator(ctx, standby, ofTransactions)
		note("transactions", err)
	}
	topics := slices.DeleteFunc(slices.Sorted(slices.Values(from.Topics)), func(name string) bool { return !here.serves(name) })
	if !there.Open {
		logs := []string{kafka.ConsumerOffsetsTopic, kafka.TransactionStateTopic}
		there.LacksToRead, err = forReading.Lacking(ctx, standby, slices.Concat(topics, logs), nil)
		note("permissions", err)
	}
	if from.Open || from.AdminProblem != "" {
		return
	}
	groups := slices.DeleteFunc(slices.Sorted(maps.Keys(from.Groups)), func(name string) bool { return !here.SyncsGroup(name) })
	err = s.AsAdmin(ctx, func(ctx context.Context, admin source.Target) (err error) {
		there.LacksToWrite, err = forWriting.Lacking(ctx, admin, topics, groups)
		return err
	})
	if err != nil {
		there.Unread["way back"] = fmt.Sprintf("Hawser's permissions on the source cannot be read: %v", err)
	}
}

func (f *findings) standby(here Here, live, standby There) {
	if text := NoLock(live.Open, standby.Open); text != "" {
		f.add(Error, CodeNoLock, "", "set authorizer.class.name on the brokers, or run "+
			shellword.Command("hawser link check", here.Link, "--acknowledge", CodeNoLock), "%s", text)
	}
	if len(standby.LacksToWrite) > 0 {
		f.add(Warning, "ONE_WAY_PERMISSIONS", "source", "grant them, or store a login that has them: "+here.update("--admin-config", "FILE"),
			"Hawser must fence the source in a failover, and write to it afterwards. Its login there lacks %s.", ListRights(standby.LacksToWrite))
	}
	if len(standby.LacksToRead) > 0 {
		f.add(Warning, "ONE_WAY_PERMISSIONS", "standby", "grant them on the standby",
			"Hawser must read the standby when that is live. Its login there lacks %s.", ListRights(standby.LacksToRead))
	}
	if why := standby.Refusals.Undo; why != "" {
		f.add(Warning, "NO_UNDO_TOPIC", "standby", "allow compacted topics that begin with '"+topicplan.UndoPrefix+"' on the standby", "%s", NoUndo(why))
	}
	if standby.LacksTransactions {
		f.add(Error, "STANDBY_WITHOUT_TRANSACTIONS", "", "start the standby's missing brokers, or lower transaction.state.log.replication.factor and "+
			"transaction.state.log.min.isr there", "The applications use transactions, but none can begin on the standby, because it cannot create its topic %s.",
			kafka.TransactionStateTopic)
	}
	for _, topic := range standby.OwnTopics {
		f.add(Warning, stored.CodeOwnTopic, topic, "exclude it in --auto-mirror and its groups in --sync-groups. If it belongs to the link, acknowledge this",
			"Only the standby has this topic, although the link's filters select it. A failover does not take it into the link.")
	}
	if w := live.Writes; w != nil && w.NoRecords == "" && w.NoMarkers != "" {
		f.add(Warning, "NO_FAILBACK", "", "upgrade the source, or acknowledge this",
			"After a switch, the source could not stand by, because it cannot take records at their offsets: %s.", w.NoMarkers)
	}
	for subject, acls := range map[string][]aclplan.ACL{"source": live.ACLs, "standby": standby.ACLs} {
		if topics, why := unlockable(here, There{ACLs: acls, Topics: live.Topics}); len(topics) > 0 {
			f.add(Warning, "ACL_PREVENTS_LOCK", subject, "allow each writer by its name",
				"Hawser cannot keep producers out of %s while that Kafka stands by, because %s.", brief.Quoted(topics), why)
		}
	}
	f.agents(here, live, standby)
	f.unconfirmedLogins(here, live, standby)
}

// NoUndo says what follows if the standby refuses the topic that lists hawser's changes.
func NoUndo(why string) string {
	return "The standby refuses the topic that says how to unlock it: " + strings.TrimSuffix(why, ".") + ". Without that topic, 'hawser link " +
		"release' cannot open the standby if hawser is lost."
}

// NoLock says what follows from a Kafka without an authorizer. It is empty if both have one.
func NoLock(liveIsOpen, standbyIsOpen bool) string {
	const (
		ofStandby = "One record of a producer on the standby stops the copy of its topic."
		ofLive    = "A planned switch waits until you have stopped the producers of the live Kafka, and they can write there again afterwards."
	)
	switch {
	case liveIsOpen && standbyIsOpen:
		return "Neither Kafka has an authorizer, so nothing keeps a producer out. " + ofStandby + " " + ofLive
	case standbyIsOpen:
		return "The standby has no authorizer, so nothing keeps a producer out. " + ofStandby
	case liveIsOpen:
		return "The live Kafka has no authorizer, so nothing keeps a producer out. " + ofLive
	}
	return ""
}

// unconfirmedLogins names the users with ACLs that log in with PLAIN, a certificate or a token. Kafka lists only those of SCRAM.
func (f *findings) unconfirmedLogins(here Here, live, standby There) {
	for name := range usersWithACLs(live.ACLs) {
		isListed := len(live.Users[name]) > 0 || len(standby.Users[name]) > 0
		if !isListed && !here.isOwnUser(name) {
			f.add(Warning, "LOGIN_NOT_CONFIRMED", "User:"+name, "try the login on the standby, and acknowledge this",
				"The user has ACLs, and no SCRAM password. Kafka lists no other logins, so hawser cannot tell whether it could log in on the standby.")
		}
	}
}

// isOwnUser reports whether a user is one of hawser's logins. It has one for each Kafka.
func (h Here) isOwnUser(name string) bool {
	return "User:"+name == h.Principal || h.hasStandby() && slices.Contains(h.Target.Standby.OwnUsers, "User:"+name)
}
