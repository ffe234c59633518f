package fence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// previewMax is how long a command waits for a source that may be down.
const previewMax = 4 * time.Second

// Command fences the former sources of topics, or lifts their fences.
type Command struct {
	Lift   bool
	Topics []string // of this cluster; none for all that the command can be used for
	// Configs has credentials that replace those of the link. Principal is the link's own name on the source, if that is not Kafka's default.
	Configs      map[string]string
	Principal    string
	ValidateOnly bool
	// OfFailover says that a failover or promotion gives the command. Only a person overrules the signs of a release.
	OfFailover bool
	// BeforeStop says that the caller is about to stop the topics, and has raised Keeper.Storing until then.
	BeforeStop bool
	// AskMax replaces previewMax, unless it is 0.
	AskMax time.Duration
}

// Info describes a fence, or what a command would make of it.
type Info struct {
	Topic, SourceTopic string // Topic is empty if it was deleted
	State              aclplan.FenceState
	ACLs               []aclplan.ACL
	Problem            mirror.Problem // why it waits
	Warnings           []string
}

func refusef(format string, args ...any) error {
	return obstacle.New(obstacle.TopicRefused, format, args...).Err()
}

// List lists the fences of the link. Any goroutine may call it, and Command.
func (k *Keeper) List() []Info {
	img := k.Broker.Metadata.Image()
	return k.describeFences(img, k.View(img).Fences())
}

func (k *Keeper) describeFences(img *meta.Image, fences []*meta.Fence) []Info {
	k.mu.Lock()
	defer k.mu.Unlock()
	list := make([]Info, len(fences))
	for i, f := range fences {
		list[i] = Info{Topic: topicOf(img, f), SourceTopic: f.Name, State: footprint.StateOf(f), ACLs: stored.PlanACLs(f.ACLs), Problem: k.problems[f.Name],
			Warnings: k.notes[f.Name].warnings()}
		if k.held[f.Name] && list[i].State == aclplan.Fenced {
			list[i].State = aclplan.FencePending
		}
		if k.View(img).Failback(f) != nil {
			list[i].Problem, list[i].Warnings = mirror.Problem{}, []string{"A failback has taken over the fence."}
		}
	}
	return list
}

func topicOf(img *meta.Image, f *meta.Fence) string {
	if topic := img.Topics[f.Topic]; topic != nil {
		return topic.Name
	}
	return ""
}

// Command stores a command, for Step to carry out. login has its chosen credentials.
func (k *Keeper) Command(ctx context.Context, img *meta.Image, cmd Command, login logins.Login) ([]Info, error) {
	if !cmd.Lift && stored.Released(img, k.Link) {
		return nil, refusef("The source was released, so it is live. See 'hawser link status'.")
	}
	fences, err := k.selectFences(img, cmd)
	if err != nil {
		return nil, err
	}
	if login.Replaces(fences[0].Login) {
		cmd.Configs = login.Configs
	}
	list := k.describeFences(img, fences)
	if !cmd.Lift {
		err = k.preview(ctx, cmd, fences, list)
	}
	if err == nil && !cmd.Lift && !cmd.ValidateOnly {
		err = k.storeReleased(ctx, k.topicsOf(fences), false)
	}
	if err != nil || cmd.ValidateOnly {
		return list, err
	}
	err = k.inBatches(fences, func(some []*meta.Fence) error {
		return k.Broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			if err := allowFences(img, some); err != nil {
				return nil, err
			}
			for _, f := range some {
				next := *f
				next.ACLs = nil
				if img.Fences[f.ID()] != nil {
					next.ACLs = img.Fences[f.ID()].ACLs // the keeper may have added some
				}
				if login.Replaces(f.Login) {
					next.Login = login.Name
				}
				changes = append(changes, meta.PutFence(&next))
			}
			return login.Store(img.Links[k.Link], changes)
		})
	})
	if refusal := obstacle.Of(err); refusal.Blocks() {
		return nil, refusal.Err()
	}
	if err != nil {
		return nil, errcode.Local(fmt.Errorf("store the command: %w", err))
	}
	changed := event.FenceChanged{Link: k.Name, State: fences[0].State}
	for _, f := range fences {
		k.mu.Lock()
		delete(k.held, f.Name)
		k.mu.Unlock()
		changed.Topics = append(changed.Topics, f.Name)
	}
	k.Broker.Events.Emit(changed)
	return list, nil
}

// selectFences returns the records that a command stores. There is at least one.
func (k *Keeper) selectFences(img *meta.Image, cmd Command) ([]*meta.Fence, error) {
	all, what := k.fenceable(img, cmd), "was failed over or promoted, or is being promoted without forwarding"
	if cmd.Lift {
		all, what = nil, "has a fence"
		for _, f := range k.View(img).Fences() {
			next := *f
			next.State = string(aclplan.FenceLifting)
			all = append(all, &next)
		}
	}
	byName := map[string]*meta.Fence{}
	for _, f := range all {
		byName[cmp.Or(topicOf(img, f), f.Name)] = f
	}
	if len(cmd.Topics) > 0 {
		all = nil
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(cmd.Topics))) {
		all = append(all, byName[name])
		if byName[name] == nil {
			return nil, refusef("Cluster link '%s' has no topic '%s' that %s. Nothing was changed.", k.Name, name, what)
		}
	}
	if len(all) == 0 {
		return nil, refusef("Cluster link '%s' has no topic that %s.", k.Name, what)
	}
	return all, allowFences(img, all)
}

