package streambus

import (
	"context"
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

func TestQueueRefusesBadOptions(t *testing.T) {
	ctx, f := setUp(t)
	queue, handler := f.Queue(unique()), func(context.Context, *Job) error { return nil }
	is(t, errorOf(queue.Add(ctx, Record{Time: time.Now()}, After(time.Hour))), ErrUsage)
	is(t, queue.Work(ctx, handler, WorkOptions{Concurrency: -1}), ErrUsage, "-1")
	is(t, queue.Work(ctx, handler, WorkOptions{Attempts: -1}), &Error{Name: "INVALID_CONFIG"}, "-1")
}
