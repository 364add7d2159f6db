package streambus

import (
	"bytes"
	"context"
	"io"
	"testing"
	"time"
)

func (f *fixture) transactor(id string) *Transactor {
	transactor, err := f.NewTransactor(f.ctx, id, WithTransactionTimeout(time.Minute))
	is(f.t, err, nil)
	return transactor
}

func TestOnlyCommittedRecordsAppear(t *testing.T) {
	ctx, f := setUp(t)
	topic, transactor := f.topic(1), f.transactor(unique())
	var leaked *Tx
	run := func(ctx context.Context, value string, then func() error) error {
		return transactor.Run(ctx, func(tx *Tx) error {
			leaked = tx
			tx.SendAsync(ctx, topic, text(value))
			return then()
		})
	}
	succeed := func() error { return nil }
	is(t, run(ctx, "first", succeed), nil)
	is(t, errorOf(leaked.Send(ctx, topic, text("late"))), ErrTxDone)
	is(t, run(ctx, "error", func() error { return io.EOF }), io.EOF)
	is(t, run(ctx, "failed record", func() error {
		leaked.SendAsync(ctx, topic, Record{Value: make([]byte, 2<<20)})
		leaked.SendAsync(ctx, topic, text("after it"))
		return nil
	}), ErrTooLarge)
	brief, cancel := context.WithCancel(ctx)
	is(t, run(brief, "cancelled", func() error { cancel(); return nil }), context.Canceled)
	func() {
		defer func() { equal(t, recover(), "boom") }()
		_ = run(ctx, "panic", func() error { panic("boom") })
	}()
	is(t, transactor.Run(ctx, func(*Tx) error { return nil }), nil)
	toMissingTopic := func(tx *Tx) error { return errorOf(tx.Send(ctx, unique(), Record{})) }
	is(t, transactor.Run(ctx, toMissingTopic), ErrTopicNotFound)
	is(t, run(ctx, "last", succeed), nil)
	equal(t, f.first(topic, 2), []string{"first", "last"})
}

func TestFencingFinishesATransactor(t *testing.T) {
	ctx, f := setUp(t)
	topic, id := f.topic(1), unique()
	old := f.transactor(id)
	is(t, old.Run(ctx, func(tx *Tx) error {
		defer f.transactor(id)
		return errorOf(tx.Send(ctx, topic, text("zombie")))
	}), ErrFenced)
	is(t, old.Run(ctx, func(*Tx) error { return nil }), ErrFenced)
	equal(t, f.values(topic), nil)
}

func TestTransformEndsWhenItIsFenced(t *testing.T) {
	ctx, f := setUp(t)
	from, to, dead, id := f.topic(1, "a", "b", "c"), f.topic(1), unique(), unique()
	old, ended := f.transactor(id), make(chan error)
	go func() {
		ended <- old.Transform(ctx, id, []string{from}, func(ctx context.Context, tx *Tx, r *Received) error {
			return errorOf(tx.Send(ctx, to, Record{Value: bytes.ToUpper(r.Value)}))
		}, WithRetry(1, time.Millisecond, time.Millisecond), WithDeadLetters(dead))
	}()
	equal(t, f.first(to, 3), []string{"A", "B", "C"})
	f.transactor(id)
	is(t, errorOf(f.Send(ctx, from, text("d"))), nil)
	is(t, <-ended, ErrFenced)
	equal(t, f.values(to), []string{"A", "B", "C"})
	equal(t, f.values(dead), nil)
}
