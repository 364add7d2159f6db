package streambus

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// turnLength is how long a partition keeps its turn before it acknowledges and lets others run.
const turnLength = 100 * time.Millisecond

// A Handler processes one record. If it returns an error or panics, the record is tried again; see [WithRetry].
// Its context ends when the consumer stops.
type Handler func(ctx context.Context, record *Received) error

// Permanent marks a handler's error as one that another attempt can't fix. Permanent(nil) is nil.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanentError{err}
}

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// Consume joins a group and passes each record to the handler: at least once, and in order within a partition.
// It reconnects for as long as it takes. When the context ends, it waits for running handlers, commits, leaves the
// group and returns nil. After [Client.Close] it does the same, and returns [ErrClosed].
func (c *Client) Consume(
	ctx context.Context, group string, topics []string, handler Handler, options ...ConsumeOption,
) error {
	m, err := newMember(c.conn, group, topics, options)
	if err != nil {
		return err
	}
	if handler == nil {
		return usageError("Pass a function.", "the handler is nil")
	}
	return m.run(ctx, recordByRecord(func(ctx context.Context, l *lease, record *pb.Record) error {
		return l.handle(ctx, handler, record)
	}))
}

func recordByRecord(handle func(context.Context, *lease, *pb.Record) error) turn {
	return func(ctx context.Context, l *lease, records []*pb.Record) (int, error) {
		end := uptime() + turnLength
		for i, record := range records {
			// When the consumer stops, its context ends a moment before those of the leases.
			if l.ctx.Err() != nil || l.call.member.isStopping() || uptime() > end {
				return i, nil
			}
			if err := handle(ctx, l, record); err != nil {
				return i, err
			}
			l.next.Store(record.Offset + 1)
		}
		return len(records), nil
	}
}

// A turn processes some of the records, and returns how many it has finished. An error belongs to the next one.
type turn func(ctx context.Context, l *lease, records []*pb.Record) (int, error)

// A member is the part of a consumer that outlives its calls. Only the goroutine of run writes its fields.
type member struct {
	conn       *connection
	join       *pb.ConsumeRequest_Join
	turn       turn
	turns      semaphore
	ctx        context.Context // ends when the consumer stops
	stop       context.CancelFunc
	hooks      hooks
	failure    chan error // the first error of a hook
	maxBatch   int
	partitions map[partitionKey]*partition
	unassigned bool // each partition has its last step
	workers    sync.WaitGroup
	busy       sync.Map // since when each lease or hook has had its turn; written by the steps of any call
}

func newMember(conn *connection, group string, topics []string, options []ConsumeOption) (*member, error) {
	join := &pb.ConsumeRequest_Join{Group: group, Topics: slices.Clone(topics), Retry: &pb.ConsumeRequest_Retry{}}
	settings := consumeConfig{join: join, concurrency: 1, maxBatch: defaultMaxBatch}
	for _, option := range options {
		option.applyConsume(&settings)
	}
	if settings.err != nil {
		return nil, settings.err
	}
	return &member{
		conn: conn, join: join, turns: make(semaphore, settings.concurrency), maxBatch: int(settings.maxBatch),
		hooks: settings.hooks, failure: make(chan error, 1), partitions: map[partitionKey]*partition{},
	}, nil
}

func (m *member) run(ctx context.Context, turn turn) error {
	m.turn = turn
	return m.conn.runners.run(ctx, m.stayJoined)
}

func (m *member) stayJoined(ctx context.Context) error {
	m.ctx, m.stop = context.WithCancel(ctx)
	err := m.conn.retry(m.ctx, "consume "+m.join.Group, m.call)
	if m.ctx.Err() != nil {
		err = nil
	}
	m.stop()
	m.unassignAll(nil)
	m.awaitHandlers()
	select {
	case failure := <-m.failure:
		return cmp.Or(err, failure)
	default:
		return err
	}
}

// awaitHandlers gives up at the time limit of [Client.Shutdown].
func (m *member) awaitHandlers() {
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		m.workers.Wait()
	}()
	_ = await(m.conn.runners.overdue, returned)
}

// isStopping also covers the moment between the client's close and the end of the member's context.
func (m *member) isStopping() bool { return m.ctx.Err() != nil || m.conn.runners.stopping.Err() != nil }

func (m *member) joinRequest() *pb.ConsumeRequest {
	join := proto.CloneOf(m.join)
	for key, p := range m.partitions {
		if l := p.latest; !l.forgotten.Load() {
			join.Finished = append(join.Finished,
				&pb.ConsumeRequest_Finished{TopicId: key.topicID, Partition: key.partition, NextOffset: l.next.Load()})
		}
	}
	return &pb.ConsumeRequest{Kind: &pb.ConsumeRequest_Join_{Join: join}}
}

func (m *member) joined(id string) {
	if id != m.join.MemberId {
		m.keepOnly(nil)
	}
	m.join.MemberId = id
}

// start runs a lease once the previous lease of its partition has come to rest.
func (m *member) start(l *lease) {
	key := partitionKey{l.grant.TopicId, l.grant.Partition}
	p := m.partitions[key]
	if p == nil {
		p = &partition{TopicPartition: TopicPartition{l.grant.Topic, int(l.grant.Partition)}, member: m}
		m.partitions[key] = p
	} else {
		p.latest.end()
	}
	p.latest, l.partition = l, p
	p.then(l.run)
}

// busyTime returns how long the oldest record has been in progress.
func (m *member) busyTime() time.Duration {
	var longest time.Duration
	for _, since := range m.busy.Range {
		longest = max(longest, uptime()-since.(time.Duration))
	}
	return longest
}
