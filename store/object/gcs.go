package object

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
)

// rewriteEvery is how often Google lets a key be written.
const rewriteEvery = time.Second

// gcs is a bucket of Google Cloud Storage, with its JSON API. Its S3 API ignores If-None-Match.
type gcs struct {
	webAPI
	at               Location
	objects, uploads string // URLs
}

func newGCS(at Location, transport *http.Transport) (*gcs, error) {
	server, path := cmp.Or(at.server(), "https://storage.googleapis.com"), "/storage/v1/b/"+url.PathEscape(at.Bucket)+"/o"
	proof, err := at.googleAccess()
	return &gcs{webAPI: webAPI{transport, proof, explainGCS}, at: at, objects: server + path, uploads: server + "/upload" + path}, err
}

func explainGCS(body []byte) (code, message string) {
	var failed struct{ Error struct{ Message string } }
	_ = json.Unmarshal(body, &failed) // downloads fail with plain text
	return "", failed.Error.Message
}

func (g *gcs) check(ctx context.Context, prefix string) error {
	err := classify(g.list(ctx, prefix, "", 1, func(Info) bool { return false }))
	switch {
	case statusOf(err) == http.StatusNotFound:
		return fmt.Errorf("bucket %q does not exist at %s. Create it, or correct the URL", g.at.Bucket, cmp.Or(g.at.Endpoint, "Google Cloud"))
	case errors.Is(err, ErrDenied):
		return fmt.Errorf("the credentials for %s are missing or were rejected: %w. Check GOOGLE_APPLICATION_CREDENTIALS or the service account of "+
			"this machine. It needs the role Storage Object User", g.at, err)
	case err != nil:
		return fmt.Errorf("list %s: %w", g.at, err)
	}
	return nil
}

// put waits for the limit of a key, so that those who rewrite one need not know it.
func (g *gcs) put(ctx context.Context, name string, body *loan) error {
	err := g.upload(ctx, name, body, "")
	if statusOf(err) == http.StatusTooManyRequests && backoff.Sleep(ctx, rewriteEvery) {
		return g.upload(ctx, name, body, "")
	}
	return err
}

func (g *gcs) create(ctx context.Context, name string, body *loan) error {
	err := g.upload(ctx, name, body, "&ifGenerationMatch=0")
	if statusOf(err) == http.StatusPreconditionFailed {
		return ErrObjectExists
	}
	return err
}

// upload sends the name and the checksum as the first part of a request, and the body as the second. It does not copy the body.
func (g *gcs) upload(ctx context.Context, name string, body *loan, condition string) error {
	about, err := json.Marshal(map[string]any{"name": name, "crc32c": binary.BigEndian.AppendUint32(nil, crc32.Checksum(body.bytes, castagnoli))})
	if err != nil {
		return err
	}
	boundary := rand.Text() // no producer can put it into a record
	head := fmt.Sprintf("--%s\r\nContent-Type: application/json; charset=UTF-8\r\n\r\n%s\r\n--%[1]s\r\nContent-Type: application/octet-stream\r\n\r\n", boundary, about)
	tail := "\r\n--" + boundary + "--\r\n"
	_, err = g.call(ctx, request{method: http.MethodPost, url: g.uploads + "?uploadType=multipart&fields=name" + condition,
		header: map[string]string{"Content-Type": "multipart/related; boundary=" + boundary},
		body:   io.MultiReader(strings.NewReader(head), body.reader(), strings.NewReader(tail)), size: int64(len(head)+len(tail)) + body.size()})
	return err
}

func (g *gcs) object(name string) string {
	return g.objects + "/" + strings.ReplaceAll(url.QueryEscape(name), "+", "%20")
}

func (g *gcs) get(ctx context.Context, name string, from, n int64) ([]byte, error) {
	content, err := g.download(ctx, g.object(name)+"?alt=media", from, n)
	return content, g.missing(ctx, name, err)
}

func (g *gcs) delete(ctx context.Context, name string) error {
	_, err := g.call(ctx, request{method: http.MethodDelete, url: g.object(name)})
	return g.missing(ctx, name, err)
}

// missing tells a missing object from a missing bucket. Their errors differ only in the text, so a listing decides if the text is unknown.
func (g *gcs) missing(ctx context.Context, name string, err error) error {
	switch failed := refusalOf(err); {
	case failed.status != http.StatusNotFound:
		return err
	case strings.HasPrefix(failed.message, "No such object"):
		return ErrNoObject
	}
	return cmp.Or(g.check(ctx, name), ErrNoObject)
}

// objectPage is a part of a listing. It can be empty although more follows.
type objectPage struct {
	Kind  string
	Items []struct {
		Name    string
		Size    int64 `json:"size,string"`
		Updated time.Time
	}
	NextPageToken string
}

func (g *gcs) list(ctx context.Context, prefix, from string, n int, more func(Info) bool) error {
	query := map[string]string{"prefix": prefix, "startOffset": from, "maxResults": strconv.Itoa(n), "prettyPrint": "false",
		"fields": "kind,nextPageToken,items(name,size,updated)"}
	for {
		body, err := g.call(ctx, request{method: http.MethodGet, url: g.objects + queryOf(query)})
		if err != nil {
			return err
		}
		var page objectPage
		if json.Unmarshal(body, &page) != nil || page.Kind != "storage#objects" {
			return fmt.Errorf("the response is no listing of Google Cloud Storage: %.100q", body)
		}
		for _, item := range page.Items {
			if !more(Info{Key: item.Name, Size: item.Size, Modified: item.Updated}) {
				return nil
			}
		}
		if page.NextPageToken == "" {
			return nil
		}
		query["pageToken"] = page.NextPageToken
	}
}
