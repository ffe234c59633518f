package manifest

import (
	"fmt"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// Action is what a step does.
type Action string

// The actions. Those from Pause on are commands to a mirror topic. A whole link can also fail over and back.
const (
	CreateIt   Action = "create"
	ChangeIt   Action = "change"
	DeleteIt   Action = "delete"
	RecordIt   Action = "record" // the live side of a link, without moving it
	PauseIt    Action = "pause"
	ResumeIt   Action = "resume"
	PromoteIt  Action = "promote"
	FailoverIt Action = "failover"
	ReverseIt  Action = "reverse"
	RestoreIt  Action = "restore"
	FailbackIt Action = "failback"
	WaitIt     Action = "wait"
)

// Kind is what a step is about.
type Kind string

// The kinds.
const (
	KindTopic  Kind = "topic"
	KindLink   Kind = "link"
	KindMirror Kind = "mirror topic"
	KindACL    Kind = "ACL"
	KindQuota  Kind = "quota"
)

// Step is one request to the cluster. Each may be sent twice.
type Step struct {
	Action  Action
	Kind    Kind
	Name    string
	Changes []Change // in the order that people read them
	Note    string   // a consequence that people should know before they agree

	// What the request needs, depending on the kind.
	Topic      Topic
	Link       Link
	Mirror     Mirror
	Partitions int32 // the new number; 0 to leave it
	ACL        api.CreateACLRequest
	Quota      api.AlterClientQuota

	// AfterConfigs says that earlier steps change the configs of the link, so a dry run of this step could be wrong.
	AfterConfigs bool
	// OfPair says that the step switches between two Kafkas, so that a failback has the same risks as a failover.
	OfPair bool
	// Optional says that the step is left out if the cluster refuses it.
	Optional bool
	// Shown is what the cluster plans for a failover or failback, if it was asked. The step accepts no other risks.
	Shown *api.SwitchPlan
	// NewTarget is the target of the link, if an earlier step creates it. Move is what the cluster plans for a step that begins a move.
	NewTarget *Link
	Move      *api.MovePlan
	// MayWait says that the step creates the target of a new pair. If it fails, the step of that pair tries it again.
	MayWait bool
}

// Switches reports whether the step fails a whole link over or back.
func (s Step) Switches() bool {
	return s.Kind == KindLink && (s.Action == FailoverIt || s.Action == FailbackIt)
}

// String is the step in a few words.
func (s Step) String() string {
	if s.Kind == KindACL {
		return fmt.Sprintf("%s %s %s", s.Action, s.Kind, s.Name)
	}
	return fmt.Sprintf("%s %s %q", s.Action, s.Kind, s.Name)
}

// Destroys reports whether the step deletes records that the cluster has.
func (s Step) Destroys() bool {
	return s.Action == DeleteIt && (s.Kind == KindTopic || s.Kind == KindMirror) || s.Action == RestoreIt
}

// Impossible is a wish that no step leads to. It says what to change.
type Impossible string

// Error implements error.
func (i Impossible) Error() string { return string(i) }

func refuse(format string, args ...any) error { return Impossible(fmt.Sprintf(format, args...)) }

// Faults are all mistakes of a manifest, each with what to do.
type Faults []string

// Error lists them.
func (f Faults) Error() string { return strings.Join(f, "\n") }

func (f *Faults) add(format string, args ...any) { *f = append(*f, fmt.Sprintf(format, args...)) }

func (f *Faults) err(err error) {
	if err != nil {
		*f = append(*f, err.Error())
	}
}

func (f Faults) orNil() error {
	if len(f) == 0 {
		return nil
	}
	return f
}
