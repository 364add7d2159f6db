package streambus

import (
	"context"

	"go.opentelemetry.io/otel/trace"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

const defaultMaxBatch = 500

// A BatchHandler processes one or more records of one partition. Its context ends when the consumer stops.
type BatchHandler func(ctx context.Context, records []*Received) error

// ConsumeBatches is like [Client.Consume], but passes the waiting records of a partition together; see [WithMaxBatch].
// It never waits for more. If the handler fails, it gets the first half again, and so on. Only the failure of a single
// record counts as an attempt.
func (c *Client) ConsumeBatches(
	ctx context.Context, group string, topics []string, handler BatchHandler, options ...ConsumeOption,
) error {
	m, err := newMember(c.conn, group, topics, options)
	if err != nil {
		return err
	}
	if handler == nil {
		return usageError("Pass a function.", "the handler is nil")
	}
	return m.run(ctx, func(ctx context.Context, l *lease, records []*pb.Record) (int, error) {
		for count := min(len(records), m.maxBatch); l.ctx.Err() == nil && !m.isStopping(); count /= 2 {
			m.busy.Store(l, uptime())
			err := l.handleBatch(ctx, handler, records[:count])
			if err == nil {
				l.next.Store(records[count-1].Offset + 1)
				return count, nil
			}
			if count == 1 {
				return 0, err
			}
			if count == min(len(records), m.maxBatch) && ctx.Err() == nil {
				m.conn.logger.WarnContext(ctx, "streambus: a batch has failed, and is split", "group", group,
					"topic", l.grant.Topic, "partition", l.grant.Partition, "records", count, "error", err)
			}
		}
		return 0, nil
	})
}

func (l *lease) handleBatch(ctx context.Context, handler BatchHandler, records []*pb.Record) (err error) {
	m := l.call.member
	batch := make([]*Received, len(records))
	for i, record := range records {
		batch[i] = l.received(record)
	}
	if isTracing() {
		var span trace.Span
		ctx, span = startProcessBatch(ctx, m.join.Group, batch)
		defer func() { endSpan(span, err) }()
	}
	return m.guard(ctx, "the handler", func() error { return handler(ctx, batch) })
}
