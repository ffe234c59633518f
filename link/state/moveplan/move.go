package moveplan

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// A move is a migration whose link names a target. Each mirror topic is pushed there, and opens there in place of this cluster.

// OriginalConfigs is the configs of a source topic that go with it to the target.
type OriginalConfigs struct {
	Values map[string]string // all that apply
	Set    map[string]string // those that the topic does not inherit from its brokers
	Left   []string          // are set too, but depend on the machines of the source
}

// InheritedConfigs returns the values that a source topic has from its brokers, as far as its mirror topic does not have them anyway.
func InheritedConfigs(values, set map[string]string) map[string]string {
	inherited, synced := map[string]string{}, configplan.Synced(nil)
	for _, name := range append([]string{configplan.MinInSync, configplan.UncleanElection}, configplan.Portable()...) {
		_, isSet := set[name]
		if value, known := configplan.EffectiveValue(values, name); known && !isSet && !slices.Contains(synced, name) {
			inherited[name] = value
		}
	}
	for name, value := range tieringOf(values) {
		if _, isSet := set[name]; !isSet {
			inherited[name] = value
		}
	}
	return inherited
}

// OriginalOf combines what was last read of a source topic with the configs of its mirror topic. Those count first, because they can delete records,
// and so all brokers of the source have confirmed them (rule L6).
func OriginalOf(set, inherited, mirrored map[string]string) OriginalConfigs {
	o := OriginalConfigs{Values: map[string]string{}}
	o.Set, o.Left = configplan.CopyOf(set, nil)
	o.Left = slices.DeleteFunc(o.Left, IsTiering)
	maps.Copy(o.Set, tieringOf(set))
	_, hasOlder := o.Set[configplan.TimestampDifference]
	delete(o.Set, configplan.TimestampDifference)
	for _, name := range configplan.Synced(nil) {
		value, known := mirrored[name]
		_, isSet := o.Set[name]
		byOlder := hasOlder && (name == configplan.TimestampBefore || name == configplan.TimestampAfter)
		if known {
			o.Values[name] = value
		}
		if known && (isSet || byOlder) {
			o.Set[name] = value
		}
	}
	maps.Copy(o.Values, inherited)
	maps.Copy(o.Values, o.Set)
	return o
}

// AtCreation returns the configs with which the target's topic is created. Only that topic shows the target's defaults, so the others follow later.
// A table is known as one from the start, because that decides about its fillers.
func (o OriginalConfigs) AtCreation() map[string]string {
	configs := maps.Clone(o.Set)
	maps.DeleteFunc(configs, func(name, _ string) bool { return IsTiering(name) }) // the target would upload fillers
	if policy := o.Values[configplan.CleanupPolicy]; configplan.Compacts(policy) {
		configs[configplan.CleanupPolicy] = policy
	}
	return configs
}

// Changes returns what gives the target's topic the values of the original. nil removes a config. The topic inherits a value only where the original
// does, and both defaults are known to be equal. An inherited value never weakens replication. defaults has the target's, as far as they are known.
func (o OriginalConfigs) Changes(there pushplan.Target, defaults map[string]string) map[string]*string {
	changes := map[string]*string{}
	for name, value := range o.Values {
		now, known := there.Configs[name]
		_, setThere := there.Set[name]
		_, setOnOriginal := o.Set[name]
		fallback, knowsDefault := defaults[name]
		if !setThere {
			fallback, knowsDefault = now, true
		}
		switch {
		case setOnOriginal:
		case knowsDefault:
			value = safeValue(name, value, fallback, there.Replicas)
		case isWeaker(name, value, now): // that value was chosen when the default was known
			continue
		}
		inherits := !setOnOriginal && knowsDefault && configplan.SameValue(fallback, value)
		switch {
		case !known:
		case inherits && setThere:
			changes[name] = nil
		case !inherits && (!setThere || !configplan.SameValue(now, value)):
			changes[name] = &value
		}
	}
	return changes
}

// Unknown lists the configs that are set on the original, and that the target does not have.
func (o OriginalConfigs) Unknown(there pushplan.Target) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(o.Set)) {
		if _, known := there.Configs[name]; !known {
			names = append(names, name)
		}
	}
	return names
}

