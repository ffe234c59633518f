package manual

import (
	"strings"
	"testing"
	"testing/fstest"
)

var pages = fstest.MapFS{
	"codes.md": {Data: []byte("# Codes\n\n## Errors\n\n### NO_ROOM\n\n**The disk is full.**\n\n- Run `hawser link status LINK` and wait a while.\n\n" +
		"More: [offline.md](offline.md)\n\n### NOT_PROTECTED\n\nSomething is missing.\n\n## Steps\n")},
	"offline.md": {Data: []byte("# Offline\n\n<!-- for contributors -->\n## The disk is full\n\n```\n# df\n```\n\n### On Kubernetes\n\nGrow it.\n\n## Other\n")},
}

func TestFindAcceptsNamesAsMessagesPrintThem(t *testing.T) {
	const entry = "### NOT_PROTECTED\n\nSomething is missing.\n"
	const disk = "## The disk is full\n\n```\n# df\n```\n\n### On Kubernetes\n\nGrow it.\n"
	for name, want := range map[string]string{
		"NOT_PROTECTED": entry, "(NOT_PROTECTED)": entry, "not protected.": entry, "NOT_PROTECTED:User:a": entry,
		"docs/offline.md#the-disk-is-full.": disk,
		"docs/offline.md":                   "# Offline\n\n" + disk + "\n## Other\n",
		"offline":                           "# Offline\n\n" + disk + "\n## Other\n",
	} {
		if got, err := Find(pages, name); err != nil || got.Markdown != want {
			t.Errorf("%s: got %q, %v", name, got.Markdown, err)
		}
	}
}

func TestAnUnknownNameSaysWhereToLook(t *testing.T) {
	for name, want := range map[string]string{
		"room": "Did you mean NO_ROOM?", "NO_SUCH": "hawser explain docs/codes.md", "": "hawser explain docs/codes.md", "Errors": "has no code",
		"docs/gone.md": "hawser explain docs/README.md", "../go.mod": "has no page", "offline.md#df": "has no heading",
	} {
		if _, err := Find(pages, name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", name, err, want)
		}
	}
}

func TestAnEntryIsWrappedAroundItsCommands(t *testing.T) {
	entry, err := Find(pages, "NO_ROOM")
	want := "NO_ROOM\n\nThe disk is full.\n\n- Run\n  `hawser link status LINK`\n  and wait a while.\n\nMore:\n`hawser explain docs/offline.md`\n"
	if got := entry.Plain(24); err != nil || got != want {
		t.Errorf("got %q, %v", got, err)
	}
}
