package phrase

import (
	"testing"
)

func TestMessagesOfReleasedVersions(t *testing.T) {
	for _, c := range []struct {
		read func(string) bool
		text string
		want bool
	}{
		{IsTask, "It may be live on the target. If it is not, give its name in place of the pattern.", true},
		{IsTask, "An earlier move may have left the configs retention.ms=-1. They stay.", true},
		{IsTask, "The topic is not locked against other writers.", false},
		{AsksForCertificate, "Authentication required: send a client certificate. No user of this cluster has a password.", true},
		{IsAlreadyMigrated, "etcd already has the metadata of this cluster (abc): the migration has finished, or a broker uses it.", true},
		{IsAlreadyMigrated, "the bucket does not exist", false},
	} {
		if got := c.read(c.text); got != c.want {
			t.Errorf("%q: got %v, want %v", c.text, got, c.want)
		}
	}
	if got := AboutTarget("Cannot reach the source cluster: source broker 1"); got != "Cannot reach the target cluster: target broker 1" {
		t.Errorf("about the target: %q", got)
	}
	if got := Progress("Compared 40 %. Nothing was changed. Repeat the request."); got != "Compared 40 %." {
		t.Errorf("the progress is %q", got)
	}
}
