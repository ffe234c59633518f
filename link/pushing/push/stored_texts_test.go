package push

import "testing"

func TestStoredTextsOfReleasedVersions(t *testing.T) {
	const cause = "In partition 0, the target has other records."
	if !isAboutDefinition("The topic keeps its definition on the target. It has 1 replica.") || isAboutDefinition(cause) {
		t.Error("the warning about a definition is not told from others")
	}
}
