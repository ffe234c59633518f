package cli

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/textfile"
)

// readLinkConfigs is readConfigs for a link. It also takes the files of Kafka's clients, and tells notes what it leaves out of them.
func readLinkConfigs(notes io.Writer, files, texts []string) (map[string]string, error) {
	client := map[string]string{}
	for _, text := range texts {
		if isDirectory(text) {
			if err := readSecret(text, client); err != nil {
				return nil, err
			}
		}
	}
	others, err := readConfigs(files, slices.DeleteFunc(slices.Clone(texts), isDirectory))
	if err != nil {
		return nil, err
	}
	maps.Copy(client, others)
	set, leftOut, err := config.FromClient(client)
	if len(leftOut) > 0 {
		fmt.Fprintf(notes, "Note: these client configs mean nothing to a link, and are left out: %s.\n", clean(strings.Join(leftOut, ", ")))
	}
	return set, err
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// readSecret reads a directory with one file for each config, which is how Kubernetes mounts a Secret.
func readSecret(dir string, set map[string]string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("read the configuration: %w", err)
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") { // Kubernetes keeps its versions there
			continue
		}
		value, err := textfile.Read(filepath.Join(dir, entry.Name()))
		if err != nil {
			return fmt.Errorf("read the configuration: %w", err)
		}
		set[entry.Name()] = strings.TrimSpace(string(value))
	}
	return nil
}
