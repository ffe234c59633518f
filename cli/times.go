package cli

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// timeForms are the accepted formats. Times without a zone are in UTC, as in Kafka's tools.
var timeForms = []string{"2006-01-02T15:04:05.999999999Z07:00", "2006-01-02T15:04:05.999999999", "2006-01-02T15:04Z07:00", "2006-01-02T15:04",
	"2006-01-02 15:04:05.999999999", "2006-01-02 15:04", "2006-01-02"}

// pointInTime reads a date and time, milliseconds since 1970, or how long ago it was.
func pointInTime(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	if ms, err := strconv.ParseInt(text, 10, 64); err == nil && len(text) >= 12 { // a shorter number is probably seconds, not a time before 1973
		return time.UnixMilli(ms), nil
	}
	for _, form := range timeForms {
		if at, err := time.Parse(form, text); err == nil {
			return at, nil
		}
	}
	if ago, err := duration(text); err == nil {
		return now.Add(-ago), nil
	}
	return time.Time{}, fmt.Errorf("%q is not a time. Use a date and time such as 2026-12-24T08:00:00 (UTC) or 2026-12-24T08:00:00+01:00, ms since 1970, "+
		"or a duration before now such as 15m or 2h", text)
}

var isoDuration = regexp.MustCompile(`^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d{1,9})?)S)?)?$`)

// dayUnit matches a number of days, which Go's durations do not support.
var dayUnit = regexp.MustCompile(`^(\d+)d`)

// duration reads a duration in the format of Java (PT1H30M, P7D) or Go (1h30m), and also days (7d).
func duration(text string) (time.Duration, error) {
	wrong := fmt.Errorf("%q is not a duration. Use for example 90m, 2h, 7d or PT1H30M", text)
	text = strings.TrimSpace(text)
	if found := isoDuration.FindStringSubmatch(strings.ToUpper(text)); found != nil && len(text) > 2 {
		text = ""
		for i, unit := range []string{"d", "h", "m", "s"} {
			if found[i+1] != "" {
				text += found[i+1] + unit
			}
		}
	}
	var days time.Duration
	if found := dayUnit.FindStringSubmatch(text); found != nil {
		n, err := strconv.Atoi(found[1])
		if err != nil || n > 36500 {
			return 0, wrong
		}
		days, text = time.Duration(n)*24*time.Hour, text[len(found[0]):]
		if text == "" {
			return days, nil
		}
	}
	rest, err := time.ParseDuration(text)
	if err != nil || rest < 0 {
		return 0, wrong
	}
	return days + rest, nil
}
