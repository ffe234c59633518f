package cli

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// onWrite calls a function for each message.
type onWrite func()

func (do onWrite) Write(p []byte) (int, error) {
	do()
	return len(p), nil
}

func TestServeWaitsForItsConfigs(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "late.properties")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	settings := map[string]string{"broker.rack": "early", "log.retention.hours": "1"}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if err := (&app{err: onWrite(cancel)}).awaitConfig(ctx, file, settings); err == nil || !strings.Contains(err.Error(), "still missing or empty") {
		t.Errorf("a stop while the file is empty: %v", err)
	}
	write := func() { _ = os.WriteFile(file, []byte("broker.rack=late\n"), 0o600) }
	if err := (&app{err: onWrite(write)}).awaitConfig(t.Context(), file, settings); err != nil || settings["broker.rack"] != "late" || len(settings) != 2 {
		t.Errorf("the configs are %v: %v", settings, err)
	}
}
