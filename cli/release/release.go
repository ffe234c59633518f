// Package release carries out 'hawser link release'. Unlike package cli, it talks to the source itself, and to no broker.
package release

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"

	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// Dial opens a connection. If it is nil, TCP is used.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// Hook returns cli.Hooks.Release.
func Hook(dial Dial) func(context.Context, cli.ReleaseOptions) error {
	return func(ctx context.Context, o cli.ReleaseOptions) error { return release(ctx, dial, o) }
}

func release(ctx context.Context, dial Dial, o cli.ReleaseOptions) error {
	if err := config.Link.Check(o.Source); err != nil {
		return err
	}
	set, err := settings.Read(o.Link, o.Source)
	if err != nil {
		return err
	}
	set.Source.Dial = dial
	set.Source.Logger = slog.New(slog.DiscardHandler)
	set.Source.Security.OAuth.Allowed.All = true // the file is the operator's own
	cluster, err := source.Dial(set.Source)
	if err != nil {
		return err
	}
	defer cluster.Close()
	found, err := findUndos(ctx, cluster)
	var list []undo.Undo
	var hint string
	if err == nil {
		list, hint, err = undosOf(found, o.Link)
	}
	switch {
	case len(o.Topics) > 0:
		return releaseTopics(ctx, cluster, list, o)
	case err != nil:
		return err
	case len(list) == 0:
		return releaseBare(ctx, cluster, hint, slices.Contains(found.Released, o.Link), o)
	}
	for _, u := range list {
		if err := releaseOne(ctx, cluster, u, o); err != nil {
			return err
		}
	}
	return nil
}

const markLine = "Create   a mark of the release of %s, so that a returning hawser sets no fence, and refuses writes"

// releaseBare marks the release of a link without an undo. It fails afterwards if something may still keep producers out: only a person knows
// whose fences those are. hint says why the undo may have been missed, and can be empty. isRepeated says that the cluster is a standby which
// was released before, so that a DENY which looks like a lock belongs to the applications.
func releaseBare(ctx context.Context, cluster *source.Cluster, hint string, isRepeated bool, o cli.ReleaseOptions) error {
	authority, err := undo.ReadAuthority(ctx, cluster)
	if err != nil {
		return err
	}
	shown := cli.Release{Repeated: isRepeated, Changes: []string{fmt.Sprintf(markLine, "link '"+o.Link+"'")}}
	var unread error // the mark matters more
	if !isRepeated {
		unread = addCopies(ctx, cluster, authority.ACLs, o.Source["bootstrap.servers"], &shown)
	}
	if agreed, err := o.Confirm(shown); !agreed {
		return err
	}
	if err := undo.MarkLink(ctx, cluster, o.Link); err != nil {
		return err
	}
	var left []string
	if hint != "" {
		left = append(left, hint)
	}
	if topics := authority.Fenced(); len(topics) > 0 {
		left = append(left, "These topics have a fence: "+brief.Quoted(topics)+". Name those of this link with --topics")
	}
	if len(left) == 0 {
		return unread
	}
	return fmt.Errorf("the release is marked, but nothing was unlocked, because the source shows these credentials no topic %sID of the link. %s",
		topicplan.UndoPrefix, strings.Join(left, ". "))
}

func releaseTopics(ctx context.Context, cluster *source.Cluster, undos []undo.Undo, o cli.ReleaseOptions) error {
	if slices.ContainsFunc(undos, undo.Undo.Credible) {
		return errors.New("the whole link has fenced or locked the source. Run the command without --topics first")
	}
	authority, err := undo.ReadAuthority(ctx, cluster)
	if err != nil {
		return err
	}
	u, err := authority.OfTopics(o.Topics)
	if err != nil {
		return err
	}
	found, err := cluster.Describe(ctx, o.Topics)
	if err != nil {
		return err
	}
	for _, name := range o.Topics {
		if !found[name].Exists && found[name].Denied == nil && !slices.Contains(u.Locks, aclplan.DenyAll(name)) {
			return fmt.Errorf("the source has no topic '%s', so nothing was changed", name)
		}
	}
	shown := describeRelease(undo.Release{Undo: u}, o.Source["bootstrap.servers"])
	shown.Changes = append(shown.Changes, fmt.Sprintf(markLine, brief.Quoted(shown.Topics)))
	if agreed, err := o.Confirm(shown); !agreed {
		return err
	}
	if err := u.ReleaseTopics(ctx, cluster); err != nil {
		return err
	}
	return showDenying(ctx, cluster, shown, o)
}

// showDenying ends a release with what still keeps writers out of its topics. Hawser cannot tell whose ACLs those are.
func showDenying(ctx context.Context, cluster *source.Cluster, done cli.Release, o cli.ReleaseOptions) error {
	authority, err := undo.ReadAuthority(ctx, cluster)
	if err != nil {
		return fmt.Errorf("the source is released, but its ACLs cannot be checked: %w", err)
	}
	for _, a := range authority.Denying(done.Topics) {
		done.Denying = append(done.Denying, a.String())
	}
	o.Amend(done)
	return nil
}

func releaseOne(ctx context.Context, cluster *source.Cluster, u undo.Undo, o cli.ReleaseOptions) error {
	address := o.Source["bootstrap.servers"]
	planned, err := u.Plan(ctx, cluster)
	if err != nil {
		return err
	}
	if agreed, err := o.Confirm(describeRelease(planned, address)); !agreed {
		return err
	}
	final, err := u.Begin(ctx, cluster)
	if err == nil {
		o.Amend(describeRelease(final, address))
		err = final.Finish(ctx, cluster)
	}
	if err != nil {
		return fmt.Errorf("%w. Correct that, and repeat the command", err)
	}
	return showDenying(ctx, cluster, describeRelease(final, address), o)
}

func findUndos(ctx context.Context, cluster *source.Cluster) (undo.Found, error) {
	topics, err := cluster.Topics(ctx, nil)
	if err != nil {
		return undo.Found{}, fmt.Errorf("list the topics of the source: %w", err)
	}
	return undo.Find(ctx, cluster, topics, len(topics))
}

// undosOf returns the undos of a link. If there is none, hint can say why that may be a mistake.
func undosOf(found undo.Found, link string) (own []undo.Undo, hint string, _ error) {
	var others []string
	for _, u := range found.Undos {
		if u.Name == link {
			own = append(own, u)
		} else if u.Vouched {
			others = append(others, u.Name)
		}
	}
	switch {
	case slices.ContainsFunc(own, undo.Undo.Credible):
		return slices.DeleteFunc(own, func(u undo.Undo) bool { return !u.Credible() }), "", nil
	case found.Unread != nil: // a forged undo must not stand in for it
		return nil, "", found.Unread
	case len(own) > 0:
		return own, "", nil
	case found.Doubt != nil:
		return nil, "One such topic cannot be used: " + found.Doubt.Error(), nil //nolint:nilerr // the release goes on without an undo
	case len(others) > 0:
		return nil, fmt.Sprintf("The source has no undo of link '%s', but of %s", link, brief.Quoted(others)), nil
	}
	return nil, "", nil
}
