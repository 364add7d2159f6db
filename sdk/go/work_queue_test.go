package streambus

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"testing"
	"time"
)

func TestStoppingAWorkerLetsItsJobFinish(t *testing.T) {
	ctx, f := setUp(t)
	topic := unique()
	queue := f.Queue(unique(), OnTopic(topic), WithPartitionCount(2))
	id, err := queue.Add(ctx, Record{Value: []byte("tea"), Partition: new(1)})
	is(t, err, nil)
	equal(t, id, "1:0")
	working, stop := context.WithCancel(ctx)
	defer stop()
	is(t, queue.Work(working, func(ctx context.Context, job *Job) error {
		equal(t, []string{job.ID, job.Topic, string(job.Value)}, []string{id, topic, "tea"})
		stop()
		return ctx.Err()
	}, WorkOptions{}), nil)
	info, err := queue.Describe(ctx)
	is(t, err, nil)
	equal(t, []int64{info.Done, int64(info.Workers)}, []int64{1, 0})
}

func TestShutdownCancelsTheJobsAtItsLimit(t *testing.T) {
	ctx, f := setUp(t)
	_, other := setUp(t)
	name := unique()
	id, err := f.Queue(name).Add(ctx, text("tea"))
	is(t, err, nil)
	limit, expire := context.WithCancel(ctx)
	defer expire()
	closed, cancelled := make(chan error), make(chan error)
	is(t, other.Queue(name).Work(ctx, func(ctx context.Context, _ *Job) error {
		go func() { closed <- other.Shutdown(limit) }()
		expire()
		<-ctx.Done()
		cancelled <- ctx.Err()
		return nil
	}, WorkOptions{}), ErrClosed)
	is(t, <-closed, context.Canceled)
	is(t, <-cancelled, context.Canceled)
	why, err := f.Queue(name).Why(ctx, id)
	is(t, err, nil)
	equal(t, why.Attempts, 0)
}

func TestALoopCanCloseItsClient(t *testing.T) {
	ctx, f := setUp(t)
	topic := f.topic(1, "a", "b")
	var seen []string
	for record, err := range f.Records(ctx, topic, []string{topic}) {
		if err != nil {
			is(t, err, ErrClosed)
			break
		}
		seen = append(seen, string(record.Value))
		is(t, f.Close(), nil)
	}
	equal(t, seen, []string{"a"})
}

func TestOddFailuresEndOnlyTheirOwnJobs(t *testing.T) {
	ctx, f := setUp(t)
	queue := f.Queue(unique())
	failures := map[string]func() error{
		"a nil *fs.PathError":               func() error { return (*fs.PathError)(nil) },
		"*errors.errorString":               func() error { return Permanent(errors.New("")) },
		"saving: full\ndown":                func() error { return fmt.Errorf("saving: %w", both("full", "down")) },
		"panic: {7}":                        func() error { panic(struct{ code int }{7}) },
		"the handler called runtime.Goexit": func() error { runtime.Goexit(); return nil },
	}
	for reason := range failures {
		is(t, errorOf(queue.Add(ctx, text(reason))), nil)
	}
	handler := func(_ context.Context, job *Job) error { return failures[string(job.Value)]() }
	go queue.Work(ctx, handler, WorkOptions{Attempts: 1})
	f.awaitWarning("a job has failed")
	left := len(failures)
	for letter, err := range f.Subscribe(ctx, queue.name+".dead") {
		is(t, err, nil)
		for _, header := range letter.Headers {
			if header.Key == "dead-letter-reason" {
				equal(t, string(header.Value), string(letter.Value))
				left--
			}
		}
		if left == 0 {
			break
		}
	}
}

func both(one, other string) error { return errors.Join(errors.New(one), errors.New(other)) }

func TestQueueRefusesBadOptions(t *testing.T) {
	ctx, f := setUp(t)
	queue, handler := f.Queue(unique()), func(context.Context, *Job) error { return nil }
	is(t, errorOf(queue.Add(ctx, Record{Time: time.Now()}, After(time.Hour))), ErrUsage)
	is(t, queue.Work(ctx, handler, WorkOptions{Concurrency: -1}), ErrUsage, "-1")
	is(t, queue.Work(ctx, handler, WorkOptions{Attempts: -1}), &Error{Name: "INVALID_CONFIG"}, "-1")
}
