package streambus

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

const maxUnansweredBytes = 32 << 20

var programStart = time.Now()

// uptime reads the monotonic clock. It is cheaper than time.Now, and its result is smaller.
func uptime() time.Duration { return time.Since(programStart) }

// Pending is the outcome of a record that was sent without waiting.
type Pending struct {
	producer          *producer
	span              trace.Span
	queuedAt          time.Duration
	size, encodedSize int32
	awaited           bool // the sender gets the error, so Flush doesn't

	// Guarded by producer.mu.
	settled bool
	done    chan struct{} // made by the first waiter
	place   Place         // until it is settled, Partition is the one that the record names, or 0
	err     error
}

// Wait returns the record's place once it is stored. The end of the context stops the wait, but not the record.
func (r *Pending) Wait(ctx context.Context) (Place, error) {
	if err := r.await(ctx); err != nil {
		return Place{}, err
	}
	return r.place, r.err
}

func (r *Pending) await(ctx context.Context) error {
	r.producer.mu.Lock()
	if r.settled {
		r.producer.mu.Unlock()
		return nil
	}
	if r.done == nil {
		r.done = make(chan struct{})
	}
	r.producer.mu.Unlock()
	return await(ctx, r.done)
}

// A producer queues the records of a client or of one transaction, and tracks their outcomes.
type producer struct {
	conn        *connection
	transaction string // the broker's name for the transaction's producer, or empty
	ctx         context.Context
	cancel      context.CancelFunc
	timeout     time.Duration // the send timeout, or 0
	line        semaphore     // held by the first of the senders that wait for room

	mu         sync.Mutex
	writers    map[string]*topicWriter
	unanswered int           // bytes
	room       chan struct{} // closed when unanswered falls; made by the first waiter
	waiters    int           // for room
	failure    error         // the first since the last flush; a transaction keeps it
	refusal    error         // why no more records are accepted
	used       bool
}

func newProducer(conn *connection, transaction string) *producer {
	p := &producer{conn: conn, transaction: transaction, writers: map[string]*topicWriter{}, line: make(semaphore, 1)}
	if transaction == "" {
		p.timeout = conn.config.sendTimeout
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

func (p *producer) send(ctx context.Context, topic string, record *Record, pending *Pending) *Pending {
	pending.producer = p
	pending.span, record.Headers = startSend(ctx, topic, record.Headers)
	if err := p.enqueue(ctx, topic, record, pending); err != nil {
		p.settle(topic, []*Pending{pending}, nil, err)
	}
	return pending
}

func (p *producer) enqueue(ctx context.Context, topic string, record *Record, pending *Pending) error {
	size, err := record.check()
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	pending.queuedAt = uptime()
	if err = ctx.Err(); err == nil && p.refusal == nil && (p.waiters > 0 || p.unanswered >= maxUnansweredBytes) {
		if err = p.awaitRoom(ctx); p.timeout == 0 {
			pending.queuedAt = uptime()
		}
	}
	if err != nil || p.refusal != nil {
		return cmp.Or(p.refusal, err)
	}
	writer := p.writers[topic]
	if writer == nil {
		writer = newTopicWriter(p, topic)
		p.writers[topic], p.used = writer, true
		go writer.run()
	}
	pending.size = int32(size)
	p.unanswered += size
	writer.queue.push(record, pending)
	writer.watch(pending)
	return nil
}

// settle gives records their places, or else the error.
func (p *producer) settle(topic string, records []*Pending, places *pb.Places, err error) {
	placeOf := func(i int) Place {
		if err != nil {
			return Place{}
		}
		return Place{int(places.Partitions[i]), places.Offsets[i]}
	}
	for i, r := range records {
		if r.span != nil {
			endSend(r.span, placeOf(i), err)
		}
	}
	unnoticed := err != nil && slices.ContainsFunc(records, func(r *Pending) bool { return !r.awaited })
	if unnoticed && (p.transaction == "" || err == ErrTxDone) {
		p.conn.logger.Warn("streambus: sending failed", "topic", topic, "records", len(records), "error", err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if unnoticed {
		p.failure = cmp.Or(p.failure, err)
	}
	for i, r := range records {
		r.place, r.err, r.settled = placeOf(i), err, true
		p.unanswered -= int(r.size)
		if r.done != nil {
			close(r.done)
		}
	}
	if p.room != nil {
		close(p.room)
		p.room = nil
	}
}

func (p *producer) flush(ctx context.Context) error {
	// The records of a topic settle in order, so the newest stands for all.
	var newest []*Pending
	p.mu.Lock()
	for _, writer := range p.writers {
		newest = append(newest, writer.queue.newest)
	}
	p.mu.Unlock()
	for _, record := range newest {
		if err := record.await(ctx); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	failure := p.failure
	if p.transaction == "" {
		p.failure = nil
	}
	return failure
}

// close refuses new records, waits for the others, and ends the calls.
func (p *producer) close(ctx context.Context) error {
	defer p.cancel()
	p.mu.Lock()
	p.refusal = ErrClosed
	if p.transaction != "" {
		p.refusal = ErrTxDone
	}
	p.mu.Unlock()
	return p.flush(ctx)
}
