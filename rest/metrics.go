package rest

import (
	"cmp"
	"net/http"
)

// metrics serves /metrics. With MetricsAccess, it needs DESCRIBE on the cluster, because the labels have the names of topics and groups.
// Without it, everybody gets the metrics, but only such a caller gets the closed names.
func (s *server) metrics(w http.ResponseWriter, r *http.Request) {
	c, access, cluster := &call{server: s, w: w, r: r}, cmp.Or(s.MetricsAccess, s.Access), Resource{Type: "CLUSTER"}
	err := c.identify(access)
	if err == nil && !c.hasACL(access, Describe, cluster) {
		err = forbidden(c.principal, Describe, cluster)
	}
	switch {
	case err != nil && s.MetricsAccess != nil:
		s.fail(w, r, err, aboutLink)
		return
	case err != nil && s.Closed != nil:
		c.closed = s.Closed()
	}
	s.reading(w, r, s.Metrics(c.closed))
}
