package cli

import (
	"testing"
	"time"
)

func TestTimesAsPeopleWriteThem(t *testing.T) {
	now := time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"2026-12-24T08:00:00":           "2026-12-24T08:00:00Z", // as kafka-consumer-groups.sh
		"2026-12-24T08:00:00.250":       "2026-12-24T08:00:00.25Z",
		"2026-12-24T08:00:00.000+01:00": "2026-12-24T07:00:00Z",
		"2026-12-24T08:00Z":             "2026-12-24T08:00:00Z",
		"2026-12-24 08:00":              "2026-12-24T08:00:00Z",
		"2026-12-24":                    "2026-12-24T00:00:00Z",
		"1766563200000":                 "2025-12-24T08:00:00Z",
		"15m":                           "2026-12-24T11:45:00Z",
		"1d12h":                         "2026-12-23T00:00:00Z",
		"7d":                            "2026-12-17T12:00:00Z",
		"PT1H30M":                       "2026-12-24T10:30:00Z",
		"P1DT0.5S":                      "2026-12-23T11:59:59.5Z",
		"":                              "", "yesterday": "", "-5m": "", "1500": "", "P": "", "PT": "", "99999999d": "", "2026-13-01": "",
		"1766563200": "", // seconds, as from date +%s
	} {
		got, err := pointInTime(text, now)
		if (err != nil) != (want == "") || err == nil && got.UTC().Format(time.RFC3339Nano) != want {
			t.Errorf("%q is %v, %v, want %s", text, got.UTC(), err, want)
		}
	}
}
