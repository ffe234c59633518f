package clients

import (
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/meta"
)

// What running clients need just before a link redirects them to its source.

const (
	// dismissMax limits the wait for the transaction log and the threads of streams groups. By default, those send a heartbeat every 5 s.
	dismissMax   = 10 * time.Second
	dismissEvery = 100 * time.Millisecond
	// probeID is the transactional ID whose coordinator the link asks for.
	probeID = "hawser-failback"
)

// NeedsTransactionLog reports whether a failback lets the source create its transaction log. Kafka does that when a producer asks for a
// coordinator. One that is running only writes, and gets NOT_ENOUGH_REPLICAS forever.
func NeedsTransactionLog(img *meta.Image, link *meta.Link) bool {
	return takesClientsBack(link) && img.TopicByName(kafka.TransactionStateTopic) != nil
}

// TransactionLogText follows the verb "Create" in the plan of a failback.
const TransactionLogText = "the topic " + kafka.TransactionStateTopic + " if the source lacks it, for running transactional producers"

// mayDepart reports whether the clients are ready to be redirected. Nothing that fails here keeps them on a cluster where they cannot write.
func (d *Decider) mayDepart(ctx context.Context, img *meta.Image, link *meta.Link) bool {
	if !movesClients(link) {
		return true
	}
	if d.departing.IsZero() {
		d.departing, d.mustAsk = d.Broker.Now(), NeedsTransactionLog(img, link)
		d.Courses.share(ctx, d.Link)
	}
	if d.mustAsk {
		d.mustAsk = !d.askForTransactionLog(ctx, link)
	}
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	threads, _ := leaders.DismissThreads(ctx, d.Broker, d.Link)
	return threads == 0 && !d.mustAsk || d.Broker.Now().Sub(d.departing) > dismissMax
}

// askForTransactionLog returns false after a timeout, because the request may not have been sent.
func (d *Decider) askForTransactionLog(ctx context.Context, link *meta.Link) (answered bool) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	err := d.FindTransaction(ctx, probeID)
	if err != nil {
		d.Broker.Logger.Warn("cannot ask the source for a transaction coordinator. If it has never had one, restart the transactional producers",
			"link", link.Name, "transactional_id", probeID, "error", err)
	}
	return err == nil || ctx.Err() == nil && !errors.Is(err, context.DeadlineExceeded)
}
