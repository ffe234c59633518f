package cli

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// applicationsMax keeps the applications of one place on a screen.
const applicationsMax = 8

var applicationKinds = map[string]string{api.AppGroup: "group", api.AppProducer: "producer", api.AppClient: "client", api.AppWriters: "producers of"}

// writeApplications gives each application that needs attention a line, and the others one for each place.
func writeApplications(out io.Writer, apps *api.Applications) {
	if apps == nil || len(apps.Data) == 0 {
		return
	}
	title := "Applications"
	switch {
	case apps.Incomplete:
		title += " (incomplete)"
	case !apps.SourceKnown:
		title += " (those on the source are unknown)"
	}
	fmt.Fprintln(out, title+":")
	for _, place := range []struct {
		code, label string
		count       int
		detailed    bool
	}{
		{api.AppRefused, "Refused", apps.Refused, true},
		{api.AppLeftBehind, "Left behind", apps.LeftBehind, true},
		{api.AppMissing, "Missing", apps.Missing, false},
		{api.AppArrived, "Arrived", apps.Arrived, false},
	} {
		var entries []string
		for _, a := range apps.Data {
			if a.Place != place.code || len(entries) == applicationsMax {
				continue
			}
			entry := cmp.Or(applicationKinds[a.Kind], a.Kind) + " " + a.Name
			if place.detailed {
				entry += ": " + a.Detail
			}
			entries = append(entries, clean(entry))
		}
		if more := place.count - len(entries); more > 0 {
			entries = append(entries, fmt.Sprintf("%d more (see -o json)", more))
		}
		if !place.detailed && len(entries) > 0 {
			entries = []string{strings.Join(entries, ", ")}
		}
		for _, entry := range entries {
			fmt.Fprintf(out, "  %-12s %s\n", place.label, entry)
		}
	}
}
