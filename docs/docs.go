// Package docs has the pages for users, so that 'hawser explain' and the console work without a copy of the repository. Only cmd/hawser
// imports it, and hands the pages on. Otherwise, each edit of a page would compile the broker and its tests again.
package docs

import "embed"

// Pages has the Markdown files of this directory, under names such as offline.md.
//
//go:embed *.md
var Pages embed.FS
