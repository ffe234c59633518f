package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// What only the source has of topics that have moved to a target (rule G10).

const (
	// commitsEvery is the time between two looks at their groups.
	commitsEvery = 10 * time.Second
	// lastLookMax limits each part of the look before a link lets go of them.
	lastLookMax = 8 * time.Second
)

func (r *runner) movedTopics(img *meta.Image) []stored.Mirror {
	target := stored.TargetOf(img, r.id)
	if target == nil {
		return nil
	}
	return slices.DeleteFunc(stored.Mirrors(img, r.id), func(m stored.Mirror) bool {
		return !stored.Moves(img, m.Rec, target.ID) || !stored.Pushed(stored.MovePush(img, m.Rec))
	})
}

// A group can still commit on the source after its topic has moved. watchCommits
// looks for such groups every 10 s, and checks the link when they change.
func (r *runner) watchCommits(ctx context.Context) {
	for backoff.Sleep(ctx, commitsEvery) {
		moved := r.movedTopics(r.ls.env.Metadata.Image())
		if len(moved) == 0 || r.readableSource() == nil {
			continue
		}
		now, _ := r.comparedReaders(ctx, moved) // the check and the deletion say what cannot be read
		last, _ := r.checker.Last()
		hasNews := func(m stored.Mirror) bool { return lateCommitsChanged(last.Readers[m.Topic.Name], now[m.Topic.Name]) }
		if slices.ContainsFunc(moved, hasNews) {
			r.checker.Check(ctx)
		}
	}
}

// lateCommitsChanged reports whether a new comparison of the groups of a moved topic says something that the last check does not.
func lateCommitsChanged(checked, now promoteplan.Readers) bool {
	if !now.Target.SinceMove { // the comparison has failed
		return false
	}
	sameGroups := slices.Equal(offsetplan.GroupsOf(now.Target.Late), offsetplan.GroupsOf(checked.Target.Late))
	sameRepair := slices.Equal(now.Repairable(), checked.Repairable())
	return !checked.Target.SinceMove || !sameGroups || !sameRepair
}

func (r *runner) comparedReaders(ctx context.Context, mirrors []stored.Mirror) (map[string]promoteplan.Readers, error) {
	ctx, cancel := context.WithTimeout(ctx, lastLookMax)
	defer cancel()
	readers, err := r.tasks.Readers(ctx, mirrors)
	if err != nil {
		return nil, err
	}
	return readers, r.compareGroups(ctx, mirrors, readers)
}

// sourceIsOff reports whether no broker of the source answers. One that refuses the link may still get records.
func (r *runner) sourceIsOff(ctx context.Context) bool {
	src, err := r.remote.Source()
	if err != nil {
		return r.remote.State() == mirror.LinkUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, lastLookMax)
	defer cancel()
	_, err = src.Probe(ctx)
	refusals := []source.Class{source.Auth, source.TLS, source.OtherCluster}
	return err != nil && !slices.Contains(refusals, source.Class(errcode.Of(err)))
}

// leftOnSource looks at the source now, and says what it has of some moved topics, unless the user has acknowledged that. Of a source that is
// turned off, the last look counts.
func (r *runner) leftOnSource(ctx context.Context, link *meta.Link, moved []stored.Mirror) (texts []string) {
	if len(moved) == 0 {
		return nil
	}
	last, _ := r.checker.Last()
	readers, isOff := last.Readers, r.sourceIsOff(ctx)
	var unlooked, uncompared error
	if !isOff {
		bounded, cancel := context.WithTimeout(ctx, lastLookMax)
		defer cancel()
		unlooked = r.stranded.Look(bounded)
		readers, uncompared = r.comparedReaders(ctx, moved)
	}
	acknowledged, clusters := settings.Acknowledged(link), r.ls.clusters(link)
	say := func(code, subject string, some ...string) {
		if !topicplan.Acknowledges(acknowledged, code, subject) {
			texts = append(texts, some...)
		}
	}
	for _, m := range moved {
		t := promoteplan.MovingTopic{Link: link.Name, Name: m.Topic.Name, Address: clusters.Target.Address}
		outside, groups := r.stranded.Outside(m.Rec), readers[t.Name].Target
		if isOff {
			outside.Unknown = ""
		} else if unlooked != nil {
			outside.Unknown = unlooked.Error()
		}
		if n, _ := r.stranded.Count(m.Rec); n > outside.Records {
			say(promoteplan.RecordsStranded, t.Name, t.Stranded(n-outside.Records))
		}
		say(promoteplan.RecordsStranded, t.Name, t.Outside(outside)...)
		for _, late := range t.Late(groups) {
			say(promoteplan.OffsetsStranded, late.Subject, late.String())
		}
		if !groups.SinceMove && !isOff {
			say(promoteplan.OffsetsStranded, t.Name+"/", t.Uncompared(cmp.Or(uncompared, errors.New("the target has not answered for them")).Error()))
		}
	}
	return texts
}

// checkNothingLeft returns an error if the target of a move lacks something that only its link can find or deliver.
func (ls *Links) checkNothingLeft(ctx context.Context, link *meta.Link, force bool) error {
	isUsersMove := stored.TargetName(link) != "" && !stored.IsHidden(link)
	if force || !isUsersMove {
		return nil
	}
	r := ls.runner(link.ID)
	if r == nil {
		return failure.NotRunning(link.Name)
	}
	left := r.leftOnSource(ctx, link, r.movedTopics(ls.env.Metadata.Image()))
	status, err := r.whole.Status(ctx, protect.Passive)
	status.Causes = slices.DeleteFunc(status.Causes, func(c api.Cause) bool {
		isAccepted := c.Code == promoteplan.RecordsStranded && c.Severity != api.SeverityError || c.Code == switching.KeptOnSource.Label()
		isJudgedAbove := c.Code == promoteplan.OffsetsStranded || c.Code == api.SourceDown || c.Code == "LINK_PAUSED"
		return isAccepted || isJudgedAbove
	})
	left = append(left, status.DeletionWarnings()...)
	if len(left) == 0 {
		return cmp.Or(ctx.Err(), switchError(err))
	}
	return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' is not deleted. %s", link.Name, left[0]),
		Hint: "Follow '" + shellword.Command("hawser link status", link.Name) + "'. To give all of that up, use 'hawser link delete " +
			"--with-live-mirrors' or force=true in REST."}
}
