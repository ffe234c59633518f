package manifest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// Plan has the steps from the current state of a cluster to the manifest.
type Plan struct {
	Steps []Step
	// Extra has steps that delete or reset what is not in the manifest. They are only done if the user asks for it.
	Extra []Step
	Notes []string // why some extra objects are kept
	// Held says why links keep their live side. That does not block the other steps.
	Held Faults
	// Unprunable says why the extra steps must not be done.
	Unprunable Faults
}

// Compare plans the steps from a cluster to a manifest. Its error is Faults, which lists everything that is impossible and what to
// do about it.
func Compare(want Manifest, have Cluster) (Plan, error) {
	var plan Plan
	var faults Faults
	plan.topics(want, have, &faults)
	want = plan.links(want, have, &faults)
	plan.mirrors(want, have, &faults)
	plan.acls(want, have)
	plan.quotas(want, have)
	plan.extraMirrors(want, have)
	plan.extraLinks(want, have)
	plan.extraTopics(want, have)
	return plan, faults.orNil()
}

// Pruning returns the plan for a caller that also does the extra steps. It sets and resets the configs of a link in one step, because a cluster
// tries each change first, and a new address may only work without the old security.protocol.
func (p Plan) Pruning() Plan {
	changesLink := func(s Step) bool { return s.Action == ChangeIt && s.Kind == KindLink }
	joined := Plan{Steps: slices.Clone(p.Steps), Notes: p.Notes, Held: p.Held, Unprunable: p.Unprunable}
	for _, extra := range p.Extra {
		i := slices.IndexFunc(joined.Steps, func(s Step) bool { return changesLink(s) && s.Name == extra.Name })
		if changesLink(extra) && i >= 0 {
			joined.Steps[i].Changes = slices.Concat(joined.Steps[i].Changes, extra.Changes)
		} else {
			joined.Extra = append(joined.Extra, extra)
		}
	}
	return joined
}

func sorted[T any](set map[string]T) []string { return slices.Sorted(maps.Keys(set)) }

// lookup returns a pointer to a copy of an entry, or nil.
func lookup[T any](set map[string]T, name string) *T {
	if found, ok := set[name]; ok {
		return &found
	}
	return nil
}

func (p *Plan) add(steps []Step, err error, faults *Faults) {
	p.Steps = append(p.Steps, steps...)
	faults.err(err)
}

// reset plans to reset configs to their defaults.
func (p *Plan) reset(step Step, changes []Change) {
	step.Action, step.Changes = ChangeIt, changes
	if len(changes) > 0 {
		p.Extra = append(p.Extra, step)
	}
}

func (p *Plan) topics(want Manifest, have Cluster, faults *Faults) {
	following := 0
	for _, t := range want.Topics {
		if m, is := have.Mirrors[t.Name]; is && m.Status != statusStopped {
			if followsLink(want, have, t.Name) {
				following++
			} else {
				faults.add("%q is a mirror topic of link %q, not a regular topic. List it under mirrors; with the status stopped it becomes a "+
					"regular topic", t.Name, m.Link)
			}
			continue
		}
		now := lookup(have.Topics, t.Name)
		steps, err := PlanTopic(t, now)
		p.add(steps, err, faults)
		if now != nil {
			p.reset(Step{Kind: KindTopic, Name: t.Name, Topic: t}, leftovers(t.Configs, now.Configs))
		}
	}
	if following > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("%d topics are not compared, because they are mirror topics while the other cluster is live.", following))
	}
}

// links returns the manifest without the moves that are held.
func (p *Plan) links(want Manifest, have Cluster, faults *Faults) Manifest {
	for _, l := range targetsFirst(want.Links) {
		now := lookup(have.Links, l.Name)
		steps, err := PlanLink(l, now)
		if i := slices.IndexFunc(want.Links, func(other Link) bool { return other.Name == l.Target() }); i >= 0 && lookup(have.Links, l.Target()) == nil {
			for n := range steps {
				steps[n].NewTarget = &want.Links[i]
			}
		}
		for n := range steps {
			steps[n].MayWait = now == nil && isTargetOfNewPair(l, want, have)
		}
		if errors.As(err, new(Held)) {
			p.Held.err(err)
			want = want.Holding(l.Name)
			err = nil
		}
		p.add(steps, err, faults)
		if now != nil {
			p.reset(Step{Kind: KindLink, Name: l.Name, Link: l}, l.leftovers(now.Configs))
		}
	}
	return want
}

