package apps

import (
	"fmt"
	"strings"
)

// Software is what a client has said about itself in ApiVersions.
type Software struct{ Name, Version string }

// IsLibrdkafka also recognizes the bindings for other languages.
func (s Software) IsLibrdkafka() bool {
	return strings.Contains(s.Name, "rdkafka") || strings.Contains(s.Version, "rdkafka") || strings.HasPrefix(s.Name, "confluent-kafka")
}

// IsFranzGo is false if the application has changed the library's name.
func (s Software) IsFranzGo() bool { return s.Name == "kgo" }

// librdkafka returns 100 * major + minor of that library, or 0. Some bindings put their own version first.
func (s Software) librdkafka() int {
	if !s.IsLibrdkafka() {
		return 0
	}
	version := s.Version
	if _, own, is := strings.Cut(version, "rdkafka-"); is {
		version = own
	}
	var major, minor int
	if _, err := fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d", &major, &minor); err != nil {
		return 0
	}
	return 100*major + minor
}

// NeedsRecordEpochs reports whether a consumer stops committing when records lose their leader epochs. librdkafka has them since 2.1, and
// has ranked a missing one below all others until 2.3.
func (s Software) NeedsRecordEpochs() bool {
	version := s.librdkafka()
	return version >= 201 && version < 203
}

// KeepsLeaderEpoch reports whether a client ignores every leader with a lower epoch than it has seen, and cannot be made to forget that one.
func (s Software) KeepsLeaderEpoch() bool {
	version := s.librdkafka()
	return version >= 201 && version < 208
}

// DropsUnlistedBrokers reports whether a client forgets its coordinator when the metadata lack that broker.
func (s Software) DropsUnlistedBrokers() bool { return s.librdkafka() >= 210 }

// MustForgetEarly reports whether a consumer must forget its leader epochs before it is redirected. librdkafka and Sarama can learn the
// other cluster's address from FindCoordinator, and then never read the metadata of this one again.
func (s Software) MustForgetEarly() bool { return s.librdkafka() >= 208 || s.Name == "sarama" }
