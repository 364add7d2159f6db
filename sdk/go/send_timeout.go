package streambus

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
)

// A partition may forget a producer after this time, and would then store a repeated append twice.
const maxSendTimeout = 5 * time.Minute

func notStoredError(limit time.Duration) error {
	return newError(codes.DeadlineExceeded, "REQUEST_TIMED_OUT", "Check the broker, and send it again.",
		"the time limit of %v has passed, and %w", limit, ErrNotStored)
}

func mayBeStoredError(limit time.Duration) error {
	return newError(codes.DeadlineExceeded, "REQUEST_TIMED_OUT",
		"Check the broker; sending it again may store it twice.",
		"no broker answered within %v, and the record may still be stored", limit)
}

// awaitRoom is called with p.mu, and releases it while it waits. Senders keep their order, as do their time limits.
func (p *producer) awaitRoom(caller context.Context) error {
	ctx := caller
	if p.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(caller, p.timeout)
		defer cancel()
	}
	p.waiters++
	p.mu.Unlock()
	err := p.line.acquire(ctx)
	if err == nil {
		defer p.line.release()
	}
	p.mu.Lock()
	for err == nil && p.refusal == nil && p.unanswered >= maxUnansweredBytes {
		if p.room == nil {
			p.room = make(chan struct{})
		}
		room := p.room
		p.mu.Unlock()
		err = await(ctx, room)
		p.mu.Lock()
	}
	p.waiters--
	if err != nil && caller.Err() == nil {
		return notStoredError(p.timeout)
	}
	return err
}

// watch is called with producer.mu. It makes sure that expire runs when this record's time is up, or earlier.
func (w *topicWriter) watch(record *Pending) {
	if w.producer.timeout > 0 && !w.queue.watched {
		w.queue.watched = true
		time.AfterFunc(record.queuedAt+w.producer.timeout-uptime(), w.expire)
	}
}

// expire fails the records whose time is up. Those in the queue are dropped. Those in an open append stay there, and
// are retried as before: giving the append up would let later records overtake it.
func (w *topicWriter) expire() {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.producer
	var sent []*Pending
	p.mu.Lock()
	w.queue.watched = false
	isOverdue := func(record *Pending) bool {
		if !w.queue.watched && record.queuedAt+p.timeout > uptime() {
			w.watch(record)
		}
		return !w.queue.watched
	}
	for _, open := range w.open {
		for ; open.reported < len(open.records) && isOverdue(open.records[open.reported]); open.reported++ {
			sent = append(sent, open.records[open.reported])
		}
	}
	unsent := w.queue.dropWhile(isOverdue)
	p.mu.Unlock()
	p.settle(w.topic, sent, nil, mayBeStoredError(p.timeout))
	p.settle(w.topic, unsent, nil, notStoredError(p.timeout))
}
