package metrics

import (
	"compress/gzip"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// many is a metric with a series for each topic or partition. It is written without the client library, which needs a second of CPU
// time for 10,000 mirror topics.
type many struct {
	name, kind, help string
	labels           []string
	sorted           []int // positions of the labels in alphabetical order, which the client library uses
}

func gaugeOfMany(name, help string, labels ...string) *many {
	return newMany(name, "gauge", help, labels)
}

func counterOfMany(name, help string, labels ...string) *many {
	return newMany(name, "counter", help, labels)
}

func newMany(name, kind, help string, labels []string) *many {
	m := &many{name: name, kind: kind, help: help, labels: labels}
	for i := range labels {
		m.sorted = append(m.sorted, i)
	}
	slices.SortFunc(m.sorted, func(a, b int) int { return strings.Compare(labels[a], labels[b]) })
	return m
}

// metricsText has the series of one scrape for each metric, as required by the text format.
type metricsText struct {
	series map[*many][]byte
	rename renaming // nil: all names are shown
}

// renaming returns the values to show for the labels of a series.
type renaming func(labels, values []string) []string

func newText(rename renaming) metricsText { return metricsText{map[*many][]byte{}, rename} }

// add appends a series. The label values must be in the same order as in the metric.
func (t metricsText) add(m *many, value float64, labels ...string) {
	if t.rename != nil {
		labels = t.rename(m.labels, labels)
	}
	text := t.series[m]
	if text == nil {
		text = append(text, "# HELP "+m.name+" "+m.help+"\n# TYPE "+m.name+" "+m.kind+"\n"...)
	}
	text = append(text, m.name...)
	separator := byte('{')
	for _, i := range m.sorted {
		text = append(append(append(text, separator), m.labels[i]...), '=', '"')
		text = append(append(text, labelEscapes.Replace(labels[i])...), '"')
		separator = ','
	}
	if len(labels) > 0 {
		text = append(text, '}')
	}
	text = append(text, ' ')
	t.series[m] = append(strconv.AppendFloat(text, value, 'g', -1, 64), '\n')
}

var labelEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// writeTo writes the metrics, sorted by name.
func (t metricsText) writeTo(w io.Writer) {
	all := slices.SortedFunc(maps.Keys(t.series), func(a, b *many) int { return strings.Compare(a.name, b.name) })
	for _, m := range all {
		_, _ = w.Write(t.series[m]) // the client has disconnected
	}
}

// withMany serves the metrics of the client library, followed by those with a series for each topic or partition.
func withMany(library http.Handler, rename renaming, collect func(metricsText)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		plain := r.Clone(r.Context())
		plain.Header.Set("Accept", "text/plain") // the other formats are not supported here
		plain.Header.Del("Accept-Encoding")
		out := &metricsWriter{ResponseWriter: w, to: w}
		if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			zipped, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
			defer func() { _ = zipped.Close() }()               // the client has disconnected
			out.to = zipped
			w.Header().Set("Content-Encoding", "gzip")
		}
		library.ServeHTTP(out, plain)
		if out.status < http.StatusBadRequest {
			text := newText(rename)
			collect(text)
			text.writeTo(out)
		}
	})
}

// metricsWriter compresses a response and remembers its status.
type metricsWriter struct {
	http.ResponseWriter
	to     io.Writer
	status int
}

func (w *metricsWriter) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

func (w *metricsWriter) Write(b []byte) (int, error) { return w.to.Write(b) }
