package protect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/mirroring/create"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Request makes a link the standby of its whole source.
type Request struct {
	api.ProtectRequest
	Admin        map[string]string `json:",omitempty"` // replaces AdminConfigs
	ValidateOnly bool
}

// Protect gives the link the configs of a standby, as far as the source allows, and stores credentials after it has tried them.
func (r *Runner) Protect(ctx context.Context, rq Request) (api.Protection, error) {
	done := api.Protection{Configs: []api.ConfigData{}, Set: []string{}, NotSet: []string{}, Warnings: []string{}}
	link := r.image().Links[r.ID]
	if link == nil {
		return done, errDeleted
	}
	ctx, cancel := context.WithTimeout(ctx, 3*askMax)
	defer cancel()
	if len(rq.Admin) > 0 {
		if err := r.tryAdmin(ctx, rq.Admin, &done); err != nil {
			return done, err
		}
	}
	if !rq.OnlyAdmin {
		if err := r.configure(ctx, link, rq, &done); err != nil {
			return done, err
		}
	} else if rq.BrokerConfigs {
		if err := r.takeOverAlone(ctx, rq.ValidateOnly, &done); err != nil {
			return done, err
		}
	}
	if rq.ValidateOnly || len(rq.Admin) == 0 && !rq.RemoveAdmin {
		return done, nil
	}
	return done, r.replaceAdmin(ctx, rq.Admin)
}

func (r *Runner) configure(ctx context.Context, link *meta.Link, rq Request, done *api.Protection) error {
	src, err := r.Remote.AwaitSource(ctx)
	if err == nil {
		_, err = src.Probe(ctx)
	}
	if err != nil {
		return refuse("The source cannot be read, so it is unknown what the link can sync: %v. Repeat the command when it answers.", err)
	}
	can, err := create.Allows(ctx, src, done)
	if err != nil {
		return refuse("The permissions on the source cannot be read: %v. Repeat the command.", err)
	}
	can.TopicConfigs = !settings.HasPreset(link)
	set := config.Protection(link.Configs, rq.Keep, can)
	r.spareSource(ctx, src, link, set, done)
	var changes []settings.Change
	for _, name := range slices.Sorted(maps.Keys(set)) {
		changes = append(changes, settings.Change{Name: name, Value: new(set[name])})
		done.Configs = append(done.Configs, api.ConfigData{Name: name, Value: new(set[name])})
	}
	if err := r.Mirrors.AlterConfigs(ctx, changes, rq.ValidateOnly); err != nil {
		return err
	}
	if set[config.LinkPurpose] != "" {
		done.Set = append(done.Set, "The purpose of the link is now standby.")
	}
	all := settings.All(link)
	maps.Copy(all, set)
	groups, _ := src.Groups(ctx) // the check asks again
	hidden, _ := readiness.HiddenLogs(ctx, src, can.Transactions && len(groups) > 0, false)
	if len(hidden) > 0 {
		done.Warnings = append(done.Warnings, "The source does not show its internal topics. So an emergency failover cannot keep the last "+
			"transactions whole.")
	}
	describe(&meta.Link{Name: link.Name, Configs: all}, len(hidden) == 0, done)
	if err := r.takeOver(ctx, src, rq.ValidateOnly, done); err != nil {
		done.NotSet = append(done.NotSet, "Limits and defaults of the source's brokers: "+explain.Sentence(err.Error()))
	}
	if settings.Admin(link) == nil && len(rq.Admin) == 0 {
		if denied, err := src.Denied(ctx); can.ACLs && err == nil && slices.Contains(denied, string(source.Alter)) {
			done.NotSet = append(done.NotSet, "Credentials for the fence and the failback: the link's user is read-only. Add --admin-config now, or "+
				"keep the file outside of the source's region.")
		}
	}
	return nil
}

func (r *Runner) takeOver(ctx context.Context, src source.Client, validateOnly bool, done *api.Protection) error {
	taken, err := r.Checker.TakeOver(ctx, src, validateOnly)
	if taken != "" {
		done.Set = append(done.Set, taken)
	}
	return err
}

// takeOverAlone leaves the configs of the link as they are.
func (r *Runner) takeOverAlone(ctx context.Context, validateOnly bool, done *api.Protection) error {
	src, err := r.Remote.AwaitSource(ctx)
	if err == nil {
		err = r.takeOver(ctx, src, validateOnly, done)
	}
	if err != nil {
		return refuse("The broker configs of the source were not taken over: %v. Repeat the command when the link's user can read them.", err)
	}
	return nil
}

