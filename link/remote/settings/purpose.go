package settings

import (
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/meta"
)

// PurposeOf returns what a link is for. Only what judges a link may use it.
func PurposeOf(link *meta.Link) purpose.Row {
	return purpose.Of(link.Configs[config.LinkPurpose], Protecting(link))
}
