package rest

import "net/http"

// metrics serves /metrics. With MetricsAccess, it needs DESCRIBE on the cluster, because the labels have the names of all topics and groups.
func (s *server) metrics(w http.ResponseWriter, r *http.Request) {
	if access := s.MetricsAccess; access != nil {
		principal, err := access.Login(r)
		if err != nil {
			s.fail(w, r, unauthenticated(err), aboutLink)
			return
		}
		if cluster := (Resource{Type: "CLUSTER"}); !access.Allowed(r, principal, Describe, cluster) {
			s.fail(w, r, forbidden(principal, Describe, cluster), aboutLink)
			return
		}
	}
	s.reading(w, r, s.Metrics)
}
