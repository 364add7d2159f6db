package streambus

import (
	"context"
	"errors"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// A TransformHandler processes one record, and sends its results with tx.
type TransformHandler func(ctx context.Context, tx *Tx, record *Received) error

// Transform is like [Client.Consume], but commits the handler's records together with the group's offsets, so each
// result appears exactly once. Several records share a transaction, and after an abort the handler sees them again.
// One handler runs at a time.
func (t *Transactor) Transform(
	ctx context.Context, group string, topics []string, handler TransformHandler, options ...ConsumeOption,
) error {
	m, err := newMember(t.conn, group, topics, options)
	switch {
	case err != nil:
		return err
	case handler == nil:
		return usageError("Pass a function.", "the handler is nil")
	case cap(m.turns) > 1:
		return usageError("Run several transforms with different ids instead.",
			"the concurrency is %d, but a transactor runs one transaction at a time", cap(m.turns))
	case t.finished.Load() != nil:
		return t.finished.Load()
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	err = m.run(ctx, func(ctx context.Context, l *lease, records []*pb.Record) (int, error) {
		for l.ctx.Err() == nil {
			tried, err := t.transformSome(ctx, l, records, handler)
			switch {
			case err == nil:
				l.next.Store(records[tried-1].Offset + 1)
				return tried, nil
			case t.finished.Load() != nil, ctx.Err() != nil:
				stop()
				return 0, nil
			case tried == 1:
				return 0, err
			case tried == 0:
				// No transaction could begin, which is not the record's fault. After a timeout, the member reconnects.
				if errors.Is(err, ErrTimedOut) {
					err = networkError(err.Error())
				}
				l.call.cancel(err)
				l.end()
			}
			records = records[:tried/2]
		}
		return 0, nil
	})
	if finished := t.finished.Load(); finished != nil {
		return finished
	}
	return err
}

// transformSome runs one transaction, and returns how many records it has passed to the handler.
func (t *Transactor) transformSome(
	ctx context.Context, l *lease, records []*pb.Record, handler TransformHandler,
) (tried int, err error) {
	err = t.Run(ctx, func(tx *Tx) error {
		handle := func(ctx context.Context, record *Received) error { return handler(ctx, tx, record) }
		end := uptime() + turnLength
		for _, record := range records {
			tried++
			if err := l.handle(ctx, handle, record); err != nil {
				return err
			}
			if l.ctx.Err() != nil || uptime() > end {
				break
			}
		}
		if err := tx.producer.flush(ctx); err != nil {
			return err
		}
		tx.enlisted = true
		return l.call.enlist(&pb.ConsumeRequest_Enlist{
			Producer: tx.producer.transaction, Lease: l.grant.Id, NextOffset: records[tried-1].Offset + 1,
		})
	})
	return tried, err
}
