package object

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/crc64nvme"
)

// azureVersion is the first version of the API whose listings can start at a key.
const azureVersion = "2026-02-06"

// olderAzureVersion is for servers that refuse it, such as Azure Stack Hub. It is the first one with CRC-64.
const olderAzureVersion = "2019-02-02"

// azure is a container of Azure Blob Storage.
type azure struct {
	webAPI
	at     Location
	server string      // the URL of the account
	older  atomic.Bool // the server needs olderAzureVersion
}

func newAzure(at Location, transport *http.Transport) (*azure, error) {
	server, proof, err := at.azureAccess()
	a := &azure{at: at, server: server, webAPI: webAPI{transport: transport, access: proof, explain: explainAzure}}
	a.authorize = func(rq *http.Request) error {
		version := azureVersion
		if a.older.Load() {
			version = olderAzureVersion
		}
		rq.Header.Set("X-Ms-Version", version)
		rq.Header.Set("X-Ms-Date", time.Now().UTC().Format(http.TimeFormat))
		return proof.authorize(rq)
	}
	return a, err
}

func explainAzure(body []byte) (code, message string) {
	var failed struct{ Code, Message string }
	_ = xml.Unmarshal(body, &failed) // a proxy sends other text
	return failed.Code, failed.Message
}

func (a *azure) container() string { return a.server + "/" + url.PathEscape(a.at.Bucket) }

func (a *azure) blob(name string) string {
	return a.container() + "/" + strings.ReplaceAll(url.PathEscape(name), "%2F", "/")
}

func (a *azure) check(ctx context.Context, prefix string) error {
	err := classify(a.list(ctx, prefix, "", 1, func(Info) bool { return false }))
	switch {
	case !a.older.Load() && (refusalOf(err).code == "InvalidHeaderValue" || refusalOf(err).code == "InvalidQueryParameterValue"):
		a.older.Store(true)
		return a.check(ctx, prefix)
	case refusalOf(err).code == "ContainerNotFound":
		return fmt.Errorf("container %q does not exist at %s. Create it, or correct the URL", a.at.Bucket, a.server)
	case errors.Is(err, ErrDenied):
		return fmt.Errorf("the credentials for %s are missing or were rejected: %w. Check AZURE_STORAGE_KEY or the SAS, or give the identity of "+
			"this machine the role Storage Blob Data Contributor. The firewall of the account must allow this machine", a.at, err)
	case err != nil:
		return fmt.Errorf("list %s: %w", a.at, err)
	case a.hierarchical(ctx):
		return fmt.Errorf("%s has a hierarchical namespace (Data Lake Storage), whose listings have another order. Use a storage account without it", a.server)
	}
	return nil
}

// hierarchical reports whether the account is known to have real directories. Not all credentials may ask.
func (a *azure) hierarchical(ctx context.Context) bool {
	rs, err := a.send(ctx, request{method: http.MethodGet, url: a.container() + "?restype=account&comp=properties"})
	if err != nil {
		return false
	}
	defer rs.Body.Close()
	return strings.EqualFold(rs.Header.Get("X-Ms-Is-Hns-Enabled"), "true")
}

// upload protects the body with Azure's CRC-64, which takes much less CPU time than MD5.
func (a *azure) upload(name string, body *loan) request {
	sum := binary.LittleEndian.AppendUint64(nil, crc64nvme.Checksum(body.bytes))
	return request{method: http.MethodPut, url: a.blob(name), body: body.reader(), size: body.size(), header: map[string]string{
		"X-Ms-Blob-Type": "BlockBlob", "Content-Type": "application/octet-stream", "X-Ms-Content-Crc64": base64.StdEncoding.EncodeToString(sum)}}
}

func (a *azure) put(ctx context.Context, name string, body *loan) error {
	_, err := a.call(ctx, a.upload(name, body))
	return err
}

func (a *azure) create(ctx context.Context, name string, body *loan) error {
	upload := a.upload(name, body)
	upload.header["If-None-Match"] = "*"
	_, err := a.call(ctx, upload)
	if code := refusalOf(err).code; code == "BlobAlreadyExists" || code == "ConditionNotMet" {
		return ErrObjectExists
	}
	return err
}

func (a *azure) get(ctx context.Context, name string, from, n int64) ([]byte, error) {
	content, err := a.download(ctx, a.blob(name), from, n)
	return content, missingBlob(err)
}

func (a *azure) delete(ctx context.Context, name string) error {
	_, err := a.call(ctx, request{method: http.MethodDelete, url: a.blob(name)})
	return missingBlob(err)
}

func missingBlob(err error) error {
	if refusalOf(err).code == "BlobNotFound" {
		return ErrNoObject
	}
	return err
}

// blobPage is a part of a listing. It can be empty although more follows.
type blobPage struct {
	XMLName xml.Name `xml:"EnumerationResults"`
	Blobs   []struct {
		Name     string
		Size     int64  `xml:"Properties>Content-Length"`
		Modified string `xml:"Properties>Last-Modified"`
	} `xml:"Blobs>Blob"`
	NextMarker string
}

func (a *azure) list(ctx context.Context, prefix, from string, n int, more func(Info) bool) error {
	query := map[string]string{"restype": "container", "comp": "list", "prefix": prefix, "startFrom": from, "maxresults": strconv.Itoa(n)}
	if a.older.Load() && from != "" { // the caller skips the keys before it, so take the largest pages
		delete(query, "startFrom")
		delete(query, "maxresults")
	}
	for {
		body, err := a.call(ctx, request{method: http.MethodGet, url: a.container() + queryOf(query)})
		if err != nil {
			return err
		}
		var page blobPage
		if err := xml.Unmarshal(body, &page); err != nil {
			return fmt.Errorf("the response is no listing of Azure Blob Storage: %w", err)
		}
		for _, blob := range page.Blobs {
			modified, err := http.ParseTime(blob.Modified)
			if err != nil || !more(Info{Key: blob.Name, Size: blob.Size, Modified: modified}) {
				return err
			}
		}
		if page.NextMarker == "" {
			return nil
		}
		query["marker"] = page.NextMarker
	}
}
