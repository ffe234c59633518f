// Package console serves the web console at /. Package rest mounts it. The page uses only the REST API, needs no build step, and loads nothing
// from other hosts.
package console

import (
	"embed"
	"io/fs"
	"net/http"
	"path"
	"strings"

	"github.com/hawserio/hawser/internal/manual"
)

//go:embed page
var page embed.FS

// types are the content types of the page's files, by extension.
var types = map[string]string{".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}

// policy allows only the page's own scripts and server, so that a name that was not escaped cannot run code.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// Handler serves / and the files below /console/. Those include the page of codes from the manual, unless pages is nil.
func Handler(pages fs.FS) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, ok := strings.CutPrefix(r.URL.Path, "/console/")
		if r.URL.Path == "/" {
			name, ok = "index.html", true
		}
		contentType := types[path.Ext(name)]
		raw, err := page.ReadFile("page/" + name)
		if name == manual.CodesPage && pages != nil {
			contentType = "text/markdown"
			raw, err = fs.ReadFile(pages, name)
		}
		if !ok || err != nil || contentType == "" {
			http.NotFound(w, r)
			return
		}
		h := w.Header()
		h.Set("Content-Type", contentType+"; charset=utf-8")
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache")
		_, _ = w.Write(raw) // the reader may have left
	})
}
