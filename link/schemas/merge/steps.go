package merge

import (
	"maps"
	"slices"
)

// Flow says which registry is live, and so what the other one may lose.
type Flow int

// The flows.
const (
	Follow Flow = iota // to a target that is only a standby: schemas and deletions
	Add                // to a target that applications write to: only missing schemas
	Return             // back to the source, in a failback
)

// Step registers a version with its ID and its number, or deletes it softly.
type Step struct {
	Version
	Delete bool
	// Was is its number in the other registry, or 0 if a deletion does not come from there.
	Was int
}

// Steps returns what gives a registry all schemas of another, in order. It leaves out the IDs with conflicts, and schemas that refer to them.
// Nothing is deleted only because the other registry lacks it: that may have lost its data.
func Steps(from, to Catalog, flow Flow, conflicts map[ID]bool) []Step {
	p := &planner{from: from, flow: flow, conflicts: conflicts, to: maps.Clone(to.subjects), done: map[string]int{}, shifted: map[string]int{},
		busy: map[Place]bool{}, doomed: map[Place]int{}}
	for _, subject := range slices.Sorted(maps.Keys(from.subjects)) {
		if !IsReserved(subject) {
			p.copyBelow(subject, lastNumber(from.subjects[subject])+1)
		}
	}
	p.findDeletions(to)
	p.delete()
	if flow == Follow {
		return append(Reserve(to, from.highest), p.steps...)
	}
	return append(keepApart(from, to, p.steps), p.steps...)
}

type planner struct {
	from      Catalog
	flow      Flow
	conflicts map[ID]bool
	steps     []Step

	to      map[string][]Version // as it is after the steps. Its slices are replaced, and not changed
	done    map[string]int       // how many versions of each subject were looked at
	shifted map[string]int       // the last number of each subject that replaces another
	busy    map[Place]bool       // against references in a circle
	doomed  map[Place]int        // what is deleted at the end, with Step.Was
}

func lastNumber(versions []Version) int {
	if len(versions) == 0 {
		return 0
	}
	return versions[len(versions)-1].Number
}

// copyBelow copies the versions of a subject below a number, so that they keep their order also if they get other numbers.
func (p *planner) copyBelow(subject string, number int) {
	versions := p.from.subjects[subject]
	for p.done[subject] < len(versions) && versions[p.done[subject]].Number < number {
		v := versions[p.done[subject]]
		p.done[subject]++
		if counts, _ := standing(versions, v.ID); counts.Number == v.Number {
			p.copy(v, false)
		}
	}
}

// copy returns the number that a version has in the other registry, or 0 if it cannot get one. A registry refuses references to deleted
// versions, so with referenced, a deleted one is registered again.
func (p *planner) copy(v Version, referenced bool) int {
	if p.conflicts[v.Schema()] || p.busy[v.Place()] {
		return 0
	}
	own, has := standing(p.to[v.Subject], v.ID)
	again := has && !v.Deleted && v.Number > own.Number
	switch {
	case !has, own.Deleted && (referenced || again):
	case again && p.flow != Add && p.hasLeft(own):
		p.steps = append(p.steps, Step{Version: own, Delete: true, Was: own.Number})
		own.Deleted = true
		p.put(own)
	default:
		return own.Number
	}
	p.busy[v.Place()] = true
	defer delete(p.busy, v.Place())
	next := v
	next.References, next.Deleted = slices.Clone(v.References), false
	for i, r := range v.References {
		next.References[i].Version = p.copyReferenced(v.target(r))
		if next.References[i].Version == 0 {
			return 0
		}
	}
	if _, taken := numbered(p.to[v.Subject], v.Number); taken || v.Number < p.shifted[v.Subject] {
		next.Number = lastNumber(p.to[v.Subject]) + 1
		p.shifted[v.Subject] = next.Number
		if p.wouldHideLatest(v) {
			p.doomed[next.Place()] = 0
		}
	}
	if v.Deleted {
		p.doomed[next.Place()] = v.Number
	}
	p.steps = append(p.steps, Step{Version: next, Was: v.Number})
	p.put(next)
	return next.Number
}

func (p *planner) copyReferenced(at Place) int {
	v, known := p.from.at(at)
	if !known { // the registry says whether it has the version
		return at.Number
	}
	v, _ = standing(p.from.subjects[at.Subject], v.ID)
	p.copyBelow(v.Subject, v.Number)
	return p.copy(v, true)
}

// hasLeft reports whether the live registry has deleted this version, and not only given its schema another number.
func (p *planner) hasLeft(own Version) bool {
	there, is := p.from.at(own.Place())
	return !is || there.ID == own.ID && there.Deleted
}

// wouldHideLatest reports whether a version that goes to the end of its subject would follow a newer one. It is then deleted softly: its ID
// still resolves, and producers that use the latest version keep theirs.
func (p *planner) wouldHideLatest(v Version) bool {
	last, is := latest(p.to[v.Subject])
	if !is || p.flow == Return {
		return false
	}
	if there, known := standing(p.from.subjects[v.Subject], last.ID); known {
		return there.Number > v.Number && !there.Deleted
	}
	return p.flow == Add
}

func (p *planner) put(v Version) {
	list := slices.DeleteFunc(slices.Clone(p.to[v.Subject]), func(old Version) bool { return old.Number == v.Number })
	at, _ := slices.BinarySearchFunc(list, v, func(a, b Version) int { return a.Number - b.Number })
	p.to[v.Subject] = slices.Insert(list, at, v)
}

func (p *planner) findDeletions(to Catalog) {
	for subject, versions := range to.subjects {
		for _, own := range versions {
			switch there, is := standing(p.from.subjects[subject], own.ID); {
			case own.Deleted:
			case IsReserved(subject): // its two steps were interrupted
				p.doomed[own.Place()] = 0
			case !is || !there.Deleted || p.conflicts[own.Schema()]:
			case p.flow == Follow, p.flow == Return && there.Number == own.Number: // with another number, wouldHideLatest may have deleted it
				p.doomed[own.Place()] = there.Number
			}
		}
	}
}

// delete adds the deletions, each after those of the versions that refer to it. A version stays while others need it.
func (p *planner) delete() {
	if len(p.doomed) == 0 {
		return
	}
	users, queue := map[Place]int{}, []Place{}
	for _, subject := range slices.Sorted(maps.Keys(p.to)) {
		for _, v := range p.to[subject] {
			if v.Deleted {
				continue
			}
			for _, r := range v.References {
				users[v.target(r)]++
			}
			queue = append(queue, v.Place())
		}
	}
	for i := 0; i < len(queue); i++ {
		was, doomed := p.doomed[queue[i]]
		if !doomed || users[queue[i]] > 0 {
			continue
		}
		v, _ := numbered(p.to[queue[i].Subject], queue[i].Number)
		p.steps = append(p.steps, Step{Version: v, Delete: true, Was: was})
		delete(p.doomed, v.Place())
		for _, r := range v.References {
			users[v.target(r)]--
			queue = append(queue, v.target(r))
		}
	}
}
