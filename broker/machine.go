package broker

import (
	"context"
	"log/slog"
	"net"

	"github.com/hawserio/hawser/internal/descriptors"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/disk"
)

// Machine is what a broker without a bucket runs on. A nil field means the real thing. A simulator sets all, because its clock cannot wait for
// sockets or etcd.
type Machine struct {
	Store    store.Store
	Metadata func(meta.Config) (*meta.Meta, error)
	Listen   func(address string) (net.Listener, error)
	// Dial opens the connections of links.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

func (m Machine) openStore(dir string, log *slog.Logger) (store.Store, error) {
	if m.Store != nil {
		return m.Store, nil
	}
	st, err := disk.Open(dir)
	if err != nil {
		return nil, err
	}
	st.LogTo(log)
	return st, nil
}

func (m Machine) openMeta(ctx context.Context, cfg meta.Config) (*meta.Meta, error) {
	if m.Metadata != nil {
		return m.Metadata(cfg)
	}
	return meta.Open(ctx, cfg)
}

func (m Machine) listen(address string) (net.Listener, error) {
	if m.Listen != nil {
		return m.Listen(address)
	}
	return descriptors.Listen(address)
}