// removing has the configs that decide which records a topic removes.
var removing = []string{configplan.CleanupPolicy, configplan.RetentionMs, configplan.RetentionBytes, "min.compaction.lag.ms", "max.compaction.lag.ms"}

// SettledConfigs is CopyConfigs after the first comparison of a move. The target then removes what the original removes. It begins to compact only
// when it is current, because it would refuse older records without a key.
func SettledConfigs(effective, own map[string]string, current bool) map[string]string {
	want := pushplan.CopyConfigs(effective, own, true)
	if !current && configplan.Compacts(own[configplan.CleanupPolicy]) && !configplan.Compacts(effective[configplan.CleanupPolicy]) {
		return want
	}
	for _, name := range removing {
		delete(want, name)
		now, known := effective[name]
		if value, has := own[name]; has && known && !configplan.SameValue(now, value) {
			want[name] = value
		}
	}
	return want
}

// FollowsOriginal reports whether SettledConfigs gives a config the value of the original, which can change at any time.
func FollowsOriginal(name string) bool { return slices.Contains(removing, name) }

// GivenQuotas has the values that a link has given the entities of its target. An entity has two while it changes.
type GivenQuotas map[aclplan.QuotaEntity][]map[string]float64

// MoveQuotas returns the limits that change on the target, where 0 removes one, and what must be stored before and after that. An entity that has
// other values there than those that it was given belongs to the target.
func MoveQuotas(here, there aclplan.Quotas, given GivenQuotas) (changes aclplan.Quotas, before, after GivenQuotas) {
	changes, before, after = aclplan.Quotas{}, GivenQuotas{}, GivenQuotas{}
	all := maps.Collect(maps.All(here))
	for entity := range given {
		all[entity] = here[entity]
	}
	for entity, want := range all {
		now := there[entity]
		isNew := len(given[entity]) == 0 && len(now) == 0
		if !isNew && !slices.ContainsFunc(given[entity], func(values map[string]float64) bool { return maps.Equal(values, now) }) {
			if len(given[entity]) > 0 { // or a quota that was deleted there would look new
				before[entity], after[entity] = given[entity], given[entity]
			}
			continue
		}
		if len(want) > 0 {
			before[entity], after[entity] = []map[string]float64{want}, []map[string]float64{want}
		}
		if maps.Equal(want, now) {
			continue
		}
		before[entity] = []map[string]float64{now, want}
		changes[entity] = map[string]float64{}
		for name := range now {
			changes[entity][name] = 0
		}
		maps.Copy(changes[entity], want)
	}
	return changes, before, after
}

// TargetCopy is what the target of a move has of one topic.
type TargetCopy struct {
	// KeepsUp says that it lacks at most the records of the last moment, and Complete that it belongs to the target.
	KeepsUp, Complete bool `json:",omitempty"`
	// IsOpen says that the source has no record, so that the topic is not locked. Its groups get their offsets with the promotion (rule F34).
	IsOpen bool `json:",omitempty"`
	// MayBeUnrelated says that such a topic was only seen with records on the target, so the two may share nothing but their name.
	MayBeUnrelated bool `json:",omitempty"`
	// Problem says why the copy does not go on, and what to do.
	Problem mirror.Problem `json:",omitzero"`
	// Differences is what a failover would accept, and Stakes what a deletion of the target's topic would cost.
	Differences []string `json:",omitempty"`
	Stakes      string   `json:",omitempty"`
	// Lag is how many offsets of this cluster it lacks, Behind for how long it has lacked some, and Left how long it needs for them. Each is
	// nil if it is unknown.
	Lag          *int64                 `json:",omitempty"`
	Behind, Left *time.Duration         `json:",omitempty"`
	Progress     *pushplan.CopyProgress `json:",omitempty"` // nil if it is unknown
	// Late is the age of the oldest record that it lacks, counted from when the source got it, at most. Unlike Behind, it is known after a restart.
	Late *time.Duration `json:",omitempty"`
	// IsEmpty says that hawser is still creating the topic. It then lacks all records, although nothing was measured yet.
	IsEmpty bool `json:",omitempty"`
	// History says how far it has been in the last seconds. The oldest entry comes first.
	History []Confirmed `json:",omitempty"`
	// Age is how old those figures are. Silent says that a broker of the target owes an answer for one of its partitions.
	Age    time.Duration `json:",omitempty"`
	Silent bool          `json:",omitempty"`
	// Stopped says that the copy goes on only after the operator has removed its Problem.
	Stopped bool `json:",omitempty"`
	// Done adds up the offsets that were written and those that were compared, so it changes whenever the copy advances.
	Done     int64    `json:",omitempty"`
	Warnings []string `json:",omitempty"`
}

