// Package client is the Go client of the REST API. The command line uses it, and any program can. It uses the types of rest/api,
// does not retry requests, and does not depend on the Kafka protocol.
package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/rest/api"
)

// answerMax limits the size of a response, in bytes. It is enough for some hundred thousand mirror partitions.
const answerMax = 256 << 20

// defaultTimeout limits a request if the caller does not set its own http.Client. Before hawser creates a link or mirror topic, it
// connects to another cluster, which takes up to 15 s.
const defaultTimeout = 60 * time.Second

// redirectsMax bounds the redirects of one request.
const redirectsMax = 10

// Options has the optional settings of a client.
type Options struct {
	User, Password string       // sent with HTTP Basic authentication if User is not empty
	Token          string       // the token of the cluster, which gives all permissions. It is sent unless there is a User
	ClusterID      string       // empty: the client asks the server once
	HTTP           *http.Client // nil: a client with a timeout of 60 s. Without CheckRedirect, it does not follow redirects that change the method
	UserAgent      string       // empty: "hawser-client"
	// Incomplete is called with the reason if a list in a response lacks entries. It can be nil.
	Incomplete func(missing string)
	// Stalled is called with the reason if a response comes from a broker with old metadata. It can be nil.
	Stalled func(why string)
}

// Client is a client of one server. Several goroutines can use it.
type Client struct {
	root string // ends in /v3
	opts Options

	mu        sync.Mutex
	clusterID string // guarded by mu; empty until known
}

// Error is an error response.
type Error struct {
	Status  int // HTTP
	Code    int // error_code
	Message string
}

// Error returns the message of the server.
func (e *Error) Error() string { return e.Message }

// NotFound reports whether the error says that a resource does not exist.
func NotFound(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.Status == http.StatusNotFound
}

// Unreachable means that a request got no response.
type Unreachable struct {
	URL string // URL of the server
	Err error
}

// Error names the address.
func (e *Unreachable) Error() string { return fmt.Sprintf("reach %s: %v", e.URL, e.Err) }

// Unwrap gives the cause.
func (e *Unreachable) Unwrap() error { return e.Err }

// New returns a client for an address such as http://127.0.0.1:8090. The path /v3 or /kafka/v3 is optional, and the default scheme
// is http. New sends no request.
func New(address string, opts Options) (*Client, error) {
	text := strings.TrimSpace(address)
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("parse the REST URL %q: %w", address, err)
	}
	if u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("the REST URL %q is not valid. Use http://HOST:PORT or https://HOST:PORT", address)
	}
	if opts.HTTP == nil {
		opts.HTTP = &http.Client{Timeout: defaultTimeout}
	}
	if opts.HTTP.CheckRedirect == nil {
		own := *opts.HTTP
		own.CheckRedirect = sameMethod
		opts.HTTP = &own
	}
	opts.UserAgent = cmp.Or(opts.UserAgent, "hawser-client")
	path := strings.TrimRight(u.Path, "/")
	path = strings.TrimSuffix(path, "/v3")
	path = cmp.Or(path, "/kafka")
	return &Client{root: u.Scheme + "://" + u.Host + path + "/v3", opts: opts, clusterID: opts.ClusterID}, nil
}

// sameMethod follows only redirects that repeat the request. After 301, 302 and 303, a command would be repeated as GET, and its
// response would look like a success.
func sameMethod(next *http.Request, before []*http.Request) error {
	if next.Method != before[0].Method || len(before) >= redirectsMax {
		return http.ErrUseLastResponse
	}
	if first := before[0].URL; next.URL.Host != first.Host || next.URL.Scheme != first.Scheme {
		next.Header.Del(api.TokenHeader) // the library does that only for the standard headers
	}
	return nil
}

// URL returns the root of the API, such as http://127.0.0.1:8090/kafka/v3.
func (c *Client) URL() string { return c.root }

// HasToken reports whether the client sends a token.
func (c *Client) HasToken() bool { return c.opts.Token != "" && c.opts.User == "" }

// Token returns the credentials of the cluster's owner. The client must have a token.
func (c *Client) Token(ctx context.Context) (api.Token, error) {
	var out api.Token
	err := c.do(ctx, request{method: http.MethodGet, path: []string{"token"}}, &out)
	return out, err
}

