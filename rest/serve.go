package rest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/local/closed"
	"github.com/hawserio/hawser/rest/api"
)

// bodyMax limits the size of a request body, in bytes. The longest normal ones are lists of mirror topics.
const bodyMax = 1 << 20

// prefixes are the two roots of the API: that of Confluent Server and Confluent Cloud, and that of Confluent REST Proxy.
var prefixes = []string{"/kafka/v3", "/v3"}

type server struct {
	Deps
	mux *http.ServeMux
}

// call is one request.
type call struct {
	*server
	w         http.ResponseWriter
	r         *http.Request
	prefix    string // the prefix in the request
	principal string
	closed    *closed.Set // nil for a caller with a credential
	// isOfOpenLink says that the request concerns only a link that is not closed.
	isOfOpenLink bool
	sentBody     []byte // as the client sent it, after wholeBody has read it
	rawBody      []byte // the JSON, after body has read it
	audited      audited
	administers  *bool // the result of a check for ALTER on the cluster
}

// mount adds the routes to the mux. It checks methods itself, so that the error for a wrong method is JSON too.
func (s *server) mount() {
	paths := map[string]map[string]route{}
	for _, rt := range routes {
		if paths[rt.path] == nil {
			paths[rt.path] = map[string]route{}
		}
		paths[rt.path][rt.method] = rt
	}
	for path, methods := range paths {
		for _, prefix := range prefixes {
			s.mux.HandleFunc(prefix+path, func(w http.ResponseWriter, r *http.Request) {
				s.dispatch(&call{server: s, w: w, r: r, prefix: prefix}, methods)
			})
		}
	}
	s.mountBeside()
	s.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		s.fail(w, r, notFound("HTTP 404 Not Found: %s does not exist. /openapi.yaml lists all paths.", r.URL.Path), aboutLink)
	})
}

func (s *server) dispatch(c *call, methods map[string]route) {
	if why := s.stalled(); why != "" {
		c.w.Header().Set(api.StalledHeader, why)
	}
	method := c.r.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	rt, ok := methods[method]
	if !ok {
		s.fail(c.w, c.r, wrongMethod(c.r, methods), aboutLink)
		return
	}
	if rt.path != atRecords { // this body has any number of records, whose sizes are limited one by one
		c.r.Body = http.MaxBytesReader(c.w, c.r.Body, bodyMax)
	}
	begun := time.Now()
	err := c.login(rt)
	if err == nil {
		err = cmp.Or(c.checkPath(), c.checkQuery())
	}
	if err == nil {
		err = c.checkStrings(rt)
	}
	if err == nil {
		err = c.checkDryRun(rt)
	}
	if err == nil {
		err = c.checkVersion(rt)
	}
	if err == nil {
		err = rt.do(c)
	}
	c.audit(rt, err)
	if s.Logger.Enabled(c.r.Context(), config.LevelTrace) {
		s.Logger.Log(c.r.Context(), config.LevelTrace, "request", "method", c.r.Method, "path", c.r.URL.Path, "client", c.r.RemoteAddr, "principal", c.principal,
			"took", time.Since(begun))
	}
	if err != nil {
		s.fail(c.w, c.r, err, rt.about)
	}
}

func wrongMethod(r *http.Request, methods map[string]route) error {
	var allow []string
	for m := range methods {
		allow = append(allow, m)
		if m == http.MethodGet {
			allow = append(allow, http.MethodHead)
		}
	}
	slices.Sort(allow)
	return &failure{status: 405, code: 405, allow: strings.Join(allow, ", "),
		text: fmt.Sprintf("HTTP 405 Method Not Allowed: %s supports %s, not %s.", r.URL.Path, strings.Join(allow, ", "), r.Method)}
}

// guard handles requests before the mux. It recovers from panics, rejects paths that the mux would redirect, and rejects requests
// that a foreign web page sends through a visitor's browser.
func (s *server) guard() http.Handler {
	crossOrigin := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent := &sentWriter{ResponseWriter: w}
		sent.bound()
		defer sent.bound() // for the part that the server has buffered
		defer s.rescue(sent, r)
		if r.ContentLength != 0 {
			// An ignored body must end too, because the server waits for it after the response.
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyTime)) // not every connection supports deadlines
		}
		if err := crossOrigin.Check(r); err != nil {
			s.fail(sent, r, &failure{status: 403, code: 403, text: "Cross-origin request refused: " + err.Error() + ". Browsers can change the " +
				"cluster only from the console at this address. Other clients must not send an Origin header."}, aboutLink)
			return
		}
		if err := s.checkHost(r); err != nil {
			s.fail(sent, r, err, aboutLink)
			return
		}
		direct := straight(r)
		if direct == nil {
			s.fail(sent, r, badRequest("The path has an empty segment, a '.' or a '..'. Set every path parameter. /openapi.yaml lists all paths."), aboutLink)
			return
		}
		s.mux.ServeHTTP(sent, direct)
	})
}