// describe says what a link with these configs does. showsLogs is false if the source hides its internal topics.
func describe(link *meta.Link, showsLogs bool, done *api.Protection) {
	set, err := settings.Read(link.Name, link.Configs)
	if err != nil {
		return // the change was checked
	}
	say := func(is bool, format string, args ...any) {
		if is {
			done.Set = append(done.Set, fmt.Sprintf(format, args...))
		}
	}
	which := func(f config.Filters) string {
		if f.MatchesAll() {
			return "all"
		}
		return "the selected"
	}
	var mirrored string
	if set.AutoCreate.Enabled {
		mirrored = fmt.Sprintf("Mirrors %s topics%s. New ones are found every %s. ", which(set.AutoCreate.Filters),
			map[bool]string{true: ", also _schemas"}[set.AutoCreate.Filters.NamesLiterally(config.SchemasTopic)], seconds(set.AutoCreate.Period))
	}
	synced := []string{"topic configs"}
	for _, one := range []struct {
		on   bool
		name string
	}{{set.Offsets.Wanted(), "the offsets of " + which(set.Offsets.Filters) + " groups"}, {set.ACLs.Enabled, "ACLs"}, {set.Quotas.Enabled, "client quotas"},
		{settings.SchemasOf(link).Enabled, "schemas"}} {
		if one.on {
			synced = append(synced, one.name)
		}
	}
	say(true, "%sSyncs %s.", mirrored, strings.Join(synced, ", "))
	var does []string
	if gap, most := settings.OffsetGap(link), settings.OffsetGapMax(link); gap > 0 && most > gap {
		does = append(does, fmt.Sprintf("leaves a gap of %d to %d offsets", gap, most))
	} else if gap > 0 {
		does = append(does, fmt.Sprintf("leaves a gap of %d offsets", gap))
	}
	if holdMs, _ := settings.CompactionHold(link); holdMs > 0 {
		does = append(does, "delays compaction for up to "+explain.Duration(new(explain.HoldTime(holdMs))))
	}
	var delay string
	if recovery := settings.RecoveryOf(link); recovery.Transactions && showsLogs {
		does = append(does, "keeps transactions whole")
		delay = " For that, deletions on the source reach this cluster " + explain.Duration(&recovery.Window) + " later."
	}
	if last := len(does) - 1; last > 0 {
		does[last] = "and " + does[last]
	}
	say(len(does) > 0, "A failover %s.%s", strings.Join(does, ", "), delay)
}

func seconds(d time.Duration) string { return fmt.Sprintf("%g s", d.Seconds()) }

// tryAdmin returns an error unless credentials work for a fence. It warns of topics that a failback could not write to.
func (r *Runner) tryAdmin(ctx context.Context, configs map[string]string, done *api.Protection) error {
	var lacking []string
	err := r.withAdmin(ctx, configs, func(ctx context.Context, a admin) error {
		fencing, _, err := mayFence(ctx, a)
		if err != nil {
			return err
		}
		if fencing.Denied {
			return errors.New("they need ALTER and DESCRIBE on the cluster")
		}
		if _, err := a.Quotas(ctx); kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed {
			done.Warnings = append(done.Warnings, "The credentials of --admin-config lack DESCRIBE_CONFIGS on the cluster. The failback of a link "+
				"that syncs client quotas needs it.")
		}
		src, err := r.Remote.AwaitSource(ctx)
		if err != nil {
			return err
		}
		topics, _ := src.Topics(ctx, nil) // the link's own credentials are not the question here
		var names []string
		for _, t := range topics {
			if !t.Internal && !kafka.IsInternal(t.Name) {
				names = append(names, t.Name)
			}
		}
		found, err := a.Describe(ctx, names)
		lacking = slices.DeleteFunc(names, func(name string) bool {
			return !slices.ContainsFunc(found[name].Denied, func(op string) bool {
				return slices.Contains([]source.Permission{source.Read, source.Write, source.DescribeConfigs, source.AlterConfigs}, source.Permission(op))
			})
		})
		return err
	})
	if err != nil {
		return refuse("The credentials of --admin-config do not work on the source: %s. They were not stored.", strings.TrimSuffix(err.Error(), "."))
	}
	if len(lacking) > 0 {
		slices.Sort(lacking)
		done.Warnings = append(done.Warnings, fmt.Sprintf("The credentials of --admin-config lack READ, WRITE, DESCRIBE_CONFIGS or ALTER_CONFIGS on %s: "+
			"%s. A failback needs them.", explain.Count(len(lacking), "topic"), explain.List(lacking)))
	}
	done.Set = append(done.Set, "Has tested credentials for the fence and the failback, and stores them encrypted. The check tests them regularly.")
	return nil
}

// TryStoredAdmin returns an error unless the stored credentials could fence the source now. It only reads.
func (r *Runner) TryStoredAdmin(ctx context.Context) error {
	return r.withAdmin(ctx, nil, func(ctx context.Context, a admin) error {
		if _, err := a.Probe(ctx); err != nil {
			return err
		}
		if denied, _ := a.Denied(ctx); slices.Contains(denied, string(source.Alter)) { // before Kafka 2.8, it is unknown
			return errors.New("they need ALTER and DESCRIBE on the cluster")
		}
		return nil
	})
}

// replaceAdmin stores credentials for good, or removes them.
func (r *Runner) replaceAdmin(ctx context.Context, configs map[string]string) error {
	return r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Links[r.ID] == nil {
			return nil, errDeleted
		}
		if len(configs) == 0 && stored.UsesLogin(img, r.ID, settings.AdminLogin) {
			return nil, refuse("A fence or a failback uses the credentials. Remove them when that has ended.")
		}
		link, err := settings.WithAdmin(img.Links[r.ID], configs)
		changes := []meta.Change{meta.PutLink(link)}
		if old := img.Switchovers[r.ID]; old != nil && old.ForgetAdmin {
			next := *old
			next.ForgetAdmin = false
			changes = append(changes, meta.PutSwitchover(next))
		}
		return changes, err
	})
}
