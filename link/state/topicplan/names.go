package topicplan

import (
	"fmt"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
)

// LinkNameMax is the maximum length of a link name in bytes.
const LinkNameMax = 200

// CheckLinkName returns an error if the name is not valid for a link. In URLs, '-' stands for all links.
func CheckLinkName(name string) error {
	switch {
	case name == "":
		return fmt.Errorf("the link name is empty. Use 1 to %d characters", LinkNameMax)
	case len(name) > LinkNameMax:
		return fmt.Errorf("the link name has %d characters. The maximum is %d", len(name), LinkNameMax)
	case name == "." || name == ".." || name == "-":
		return fmt.Errorf("the link name %q is not allowed, because it has a special meaning in URLs", name)
	}
	return config.CheckNameBytes("the link name", name)
}

// MirrorName returns the name of the mirror topic for a source topic. given is the name in the command, or
// empty.
func MirrorName(prefix, source, given string) (string, error) {
	if err := kafka.CheckTopicName(source); err != nil {
		return "", err
	}
	want := prefix + source
	switch {
	case prefix == "" && given != "" && given != want:
		return "", kafka.Errorf(kafka.UnsupportedVersion, "Topic renaming for mirroring not yet supported: the link has no prefix, so "+
			"the mirror topic must be named '%s' like its source, not '%s'.", want, given)
	case prefix != "" && given == "":
		return "", kafka.Errorf(kafka.InvalidRequest, "The link has the prefix '%s', so both topic names are required. The mirror topic of '%s' "+
			"must be named '%s'.", prefix, source, want)
	case given != "" && given != want:
		return "", kafka.Errorf(kafka.InvalidRequest,
			"The mirror topic name '%s' does not match the link prefix '%s'. It must be '%s'.", given, prefix, want)
	}
	if err := kafka.CheckTopicName(want); err != nil {
		return "", err
	}
	return want, nil
}
