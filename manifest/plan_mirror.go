package manifest

import (
	"cmp"
	"fmt"
	"slices"
)

// What REST calls the statuses of mirror topics, by what they mean for a plan.
var (
	mirroring = []string{"ACTIVE", "SOURCE_UNAVAILABLE", "LINK_FAILED", "LINK_PAUSED"}
	starting  = []string{"PENDING_MIRROR", "PENDING_SETUP_FOR_RESTORE", "PENDING_RESTORE"}
	stopping  = []string{"PENDING_STOPPED", "PENDING_SYNCHRONIZE"}
)

// StatusOf is the status of a mirror topic in the words of a manifest. While it is starting, it is the wanted one, if it can still
// become that.
func StatusOf(status string, wanted Status) Status {
	switch {
	case status == statusPaused:
		return Paused
	case status == statusStopped:
		return Stopped
	case slices.Contains(stopping, status):
		return "stopping" // it accepts no writes yet, so an apply has to wait for it
	case status == statusFailed:
		return "failed"
	case slices.Contains(starting, status) && wanted == Paused:
		return Paused
	}
	return Active
}

const (
	statusPaused  = "PAUSED"
	statusStopped = "STOPPED"
	statusFailed  = "FAILED"
)

// PlanMirror plans the next steps to a mirror topic. have is nil where the cluster has no such mirror topic, exists says whether it has
// a topic of that name. A step that waits means that the cluster is on its way; plan again then.
func PlanMirror(want Mirror, have *MirrorState, exists bool) ([]Step, error) {
	want.Status, want.StopWith, want.StartWith = withDefaults(want)
	if have == nil {
		return planNewMirror(want, exists)
	}
	if err := sameMirror(want, have); err != nil {
		return nil, err
	}
	if want.Status == Stopped {
		return planStop(want, have), nil
	}
	steps, err := planRun(want, have)
	if changes := changesOf(want.Configs, have.Configs); err == nil && len(changes) > 0 && have.Status != statusStopped {
		steps = append(steps, Step{Action: ChangeIt, Kind: KindMirror, Name: want.Topic, Mirror: want, Changes: changes})
	}
	return steps, err
}

func withDefaults(want Mirror) (Status, Stop, Start) {
	return cmp.Or(want.Status, Active), cmp.Or(want.StopWith, Promote), cmp.Or(want.StartWith, Create)
}

// sameMirror refuses what no command changes. A stopped mirror topic is a regular topic, and may be restored over another link.
func sameMirror(want Mirror, have *MirrorState) error {
	switch {
	case have.Status == statusStopped:
		return nil
	case want.Link != have.Link:
		return refuse("%q is a mirror topic of link %q, and cannot move to link %q. Correct the link, or delete the mirror topic first",
			want.Topic, have.Link, want.Link)
	case want.SourceTopic != "" && want.SourceTopic != have.SourceTopic:
		return refuse("%q mirrors the source topic %q, not %q. Correct source_topic, or delete the mirror topic first", want.Topic,
			have.SourceTopic, want.SourceTopic)
	}
	return nil
}

func command(action Action, want Mirror) Step {
	return Step{Action: action, Kind: KindMirror, Name: want.Topic, Mirror: want}
}

func wait(want Mirror, note string, args ...any) []Step {
	step := command(WaitIt, want)
	step.Note = fmt.Sprintf(note, args...)
	return []Step{step}
}

const restoreNote = "records that the source does not have move to a quarantine topic"

func planNewMirror(want Mirror, exists bool) ([]Step, error) {
	switch {
	case exists && want.Status == Stopped:
		return nil, nil // a regular topic is what was asked for
	case want.Status == Stopped:
		return nil, refuse("mirror topic %q does not exist, so it cannot be stopped. Create it with the status active first, or list "+
			"it under topics to create a regular topic", want.Topic)
	case want.StartWith == Follow:
		return wait(want, "the other cluster has to reverse its mirror topic"), nil
	case exists && want.StartWith == Restore:
		step := command(RestoreIt, want)
		step.Note = restoreNote
		return []Step{step}, nil
	case exists:
		return nil, refuse("topic %q exists and is not a mirror topic. Delete it, or set start_with to restore: it then becomes a mirror "+
			"topic, and %s", want.Topic, restoreNote)
	}
	created := command(CreateIt, want)
	created.Changes = []Change{{Name: "link", To: want.Link}}
	if want.SourceTopic != "" {
		created.Changes = append(created.Changes, Change{Name: "source_topic", To: want.SourceTopic})
	}
	created.Changes = append(created.Changes, changesOf(want.Configs, nil)...)
	if want.Status == Paused {
		return []Step{created, command(PauseIt, want)}, nil
	}
	return []Step{created}, nil
}

func planStop(want Mirror, have *MirrorState) []Step {
	stops := map[Stop]Action{Promote: PromoteIt, Failover: FailoverIt, Reverse: ReverseIt}
	switch {
	case have.Status == statusStopped:
		return nil
	case want.StopWith == Failover:
	case slices.Contains(stopping, have.Status):
		return wait(want, "it is stopping (%s)", have.Status)
	case slices.Contains(starting, have.Status):
		return wait(want, "it can be stopped once it mirrors (%s)", have.Status)
	}
	return []Step{command(stops[want.StopWith], want)}
}

func planRun(want Mirror, have *MirrorState) ([]Step, error) {
	paused := want.Status == Paused
	switch {
	case have.Status == statusStopped && want.StartWith == Restore:
		step := command(RestoreIt, want)
		step.Note = restoreNote
		return []Step{step}, nil
	case have.Status == statusStopped && want.StartWith == Failback:
		if err := checkStopMark(want, have); err != nil {
			return nil, err
		}
		step := command(FailbackIt, want)
		step.Note = "new records and group offsets are written to the source, and the topic becomes read-only on this cluster"
		return []Step{step}, nil
	case have.Status == statusStopped && want.StartWith == Follow:
		return wait(want, "the other cluster has to reverse its mirror topic"), nil
	case have.Status == statusStopped:
		return nil, refuse("%q was stopped and is a regular topic now. Set its status to stopped. To mirror again, set start_with to "+
			"failback (its new records are written to the source), to restore (%s), or to reverse if the other cluster reverses its mirror topic",
			want.Topic, restoreNote)
	case slices.Contains(stopping, have.Status):
		return nil, refuse("mirror topic %q is stopping (%s). Set its status to stopped", want.Topic, have.Status)
	case slices.Contains(starting, have.Status):
		return wait(want, "it is starting (%s)", have.Status), nil
	case have.Status == statusPaused && !paused, have.Status == statusFailed && !paused:
		step := command(ResumeIt, want)
		step.Note = have.Message
		return []Step{step}, nil
	case slices.Contains(mirroring, have.Status) && paused:
		return []Step{command(PauseIt, want)}, nil
	}
	return nil, nil
}
