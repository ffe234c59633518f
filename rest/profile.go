package rest

import (
	"net/http"
	"net/http/pprof"
)

// profiling is the permission for profiles. They show everything that the broker does, so they need ALTER on the cluster.
var profiling = alterCluster

// mountProfiles serves Go's profiles under /debug/pprof/. Each path is registered by name, because the package registers itself only
// on the default mux, which is not used.
func (s *server) mountProfiles() {
	for path, profile := range map[string]http.HandlerFunc{
		"/debug/pprof/":        pprof.Index,
		"/debug/pprof/profile": pprof.Profile,
		"/debug/pprof/symbol":  pprof.Symbol,
		"/debug/pprof/trace":   pprof.Trace,
	} {
		s.mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			c := &call{server: s, w: w, r: r}
			if err := c.login(route{path: path, needs: profiling}); err != nil {
				s.fail(w, r, err, aboutLink)
				return
			}
			s.reading(w, r, profile)
		})
	}
}
