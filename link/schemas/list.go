package schemas

import (
	"context"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/link/state/mirror"
)

const (
	pageSize    = 1000
	contextsMax = 1000
	versionsMax = 100_000
	// The link stores the names of contexts, and of the subjects whose mode it changes. These limits are in bytes.
	contextMax = 255
	subjectMax = 2000
	textsMax   = 256 << 20 // bytes of all schemas of a registry
)

// contexts returns the prefixes of its contexts.
func (r *registry) contexts(ctx context.Context) ([]string, error) {
	var names []string
	if err := r.do(ctx, http.MethodGet, "/contexts", nil, &names); err != nil && !unsupported(err) {
		return nil, err
	}
	if len(names) > contextsMax {
		return nil, fail(mirror.RegistryUnsuitable, "the %s registry has %d contexts, but a link syncs at most %d", r.Side, len(names), contextsMax)
	}
	found := map[string]int{}
	for _, name := range names {
		if len(name) > contextMax {
			return nil, r.longName(name, contextMax)
		}
		found[merge.ContextOf(":."+strings.Trim(name, ":.")+":")] = 0
	}
	return merge.Contexts(found), nil
}

func (r *registry) longName(name string, most int) error {
	return fail(mirror.RegistryUnsuitable, "the name '%.100s' in the %s registry has more than %d bytes. Delete its schemas permanently", name, r.Side, most)
}

// listing collects the versions of a registry.
type listing struct {
	*registry
	mu       sync.Mutex // guards the fields below
	versions map[merge.Place]merge.Version
	size     int
}

// list reads all versions, also the deleted ones.
func (r *registry) list(ctx context.Context) (merge.Catalog, error) {
	contexts, err := r.contexts(ctx)
	if err != nil {
		return merge.Catalog{}, err
	}
	return r.collect(ctx, contexts, func(l *listing, ctx context.Context, prefix string) error {
		err := l.compareLists(ctx, prefix)
		if unsupported(err) {
			return l.walk(ctx, prefix)
		}
		return err
	})
}

func (r *registry) collect(ctx context.Context, contexts []string, read func(*listing, context.Context, string) error) (merge.Catalog, error) {
	l := &listing{registry: r, versions: map[merge.Place]merge.Version{}}
	if err := parallel.UntilError(ctx, readsAtOnce, contexts, func(ctx context.Context, _ int, prefix string) error { return read(l, ctx, prefix) }); err != nil {
		return merge.Catalog{}, err
	}
	return merge.NewCatalog(slices.Collect(maps.Values(l.versions))), nil
}

// compareLists reads /schemas with and without the deleted versions, because only newer registries say which those are.
func (l *listing) compareLists(ctx context.Context, prefix string) error {
	route := ""
	first, err := l.pages(ctx, route, prefix, true)
	if err == nil && prefix != "" && len(first) == 0 { // AxonOps lists a context only below its own route
		if below, failed := l.pages(ctx, contextRoute(prefix), prefix, true); failureOf(failed).reason != mirror.SchemaRefused && !unsupported(failed) {
			route = contextRoute(prefix)
			first = below
			err = failed
		}
	}
	if err != nil {
		return err
	}
	second, err := l.pages(ctx, route, prefix, false)
	if err != nil {
		return err
	}
	// Versions that only the second list has were registered in between. Or they are the deleted ones, because Karapace swaps the lists.
	extra := slices.DeleteFunc(slices.Collect(maps.Keys(second)), func(p merge.Place) bool {
		_, both := first[p]
		return both || merge.ContextOf(p.Subject) != prefix
	})
	if len(extra) == 0 {
		return nil
	}
	oldest := slices.MinFunc(extra, func(a, b merge.Place) int { return second[a] - second[b] })
	if live, err := l.has(ctx, versionPath(oldest)); live || err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range extra {
		v := l.versions[p]
		v.Deleted = true
		l.versions[p] = v
	}
	return nil
}

