package console_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hawserio/hawser/console"
)

func get(t *testing.T, path string) *httptest.ResponseRecorder {
	t.Helper()
	w := httptest.NewRecorder()
	console.Handler(os.DirFS("../docs")).ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w
}

func TestPageLoadsOnlyWhatIsServedHere(t *testing.T) {
	html := get(t, "/")
	if html.Code != 200 || !strings.HasPrefix(html.Header().Get("Content-Type"), "text/html") {
		t.Fatalf("got %d %s", html.Code, html.Header())
	}
	used := regexp.MustCompile(`(?:src|href)="([^"]+)"`).FindAllStringSubmatch(html.Body.String(), -1)
	if len(used) < 3 {
		t.Fatalf("the page refers to %v", used)
	}
	for _, m := range used {
		if strings.HasPrefix(m[1], "#") {
			continue // a page of the console itself
		}
		if !strings.HasPrefix(m[1], "/") || strings.HasPrefix(m[1], "//") {
			t.Errorf("the page refers to another host: %s", m[1])
		}
		if strings.HasPrefix(m[1], "/console/") && get(t, m[1]).Code != 200 {
			t.Errorf("%s is not served", m[1])
		}
	}
}

func TestNothingFromTheServerBecomesMarkup(t *testing.T) {
	policy := get(t, "/").Header().Get("Content-Security-Policy")
	if !strings.Contains(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") {
		t.Errorf("the policy would run foreign script: %s", policy)
	}
	files, err := filepath.Glob("page/*.js")
	if err != nil || len(files) < 10 {
		t.Fatalf("the page has the scripts %v, %v", files, err)
	}
	script := ""
	for _, file := range files {
		served := get(t, "/console/"+filepath.Base(file))
		if served.Code != 200 || !strings.HasPrefix(served.Header().Get("Content-Type"), "text/javascript") {
			t.Errorf("%s: got %d %s", file, served.Code, served.Header())
		}
		script += served.Body.String()
	}
	for _, way := range []string{"innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "eval(", "new Function", "setAttribute(\"on", "srcdoc", "DOMParser"} {
		if strings.Contains(script, way) {
			t.Errorf("the page's script uses %s, which can turn a topic's name into markup", way)
		}
	}
}

func TestUnknownFileIsNotFound(t *testing.T) {
	for _, path := range []string{"/console/", "/console/README.md", "/console/page/console.js", "/console/..%2fconsole.go"} {
		if w := get(t, path); w.Code != 404 {
			t.Errorf("%s: got %d", path, w.Code)
		}
	}
}

func TestTheEntriesOfCodesAreServed(t *testing.T) {
	if w := get(t, "/console/codes.md"); w.Code != 200 || !strings.Contains(w.Body.String(), "\n### SOURCE_DOWN\n") {
		t.Errorf("got %d %s", w.Code, w.Header())
	}
}
