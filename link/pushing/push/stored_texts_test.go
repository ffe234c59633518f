package push

import "testing"

func TestStoredTextsOfReleasedVersions(t *testing.T) {
	const cause = "In partition 0, the target has other records."
	for _, advice := range []string{
		"",
		" If you delete the topic on the target, hawser copies it again.",
		" To delete the topic on the target and copy it again, run 'hawser push delete orders --link move-target'.",
	} {
		if got := withoutStoredAdvice(cause + advice); got != cause {
			t.Errorf("without the advice %q, the error is %q", advice, got)
		}
	}
	if !isAboutDefinition("The topic keeps its definition on the target. It has 1 replica.") || isAboutDefinition(cause) {
		t.Error("the warning about a definition is not told from others")
	}
}
