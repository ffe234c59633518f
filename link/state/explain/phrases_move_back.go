package explain

import (
	"strings"

	"github.com/hawserio/hawser/internal/shellword"
)

// DeleteCopies deletes the topics of the note on hawser. It names all of them, because no status can repeat it once the link is gone.
func (v view) DeleteCopies() string { return Line("hawser topic delete", v.Names, "--force") }

// MoveBack creates a move from the target to the address in the text of the note. It takes the note's topics, or with Yes all.
func (v view) MoveBack() string {
	topics := strings.Join(v.Names, ",")
	if v.Yes {
		topics = "*"
	}
	return Line("hawser link create", []string{v.link + "-back"}, "--source-bootstrap-server", shellword.Quote(v.Clusters.Target.Address),
		"--target-bootstrap-server", shellword.Quote(v.Text), "--auto-mirror", shellword.Quote(topics))
}
