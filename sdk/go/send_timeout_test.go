package streambus

import (
	"errors"
	"testing"
	"time"
)

// expireAll ages these records beyond the send timeout.
func (f *fixture) expireAll(topic string, records ...*Pending) {
	f.producer.mu.Lock()
	writer := f.producer.writers[topic]
	for _, record := range records {
		record.queuedAt -= f.producer.timeout
	}
	f.producer.mu.Unlock()
	writer.expire()
}

func TestSendTimeoutSaysWhatMayBeStored(t *testing.T) {
	p := startProxy(t)
	ctx, f := setUpAt(t, p.Addr().String(), WithSendTimeout(time.Minute))
	_, direct := setUp(t)
	topic := f.topic(1, "first")
	p.hold.Lock()
	sent := f.SendAsync(ctx, topic, text("sent"))
	direct.first(topic, 2)
	waiting, fresh := f.SendAsync(ctx, topic, text("waiting")), f.SendAsync(ctx, topic, text("fresh"))
	f.expireAll(topic, sent, waiting)
	p.loseAnswer.Store(true)
	p.hold.Unlock()
	is(t, errorOf(sent.Wait(ctx)), ErrTimedOut, "may still be stored")
	equal(t, errors.Is(errorOf(sent.Wait(ctx)), ErrNotStored), false)
	is(t, errorOf(waiting.Wait(ctx)), ErrNotStored, "REQUEST_TIMED_OUT")
	place, err := fresh.Wait(ctx)
	is(t, err, nil)
	equal(t, place.Offset, 2)
	is(t, f.Flush(ctx), ErrTimedOut)
	equal(t, f.values(topic), []string{"first", "sent", "fresh"})
}

func TestSendTimeoutBoundsEveryWait(t *testing.T) {
	p := startProxy(t)
	ctx, f := setUpAt(t, p.Addr().String(), WithSendTimeout(time.Millisecond))
	topic := f.topic(1)
	p.hold.Lock()
	defer p.hold.Unlock()
	is(t, errorOf(f.Send(ctx, topic, text("waits for the broker"))), ErrNotStored)
	f.producer.mu.Lock()
	f.producer.unanswered += maxUnansweredBytes
	f.producer.mu.Unlock()
	is(t, errorOf(f.Send(ctx, topic, text("waits for room"))), ErrNotStored)
}
