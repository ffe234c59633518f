package config

import (
	"log/slog"
	"slices"
	"strings"
)

// LevelTrace is the level for a line about each request.
const LevelTrace = slog.LevelDebug - 4

// LogLevels lists the values of hawser.log.level, which are names of Kafka's log levels.
var LogLevels = []string{"ERROR", "WARN", "INFO", "DEBUG", "TRACE"}

var slogLevels = []slog.Level{slog.LevelError, slog.LevelWarn, slog.LevelInfo, slog.LevelDebug, LevelTrace}

// LogLevel returns the level with this name. Kafka's FATAL is the same as ERROR.
func LogLevel(name string) (slog.Level, bool) {
	name = strings.ToUpper(strings.TrimSpace(name))
	if name == "FATAL" {
		name = "ERROR"
	}
	i := slices.Index(LogLevels, name)
	if i < 0 {
		return 0, false
	}
	return slogLevels[i], true
}

// LogLevelName returns the name of a level.
func LogLevelName(level slog.Level) string {
	for i, known := range slogLevels {
		if level >= known {
			return LogLevels[i]
		}
	}
	return "TRACE"
}

// brokerLoggingKeys are the configs of the broker log and the audit log.
func brokerLoggingKeys() []Key {
	return []Key{
		{Name: "hawser.audit.log", Type: String, Unset: true, Fixed: true,
			Doc: "File that logs each change of links, mirror topics, topics, configs, ACLs and users as a line of JSON. Unset: audit.log in the data " +
				"directory. Empty: no audit log."},
		Key{Name: "hawser.audit.log.max.bytes", Type: Long, Default: "104857600", Fixed: true,
			Doc: "Maximum size in bytes of the audit log. A full file is renamed to audit.log.1, the one before to audit.log.2, and so on. 0: the file " +
				"grows without a limit."}.with(atLeast(0)),
		Key{Name: "hawser.audit.log.max.files", Type: Int, Default: "10", Fixed: true,
			Doc: "Number of full audit logs to keep. The oldest is deleted."}.with(between(1, 10000)),
		Key{Name: "hawser.log.level", Type: String, Default: "INFO",
			Doc: "Lowest level of the lines in the broker log. TRACE also logs each request of Kafka and REST clients."}.with(oneOfFold(LogLevels...)),
	}
}
