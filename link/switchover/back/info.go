package back

import (
	"cmp"
	"maps"
	"regexp"
	"strings"

	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

// Users see one link. So a return is listed as a failback of the move, with what its hidden links know.

// shownStages has the stage of a failback that is closest to each stage of a return. A failback is complete when the source accepts writes.
var shownStages = map[string]pushplan.Stage{
	stored.ReturnSaving: pushplan.Saving, stored.ReturnRecreating: pushplan.Deleting, stored.ReturnCopying: pushplan.Copying,
	stored.ReturnLocking: pushplan.Draining, stored.ReturnOpening: pushplan.Opening,
	stored.ReturnReleasing: pushplan.Complete, stored.ReturnRejoining: pushplan.Complete, stored.ReturnComplete: pushplan.Complete,
	stored.ReturnCanceling: pushplan.Canceling, stored.ReturnAbandoning: pushplan.Canceling, stored.ReturnCanceled: pushplan.Canceled,
}

// Infos describes the returns, by topic. Only the broker that coordinates the move knows their lag, and what they wait for.
func (r *Runner) Infos(img *meta.Image) (list []push.Info) {
	topics := wayback.Topics(img, r.id)
	if len(topics) == 0 {
		return nil
	}
	pushes := map[string]push.Info{}
	if link := img.Links[img.LinkIDs[WriterName(r.id)]]; link != nil {
		if runner := r.links.Pushes(link.ID); runner != nil {
			for _, info := range runner.Infos(img, link) {
				pushes[info.TargetTopic] = info
			}
		}
	}
	waits := r.Waits(img)
	for _, t := range topics {
		info := push.Info{Link: r.name, Topic: t.Name, TargetTopic: t.Name, Failback: true, Stage: shownStages[t.Stage], Method: methodOf(t.TopicReturn),
			StageMs: t.StageMs, SinceMs: t.SinceMs, Finish: t.Finish, Problem: waits[t.Name], Warnings: t.Warnings, TimeLeft: pushplan.TimeUnknown}
		if copying, has := pushes[t.Name]; has {
			info.KeepsUp = copying.KeepsUp
			info.Locked = copying.Locked
			info.Partitions = copying.Partitions
			info.Fill = copying.Fill
		} else if !info.Stage.Ended() {
			for p := range t.Stops {
				info.Partitions = append(info.Partitions, push.PartInfo{Partition: int32(p), Lag: push.LagUnknown, Unchecked: push.LagUnknown})
			}
		}
		if t.Recreate != nil && img.TopicByName(t.Recreate.Quarantine) != nil {
			info.Quarantine = t.Recreate.Quarantine
		}
		if t.Error != "" {
			info.Error = mirror.Problem{Code: string(mirror.InvalidRequest), Text: t.Error}
		}
		if t.Error != "" && t.Stage == stored.ReturnCanceled {
			info.Stage = pushplan.PushFailed
		}
		list = append(list, info)
	}
	return list
}

// Waits says what holds up the running returns, by topic.
func (r *Runner) Waits(img *meta.Image) map[string]mirror.Problem {
	waits := map[string]mirror.Problem{}
	r.mu.Lock()
	maps.Copy(waits, r.waits)
	r.mu.Unlock()
	back := stored.ReturnLink(img, r.id)
	if back == nil {
		return waits
	}
	var state moveplan.TargetState
	if toSource := r.pushesOfTarget(img, back.ID); toSource != nil {
		state = toSource.TargetState(img)
	}
	var ofTarget mirror.Problem
	if toTarget := r.pushesOfTarget(img, r.id); toTarget != nil {
		ofTarget = toTarget.TargetState(img).Problem
	}
	onSource, onTarget := fenceProblems(r.links.Pushes(r.id)), fenceProblems(r.links.Pushes(back.ID))
	for _, t := range wayback.Topics(img, r.id) {
		hidden := onTarget[t.Name]
		if t.Back != nil && img.Topics[t.Back.Topic] != nil {
			hidden = cmp.Or(hidden, state.Topics[img.Topics[t.Back.Topic].Name].Problem)
			waits[t.Name] = cmp.Or(state.Problem, waits[t.Name]) // a connection calls its cluster the source, which is right here
		}
		hidden.Text = fromHidden(t, hidden.Text)
		waits[t.Name] = cmp.Or(waits[t.Name], onSource[t.Name], hidden)
		if t.ClosesTarget() && !t.MayHaveOpened() && ofTarget.Code != "" { // the other problems follow from that, and do not name the cluster
			waits[t.Name] = mirror.Problem{Code: ofTarget.Code, Text: "Hawser cannot use the target: " + ofTarget.Text}
		}
		if !stored.ReturnRuns(t.TopicReturn) {
			delete(waits, t.Name)
		}
	}
	return waits
}

func fenceProblems(link *push.Runner) map[string]mirror.Problem {
	problems := map[string]mirror.Problem{}
	if link != nil {
		for _, f := range link.Fences() {
			problems[f.SourceTopic] = f.Problem
		}
	}
	return problems
}

// sideOrCommand matches the name of a side, or a quoted command, which must stay as it is.
var sideOrCommand = regexp.MustCompile(`'hawser [^']*'|(?:^| )(?:source|target)\b|hawser\.cut\.[\w.-]+Z`)

// fromHidden rewords a message of the hidden links for the user. Their source is the user's target, and their topic has another name.
func fromHidden(t wayback.Topic, text string) string {
	return sideOrCommand.ReplaceAllStringFunc(text, func(found string) string {
		switch word := strings.TrimSpace(found); {
		case word == "source":
			return strings.Replace(found, word, "target", 1)
		case word == "target":
			return strings.Replace(found, word, "source", 1)
		case meta.IsQuarantine(word):
			return t.Name
		}
		return found
	})
}
