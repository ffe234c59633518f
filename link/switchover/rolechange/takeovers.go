package rolechange

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Both clusters tell each other the roles that their copies have had, so that both find the same live one (rule T11).

// copyPagesMax is how many pages of the other cluster's copies are read at most.
const copyPagesMax = 100

// related reports whether a topic can change roles over a link. A second link to the same cluster has copies of its own.
func related(img *meta.Image, link *meta.Link, topic *meta.Topic) bool {
	if kafka.IsInternal(topic.Name) || topic.Aside != nil {
		return false
	}
	rec := img.Mirrors[topic.ID]
	return rec == nil || rec.Link == link.ID || img.Links[rec.Link] == nil || img.Links[rec.Link].RemoteClusterID != link.RemoteClusterID
}

// ofDeletedLink reports whether a topic was still mirrored over a second link to the same cluster when this link was created. Deleting that
// link does not hand the topic to this one. A link that is created after the topic has stopped is different, because it is there to restore from it.
func ofDeletedLink(img *meta.Image, link *meta.Link, topic *meta.Topic) bool {
	origin := topic.Origin
	return img.Mirrors[topic.ID] == nil && origin != nil && origin.Cluster == link.RemoteClusterID && origin.StoppedMs > link.CreatedMs
}

// AnswerCopies lists the topics that are or were mirrors of the calling cluster's topics.
func AnswerCopies(img *meta.Image, link *meta.Link, body []byte) ([]byte, error) {
	rq, err := protocol.DecodeMirrorsRequest(body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	var answer protocol.CopiesAnswer
	for _, topic := range img.Topics {
		c, of := stored.CopyOf(img, link, topic)
		if of.IsZero() || topic.Name <= rq.After || !related(img, link, topic) || ofDeletedLink(img, link, topic) {
			continue
		}
		told := protocol.Copy{Name: topic.Name, Topic: topic.ID, Of: of, Open: c.Open, Followed: c.Followed, OpenedIn: c.OpenedIn}
		for _, t := range c.Terms {
			told.Terms = append(told.Terms, protocol.Term(t))
		}
		answer.Copies = append(answer.Copies, told)
	}
	slices.SortFunc(answer.Copies, func(a, b protocol.Copy) int { return strings.Compare(a.Name, b.Name) })
	answer.More = len(answer.Copies) > protocol.MirrorMax
	answer.Copies = answer.Copies[:min(len(answer.Copies), protocol.MirrorMax)]
	return answer.Encode(), nil
}

// Takeovers says which cluster took each topic over last, by its name here. It lacks the topics that no cluster has mirrored from the other.
// After an error, it has what this cluster knows alone.
func (r *Runner) Takeovers(ctx context.Context) (map[string]roleplan.Pair, error) {
	theirs, err := r.otherCopies(ctx)
	img := r.broker.Metadata.Image()
	link := img.Links[r.id]
	pairs := map[string]roleplan.Pair{}
	if link == nil {
		return pairs, err
	}
	for _, topic := range img.Topics {
		here, of := stored.CopyOf(img, link, topic)
		there, told := theirs[topic.ID]
		switch {
		case !related(img, link, topic), !told && of.IsZero():
		case err != nil:
			pairs[topic.Name] = roleplan.Pair{Last: roleplan.LastTakeover(here, nil), OfOtherLink: ofDeletedLink(img, link, topic)}
		case !told:
			there = roleplan.Original
			fallthrough
		default:
			pairs[topic.Name] = roleplan.Pair{Last: roleplan.LastTakeover(here, &there), Contested: here.Open && there.Open,
				OfOtherLink: ofDeletedLink(img, link, topic)}
		}
	}
	return pairs, err
}

// otherCopies returns the copies of the other cluster, by the ID of their topic here.
func (r *Runner) otherCopies(ctx context.Context) (map[kafka.TopicID]roleplan.Copy, error) {
	ctx, cancel := context.WithTimeout(ctx, commandAskMax)
	defer cancel()
	copies := map[kafka.TopicID]roleplan.Copy{}
	var rq protocol.MirrorsRequest
	for range copyPagesMax {
		body, err := r.link.Call(ctx, protocol.Ask{Key: protocol.DescribeCopies, Body: rq.Encode()})
		if err != nil {
			return nil, err
		}
		page, err := protocol.DecodeCopiesAnswer(body)
		if err != nil {
			return nil, errcode.Malformed(err)
		}
		for _, told := range page.Copies {
			c := roleplan.Copy{Open: told.Open, Followed: told.Followed, OpenedIn: told.OpenedIn}
			for _, t := range told.Terms {
				c.Terms = append(c.Terms, roleplan.Term(t))
			}
			copies[told.Of] = c
			rq.After = told.Name
		}
		if !page.More {
			return copies, nil
		}
	}
	return nil, fmt.Errorf("the other cluster has more than %d copies of topics", copyPagesMax*protocol.MirrorMax)
}