func (p *Plan) mirrors(want Manifest, have Cluster, faults *Faults) {
	listed := named(want.Links, func(l Link) string { return l.Name })
	failedOver, following := failedOverLinks(want, have), map[string]int{}
	for _, m := range want.Mirrors {
		if failedOver[m.Link] && m.Status != Stopped {
			following[m.Link]++
			continue
		}
		_, isTopic := have.Topics[m.Topic]
		now := lookup(have.Mirrors, m.Topic)
		steps, err := PlanMirror(m, now, isTopic)
		if _, exists := have.Links[m.Link]; len(steps) > 0 && !exists && !listed[m.Link] {
			faults.add("mirror topic %q needs link %q, which does not exist. Correct the link, or list it under links", m.Topic, m.Link)
			continue
		}
		// The source may have deleted the topic since the manifest was exported.
		mayBeGone := now != nil && now.Status == statusFailed || now == nil && have.Links[m.Link].isStandby()
		if len(steps) > 0 && mayBeGone && m.Status == "" {
			steps[0].Optional = steps[0].Action == ResumeIt || steps[0].Action == CreateIt
		}
		p.add(steps, err, faults)
	}
	for _, link := range sorted(following) {
		p.Notes = append(p.Notes, fmt.Sprintf("%d mirror topics are not compared while link %q is failed over.", following[link], link))
	}
}

func aclName(a api.CreateACLRequest) string {
	text := fmt.Sprintf("%s %s to %s on %s %s", strings.ToLower(a.Permission), a.Principal, a.Operation, a.ResourceType, a.ResourceName)
	if a.PatternType != "LITERAL" {
		text += " (" + a.PatternType + ")"
	}
	if a.Host != "*" {
		text += " from " + a.Host
	}
	return text
}

func (p *Plan) acls(want Manifest, have Cluster) {
	if want.ACLs == nil {
		return
	}
	wanted := map[api.CreateACLRequest]bool{}
	for _, acl := range want.ACLs {
		for _, rule := range acl.rules() {
			if !wanted[rule] && !slices.Contains(have.ACLs, rule) {
				p.Steps = append(p.Steps, Step{Action: CreateIt, Kind: KindACL, Name: aclName(rule), ACL: rule})
			}
			wanted[rule] = true
		}
	}
	for _, name := range sorted(have.Links) {
		if have.Links[name].on("acl.sync.enable") {
			p.Notes = append(p.Notes, fmt.Sprintf("No ACL is deleted while link %q syncs ACLs.", name))
			return
		}
	}
	for _, rule := range have.ACLs {
		if !wanted[rule] {
			p.Extra = append(p.Extra, Step{Action: DeleteIt, Kind: KindACL, Name: aclName(rule), ACL: rule})
		}
	}
}

func (p *Plan) quotas(want Manifest, have Cluster) {
	if want.Quotas == nil {
		return
	}
	now := map[api.QuotaEntity]Quota{}
	for _, q := range have.Quotas {
		now[q.entity()] = q
	}
	for _, q := range want.Quotas {
		old := now[q.entity()]
		delete(now, q.entity())
		step := Step{Action: ChangeIt, Kind: KindQuota, Name: q.name()}
		set, reset := limitChanges(q.Limits, old.Limits)
		if old.Limits == nil {
			step.Action = CreateIt
		}
		if len(set) > 0 {
			step.Changes, step.Quota = set, alterQuota(q, set)
			p.Steps = append(p.Steps, step)
		}
		if len(reset) > 0 {
			p.Extra = append(p.Extra, Step{Action: ChangeIt, Kind: KindQuota, Name: q.name(), Changes: reset, Quota: alterQuota(q, reset)})
		}
	}
	for _, q := range have.Quotas {
		if _, left := now[q.entity()]; left {
			_, all := limitChanges(nil, q.Limits)
			p.Extra = append(p.Extra, Step{Action: DeleteIt, Kind: KindQuota, Name: q.name(), Changes: all, Quota: alterQuota(q, all)})
		}
	}
}

func limitChanges(want, have map[string]float64) (set, reset []Change) {
	for _, name := range sorted(want) {
		if old, is := have[name]; !is || old != want[name] {
			change := Change{Name: name, To: number(want[name])}
			if is {
				change.From = number(old)
			}
			set = append(set, change)
		}
	}
	for _, name := range sorted(have) {
		if _, wanted := want[name]; !wanted {
			reset = append(reset, Change{Name: name, From: number(have[name]), Reset: true})
		}
	}
	return set, reset
}

func alterQuota(q Quota, changes []Change) api.AlterClientQuota {
	alter := api.AlterClientQuota{QuotaEntity: q.entity(), Limits: map[string]*float64{}}
	for _, c := range changes {
		alter.Limits[c.Name] = nil
		if !c.Reset {
			value := q.Limits[c.Name]
			alter.Limits[c.Name] = &value
		}
	}
	return alter
}