// pages returns the ID of each version. It reads until a page has nothing new, because a registry may shorten pages or ignore the offset.
func (l *listing) pages(ctx context.Context, route, prefix string, deleted bool) (map[merge.Place]int, error) {
	params := []sr.Param{sr.Limit(pageSize), sr.RawParams(url.Values{"aliases": {"true"}})}
	seen := map[merge.Place]int{}
	if route == "" {
		params = append(params, sr.SubjectPrefix(prefix))
	}
	if deleted {
		params = append(params, sr.ShowDeleted)
	}
	for offset := 0; ; {
		var page []merge.Version
		if err := l.do(ctx, http.MethodGet, route+"/schemas", nil, &page, append(params, sr.Offset(offset))...); err != nil {
			return nil, err
		}
		before := len(seen)
		for _, v := range page {
			if v.Subject == "" && v.Number == 0 { // as in Apicurio 3
				return nil, &failure{reason: mirror.RegistryUnsuitable, status: http.StatusNotImplemented, text: "its list of schemas has no subjects"}
			}
			if route != "" {
				v.Subject = merge.InContext(prefix, v.Subject)
			}
			v.Subject = strings.TrimPrefix(v.Subject, ":.:")
			seen[v.Place()] = v.ID
			if err := l.add(prefix, v, deleted); err != nil {
				return nil, err
			}
		}
		if len(seen) > versionsMax {
			return nil, l.tooLarge()
		}
		if len(seen) == before || len(page) > pageSize { // the registry has no pages
			return seen, nil
		}
		offset += len(page)
	}
}

// walk reads a registry without the route /schemas. That costs a request for each version.
func (l *listing) walk(ctx context.Context, prefix string) error {
	var subjects []string
	if err := l.do(ctx, http.MethodGet, "/subjects", nil, &subjects, sr.SubjectPrefix(prefix), sr.ShowDeleted); unsupported(err) {
		return fail(mirror.Misconfiguration, "%s is not a schema registry: %v. Correct %s", l.URL, err, l.Key("url"))
	} else if err != nil {
		return err
	}
	subjects = slices.DeleteFunc(subjects, func(name string) bool { return merge.ContextOf(name) != prefix })
	return parallel.UntilError(ctx, readsAtOnce, subjects, func(ctx context.Context, _ int, subject string) error {
		var all, live []int
		if err := ignoreNotFound(l.do(ctx, http.MethodGet, versionsPath(subject), nil, &all, sr.ShowDeleted)); err != nil {
			return err
		}
		if err := ignoreNotFound(l.do(ctx, http.MethodGet, versionsPath(subject), nil, &live)); err != nil {
			return err
		}
		for _, number := range all[:min(len(all), versionsMax)] {
			var v merge.Version
			err := l.do(ctx, http.MethodGet, versionPath(merge.Place{Subject: subject, Number: number}), nil, &v, sr.ShowDeleted)
			if err == nil {
				v.Subject, v.Number = subject, number
				err = l.add(prefix, v, !slices.Contains(live, number))
			}
			if ignoreNotFound(err) != nil {
				return err
			}
		}
		return nil
	})
}

func (l *listing) add(prefix string, v merge.Version, deleted bool) error {
	v.Subject, v.Deleted = strings.TrimPrefix(v.Subject, ":.:"), deleted
	if len(v.Subject) > subjectMax {
		return l.longName(v.Subject, subjectMax)
	}
	if merge.ContextOf(v.Subject) != prefix {
		return nil
	}
	if v.Subject == prefix || v.ID < 0 || v.ID > math.MaxInt32 || v.Number <= 0 || v.Number > math.MaxInt32 || v.Text == "" {
		return fail(mirror.RegistryUnsuitable, "the %s registry lists %v, which is not valid", l.Side, v)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.size += sizeOf(v) - sizeOf(l.versions[v.Place()])
	l.versions[v.Place()] = v
	if len(l.versions) > versionsMax || l.size > textsMax {
		return l.tooLarge()
	}
	return nil
}

func sizeOf(v merge.Version) int {
	size := len(v.Subject) + len(v.Type) + len(v.Text) + len(v.Metadata) + len(v.RuleSet) + len(v.GUID)
	for _, alias := range v.Aliases {
		size += len(alias) + 16
	}
	for _, r := range v.References {
		size += len(r.Name) + len(r.Subject) + 40
	}
	return size
}

func (l *listing) tooLarge() error {
	return fail(mirror.RegistryUnsuitable, "the %s registry has more than %d versions or %d MiB, which is the most that a link syncs", l.Side,
		versionsMax, textsMax>>20)
}
