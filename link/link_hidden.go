package link

import (
	"fmt"

	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
)

// RefuseHidden says that a link or a topic does not exist, if it is hidden. The servers call it with the names in a user's request, before any
// other method. link can be empty.
func (ls *Links) RefuseHidden(link string, topics ...string) error {
	img := ls.env.Metadata.Image()
	if stored.IsHidden(img.LinkByName(link)) {
		return failure.NoLink(link)
	}
	for _, name := range topics {
		if stored.IsHiddenTopic(img, img.TopicIDs[name]) {
			return &Error{Kind: NotFound, Code: string(mirror.UnknownTopicOrPartition), Text: fmt.Sprintf("Topic '%s' does not exist.", name)}
		}
	}
	return nil
}
