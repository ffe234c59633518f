package switching

import (
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// The roles of the clusters of a link with a target follow from counting the places of its topics.

// Places counts the topics of a link by their place.
type Places struct {
	Count map[stored.Place]int
	// Unfenced counts those that have left the source, which may still accept writes to them.
	Unfenced int
}

// places returns nil for a link without a target.
func (j *judging) places() *Places {
	if j.Target == nil {
		return nil
	}
	img, link := j.link.Image, j.link.Link.ID
	all := &Places{Count: map[stored.Place]int{}}
	for _, t := range j.wholeWay().Topics {
		if t.Place.Live == stored.Source && stored.IsLate(img, link, t.Name) { // no producer belongs there any more
			continue
		}
		all.Count[t.Place]++
		fence := img.Fences[meta.FenceID(link, t.Name)]
		isFenced := fence != nil && aclplan.FenceState(fence.State) == aclplan.Fenced
		if t.Place.Live != stored.Source && !isFenced {
			all.Unfenced++
		}
	}
	return all
}

// LiveOn counts the topics whose producers belong on a cluster.
func (p *Places) LiveOn(c stored.Cluster) (n int) {
	for place, topics := range p.Count {
		if place.Live == c {
			n += topics
		}
	}
	return n
}

// CopiedTo counts the topics of which a cluster gets a copy.
func (p *Places) CopiedTo(c stored.Cluster) (n int) {
	for place, topics := range p.Count {
		if place.Copy == c {
			n += topics
		}
	}
	return n
}

func (p *Places) switchingTo(c stored.Cluster) int {
	return p.Count[stored.Place{Live: stored.Nowhere, Copy: c}]
}

// RoleOf returns what the source or the target does, if it answers.
func (p *Places) RoleOf(c stored.Cluster) Role {
	other := stored.Source
	if c == stored.Source {
		other = stored.Target
	}
	switch {
	case p.LiveOn(c) > 0, c == stored.Source && len(p.Count) == 0:
		return RoleLive
	case p.switchingTo(c) > 0:
		return RoleTakesOver
	case p.switchingTo(other) > 0:
		return RoleHandsOver
	case c == stored.Source && p.CopiedTo(c) == 0 && p.Unfenced > 0:
		return RoleLeft
	case c == stored.Source && p.CopiedTo(c) == 0, c == stored.Target && p.switchingTo(stored.Nowhere) > 0:
		return RoleFenced
	}
	return RoleCopy
}

// name returns api.LinkStatus.LiveOn. p can be nil.
func (p *Places) name() string {
	if p == nil {
		return ""
	}
	var live []stored.Cluster
	for _, c := range []stored.Cluster{stored.Source, stored.Here, stored.Target} {
		if p.LiveOn(c) > 0 || c == stored.Source && len(p.Count) == 0 {
			live = append(live, c)
		}
	}
	switch len(live) {
	case 0:
		return api.OnNoCluster
	case 1:
		return live[0].String()
	}
	return api.OnSeveral
}

// rolesByPlace is rolesIfAnswering for a link with a target.
func (s Status) rolesByPlace() Roles {
	p := s.Places
	r := Roles{Here: RoleCarries, Source: p.RoleOf(stored.Source), Target: new(p.RoleOf(stored.Target))}
	if s.LiveOn == api.OnSeveral {
		r.TopicsThere, r.TopicsHere, r.TopicsOnTarget = p.LiveOn(stored.Source), p.LiveOn(stored.Here), p.LiveOn(stored.Target)
	}
	if left := s.leftOut(); left > 0 && r.Source == RoleFenced { // the fence does not cover these topics
		r.Source, r.TopicsThere, r.TopicsOnTarget = RoleLive, left, p.LiveOn(stored.Target)
	}
	if p.LiveOn(stored.Here) > 0 { // they had opened here before the link got its target
		r.Here = RoleLive
	}
	r.CopiesBack = p.CopiedTo(stored.Source) > 0
	if r.CopiesBack && plant.On("return-shows-the-source-live") {
		r.Source, r.Target = RoleLive, new(RoleCopy)
	}
	switch {
	case p.CopiedTo(stored.Target) > 0, s.LiveOn == api.OnSource:
		r.Direction = api.LiveHere
	case r.CopiesBack:
		r.Direction = api.LiveSource
	}
	return r
}
