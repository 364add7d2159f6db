package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	streambus "streambus.example/streambus.git/sdk/go"
)

func addJobs(ctx context.Context, queue *streambus.Queue) error {
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		words := strings.Fields(input.Text())
		ms, isTime := strings.CutPrefix(words[2], "@")
		when := streambus.After(time.Duration(number(ms)) * time.Millisecond)
		if isTime {
			when = streambus.At(time.UnixMilli(int64(number(ms))))
		}
		headers := []streambus.Header{{Key: "from", Value: []byte("driver")}}
		job := streambus.Record{Key: []byte(words[0]), Value: []byte(words[1]), Headers: headers}
		id, err := queue.Add(ctx, job, when)
		if err != nil {
			return err
		}
		why, err := queue.Why(ctx, id)
		if err != nil {
			return err
		}
		fmt.Println("added", id, why.Reason)
	}
	info, err := queue.Describe(ctx)
	fmt.Println("unfinished", info.Waiting+info.Delayed)
	return err
}

func work(ctx context.Context, queue *streambus.Queue, concurrency, timeoutMs int) error {
	return queue.Work(ctx, doJob, streambus.WorkOptions{
		Concurrency: concurrency, Timeout: time.Duration(timeoutMs) * time.Millisecond, OrderByKey: true,
		Attempts: 3, MinBackoff: 10 * time.Millisecond, MaxBackoff: 50 * time.Millisecond, DeadLetters: "dead",
	})
}

func doJob(_ context.Context, job *streambus.Job) error {
	value := string(job.Value)
	fmt.Println("begin", job.ID, job.Attempt, string(job.Key), value)
	switch value {
	case "poison":
		panic("the job is poison")
	case "reject":
		return streambus.Permanent(errors.New("the job is useless"))
	case "later":
		return streambus.RetryAfter(errors.New("the job is early"), time.Hour)
	}
	if ms, err := strconv.Atoi(value); err == nil && job.Attempt == 1 {
		time.Sleep(time.Duration(ms) * time.Millisecond)
	}
	fmt.Println("end", job.ID, job.Attempt, string(job.Key), value)
	return nil
}
