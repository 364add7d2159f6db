package streambus

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"
)

func TestLeavingTheLoopFinishesOnlyWhatWasAcknowledged(t *testing.T) {
	ctx, f := setUp(t)
	topic := f.topic(1, "a", "b", "c", "d", "e")
	var seen []string
	loop := func(body func(*GroupRecord) (goesOn bool)) {
		retry := WithRetry(1, time.Millisecond, time.Millisecond)
		for r, err := range f.Records(ctx, topic, []string{topic}, retry, WithDeadLetters(topic+".dead")) {
			is(t, err, nil)
			if seen = append(seen, string(r.Value)); !body(r) {
				break
			}
		}
	}
	loop(func(r *GroupRecord) bool { return r.Offset == 0 })
	loop(func(r *GroupRecord) bool {
		r.Ack()
		return false
	})
	loop(func(r *GroupRecord) bool {
		if r.Offset == 2 {
			r.Nack(errors.New("bad"))
		}
		return r.Offset == 2
	})
	equal(t, seen, []string{"a", "b", "b", "c", "d"})
	equal(t, f.values(topic+".dead"), []string{"c"})
	func() {
		defer func() { equal(t, recover(), any("boom")) }()
		loop(func(*GroupRecord) bool { panic("boom") })
	}()
	f.awaitWarning("the loop panicked")
}

func TestLoopEndsWithItsContextOrAnError(t *testing.T) {
	ctx, f := setUp(t)
	topic := f.topic(1, "a", "b")
	var seen []string
	for range 2 {
		ctx, stop := context.WithCancel(ctx)
		for r, err := range f.Records(ctx, topic, []string{topic}) {
			is(t, err, nil)
			seen = append(seen, string(r.Value))
			stop()
		}
		stop()
	}
	equal(t, seen, []string{"a", "b"})
	filter := WithFilter("value.n > 2 && (")
	is(t, lastError(f.Records(ctx, topic, []string{topic}, filter)), &Error{Name: "INVALID_FILTER"})
}

func TestBatchesIsolateAFailure(t *testing.T) {
	ctx, f := setUp(t)
	topic := f.topic(1, "a", "b", "c", "bad", "d", "e")
	running, stop := context.WithCancel(ctx)
	defer stop()
	var finished string
	is(t, f.ConsumeBatches(running, topic, []string{topic}, func(_ context.Context, records []*Received) error {
		if len(records) > 4 {
			t.Errorf("a batch has %d records", len(records))
		}
		var values string
		for _, r := range records {
			if values += string(r.Value); r.Offset == 3 {
				panic("bad")
			}
		}
		if finished += values; len(finished) >= 5 {
			stop()
		}
		return nil
	}, WithMaxBatch(4), WithRetry(1, time.Millisecond, time.Millisecond), WithDeadLetters(topic+".dead")), nil)
	equal(t, finished, "abcde")
	equal(t, f.values(topic+".dead"), []string{"bad"})
}

func TestHooksIgnoreRetriesAndReconnects(t *testing.T) {
	p := startProxy(t)
	_, f := setUpAt(t, p.Addr().String())
	var events []string
	note := func(kind string) PartitionHook {
		return func(ctx context.Context, p TopicPartition) error {
			events = append(events, fmt.Sprint(kind, p.Partition))
			return ctx.Err()
		}
	}
	f.consume(f.topic(1, "a"), func(_ *Received, stop func()) error {
		switch events = append(events, "record"); len(events) {
		case 3:
			p.loseAnswer.Store(true)
		case 4:
			stop()
		}
		return errors.New("again")
	}, WithRetry(9, time.Millisecond, time.Millisecond),
		OnAssigned(note("assigned")), OnRevoked(note("revoked")), OnLost(note("lost")))
	equal(t, events, []string{"assigned0", "record", "record", "record", "revoked0"})
	f.awaitWarning("retrying")
}

func TestPartitionThatLeavesBetweenAttemptsIsReported(t *testing.T) {
	ctx, f := setUp(t)
	topic := f.topic(2, "a", "b")
	running, stop := context.WithCancel(ctx)
	var members sync.WaitGroup
	defer members.Wait()
	defer stop()
	join := func(options ...ConsumeOption) {
		fail := func(context.Context, *Received) error { return errors.New("later") }
		members.Go(func() {
			options = append(options, WithRetry(9, time.Hour, time.Hour))
			if err := f.Consume(running, topic, []string{topic}, fail, options...); err != nil {
				t.Error(err)
			}
		})
	}
	left := make(chan TopicPartition, 2)
	join(OnRevoked(func(_ context.Context, p TopicPartition) error {
		left <- p
		return nil
	}))
	f.awaitWarning("a record has failed")
	f.awaitWarning("a record has failed")
	join()
	is(t, await(ctx, left), nil)
	equal(t, len(left), 0)
}

func TestFailedHookStopsTheConsumer(t *testing.T) {
	ctx, f := setUp(t)
	topic, failure := f.topic(1, "a"), errors.New("no state")
	err := f.Consume(ctx, topic, []string{topic}, func(context.Context, *Received) error {
		t.Error("the handler ran")
		return nil
	}, OnAssigned(func(context.Context, TopicPartition) error { return failure }))
	is(t, err, failure, "OnAssigned", topic)
}

func TestFinalErrorLosesThePartitions(t *testing.T) {
	ctx, f := setUp(t)
	topic := f.topic(1, "a")
	var lost []TopicPartition
	err := f.Consume(ctx, topic, []string{topic}, func(context.Context, *Received) error { return f.disconnect() },
		OnLost(func(_ context.Context, p TopicPartition) error {
			lost = append(lost, p)
			return nil
		}))
	is(t, err, ErrClosed)
	equal(t, lost, []TopicPartition{{topic, 0}})
}