// straight returns the request without a slash at the end, nil if its path is not in its shortest form.
func straight(r *http.Request) *http.Request {
	path := r.URL.EscapedPath()
	if r.Method == http.MethodConnect || path == "/" || path == "" || path == "*" {
		return r
	}
	trimmed := strings.TrimSuffix(path, "/")
	for _, segment := range strings.Split(strings.TrimPrefix(trimmed, "/"), "/") {
		if segment == "" || segment == "." || segment == ".." {
			return nil
		}
	}
	if trimmed == path {
		return r
	}
	clone := *r
	u := *r.URL
	u.Path, u.RawPath = strings.TrimSuffix(u.Path, "/"), strings.TrimSuffix(u.RawPath, "/")
	clone.URL = &u
	return &clone
}

// rescue responds with 500 after a panic. If the response has already begun, it closes the connection.
func (s *server) rescue(w *sentWriter, r *http.Request) {
	p := recover()
	if p == nil {
		return
	}
	if err, ok := p.(error); ok && errors.Is(err, http.ErrAbortHandler) {
		panic(p)
	}
	s.Logger.Error("REST handler panicked", "method", r.Method, "path", r.URL.Path, "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
	if w.sent {
		panic(http.ErrAbortHandler)
	}
	writeJSON(w, 500, api.Error{Code: 500, Message: "Internal Server Error: this is a bug. See the broker log for details."})
}

// sentWriter remembers whether a response has begun.
type sentWriter struct {
	http.ResponseWriter
	sent bool
}

// writeTime is how long a part of a response can wait for a client that does not read.
const writeTime = time.Minute

// bound sets the deadline for the next write.
func (w *sentWriter) bound() {
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(writeTime)) // not every connection supports deadlines
}

func (w *sentWriter) WriteHeader(status int) {
	w.sent = true
	w.bound()
	w.ResponseWriter.WriteHeader(status)
}

func (w *sentWriter) Write(b []byte) (int, error) {
	w.sent = true
	w.bound()
	return w.ResponseWriter.Write(b)
}

// Unwrap lets http.ResponseController reach the connection.
func (w *sentWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// fail writes the response for an error, and logs internal errors.
func (s *server) fail(w http.ResponseWriter, r *http.Request, err error, about subject) {
	f := failureOf(err, about)
	if f.status >= 500 && f.status != http.StatusServiceUnavailable {
		s.Logger.Error("REST request failed", "method", r.Method, "path", r.URL.Path, "error", err)
	}
	if why := s.stalled(); why != "" && (f.status >= 500 || f.status == http.StatusRequestTimeout) {
		f = &failure{status: f.status, code: f.code, text: why} // the error itself would tell the operator to wait
	}
	if f.allow != "" {
		w.Header().Set("Allow", f.allow)
	}
	if f.status == http.StatusUnauthorized && !isFromConsole(r) { // the header would make a browser cover the console's form with its own
		w.Header().Set("WWW-Authenticate", `Basic realm="hawser", charset="UTF-8", Bearer realm="hawser"`)
	}
	writeJSON(w, f.status, f.body())
}

func (c *call) json(status int, body any) error {
	writeJSON(c.w, status, body)
	return nil
}

func (c *call) created(location string, body any) error {
	c.w.Header().Set("Location", location)
	return c.json(http.StatusCreated, body)
}

func (c *call) noContent() error {
	c.w.WriteHeader(http.StatusNoContent)
	return nil
}

// writeJSON writes a response. Its content type must be exactly this one, because generated clients do not decode another.
func writeJSON(w http.ResponseWriter, status int, body any) {
	raw, err := json.Marshal(withEmptyLists(body))
	if err != nil {
		panic("BUG: marshal an answer: " + err.Error())
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = w.Write(append(raw, '\n')) // the client has closed the connection
}

// self returns the absolute URL of a path in the API, with the prefix of the request.
func (c *call) self(segments ...string) string {
	var b strings.Builder
	b.WriteString("http")
	if c.r.TLS != nil {
		b.WriteString("s")
	}
	b.WriteString("://" + c.r.Host + c.prefix + "/clusters/" + escape(c.Cluster.ID()))
	for _, segment := range segments {
		b.WriteString("/" + segment)
	}
	return b.String()
}
