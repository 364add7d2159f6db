package streambus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// consume runs a group with the topic's name until the handler calls stop.
func (f *fixture) consume(topic string, handler func(r *Received, stop func()) error, options ...ConsumeOption) {
	f.t.Helper()
	ctx, stop := context.WithCancel(f.ctx)
	defer stop()
	handle := func(_ context.Context, r *Received) error { return handler(r, stop) }
	is(f.t, f.Consume(ctx, topic, []string{topic}, handle, options...), nil)
	is(f.t, f.ctx.Err(), nil)
}

func TestPanicsAndPermanentErrors(t *testing.T) {
	ctx, f := setUp(t)
	dead := unique()
	var calls []string
	f.consume(f.topic(1, "panic", "permanent", "fine"), func(r *Received, stop func()) error {
		calls = append(calls, fmt.Sprint(string(r.Value), r.Attempt))
		switch r.Offset {
		case 0:
			panic("boom")
		case 1:
			return Permanent(errors.New(strings.Repeat("é\xff", 5000)))
		}
		stop()
		return nil
	}, WithRetry(2, time.Millisecond, time.Millisecond), WithDeadLetters(dead))
	equal(t, calls, []string{"panic1", "panic2", "permanent1", "fine1"})
	equal(t, f.values(dead), []string{"panic", "permanent"})
	reason, _ := collect(t, f.Subscribe(ctx, dead, UntilEnd()))[0].Header("dead-letter-reason")
	equal(t, string(reason), "panic: boom")
	f.awaitWarning(dead)
}

func TestStoppingDoesNotFailTheRecord(t *testing.T) {
	_, f := setUp(t)
	topic := f.topic(1, "a", "b", "c")
	var seen []int64
	for range 2 {
		f.consume(topic, func(r *Received, stop func()) error {
			if seen = append(seen, r.Offset); r.Offset == 0 {
				return nil
			}
			stop()
			return Permanent(context.Canceled)
		}, WithDeadLetters(topic+".dead"))
	}
	equal(t, seen, []int64{0, 1, 1})
}

func TestConcurrencyIsReachedButNotExceeded(t *testing.T) {
	ctx, f := setUp(t)
	var running, finished atomic.Int32
	reached, signal := context.WithCancel(ctx)
	defer signal()
	f.consume(f.topic(6, make([]string, 30)...), func(_ *Received, stop func()) error {
		defer running.Add(-1)
		if n := running.Add(1); n == 3 {
			signal()
		} else if n > 3 {
			t.Errorf("%d handlers run at once", n)
		}
		<-reached.Done()
		time.Sleep(5 * time.Millisecond) // the work
		if finished.Add(1) == 30 {
			stop()
		}
		return nil
	}, WithConcurrency(3))
}

func TestPartitionsTakeTurns(t *testing.T) {
	_, f := setUp(t)
	var order []int
	f.consume(f.topic(2, make([]string, 200)...), func(r *Received, stop func()) error {
		if order = slices.Compact(append(order, r.Partition)); len(order) == 4 || r.Offset == 99 {
			stop()
		}
		time.Sleep(turnLength) // the work
		return nil
	})
	equal(t, len(order), 4)
}

func TestNewLeaseWaitsForTheHandlerOfABrokenCall(t *testing.T) {
	p := startProxy(t)
	ctx, f := setUpAt(t, p.Addr().String())
	_, direct := setUp(t)
	topic := direct.topic(2, "slow")
	rejoined, signal := context.WithCancel(ctx)
	defer signal()
	var busy atomic.Bool
	f.consume(topic, func(r *Received, stop func()) error {
		if r.Partition == 1 {
			signal()
			return nil
		}
		if busy.Swap(true) {
			t.Error("two handlers run on one partition")
		}
		p.loseAnswer.Store(true)
		_, err := direct.Send(ctx, topic, Record{Partition: new(1)})
		<-rejoined.Done()
		time.Sleep(turnLength) // the work
		stop()
		return err
	}, WithConcurrency(3))
}
