package stored

import (
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

var moveID, targetID, backID, ordersID = kafka.TopicID{1}, kafka.TopicID{2}, kafka.TopicID{3}, kafka.TopicID{4}

// edit changes the records of a link with a target, which mirrors the topic orders.
type edit func(*meta.Image)

func placeAfter(edits ...edit) Place {
	backName := ReturnLinkName(moveID)
	img := &meta.Image{
		Links: map[kafka.TopicID]*meta.Link{moveID: {ID: moveID, Configs: map[string]string{config.TargetLink: "new"}},
			targetID: {ID: targetID, Name: "new"}, backID: {ID: backID, Name: backName, ReturnOf: moveID}},
		LinkIDs:  map[string]kafka.TopicID{"new": targetID, backName: backID},
		Topics:   map[kafka.TopicID]*meta.Topic{ordersID: {ID: ordersID, Name: "orders"}},
		TopicIDs: map[string]kafka.TopicID{"orders": ordersID},
		Mirrors:  map[kafka.TopicID]*meta.Mirror{ordersID: {Topic: ordersID, Link: moveID, SourceTopic: "orders", State: mirror.Active.String()}},
		Pushes:   map[kafka.TopicID]*meta.Push{},
		Fences:   map[kafka.TopicID]*meta.Fence{},
	}
	for _, change := range edits {
		change(img)
	}
	return PlaceOf(img, moveID, "orders")
}

func inState(s mirror.State) edit {
	return func(img *meta.Image) { img.Mirrors[ordersID].State = s.String() }
}

func pushIn(stage pushplan.Stage) edit {
	return func(img *meta.Image) {
		img.Pushes[meta.PushID(targetID, ordersID)] = &meta.Push{Link: targetID, Topic: ordersID, Stage: string(stage)}
	}
}

func failbackIn(stage pushplan.Stage) edit {
	return func(img *meta.Image) {
		img.Pushes[meta.PushID(moveID, ordersID)] = &meta.Push{Link: moveID, Topic: ordersID, Stage: string(stage), Failback: true}
	}
}

func returnIn(stage string) edit {
	return func(img *meta.Image) {
		img.Links[moveID].Returns = map[string]*meta.TopicReturn{"orders": {Stage: stage, Copy: ordersID}}
	}
}

func targetFence(state aclplan.FenceState) edit {
	return func(img *meta.Image) { img.Fences[meta.FenceID(backID, "orders")] = &meta.Fence{State: string(state)} }
}

func noTarget(img *meta.Image) { img.Links[moveID].Configs = nil }

func noCopy(img *meta.Image) { delete(img.Mirrors, ordersID) }

func mirroredAgain(img *meta.Image) { img.Links[moveID].Returns["orders"].Copy = kafka.TopicID{9} }

func stoppedForTarget(img *meta.Image) {
	inState(mirror.Stopped)(img)
	img.Mirrors[ordersID].Move = &meta.Move{Target: targetID}
}

func opened(img *meta.Image) { img.Mirrors[ordersID].Move.Opened = true }

func moved(img *meta.Image) {
	stoppedForTarget(img)
	opened(img)
	pushIn(pushplan.Complete)(img)
}

func TestPlaceInEachStageOfAPush(t *testing.T) {
	for _, row := range pushplan.StageTable() {
		stage := row.Stage
		if stage != pushplan.Complete {
			if got := placeAfter(pushIn(stage)); got != (Place{Source, Target}) {
				t.Errorf("a mirror topic whose push is in %s: got %v", stage, got)
			}
		}
		want := Place{Nowhere, Target}
		if stage == pushplan.Complete {
			want = Place{Target, Nowhere}
		}
		if got := placeAfter(stoppedForTarget, pushIn(stage)); got != want {
			t.Errorf("a stopped topic whose push is in %s: got %v, want %v", stage, got, want)
		}
	}
}

func TestPlaceInEachStageOfAReturn(t *testing.T) {
	for stage, want := range map[string]Place{
		ReturnSaving:     {Target, Source},
		ReturnRecreating: {Target, Source},
		ReturnCopying:    {Target, Source},
		ReturnLocking:    {Nowhere, Source},
		ReturnOpening:    {Nowhere, Source},
		ReturnReleasing:  {Source, Target},
		ReturnRejoining:  {Source, Target},
		ReturnCanceling:  {Target, Nowhere},
		ReturnAbandoning: {Target, Nowhere},
		ReturnCanceled:   {Target, Nowhere},
	} {
		if got := placeAfter(moved, returnIn(stage)); got != want {
			t.Errorf("%s: got %v, want %v", stage, got, want)
		}
		if got := placeAfter(noCopy, returnIn(stage)); got != want {
			t.Errorf("%s, without a copy on this cluster: got %v, want %v", stage, got, want)
		}
	}
}

func TestPlaceInOtherSituations(t *testing.T) {
	stopped := inState(mirror.Stopped)
	for name, c := range map[string]struct {
		edits []edit
		want  Place
	}{
		"only the source has it":          {[]edit{noCopy}, Place{Source, Nowhere}},
		"it is being promoted":            {[]edit{inState(mirror.PendingStopped)}, Place{Source, Target}},
		"it is stopping":                  {[]edit{stoppedForTarget, inState(mirror.Stopping)}, Place{Nowhere, Target}},
		"its lock is being removed":       {[]edit{stoppedForTarget, opened, pushIn(pushplan.Opening)}, Place{Nowhere, Target}},
		"its complete push was deleted":   {[]edit{stoppedForTarget, opened}, Place{Target, Nowhere}},
		"the link has lost its target":    {[]edit{stoppedForTarget, noTarget}, Place{Nowhere, Nowhere}},
		"it had opened before the target": {[]edit{stopped}, Place{Here, Nowhere}},
		"and is pushed there":             {[]edit{stopped, pushIn(pushplan.Copying)}, Place{Here, Target}},
		"and has arrived":                 {[]edit{stopped, pushIn(pushplan.Complete)}, Place{Target, Nowhere}},

		"a canceled return has a fence":     {[]edit{moved, returnIn(ReturnCanceling), targetFence(aclplan.Fenced)}, Place{Nowhere, Nowhere}},
		"an abandoned one lifts its fence":  {[]edit{moved, returnIn(ReturnAbandoning), targetFence(aclplan.FenceLifting)}, Place{Nowhere, Nowhere}},
		"it has returned":                   {[]edit{returnIn(ReturnComplete), mirroredAgain}, Place{Source, Target}},
		"it has moved a second time":        {[]edit{moved, returnIn(ReturnComplete), mirroredAgain}, Place{Target, Nowhere}},
		"it fails over before it rejoins":   {[]edit{stoppedForTarget, returnIn(ReturnRejoining), mirroredAgain}, Place{Nowhere, Target}},
		"no target: it is mirrored":         {[]edit{noTarget}, Place{Source, Here}},
		"no target: it is stopping":         {[]edit{noTarget, inState(mirror.Stopping)}, Place{Nowhere, Here}},
		"no target: it has failed over":     {[]edit{noTarget, stopped}, Place{Here, Nowhere}},
		"no target: its failback copies":    {[]edit{noTarget, stopped, failbackIn(pushplan.Copying)}, Place{Here, Source}},
		"no target: its failback switches":  {[]edit{noTarget, stopped, failbackIn(pushplan.HandingOver)}, Place{Nowhere, Source}},
		"no target: the source has opened":  {[]edit{noTarget, stopped, failbackIn(pushplan.Fetching)}, Place{Source, Here}},
		"no target: two hawsers swap roles": {[]edit{noTarget, inState(mirror.PendingHandOver)}, Place{Nowhere, Nowhere}},
	} {
		if got := placeAfter(c.edits...); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