// ClusterID returns the id of the cluster. It asks the server once.
func (c *Client) ClusterID(ctx context.Context) (string, error) {
	c.mu.Lock()
	id := c.clusterID
	c.mu.Unlock()
	if id != "" {
		return id, nil
	}
	var clusters api.List[api.Cluster]
	if err := c.send(ctx, http.MethodGet, c.root+"/clusters", nil, &clusters); err != nil {
		return "", err
	}
	if len(clusters.Data) == 0 {
		return "", fmt.Errorf("find the cluster at %s: the server returned no cluster. Check that the URL is the REST URL of a hawser cluster", c.root)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clusterID = clusters.Data[0].ClusterID
	return c.clusterID, nil
}

// request is a request below /clusters/{id}.
type request struct {
	method string
	path   []string // segments of the path, not escaped
	query  url.Values
	body   any
}

var errEmptyName = errors.New("a name is empty")

// do sends a request and decodes the response into out, which can be nil.
func (c *Client) do(ctx context.Context, rq request, out any) error {
	if slices.Contains(rq.path, "") {
		return errEmptyName // the path would be that of the list
	}
	id, err := c.ClusterID(ctx)
	if err != nil {
		return err
	}
	var b strings.Builder
	b.WriteString(c.root + "/clusters/" + url.PathEscape(id))
	for _, segment := range rq.path {
		b.WriteString("/" + segment)
	}
	if len(rq.query) > 0 {
		b.WriteString("?" + rq.query.Encode())
	}
	return c.send(ctx, rq.method, b.String(), rq.body, out)
}

func (c *Client) send(ctx context.Context, method, address string, body, out any) error {
	var reader io.Reader
	if body != nil {
		raw, err := json.Marshal(body)
		if err != nil {
			return fmt.Errorf("encode a request: %w", err)
		}
		reader = bytes.NewReader(raw)
	}
	rq, err := http.NewRequestWithContext(ctx, method, address, reader)
	if err != nil {
		return fmt.Errorf("make a request for %s: %w", address, err)
	}
	rq.Header.Set("Accept", "application/json")
	rq.Header.Set("User-Agent", c.opts.UserAgent)
	if body != nil {
		rq.Header.Set("Content-Type", "application/json")
	}
	if c.opts.User != "" {
		rq.SetBasicAuth(c.opts.User, c.opts.Password)
	}
	if c.HasToken() {
		rq.Header.Set(api.TokenHeader, c.opts.Token)
	}
	response, err := c.opts.HTTP.Do(rq)
	if err != nil {
		if inner, ok := errors.AsType[*url.Error](err); ok {
			err = inner.Err // Unreachable already has the address
		}
		return &Unreachable{URL: c.root, Err: err}
	}
	defer response.Body.Close()
	if why := response.Header.Get(api.StalledHeader); why != "" && c.opts.Stalled != nil {
		c.opts.Stalled(why)
	}
	if err := decode(response, method, address, out); err != nil {
		return err
	}
	if link, is := out.(*api.Link); is && response.StatusCode == http.StatusNoContent {
		link.Warnings = warningsOf(response.Header)
	}
	if list, is := out.(interface{ Incomplete() string }); is && c.opts.Incomplete != nil && list.Incomplete() != "" {
		c.opts.Incomplete(list.Incomplete())
	}
	return nil
}

// warningsOf leaves out the warnings of proxies.
func warningsOf(header http.Header) (texts []string) {
	for _, value := range header.Values("Warning") {
		for rest, more := value, true; more; { // a proxy can join the headers
			_, rest, more = strings.Cut(rest, api.WarningPrefix)
			if quoted, err := strconv.QuotedPrefix(rest); err == nil {
				text, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
				texts, rest = append(texts, text), rest[len(quoted):]
			}
		}
	}
	return texts
}

func decode(response *http.Response, method, address string, out any) error {
	raw, err := io.ReadAll(io.LimitReader(response.Body, answerMax+1))
	if err != nil {
		return fmt.Errorf("read the response to %s %s: %w", method, address, err)
	}
	if len(raw) > answerMax {
		return fmt.Errorf("read the response to %s %s: it is longer than %d bytes", method, address, answerMax)
	}
	if to := response.Header.Get("Location"); response.StatusCode/100 == 3 && to != "" {
		return &Error{Status: response.StatusCode, Code: response.StatusCode,
			Message: fmt.Sprintf("%s %s was not carried out: the server returned %s, a redirect to %s. Set the URL of that server.",
				method, address, response.Status, to)}
	}
	if response.StatusCode >= 300 {
		var body api.Error
		if err := json.Unmarshal(raw, &body); err != nil || body.Message == "" {
			return &Error{Status: response.StatusCode, Code: response.StatusCode,
				Message: fmt.Sprintf("%s %s returned %s, and the response does not come from a Kafka REST server. Check the URL.", method, address, response.Status)}
		}
		return &Error{Status: response.StatusCode, Code: body.Code, Message: body.Message}
	}
	if out == nil || len(bytes.TrimSpace(raw)) == 0 {
		return nil
	}
	if err := json.Unmarshal(raw, out); err != nil {
		return fmt.Errorf("decode the response to %s %s: %w", method, address, err)
	}
	return nil
}

// flags returns a query with the flags that are set.
func flags(set map[string]bool) url.Values {
	query := url.Values{}
	for name, on := range set {
		if on {
			query.Set(name, "true")
		}
	}
	return query
}
