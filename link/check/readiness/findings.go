// Package readiness answers one question about a link: if the source died now, what would applications miss?
package readiness

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/closed"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// The severities. A link is ready if it has no error that is not acknowledged.
const (
	Error   = "ERROR"
	Warning = "WARNING"
)

// The codes that other code looks for.
const (
	codeNotRead       = "SOURCE_NOT_READ"
	codeNoCredentials = "NO_CREDENTIALS"
	codeNotMirrored   = purpose.TopicNotMirrored
)

// Finding is one thing that a failover would leave behind. Its code is shown and acknowledged, so it never changes.
type Finding struct {
	Code, Subject, Severity string
	Text, Fix               string
	FixAll                  string `json:",omitempty"` // for several findings with this code, if Fix names the subject
	// Advice is Fix as data, if that is one command.
	Advice       switching.Advice `json:",omitzero"`
	Acknowledged bool
	OfSource     bool // it cannot be found without reading the source
}

const (
	// rpoMax is the RPO from which a mirror topic counts as behind, as in the alert rules.
	rpoMax = time.Minute
	// certificateWarning is how long before its end a certificate is reported.
	certificateWarning = 30 * 24 * time.Hour
)

// Broker is what a check knows of this broker's configs.
type Broker struct {
	Authorizer bool
	// AllowsUnlisted is allow.everyone.if.no.acl.found. AnonymousIsSuper says that super.users has User:ANONYMOUS.
	AllowsUnlisted, AnonymousIsSuper bool
	ClientListeners                  func() []Listener // nil for none
	OneDisk                          bool              // records are not in a bucket
	SlowAcks                         bool              // producers wait for the bucket
	FlushInterval                    time.Duration
	// Closed returns what callers without a credential may not use, and AnonymousTopics the exceptions. Both are nil if nothing is closed.
	Closed             func() *closed.Set
	AnonymousTopics    func() config.AnonymousTopics
	HTTPTakesAnonymous func() bool // nil if it does not
	// ReservedUsers returns the names that an import leaves out. nil for none.
	ReservedUsers func() map[string]bool
	FastAcksMax   func() int64 // the bytes per second of the cluster through etcd
	FastBucket    bool         // takes the fast acknowledgements above that
	// GroupValues returns what applies to a group with these configs, by the defaults and limits of the broker. nil if those are unknown.
	GroupValues func(set map[string]string) config.Values
	// Configs is nil if they are unknown. StoreConfigs adds to those that were taken over.
	Configs      func() config.Standby
	StoreConfigs func(ctx context.Context, changes map[string]string) error
	CountBrokers func() int
}

// Mirror is a topic that follows its source, over this link or another one to the same cluster.
type Mirror struct {
	Topic, Status, Error string
	RPO                  *time.Duration // the highest of its partitions; nil if unknown
	Lacks                int64          // the last known lag
	Replicas             int16
	OtherLink            bool
	Bytes                int64             // on the disk here
	Offsets              int64             // that those bytes cover
	BytesMax             int64             // what retention.bytes allows for all partitions; 0 for no limit
	Traffic              []fetcher.Traffic // of the partitions that have some
}

// Stopped is a topic that was failed over or promoted.
type Stopped struct {
	Topic    string
	Stranded int64 // records that only its source has, as far as that is known
}

