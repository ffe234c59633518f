package aclhost

import "testing"

func TestCovers(t *testing.T) {
	for _, c := range []struct {
		host, client string
		want         bool
	}{
		{"*", "/10.1.2.3", true},
		{"10.1.2.3", "/10.1.2.3", true},
		{"0:0:0:0:0:0:0:1", "::1", true},
		{"10.0.0.0/8", "/10.1.2.3", true},
		{"10.0.0.0/8", "10.255.255.255", true},
		{"10.0.0.0/8", "::ffff:10.0.0.0", true},
		{"10.0.0.0/8", "11.0.0.0", false},
		{"010.9.9.9/08", "10.1.2.3", true},
		{"10.1.2.3/32", "10.1.2.3", true},
		{"10.1.2.3/33", "10.1.2.3", false},
		{"10.1/16", "10.1.0.0", false},
		{"0.0.0.0/0", "::1", false},
		{"::/0", "10.1.2.3", false},
		{"2001:db8::/32", "/2001:db8:0:0:0:0:0:1", true},
		{"fe80::/10", "fe80::1%eth0", true},
		{"10.0.0.0/8", "", false},
	} {
		if got := Covers(c.host, c.client); got != c.want {
			t.Errorf("%s covers %s: %v", c.host, c.client, got)
		}
		unmatched := Unmatched(c.host)
		if Original(unmatched) != c.host || IsNetwork(c.host) && Covers(unmatched, c.client) {
			t.Errorf("%s has become %s", c.host, unmatched)
		}
	}
}

func TestOverlap(t *testing.T) {
	const network = "10.1.0.0/16"
	for host, want := range map[string]bool{"*": true, "10.1.2.3": true, "10.0.0.0/8": true, "10.1.2.0/24": true, "10.2.0.0/16": false, "10.2.0.1": false,
		"::/0": false, Unmatched(network): false} {
		if Overlap(network, host) != want || Overlap(host, network) != want {
			t.Errorf("%s and %s overlap: want %v", network, host, want)
		}
	}
}
