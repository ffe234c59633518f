// Package aclhost reads the host of an ACL as Kafka 4.4 does. A host is *, an address, or a network such as 10.0.0.0/8.
//
// An older Kafka stores a network too, but matches no client with it. A copy of such an ACL must not begin to match. It must not be left out
// either, because any ACL closes its resource under allow.everyone.if.no.acl.found. So the copy gets another host: 10.0.0.0/8 becomes
// unmatched-10.0.0.0-8.
//
// Invariants:
//   - No Kafka and no hawser matches a client with a host that Unmatched has changed.
//   - Two hosts Overlap if Covers is true for both and some client.
package aclhost

import (
	"net/netip"
	"strconv"
	"strings"
)

const (
	anyHost         = "*"
	unmatchedPrefix = "unmatched-"
)

// parseNetwork accepts what Kafka does. That is more than netip.ParsePrefix takes: leading zeros, and brackets around an IPv6 address.
func parseNetwork(host string) (none netip.Prefix, is bool) {
	text, length, is := strings.Cut(host, "/")
	if !is {
		return none, false
	}
	bits, err := strconv.ParseUint(length, 10, 8)
	if err != nil {
		return none, false
	}
	address, is := parseIPv4(text)
	if strings.Contains(text, ":") {
		address, err = netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(text, "["), "]"))
		is = err == nil && !address.Is4In6()
	} else if len(length) > 2 {
		return none, false
	}
	network, err := address.Prefix(int(bits))
	return network, is && err == nil
}

func parseIPv4(text string) (none netip.Addr, is bool) {
	var address [4]byte
	parts := strings.SplitN(text, ".", len(address))
	for i, part := range parts {
		n, err := strconv.ParseUint(part, 10, 8)
		if err != nil || len(part) > 3 {
			return none, false
		}
		address[i] = byte(n)
	}
	return netip.AddrFrom4(address), len(parts) == len(address)
}

// IsNetwork reports whether a host is a valid network.
func IsNetwork(host string) bool {
	_, is := parseNetwork(host)
	return is
}

// IsMistyped reports whether a host is meant as a network, but is none, such as 10.0.0.0/33.
func IsMistyped(host string) bool { return strings.Index(host, "/") > 0 && !IsNetwork(host) }

// Covers reports whether the host of an ACL applies to a client. The Kafka listener writes a slash before the address of a client, and Java
// writes IPv6 addresses without "::".
func Covers(host, client string) bool {
	if host == anyHost || host == client {
		return true
	}
	address, err := netip.ParseAddr(strings.TrimPrefix(client, "/"))
	if err != nil {
		return false
	}
	if network, is := parseNetwork(host); is {
		return network.Contains(address.WithZone("").Unmap())
	}
	named, err := netip.ParseAddr(host)
	return err == nil && named == address
}

// Overlap reports whether the hosts of two ACLs can apply to the same client.
func Overlap(a, b string) bool {
	if IsUnmatched(a) || IsUnmatched(b) {
		return false
	}
	first, isFirst := parseNetwork(a)
	second, isSecond := parseNetwork(b)
	if isFirst && isSecond {
		return first.Overlaps(second)
	}
	return a == anyHost || Covers(b, a) || Covers(a, b)
}

// Unmatched returns a host that stands for a network, but matches no client. It returns other hosts as they are.
func Unmatched(host string) string {
	if !IsNetwork(host) {
		return host
	}
	return unmatchedPrefix + strings.Replace(host, "/", "-", 1)
}

// IsUnmatched reports whether Unmatched has made a host.
func IsUnmatched(host string) bool { return Original(host) != host }

// Original is the inverse of Unmatched.
func Original(host string) string {
	rest, is := strings.CutPrefix(host, unmatchedPrefix)
	dash := strings.LastIndex(rest, "-")
	if !is || dash < 0 {
		return host
	}
	return rest[:dash] + "/" + rest[dash+1:]
}