// Here is what a check knows without the source.
type Here struct {
	Broker
	topicplan.Selection
	Now     time.Time
	Link    string
	Mirrors map[string]Mirror             // by source topic
	Stopped map[string]Stopped            // by source topic
	IsNew   func(sourceTopic string) bool // it has appeared so recently that it cannot be mirrored yet. nil for none
	// MirroredBy returns the link that mirrors a topic of this cluster, or "". nil for none.
	MirroredBy func(topic string) string
	SyncsGroup func(string) bool
	// AlsoSynced lists the other links whose filters would sync a group to the name that it has here. nil for none.
	AlsoSynced  func(group string) []string
	SyncsACL    func(aclplan.ACL) bool
	TaskErrors  map[string]string // by task
	ACLs        map[aclplan.ACL]bool
	Users       map[string][]string // the SCRAM mechanisms of each
	Listeners   []Listener
	Login       Listener // how the link connects to the source; zero if it opens no connections
	Principal   string   // of that login; "" if unknown
	Quotas      map[meta.QuotaEntity]*meta.Quota
	QuotaFactor float64   // of quota sync; 0 if it is off
	Certificate time.Time // when the link's own ends; zero for none
	OffsetGap   int64     // the largest that a failover leaves
	SizesGaps   bool
	// HasNoGapConfig says that a failover sizes its gap without failover.offset.gap.
	HasNoGapConfig bool
	Failback       Failback
	HasRoom        func(bytes int64) bool // on the disk
	Clients        Clients
	Recovery       Recovery
	Registries     Registries

	GroupConfigs func(group string, there map[string]string) offsetplan.GroupConfigs // for a name on the source

	Credentials map[meta.ScramKey]*meta.Scram
	Reserved    map[string]bool // from ReservedUsers
	OtherLinks  map[kafka.TopicID]bool

	Purpose    purpose.Row
	Protecting bool // it keeps what its source loses
	Shared     bool // as in config.Scope
	Locks      map[aclplan.ACL]bool
	Left       map[aclplan.ACL]bool // by the fences of deleted links
	Undo       string               // the topic on the source that lists them
	PairID     kafka.TopicID        // zero unless the standby is a Kafka
	Kafkas     []string             // the cluster IDs of such a pair
	Closure    Closure
	Route      BootstrapRoute
	Target     *Target // nil for none
}

// There is what the source has.
type There struct {
	// Access is only for the target of a move.
	Access []aclplan.AccessNote

	Limits Limits

	Topics   []string // that the link must hold
	Others   []topicplan.SourceTopic
	Readers  Readers
	Groups   map[string][]string // the topics of each group's offsets
	Shares   map[string]ShareGroup
	ACLs     []aclplan.ACL
	Open     bool                // it has no authorizer
	Users    map[string][]string // the SCRAM mechanisms of each
	Quotas   aclplan.Quotas
	Bytes    map[string]int64 // of each topic
	ReadOnly []string         // mirrored topics that the link's user may not write to or configure
	NoWrite  []string         // those that it may not write to
	Denied   []string         // the operations on the cluster that it may not perform
	Writes   *source.Writes   // nil if unknown
	Traffic  Traffic
	Schemas  SchemaSample
	Unread   map[string]string // why a part could not be read, by its name

	GroupConfigs map[string]map[string]string // of the synced groups that have some
	Unsupported  source.Unsupported
	Brokers      Brokers
	Certificates map[string]*x509.Certificate // of the servers behind the bootstrap address
	Undos        []undo.Undo                  // of failbacks that have not ended
	HiddenLogs   []string                     // internal topics that transaction sync needs
	Refusals     Refusals
	Left         []aclplan.ACL              // by earlier fences and locks
	AdminProblem string                     // why the stored admin credentials do not work
	Moved        map[string]pushplan.Target // of a target: the topics that have opened there
	Target       *There                     // what the target of the link has; nil if it has none
	// NewerGroups has the groups that do not use the classic protocol, by their type. It is read only if the link has a target.
	NewerGroups map[string][]string
	// These are only for a target.
	FewerReplicas    map[string]FewerReplicas
	MissingProtocols map[string]MissingProtocol

	// These are only for a target that stands by. LacksToWrite is about its source.
	OwnTopics                 []string
	LacksToRead, LacksToWrite []aclplan.Permission
	LacksTransactions         bool
}

func (f Finding) equal(other Finding) bool { return reflect.DeepEqual(f, other) }

type findings []Finding

func (f *findings) add(severity, code, subject, fix, format string, args ...any) {
	*f = append(*f, Finding{Code: code, Subject: subject, Severity: severity, Text: fmt.Sprintf(format, args...), Fix: fix})
}

// forAll sets FixAll of the last finding.
func (f findings) forAll(fix string) { f[len(f)-1].FixAll = fix }

// update returns the command that changes the link.
func (h Here) update(flags ...string) string {
	for i, word := range flags {
		if strings.Contains(word, "*") {
			flags[i] = shellword.Quote(word)
		}
	}
	return explain.Line("hawser link update", []string{h.Link}, flags...)
}

// Evaluate returns the findings, errors first. acknowledged has entries CODE or CODE:SUBJECT. A subject can end with *.
func Evaluate(here Here, there There, acknowledged []string) []Finding {
	f, own := find(here, there), map[[2]string]bool{}
	for _, one := range find(here, There{}) {
		own[[2]string{one.Code, one.Subject}] = true
	}
	for i := range f {
		f[i].OfSource = !own[[2]string{f[i].Code, f[i].Subject}]
	}
	return f.forPurpose(here).sorted(acknowledged)
}

