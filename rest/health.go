package rest

import (
	_ "embed"
	"net/http"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// Document is the API in OpenAPI 3.
//
//go:embed openapi.yaml
var Document []byte

func live(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, api.Health{Status: "ok"})
}

func (s *server) ready(w http.ResponseWriter, _ *http.Request) {
	if s.Ready != nil {
		if err := s.Ready(); err != nil {
			writeJSON(w, http.StatusServiceUnavailable, api.Health{Status: "not ready", Message: err.Error()})
			return
		}
	}
	if why := s.stalled(); why != "" {
		w.Header().Set(api.StalledHeader, why)
	}
	health := api.Health{Status: "ok"}
	if s.Troubles != nil {
		health.Message = strings.Join(s.Troubles(), "; ")
	}
	if s.Restore != nil {
		health.Restore = s.Restore.Summary()
	}
	writeJSON(w, http.StatusOK, health)
}

func (s *server) stalled() string {
	if s.Stalled == nil {
		return ""
	}
	return s.Stalled()
}

func document(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/yaml")
	_, _ = w.Write(Document) // the client has closed the connection
}
