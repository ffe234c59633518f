package broker

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/meta"
)

// earlyAfter is how long a start must take before bootstrap addresses are offered beside it.
const earlyAfter = 2 * time.Second

// earlyBootstrap offers the bootstrap addresses that lead to a source while the broker cannot start. Clients of a healthy source then do not
// depend on the bucket. It needs an external etcd, which it only reads.
type earlyBootstrap struct {
	cfg     Config
	cancel  context.CancelFunc // nil while it does not run
	running sync.WaitGroup
}

// start is Start. The addresses stay open after an error, until stop.
func (e *earlyBootstrap) start(ctx context.Context) (*Broker, error) {
	cfg := e.cfg
	cfg.beforeLinks = e.stop
	if e.cancel == nil && !cfg.FromCopy { // a copy does not know yet that it must wait
		var offering context.Context
		offering, e.cancel = context.WithCancel(ctx)
		e.running.Go(func() { e.offer(offering) })
	}
	return Start(ctx, cfg)
}

func (e *earlyBootstrap) stop() {
	if e.cancel != nil {
		e.cancel()
		e.running.Wait()
		e.cancel = nil
	}
}

// offer reports no errors, because the start meets the same ones.
func (e *earlyBootstrap) offer(ctx context.Context) {
	cfg, err := commandEtcd(config.Broker.Values(e.cfg.Settings), "", slog.New(slog.DiscardHandler))
	if err != nil || len(cfg.Endpoints) == 0 {
		return
	}
	cfg.Dir, cfg.Process = e.cfg.Dir, meta.Process{}
	for backoff.Sleep(ctx, earlyAfter) {
		if etcd, err := meta.OpenTransfer(ctx, cfg); err == nil {
			clients.OfferSources(ctx, etcd.Links, e.cfg.Logger)
			_ = etcd.Close() // it was only read
		}
	}
}