// Recall is Evaluate if only the findings of an earlier check are known of the source.
func Recall(here Here, earlier []Finding, acknowledged []string) []Finding {
	outdated := func(one Finding) bool {
		covered := one.Code == codeNotMirrored && !here.Cover(topicplan.SourceTopic{Name: one.Subject}).Coverage.Gap()
		return !one.OfSource || covered || here.isCorrected(one) ||
			one.Code == codeNoCredentials && len(here.Users[strings.TrimPrefix(one.Subject, "User:")]) > 0
	}
	f := append(find(here, There{}), slices.DeleteFunc(slices.Clone(earlier), outdated)...)
	return f.forPurpose(here).sorted(acknowledged)
}

// forPurpose leaves out the findings that do not matter to what the link is for.
func (f findings) forPurpose(here Here) findings {
	return slices.DeleteFunc(f, func(one Finding) bool {
		return !here.Purpose.Finds(purpose.Finding{Code: one.Code, Subject: one.Subject, Manual: here.Manual})
	})
}

func find(here Here, there There) (f findings) {
	there.ACLs = here.withoutLocks(there.ACLs)
	f.brokerConfigs(here, there)
	f.sourceListeners(here, there)
	f.authorizer(here, there)
	f.requests(there)
	f.quotaTotals(here, there)
	f.bootstrapCertificates(here, there)
	f.adminLogin(here, there)
	f.leftLocked(here, there)
	f.leftovers(here, there)
	f.refusals(there)
	f.coverage(here, there)
	f.readers(here, there.Readers)
	f.topics(here)
	f.tasks(here)
	f.shareGroups(here, there)
	f.groupConfigs(here, there)
	f.sharedGroups(here, there)
	f.unsupported(there)
	f.acls(here, there)
	f.movedACLs(here, there)
	f.listeners(here, there)
	f.wayIn(here)
	f.users(here, there)
	f.quotas(here, there)
	f.schemas(here, there)
	f.cluster(here, there)
	f.clients(here)
	f.addresses(here, there)
	f.forwarding(here, there)
	f.recovery(here)
	f.hiddenLogs(there)
	f.limits(there.Limits)
	f.disk(here, there)
	f.producers(here, there)
	f.failback(here, there)
	f.gap(here, there)
	if here.Target != nil {
		return f.forTarget(here, there)
	}
	return f
}

func (f findings) sorted(acknowledged []string) []Finding {
	for i := range f {
		f[i].Acknowledged = f[i].AcknowledgedBy(acknowledged)
	}
	slices.SortFunc(f, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.Severity, b.Severity), cmp.Compare(a.Code, b.Code), cmp.Compare(a.Subject, b.Subject))
	})
	return f
}

// AcknowledgedBy reports whether one of the entries of check.acknowledged accepts the finding.
func (f Finding) AcknowledgedBy(entries []string) bool {
	return topicplan.Acknowledges(entries, f.Code, f.Subject)
}

// serves reports whether applications would find a topic of the source under the name that this link gives it.
func (h Here) serves(name string) bool {
	m, is := h.Mirrors[name]
	return is && (!m.OtherLink || m.Topic == name || m.Topic == h.Prefix+name)
}

