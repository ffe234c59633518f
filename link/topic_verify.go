package link

import (
	"context"
	"errors"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/verify"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Verify begins to compare a mirror topic with its source: all that both hold now. It answers at once. Verification tells how far it is, and the
// result.
func (ls *Links) Verify(link, topic string) (verify.Verification, error) {
	img, rec, err := ls.named(link)
	if err != nil {
		return verify.Verification{}, err
	}
	m, err := verifiable(img, rec, topic)
	if err != nil {
		return verify.Verification{}, err
	}
	if own := img.Mirrors[m.Topic.ID]; verify.ComparesKafkas(img, own) && stored.TargetName(img.Links[own.Link]) == link { // both links of a pair give the same result
		rec, m.Rec = img.Links[own.Link], own
	}
	r := ls.runner(rec.ID)
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if r == nil || ls.closed {
		return verify.Verification{}, &Error{Kind: Internal, Code: string(mirror.InternalError), Text: "The broker is starting or stopping.",
			Hint: "Try again."}
	}
	v, err := ls.verifying.Begin(img, rec, m)
	if err != nil {
		return verify.Verification{}, failure.OfRequest("%v", err)
	}
	begun, _ := ls.verifying.Last(m.Topic.ID)
	ls.wait.Go(func() { ls.verifying.Run(ls.ctx, v, r.verifier) })
	return begun, nil
}

// Verification is the mirror topic's last one.
func (ls *Links) Verification(link, topic string) (verify.Verification, error) {
	img, rec, err := ls.named(link)
	if err != nil {
		return verify.Verification{}, err
	}
	m, err := verifiable(img, rec, topic)
	if err != nil {
		return verify.Verification{}, err
	}
	v, is := ls.verifying.Last(m.Topic.ID)
	if !is {
		return v, &Error{Kind: NotFound, Text: "Mirror topic '" + topic + "' has not been verified since the broker started.",
			Hint: "Start a verification with POST …:verify or 'hawser mirror verify'."}
	}
	return v, nil
}

// verifyPair implements verify.Pair.
func (r *runner) verifyPair(ctx context.Context, id kafka.PartitionID, show func(compare.Verified)) (compare.Verified, error) {
	live, err := r.remote.Source()
	if err != nil {
		return compare.Verified{}, err
	}
	target := r.targetRunner(r.ls.env.Metadata.Image())
	if target == nil {
		return compare.Verified{}, errors.New("the link to the standby is starting or stopping")
	}
	return target.pusher.VerifyPair(ctx, live, id, func() int64 { return r.remote.Settings().Fetch.BacklogMax }, show)
}

// verifiable finds a mirror topic of a link, or a topic that the link pushes. Its target then takes the place of the source.
func verifiable(img *meta.Image, link *meta.Link, name string) (stored.Mirror, error) {
	if p := img.Pushes[meta.PushID(link.ID, img.TopicIDs[name])]; p != nil && !p.Failback && img.Topics[p.Topic] != nil {
		return stored.Mirror{Topic: img.Topics[p.Topic], Rec: &meta.Mirror{SourceTopic: p.Target.Name, SourceTopicID: p.Target.ID}}, nil
	}
	return mirrorNamed(img, link, name)
}
