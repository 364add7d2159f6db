package streambus

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// A Transactor runs the transactions of one transactional id, one at a time. It is safe for concurrent use.
// After [ErrFenced] or [ErrOutcomeUnknown] it is finished, and each call returns that error.
type Transactor struct {
	conn      *connection
	id        string
	timeoutMs uint32
	finished  atomic.Pointer[Error]

	running  semaphore // guards the rest
	producer string    // for the next transaction
	unclean  bool      // an abort has failed
}

// A TransactorOption configures [Client.NewTransactor].
type TransactorOption func(*Transactor, *validator)

// WithTransactionTimeout sets when the broker aborts an open transaction. The default is 30 seconds.
func WithTransactionTimeout(d time.Duration) TransactorOption {
	return func(t *Transactor, v *validator) {
		t.timeoutMs = v.duration("the transaction timeout", d, time.Millisecond)
	}
}

// NewTransactor takes over a transactional id. It fences older holders, and aborts what they have left open.
func (c *Client) NewTransactor(ctx context.Context, id string, options ...TransactorOption) (*Transactor, error) {
	t := &Transactor{conn: c.conn, id: id, running: make(semaphore, 1)}
	var v validator
	for _, option := range options {
		option(t, &v)
	}
	if v.err != nil {
		return nil, v.err
	}
	if err := t.init(ctx); err != nil {
		return nil, err
	}
	return t, nil
}

// A Tx is an open transaction. If any of its records fails, it is aborted.
type Tx struct {
	producer *producer
	enlisted bool
}

// Send is like [Client.Send], but readers see the record only after the commit.
func (tx *Tx) Send(ctx context.Context, topic string, record Record) (Place, error) {
	return tx.SendAsync(ctx, topic, record).Wait(ctx)
}

// SendAsync is like [Client.SendAsync]. The commit waits for the record, so the result may be ignored.
func (tx *Tx) SendAsync(ctx context.Context, topic string, record Record) *Pending {
	return tx.producer.send(ctx, topic, &record, &Pending{})
}

// isEmpty is valid once the producer is closed.
func (tx *Tx) isEmpty() bool { return !tx.producer.used && !tx.enlisted }

// Run calls fn in a transaction. It commits if fn returns nil and all records are stored, and otherwise aborts.
// A commit or abort that has begun continues after the context ends. Calls of Run must not be nested.
func (t *Transactor) Run(ctx context.Context, fn func(tx *Tx) error) (err error) {
	if err := t.running.acquire(ctx); err != nil {
		return err
	}
	defer t.running.release()
	if finished := t.finished.Load(); finished != nil {
		return finished
	}
	if t.unclean {
		if err := t.init(ctx); err != nil {
			return err
		}
	}
	tx := &Tx{producer: newProducer(t.conn, t.producer)}
	committed := false
	defer func() {
		if committed || t.finished.Load() != nil {
			return
		}
		t.abort(context.WithoutCancel(ctx), tx)
		if finished := t.finished.Load(); finished != nil && !errors.Is(err, finished) {
			err = errors.Join(finished, err)
		}
	}()
	if err := fn(tx); err != nil {
		return err
	}
	err = t.commit(ctx, tx)
	committed = err == nil
	return err
}

func (t *Transactor) commit(ctx context.Context, tx *Tx) error {
	// Flush first: if the context ends, the calls must stay open for the abort to wait on.
	if err := cmp.Or(tx.producer.flush(ctx), ctx.Err()); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	if err := tx.producer.close(ctx); err != nil || tx.isEmpty() {
		return err
	}
	err := t.end(ctx, &pb.EndTransactionRequest{Commit: true})
	switch name := errorName(err); {
	case err == nil, name == "TRANSACTION_ABORTABLE", name == "INVALID_TXN_STATE":
		return err
	case name == "PRODUCER_FENCED":
		t.noteFencing(err)
	default:
		t.finished.Store(newError(codes.Unknown, "TRANSACTION_OUTCOME_UNKNOWN",
			"Make a new Transactor, and look for one of the records before you repeat them.",
			"the transaction of %q may or may not be committed: %w", t.id, err))
	}
	return t.finished.Load()
}

func (t *Transactor) abort(ctx context.Context, tx *Tx) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_ = tx.producer.close(ctx) // waits, so that no append arrives after the abort
	if !tx.isEmpty() {
		err := t.end(ctx, &pb.EndTransactionRequest{Commit: false})
		t.unclean = err != nil
		t.noteFencing(err)
	}
}

func (t *Transactor) end(ctx context.Context, request *pb.EndTransactionRequest) error {
	request.TransactionalId, request.Producer = t.id, t.producer
	response, err := invoke[pb.EndTransactionResponse](ctx, t.conn,
		pb.TransactionService_EndTransaction_FullMethodName, request)
	if err == nil {
		t.producer = response.Producer
	}
	return err
}

func (t *Transactor) init(ctx context.Context) error {
	response, err := invoke[pb.InitTransactionsResponse](ctx, t.conn,
		pb.TransactionService_InitTransactions_FullMethodName,
		&pb.InitTransactionsRequest{TransactionalId: t.id, TimeoutMs: t.timeoutMs, Producer: t.producer})
	if err == nil {
		t.producer, t.unclean = response.Producer, false
	}
	t.noteFencing(err)
	return err
}

func (t *Transactor) noteFencing(err error) {
	failure, ok := errors.AsType[*Error](err)
	if ok && (failure.Name == "PRODUCER_FENCED" || failure.Name == "INVALID_PRODUCER_ID_MAPPING") {
		t.finished.Store(failure)
	}
}
