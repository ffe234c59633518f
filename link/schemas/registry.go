package schemas

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/link/state/mirror"
)

const (
	requestMax = 30 * time.Second
	connectMax = 5 * time.Second
	// readsAtOnce is how many requests that only read are sent at once. Hosted registries limit their rate.
	readsAtOnce = 8

	modeImport    = "IMPORT"
	modeReadWrite = "READWRITE"
)

// failure is an error with its code in docs/codes.md.
type failure struct {
	reason mirror.Reason
	text   string
	status int // of HTTP; 0 without a response
}

func (f *failure) Error() string { return f.text }

// ReasonCode implements errcode.Reasoned.
func (f *failure) ReasonCode() string { return string(f.reason) }

func fail(reason mirror.Reason, format string, args ...any) error {
	return &failure{reason: reason, text: fmt.Sprintf(format, args...)}
}

func failureOf(err error) failure {
	if f, is := errors.AsType[*failure](err); is {
		return *f
	}
	return failure{}
}

func notFound(err error) bool { return failureOf(err).status == http.StatusNotFound }

// isGone reports whether a registry is down. One that refuses the login is not.
func isGone(err error) bool {
	f := failureOf(err)
	return f.reason == mirror.RegistryUnavailable && (f.status == 0 || f.status >= http.StatusInternalServerError)
}

// unsupported reports whether a registry lacks a route.
func unsupported(err error) bool {
	status := failureOf(err).status
	return status == http.StatusNotFound || status == http.StatusMethodNotAllowed || status == http.StatusNotImplemented
}

// registry sends requests to a schema registry.
type registry struct {
	settings.Registry
	session   *session
	client    *sr.Client
	transport *http.Transport
	// unusable is the result of each request if the configs do not work. The other registry must not suffer from that.
	unusable error
}

// connect sends no request.
func (s *Syncer) connect(set settings.Registry) *registry {
	r := &registry{Registry: set, session: s.sessionOf(set), transport: &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: readsAtOnce,
		DialContext: (&net.Dialer{Timeout: connectMax}).DialContext, TLSHandshakeTimeout: connectMax, IdleConnTimeout: time.Minute}}
	err := s.CheckFiles(map[string]string{"ssl.keystore.location": set.KeyStore.Location, "ssl.truststore.location": set.TrustStore.Location})
	if err == nil {
		err = r.configure()
	}
	if err != nil {
		r.unusable = fail(mirror.Misconfiguration, "cannot use the %s registry: %v", set.Side, err)
	}
	return r
}

func (r *registry) configure() error {
	if r.URL == "" {
		return fmt.Errorf("%s is not set", r.Key("url"))
	}
	stores, err := r.TLS()
	if err != nil {
		return err
	}
	if r.transport.TLSClientConfig, err = stores.Config(""); err != nil {
		return err
	}
	// A redirect would turn a POST into a GET, and could lead to a server that nobody has configured.
	options := []sr.ClientOpt{sr.URLs(r.URL), sr.UserAgent("hawser"), sr.HTTPClient(&http.Client{Transport: &limited{next: r},
		Timeout: requestMax, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }})}
	if user, password, is := strings.Cut(r.UserInfo, ":"); is {
		options = append(options, sr.BasicAuth(user, password))
	}
	if r.Token != "" {
		options = append(options, sr.BearerToken(r.Token))
	}
	r.client, err = sr.NewClient(options...)
	return err
}

func (r *registry) close() { r.transport.CloseIdleConnections() }

// do sends a request in its turn. It repeats one that the registry has refused for its rate, or once for its token.
func (r *registry) do(ctx context.Context, method, path string, body, into any, params ...sr.Param) error {
	for try := 0; ; try++ {
		if err := r.session.awaitTurn(ctx, method); err != nil {
			return err
		}
		err := r.send(ctx, method, path, body, into, params...)
		status := failureOf(err).status
		again := status == http.StatusTooManyRequests && try < retriesMax || status == http.StatusUnauthorized && r.Issuer != "" && try == 0
		if !again {
			return err
		}
	}
}

// send sends one request. The typed methods of sr fail for a whole list if one entry has a newer kind of rule or mode.
func (r *registry) send(ctx context.Context, method, path string, body, into any, params ...sr.Param) error {
	if r.unusable != nil {
		return r.unusable
	}
	var answer []byte
	err := r.client.Do(sr.WithParams(ctx, params...), method, path, body, &answer)
	if err == nil && into != nil {
		if err := decode(answer, into); err != nil {
			return fail(mirror.RegistryUnavailable, "the %s registry's answer to %s %.200s cannot be read: %.300s. Check %s", r.Side, method, path,
				err.Error(), r.Key("url"))
		}
	}
	if err == nil {
		return nil
	}
	if own, is := errors.AsType[*failure](err); is {
		return own
	}
	refused, is := errors.AsType[*sr.ResponseError](err)
	if !is {
		if cause, is := errors.AsType[*url.Error](err); is {
			err = cause.Err
		}
		return fail(mirror.RegistryUnavailable, "the %s registry at %s does not answer: %.300s", r.Side, r.URL, err.Error())
	}
	f := &failure{reason: mirror.RegistryUnavailable, status: refused.StatusCode,
		text: fmt.Sprintf("the %s registry answers %s %.200s with HTTP %d", r.Side, method, path, refused.StatusCode)}
	if refused.ErrorCode != 0 { // whatever another kind of server says is not for those who may describe the link
		f.text += fmt.Sprintf(": %.300s", strings.TrimSuffix(refused.Message, "."))
	}
	switch {
	case f.status == http.StatusUnauthorized:
		f.text += ". Check " + r.LoginKey()
	case f.status == http.StatusForbidden:
		f.reason, f.text = mirror.SchemaRefused, f.text+". Grant the permission to the user in "+r.LoginKey()
	case f.status < http.StatusBadRequest:
		f.text += ". Set " + r.Key("url") + " to the address that it redirects to"
	case f.status < http.StatusInternalServerError && f.status != http.StatusRequestTimeout && f.status != http.StatusTooManyRequests:
		f.reason = mirror.SchemaRefused
	}
	return f
}

