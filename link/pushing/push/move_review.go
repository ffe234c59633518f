package push

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// MoveReview is what the target says about a move.
type MoveReview struct {
	RoundTrip time.Duration
	// Unlocked says that the target has no authorizer.
	Unlocked bool
	// Refused has why a topic would stop, and Changed how it would differ, by topic.
	Refused, Changed map[string]string
	// Declared has the topics that the target has already, and Unknown those of which it does not say which configs they would get.
	Declared, Unknown []string
	Adopted           []string // replaces Declared for a standby, on which such a topic gets the configs of the source
	Continuable       int      // how many of Refused have records on the target, and can perhaps be continued
	NoScratch         string   // why the target refuses the scratch topic
	NoQuotas          bool     // the principal may not change them
}

// readTarget takes each topic through the review with which its push will begin (rule F29).
func (s *MoveSurvey) readTarget(ctx context.Context, to source.Target, asked MoveAsked, originals map[string]pushplan.Target) error {
	v, err := reviewTarget(ctx, to, asked.Now)
	if err != nil {
		return err
	}
	v.move, v.unlocked, v.fills = asked.MoveTerms, asked.unlocked, asked.Fills
	s.RoundTrip, s.Unlocked = v.roundTrip, v.noACLs == noAuthorizer
	s.NoQuotas = slices.Contains(v.denied, "ALTER_CONFIGS")
	if err := tryScratch(ctx, to, topicplan.ScratchPrefix+asked.TargetID.String(), false); refusesScratch(err) {
		s.NoScratch = *kafka.MessageOf(err)
	} else if err != nil {
		return err
	}
	list, err := s.assess(ctx, to, asked, originals)
	if err == nil {
		err = v.move.findOwners(ctx, to, list)
	}
	if err != nil {
		return err
	}
	all, byID := make([]candidate, len(list)), map[kafka.TopicID]pushplan.Target{}
	for i, a := range list {
		all[i], byID[a.topic.ID] = candidate{a, &Outcome{Topic: a.topic.Name}}, originals[a.topic.Name]
		if why := obstacle.First(v.move.refuseTaken(a), refusalOf(a, obstacle.Obstacle{})); why.Blocks() {
			all[i].out.refuse(why)
		}
	}
	if err := designLike(ctx, to, accepted(all), byID); err != nil {
		return err
	}
	for _, c := range accepted(all) {
		v.describe(c.assessment, c.out)
	}
	err = v.tryAll(ctx, asked.Image, to, all)
	for _, c := range all {
		s.note(c)
	}
	s.noteFillers(ctx, to, v, all)
	return err
}

func (s *MoveSurvey) note(c candidate) {
	name := c.topic.Name
	switch {
	case c.out.Code != 0:
		s.Refused[name] = c.out.Text
		if c.target.Exists && c.asked == "" && !c.isEmpty() {
			s.Continuable++
		}
		return
	case c.rec.Merge.Declared:
		s.Declared = append(s.Declared, name)
	case c.target.Exists && c.ofPair():
		s.Adopted = append(s.Adopted, name)
	case c.untried:
		s.Unknown = append(s.Unknown, name)
	}
	if len(c.differences) > 0 && !plant.On("plan-hides-differences") {
		s.Changed[name] = strings.Join(c.differences, " ")
	}
}

// assess is assessor.assess for topics that this cluster does not have yet.
func (s *MoveSurvey) assess(ctx context.Context, to source.Target, asked MoveAsked, originals map[string]pushplan.Target) (list []*assessment, _ error) {
	there, err := to.Describe(ctx, asked.Topics)
	if err != nil {
		return nil, err
	}
	for i, t := range s.Topics {
		if err := topicplan.MayChange(t.Name); err != nil {
			s.Refused[t.Name] = *kafka.MessageOf(err)
		} else if !asked.Begun[t.Name] {
			a := asked.draft(t, originals[t.Name], there[t.Name])
			copy(a.topic.ID[:], strconv.Itoa(i)) // an old source has no IDs
			list = append(list, a)
		}
	}
	if err := readEnds(ctx, to, list); err != nil {
		return nil, err
	}
	for _, a := range list {
		a.plan = pushplan.PlanPush(a.facts)
		a.rec.Method = string(a.plan.Method)
	}
	return list, nil
}

func (asked MoveAsked) draft(t moveplan.MoveTopic, from, there pushplan.Target) *assessment {
	mirrored, _ := configplan.Reconfigure(configplan.ConfigFacts{Source: from.Configs, Check: func(string, string) error { return nil }})
	a := &assessment{img: asked.Image, target: there, topic: &meta.Topic{Name: t.Name, Partitions: from.Partitions, Configs: mirrored}}
	a.rec = &meta.Push{Link: asked.TargetID, Principal: asked.Principal, Target: meta.PushTarget{Name: t.Name}, Merge: &meta.PushDetails{Move: asked.MoveID}}
	if asked.IsPair {
		a.rec.Whole = &meta.PushWhole{}
	}
	a.original = moveplan.OriginalOf(from.Set, moveplan.InheritedConfigs(from.Configs, from.Set), mirrored)
	a.carried, a.err = a.original.AtCreation(), a.checkReadable()
	if t.Translated {
		a.asked = pushplan.TranslateOffsets
	}
	a.question(a.img, asked.Now().UnixMilli())
	a.facts.Parts = t.Surveys()
	return a
}

// readEnds sets the offsets that the target has of these topics.
func readEnds(ctx context.Context, to source.Target, list []*assessment) error {
	var reads []func(source.Open) error
	for _, a := range list {
		for p := int32(0); p < min(a.target.Partitions, a.topic.Partitions) && a.err == nil; p++ {
			reads = append(reads, func(open source.Open) error {
				remote, err := open(to, kafka.TopicPartition{Topic: a.topic.Name, Partition: p}, a.target.ID, true)
				if err == nil {
					a.facts.Parts[p].Target, err = remote.Bounds()
				}
				return err
			})
		}
	}
	errs := make([]error, len(reads))
	source.Waves{}.Run(ctx, len(reads), func(i int, open source.Open) { errs[i] = reads[i](open) })
	return cmp.Or(errs...)
}
