package metrics

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// TestSeriesAreWrittenAsTheLibraryWritesThem compares both texts.
func TestSeriesAreWrittenAsTheLibraryWritesThem(t *testing.T) {
	const help = "What it is."
	labels := []string{"topic", "partition", "link"}
	desc := prometheus.NewDesc("hawser_test", help, labels, nil)
	m := gaugeOfMany("hawser_test", help, labels...)
	text := newText(nil)
	var samples collected
	for i, value := range []float64{0, 1, -1, 0.25, 1e21, 123456789, math.Inf(1), math.NaN()} {
		row := []string{"quote \" and \\ and \n", fmt.Sprint(i), "l"}
		text.add(m, value, row...)
		samples = append(samples, prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, row...))
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(samples)
	want := httptest.NewRecorder()
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(want, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	var got strings.Builder
	text.writeTo(&got)
	if got.String() != want.Body.String() {
		t.Errorf("got\n%swant\n%s", &got, want.Body)
	}
}

type collected []prometheus.Metric

func (c collected) Describe(out chan<- *prometheus.Desc) { out <- c[0].Desc() }

func (c collected) Collect(out chan<- prometheus.Metric) {
	for _, m := range c {
		out <- m
	}
}