// pathOf appends a subject or a context to a path, unless it is the default context.
func pathOf(route, subject string) string {
	switch subject {
	case "":
		return route
	case ".", "..":
		return route + "/" + strings.ReplaceAll(subject, ".", "%2E")
	}
	return route + "/" + strings.ReplaceAll(url.PathEscape(subject), "+", "%2B") // Karapace would read a space
}

func versionsPath(subject string) string { return pathOf("/subjects", subject) + "/versions" }

func versionPath(p merge.Place) string {
	return fmt.Sprintf("%s/%d", versionsPath(p.Subject), p.Number)
}

func ignoreNotFound(err error) error {
	if notFound(err) {
		return nil
	}
	return err
}

// mode returns the mode that a subject or a context has of its own, or "". Karapace answers with the inherited one instead.
func (r *registry) mode(ctx context.Context, subject string) (string, error) {
	var answer struct{ Mode string }
	err := r.do(ctx, http.MethodGet, pathOf("/mode", subject), nil, &answer)
	return answer.Mode, ignoreNotFound(err)
}

// setMode removes the mode for "". Without force, a registry refuses IMPORT if it has schemas, and forgets its deleted ones.
func (r *registry) setMode(ctx context.Context, subject, mode string) error {
	if mode == "" {
		return ignoreNotFound(r.do(ctx, http.MethodDelete, pathOf("/mode", subject), nil, nil))
	}
	err := r.do(ctx, http.MethodPut, pathOf("/mode", subject), map[string]string{"mode": mode}, nil, sr.Force)
	if mode == modeImport && unsupported(err) {
		return r.ignoresIDs("it cannot set the mode IMPORT")
	}
	return err
}

// restoreMode gives a subject the mode that it has shown before. READWRITE may have been inherited. As the subject's own mode, it would
// override each later mode of the registry, and so refuse the imports into a standby.
func (r *registry) restoreMode(ctx context.Context, subject, before string) error {
	if before == modeReadWrite {
		if err := r.setMode(ctx, subject, ""); err != nil {
			return err
		}
		if now, err := r.mode(ctx, subject); err != nil || now == before {
			return err
		}
	}
	return r.setMode(ctx, subject, before)
}

// asRequest removes the fields that only responses have. Some registries refuse them.
func asRequest(v merge.Version) merge.Version {
	v.Subject = ""
	v.GUID = ""
	v.Aliases = nil
	return v
}

// contextRoute begins the paths of a context, for registries that do not take it as a parameter.
func contextRoute(prefix string) string { return pathOf("/contexts", strings.Trim(prefix, ":")) }

// register returns the ID that the registry says the version has.
func (r *registry) register(ctx context.Context, v merge.Version) (int, error) {
	var answer struct{ ID int }
	path := versionsPath(v.Subject)
	err := r.do(ctx, http.MethodPost, path, asRequest(v), &answer)
	return answer.ID, err
}

// has reports whether something exists.
func (r *registry) has(ctx context.Context, path string, params ...sr.Param) (bool, error) {
	err := r.do(ctx, http.MethodGet, path, nil, nil, params...)
	return err == nil, ignoreNotFound(err)
}

// sameText asks the registry whether another text is one of its schemas.
func (r *registry) sameText(ctx context.Context, own merge.Version, text string) (bool, error) {
	asked := asRequest(own)
	asked.Number, asked.ID, asked.Text = 0, 0, text
	for _, normalize := range []sr.Param{{}, sr.Normalize} {
		var answer struct{ ID int }
		err := r.do(ctx, http.MethodPost, pathOf("/subjects", own.Subject), asked, &answer, sr.ShowDeleted, normalize)
		if err != nil && !notFound(err) && failureOf(err).status != http.StatusUnprocessableEntity || answer.ID == own.ID {
			return err == nil, err
		}
	}
	return false, nil
}

// ignoresIDs explains a registry that cannot take schemas with their IDs.
func (r *registry) ignoresIDs(proof string) error {
	remedy := "Use a registry with the mode IMPORT as the target"
	if r.Side == "source" {
		remedy = "Copy the new schemas with its own tools, and then set " + settings.KeySchemaSync + "=false"
	}
	return fail(mirror.RegistryUnsuitable, "the %s registry cannot import schemas with their IDs, as is the case with older Karapace and with Apicurio: %s. %s",
		r.Side, proof, remedy)
}

// checkImports finds most registries that ignore IDs, without a write.
func (r *registry) checkImports(ctx context.Context) error {
	if strings.Contains(r.URL, "/ccompat") {
		return r.ignoresIDs("its URL has /ccompat")
	}
	mode, err := r.mode(ctx, "")
	if f := failureOf(err); mode == "" && (err == nil || unsupported(err) || f.reason == mirror.SchemaRefused && f.status != http.StatusForbidden) {
		return r.ignoresIDs("it has no modes")
	}
	return err
}