func (f *findings) topics(here Here) {
	then := "If applications still work there, fail it back."
	if here.Target != nil {
		then = "Move its producers to the target."
	} else if here.Purpose.NoWayBack {
		then = "Move its producers to this cluster."
	}
	for _, s := range here.Stopped {
		if s.Stranded > 0 {
			f.advise(Error, "RECORDS_STRANDED", s.Topic, here.remedy(obstacle.Repair), "The topic is STOPPED, and its "+
				"source has up to %d records that it lacks. %s", s.Stranded, then)
		}
	}
	claiming := 0
	for name, m := range here.Mirrors {
		fix, before := typed(shellword.Command("hawser mirror describe", m.Topic)), len(*f)
		switch {
		case !here.serves(name):
			continue
		case m.Status == "ACTIVE" && m.Error != "":
			f.advise(Error, "MIRROR_NOT_ACTIVE", m.Topic, fix, "The mirror topic has an error: %s", m.Error)
		case m.Status != "ACTIVE":
			f.advise(Error, "MIRROR_NOT_ACTIVE", m.Topic, fix, "%s", strings.TrimSpace("The mirror topic is "+m.Status+". "+m.Error))
		case m.RPO == nil:
			f.advise(Error, "MIRROR_BEHIND", m.Topic, fix, "The mirror topic has not caught up yet.")
		case *m.RPO > rpoMax:
			f.advise(Error, "MIRROR_BEHIND", m.Topic, fix, "The records of the last %v could be lost.", m.RPO.Round(time.Second))
		}
		if len(*f) > before {
			f.forAll("hawser mirror list")
		}
		if m.Replicas > 1 && !m.OtherLink {
			claiming++
		}
	}
	if here.OneDisk && claiming > 0 {
		f.add(Warning, "ONE_DISK", "", "keep the records in a bucket: see docs/cluster.md",
			"%d mirror topics show several replicas, but this cluster has one copy on one disk.", claiming)
	}
	if here.SlowAcks {
		f.add(Warning, "SLOW_ACKS", "", "set hawser.store.fast.acks.enable=true on each broker, with an external etcd: see docs/cluster.md",
			"Producers wait for the bucket. Those with default settings would get about 320 KB/s for each partition.")
	}
}

func (f *findings) tasks(here Here) {
	for task, text := range here.TaskErrors {
		severity := Error
		if task == "QuotaSync" { // applications work without quotas
			severity = Warning
		}
		f.advise(severity, "TASK_IN_ERROR", task, here.remedy(obstacle.ListTasks), "What the task syncs may be outdated: %s", text)
	}
}

func (f *findings) quotas(here Here, there There) {
	for entity, want := range there.Quotas {
		own := cmp.Or(here.Quotas[meta.QuotaEntity(entity)], &meta.Quota{})
		foreign := own.Link.IsZero() && len(own.Values) > 0
		if !foreign && here.QuotaFactor > 0 {
			continue
		}
		if here.QuotaFactor > 0 {
			want = aclplan.ScaleQuota(want, here.QuotaFactor)
		}
		if maps.Equal(own.Values, want) {
			continue
		}
		f.add(Warning, "QUOTA_DIFFERS", entity.String(), "remove the quota that was set on this cluster, so that quota sync can copy it",
			"By the source, it should have %v. This cluster has %v.", want, own.Values)
		if !foreign {
			f.fixWith(here.set("quota.sync.enable", "true"))
		}
	}
}

func (f *findings) cluster(here Here, there There) {
	for part, why := range there.Unread {
		if part == partCertificates {
			f.add(Warning, "NOT_CHECKED", part, "check that client.bootstrap.servers names listeners with TLS", "%s", why)
			continue
		}
		severity := Warning
		if part == partTopics || part == partGroups || part == partACLs {
			severity = Error
		}
		f.add(severity, "NOT_CHECKED", part, "give the link's user DESCRIBE and DESCRIBE_CONFIGS on the cluster, READ and DESCRIBE_CONFIGS on all "+
			"topics, and DESCRIBE and DESCRIBE_CONFIGS on all groups", "%s", why)
	}
	if !here.Certificate.IsZero() && here.Certificate.Sub(here.Now) < certificateWarning {
		f.add(Warning, "CERTIFICATE_ENDS", "", here.update("--config", "ssl.keystore.location=FILE"),
			"The certificate of the link ends on %s.", here.Certificate.UTC().Format(time.DateOnly))
	}
}

// disk compares the free space with what the mirror topics will hold: as much as their sources have now, or as retention.bytes allows.
func (f *findings) disk(here Here, there There) {
	const most = 1 << 60 // the sizes come from outside
	var lacking int64
	for name, m := range here.Mirrors {
		if !m.OtherLink {
			lacking = min(lacking+min(max(max(there.Bytes[name], m.BytesMax)-m.Bytes, 0), most), most)
		}
	}
	if here.OneDisk && lacking > 0 && !here.HasRoom(lacking) {
		f.add(Warning, "DISK_TOO_SMALL", "", "add disk space, or keep the records in a bucket: see docs/cluster.md",
			"To keep what the source keeps, the mirror topics need %d MiB more, which the disk does not have. Mirroring stops when it is full.", lacking>>20)
	}
}