// allowFences asks the table of activities. A failback locks the source, and lifts the fence at its end.
func allowFences(img *meta.Image, fences []*meta.Fence) error {
	for _, f := range fences {
		if topic := img.Topics[footprint.TopicOf(img, f)]; topic != nil {
			if err := stored.Activities(img, topic).Allow(mirror.Fence); err != nil {
				return refusef("%s Or name the other topics.", *kafka.MessageOf(err))
			}
		}
	}
	return nil
}

// fenceable returns a pending fence for each topic whose producers belong on this cluster.
func (k *Keeper) fenceable(img *meta.Image, cmd Command) (list []*meta.Fence) {
	reader, sure := settings.Principal(img.Links[k.Link], nil)
	if !sure {
		reader = "" // readerOf asks the source, which may be down now
	}
	for _, m := range stored.Mirrors(img, k.Link) {
		if stored.StaysOnSource(img, m.Rec.Link, m.Rec.SourceTopic) || stored.Unfenced(m.Rec) && len(cmd.Topics) == 0 {
			continue
		}
		// A topic that forwards writes to its source until it stops.
		leaves := m.State == mirror.PendingStopped || footprint.Mirrors(m.State) && stored.StepOf(img, k.Link).Fences()
		stops := m.State == mirror.Stopped || m.State == mirror.Stopping
		hasLeft := stops || leaves && !settings.Forwards(img.Links[k.Link])
		if !hasLeft && !cmd.BeforeStop {
			continue
		}
		f := meta.Fence{Link: k.Link, Name: m.Rec.SourceTopic, Reader: reader}
		if old := img.Fences[f.ID()]; old != nil {
			f = *old
		}
		f.Topic, f.State, f.Reader = m.Topic.ID, string(aclplan.FencePending), cmp.Or(cmd.Principal, f.Reader)
		list = append(list, &f)
	}
	slices.SortFunc(list, func(a, b *meta.Fence) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// preview adds to list what the fences will do. It refuses those that cannot work. A source that cannot be reached is only a warning.
func (k *Keeper) preview(ctx context.Context, cmd Command, fences []*meta.Fence, list []Info) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(cmd.AskMax, previewMax))
	defer cancel()
	login := logins.Login{Configs: cmd.Configs}
	if len(cmd.Configs) == 0 {
		login.Name = fences[0].Login
	}
	target, err := k.Connect(login)
	if err != nil {
		return err
	}
	existing, err := target.ACLs(ctx)
	if denied, _ := target.Denied(ctx); err == nil && slices.Contains(denied, string(source.Alter)) { // before Kafka 2.8, it is unknown
		err = kafka.Errorf(kafka.ClusterAuthorizationFailed, "ALTER is denied")
	}
	switch code := kafka.CodeOf(err); {
	case code == kafka.SecurityDisabled:
		return obstacle.New(obstacle.CannotFence, "Nobody can be fenced, because the source has no authorizer. Stop its producers, or block them in the network.").Err()
	case code == kafka.ClusterAuthorizationFailed:
		return obstacle.New(obstacle.LacksPermissions, "A fence needs ALTER and DESCRIBE on the source cluster.").With(obstacle.AdminLogin).Err()
	case errors.Is(err, context.Canceled):
		return err
	}
	index := aclplan.IndexACLs(existing)
	var reader string
	if err == nil {
		reader = k.readerOf(ctx, fences, index)
		if err := k.see(ctx, existing, !cmd.OfFailover && !cmd.ValidateOnly); err != nil {
			return err
		}
	}
	for i, f := range fences {
		info := &list[i]
		info.Problem = (mirror.Problem{})
		if err != nil {
			info.Problem = errcode.Problem(err)
			info.Warnings = append(info.Warnings, "The source cannot be read now, so it is unknown who may write there. Hawser keeps trying.")
			continue
		}
		existing := index.Of(f.Name)
		f.Reader = cmp.Or(f.Reader, reader)
		more, whyNot := aclplan.Fence(existing, f.Name, f.Reader)
		if whyNot != "" {
			return obstacle.New(obstacle.CannotFence, "Topic '%s' cannot be fenced: %s.", info.Topic, whyNot).With(obstacle.NamePrincipal).Err()
		}
		info.ACLs = append(slices.DeleteFunc(info.ACLs, func(a aclplan.ACL) bool { return slices.Contains(more, a) }), more...)
		if link := k.Broker.Metadata.Image().Links[k.Link]; link != nil && settings.Protecting(link) && aclplan.Unlisted(existing, f.Name) {
			info.Warnings = append(info.Warnings, "The topic has no ACL. If the source has allow.everyone.if.no.acl.found=true, the fence locks out "+
				"all its writers, and also its readers except "+f.Reader+".")
		}
	}
	return nil
}
