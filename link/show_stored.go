package link

import (
	"context"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
)

// Stored describes a link without its state. why says why that is unknown. It returns an empty Info if the link does not exist.
func (ls *Links) Stored(name, why string) Info {
	img, rec, err := ls.named(name)
	if err != nil {
		return Info{}
	}
	info := storedInfo(img, rec)
	info.Err, info.ErrText = string(mirror.Unknown), why
	return info
}

// StoredMirrors is Stored for the mirror topics of a link.
func (ls *Links) StoredMirrors(link, why string) []MirrorInfo {
	img, rec, err := ls.named(link)
	if err != nil {
		return nil
	}
	var list []MirrorInfo
	for _, m := range stored.Mirrors(img, rec.ID) {
		info := storedMirror(rec, m)
		info.Lags = lags(img, m, view{}, ls.env.Now())
		if info.Err == string(mirror.NoError) {
			info.Err, info.ErrText = string(mirror.Unknown), why
		}
		list = append(list, info)
	}
	return list
}

// CheckStatus refuses a status that no mirror topic can have.
func CheckStatus(status string) error {
	_, err := parseStatus(status)
	return err
}

func parseStatus(status string) (string, error) {
	if status == "" {
		return "", nil
	}
	parsed, err := mirror.ParseStatus(status)
	if err != nil {
		return "", failure.OfRequest("%v.", err)
	}
	return parsed, nil
}

const (
	// startWait is how long a call waits for a link that was just created.
	startWait  = 3 * time.Second
	startCheck = 5 * time.Millisecond
)

// AwaitStart returns when a link runs on this broker. Other brokers see a new link slightly later than the one that created it.
func (ls *Links) AwaitStart(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	for {
		_, rec, err := ls.named(name)
		if err != nil || ls.runner(rec.ID) != nil {
			return
		}
		if !backoff.Sleep(ctx, startCheck) {
			return
		}
	}
}
