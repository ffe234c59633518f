// Package resttest provides a REST server with an in-memory cluster, for tests of the server and its clients. It compares every
// response with the OpenAPI document.
package resttest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/hawserio/hawser/rest"
)

// Checker compares responses with the OpenAPI document.
type Checker struct {
	doc *openapi3.T
	mux *http.ServeMux // finds the path's template
}

// document is parsed once, because it never changes.
var document = sync.OnceValues(func() (*openapi3.T, error) {
	doc, err := openapi3.NewLoader().LoadFromData(rest.Document)
	if err != nil {
		return nil, err
	}
	return doc, doc.Validate(context.Background())
})

// NewChecker parses the document that the server returns.
func NewChecker(tb testing.TB) *Checker {
	tb.Helper()
	doc, err := document()
	if err != nil {
		tb.Fatalf("read openapi.yaml: %v", err)
	}
	return &Checker{doc: doc, mux: paths()}
}

// paths answers each request with the template of its path.
var paths = sync.OnceValue(func() *http.ServeMux {
	doc, _ := document() // NewChecker has reported the error
	mux := http.NewServeMux()
	for path, item := range doc.Paths.Map() {
		roots := []string{"/kafka/v3", "/v3"}
		if len(item.Servers) > 0 {
			roots = []string{""}
		}
		for _, root := range roots {
			mux.HandleFunc(root+path, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, path) })
		}
	}
	return mux
})

// Doc is the document.
func (c *Checker) Doc() *openapi3.T { return c.doc }

// Check returns an error if a response does not match the document. It returns nil for paths that are not in the document.
func (c *Checker) Check(rq *http.Request, status int, header http.Header, body []byte) error {
	template := c.template(rq)
	op := c.operation(template, rq.Method)
	var response *openapi3.ResponseRef
	if op != nil {
		response = op.Responses.Status(status)
		if response == nil && status >= 400 {
			response = op.Responses.Default()
		}
		if response == nil {
			return fmt.Errorf("%s answered %d, which the document does not have", op.OperationID, status)
		}
	} else if status >= 400 {
		response = c.doc.Components.Responses["Failure"]
	}
	if response == nil {
		return nil
	}
	return checkBody(response.Value, rq, status, header, body)
}

// CheckResponse is Check for the response of a real broker. The caller can still read the body. A body that breaks off is not judged.
func (c *Checker) CheckResponse(rs *http.Response) error {
	if c.template(rs.Request) == "" {
		return nil
	}
	body, broken := io.ReadAll(rs.Body)
	rs.Body.Close()
	if broken != nil {
		rs.Body = io.NopCloser(iotest.ErrReader(broken))
		return nil
	}
	rs.Body = io.NopCloser(bytes.NewReader(body))
	if err := c.Check(rs.Request, rs.StatusCode, rs.Header, body); err != nil {
		return fmt.Errorf("the response to %s %s does not match openapi.yaml: %w", rs.Request.Method, rs.Request.URL, err)
	}
	return nil
}

func checkBody(response *openapi3.Response, rq *http.Request, status int, header http.Header, body []byte) error {
	media := response.Content.Get("application/json")
	if rq.Method == http.MethodHead {
		return nil // the recorder keeps a body that a server would not send
	}
	if media == nil {
		if len(body) > 0 {
			return fmt.Errorf("status %d has a body: %s", status, body)
		}
		return nil
	}
	if got := header.Get("Content-Type"); got != "application/json" {
		return fmt.Errorf("status %d has the content type %q", status, got)
	}
	var value any
	if err := json.Unmarshal(body, &value); err != nil {
		return fmt.Errorf("status %d: body is not JSON: %w: %s", status, err, body)
	}
	if err := media.Schema.Value.VisitJSON(value, openapi3.VisitAsResponse(), openapi3.MultiErrors(),
		openapi3.EnableFormatValidation()); err != nil {
		return fmt.Errorf("status %d: %w\n%s", status, err, body)
	}
	return nil
}

// template returns the path in the document that matches a request, "" for none.
func (c *Checker) template(rq *http.Request) string {
	h, pattern := c.mux.Handler(rq)
	if pattern == "" {
		return ""
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, rq)
	return w.Body.String()
}

func (c *Checker) operation(template, method string) *openapi3.Operation {
	item := c.doc.Paths.Find(template)
	if item == nil {
		return nil
	}
	if method == http.MethodHead {
		method = http.MethodGet
	}
	return item.GetOperation(strings.ToUpper(method))
}

// Wrap reports every response of next that does not match the document as an error of tb.
func (c *Checker) Wrap(tb testing.TB, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, rq *http.Request) {
		rec := httptest.NewRecorder()
		next.ServeHTTP(rec, rq)
		result := rec.Result()
		body := rec.Body.Bytes()
		if err := c.Check(rq, result.StatusCode, result.Header, body); err != nil {
			tb.Errorf("%s %s: %v", rq.Method, rq.URL, err)
		}
		for name, values := range result.Header {
			w.Header()[name] = values
		}
		w.WriteHeader(result.StatusCode)
		_, _ = io.Copy(w, bytes.NewReader(body))
	})
}
