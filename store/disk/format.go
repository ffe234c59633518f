package disk

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
)

const (
	// formatName is the file with the format of the directory.
	formatName  = "hawser-format"
	formatWords = "hawser store format "
	// formatPlain says that the files have all their synced bytes. Files of the journal do not count then.
	formatPlain = 1
	// formatJournal says that some may be only in the journal, so versions without one must not open the directory.
	formatJournal = 2
)

func formatLine(format int) []byte { return fmt.Appendf(nil, "%s%d\n", formatWords, format) }

// readFormat returns the format of a directory, and gives a new one its format file.
func readFormat(root string) (int, error) {
	likely := formatPlain
	if hasJournal(root) {
		likely = formatJournal
	}
	path := filepath.Join(root, formatName)
	content, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return likely, WriteAtomic(path, formatLine(likely))
	}
	if err != nil {
		return 0, fmt.Errorf("read format of data directory: %w", err)
	}
	number, ok := bytes.CutPrefix(bytes.TrimSpace(content), []byte(formatWords))
	format, err := strconv.Atoi(string(number))
	if !ok || err != nil || format < formatPlain {
		return 0, fmt.Errorf("read format of data directory: %s does not contain a format version. "+
			"If %s is a data directory of hawser, restore this file. It has one line, %q",
			path, root, fmt.Sprint(formatWords, likely))
	}
	if format > formatJournal {
		return 0, fmt.Errorf("data directory %s has format %d, and this version of hawser can read formats up to %d. "+
			"Start the newer version that wrote it", root, format, formatJournal)
	}
	return format, nil
}

// setFormat overwrites one sector in place, which also works on a full volume.
func setFormat(root string, format int) error {
	f, err := os.OpenFile(filepath.Join(root, formatName), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(writeSynced(f, formatLine(format), 0), f.Close())
}