// TargetState is what the link of a target knows.
type TargetState struct {
	// Problem keeps all topics from moving. QuotaProblem does not.
	Problem, QuotaProblem mirror.Problem `json:",omitzero"`
	// OnlyACLsFail says that Problem is one of the sync of ACLs, so records are still copied.
	OnlyACLsFail bool `json:",omitempty"`
	// Access says how its ACLs and quotas differ from those of the source. AccessWarnings has what the status says of that.
	Access         []aclplan.AccessNote `json:",omitempty"`
	AccessWarnings []string             `json:",omitempty"`
	// Topics lacks those whose push has not begun.
	Topics map[string]TargetCopy
	// Standing is set if the target is the standby of a pair.
	Standing *Standing `json:",omitempty"`
	// Returns has the topics on their way back. The link of the source adds them.
	Returns map[string]ReturnState `json:"-"`
	// The link of the source adds these too. Members is set while the source cannot be read. IsSilent says that no broker of the target answers.
	Members  *Members `json:"-"`
	IsSilent bool     `json:"-"`
	// RefusedLogin is the error with which the target refuses hawser's login, or empty. It is also known when nothing is copied any more.
	RefusedLogin string `json:"-"`
}

// Members is what the target alone has said of the groups of a move.
type Members struct {
	At time.Time
	// Readers has the names of the groups that are known to read each topic.
	Readers map[string][]string
	Groups  map[string]offsetplan.TargetGroup
}

// ReturnState is what the metadata does not say of a return.
type ReturnState struct {
	KeepsUp bool
	Overdue bool // as in wayback.Topic
	Problem mirror.Problem
}

// IsDown reports whether the link cannot use the target at all.
func (s TargetState) IsDown() bool { return s.Problem.Code != "" && !s.OnlyACLsFail }

// AwaitsBroker reports whether all that a topic lacks is a broker of the target which does not respond. The partitions on other brokers still get their
// records, but the syncs of groups and ACLs need all brokers, and so does a promotion.
func (s TargetState) AwaitsBroker(topic string) bool {
	c := s.Topics[topic]
	isUnanswered := func(p mirror.Problem) bool {
		return p.Code == string(mirror.Timeout) || p.Code == string(mirror.TargetUnreachable)
	}
	hasOtherProblem := c.Stopped || s.IsDown() || s.Problem.Code != "" && !isUnanswered(s.Problem)
	return !hasOtherProblem && isUnanswered(cmp.Or(c.Problem, s.Problem))
}

// Obstacle returns why a topic could not open on the target in a moment. It is empty if it could.
func (s TargetState) Obstacle(topic string) mirror.Problem {
	switch c := s.Topics[topic]; {
	case c.Complete:
	case s.Problem.Code != "":
		return mirror.Problem{Code: s.Problem.Code, Text: "the target: " + s.Problem.Text}
	case c.Problem.Code != "":
		return mirror.Problem{Code: c.Problem.Code, Text: "on the target: " + c.Problem.Text}
	case !c.KeepsUp:
		return mirror.Problem{Code: string(mirror.LagNotZero), Text: "the target has not caught up"}
	}
	return mirror.Problem{}
}

// Confirmed is the sum of the offsets below which a target had confirmed all records of a topic, some time ago.
type Confirmed struct {
	Age     time.Duration
	Offsets int64
}

// ConfirmedAgo returns that sum as it was some time ago, or earlier. It is unknown if the history begins later.
func (c TargetCopy) ConfirmedAgo(age time.Duration) (offsets int64, known bool) {
	for _, entry := range c.History {
		if entry.Age >= age {
			offsets, known = entry.Offsets, true
		}
	}
	return offsets, known
}
