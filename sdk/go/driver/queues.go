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

func addJobs(ctx context.Context, client *streambus.Client, name string) error {
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		words := strings.Fields(input.Text())
		ms, isTime := strings.CutPrefix(words[2], "@")
		delay, err := time.ParseDuration(ms + "ms")
		if err != nil {
			return err
		}
		queue, when := client.Queue(name), streambus.After(delay)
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
	info, err := client.Queue(name).Describe(ctx)
	fmt.Println("unfinished", info.Waiting+info.Delayed)
	return err
}

func work(ctx context.Context, client *streambus.Client, name string, concurrency, timeoutMs int) error {
	handler := func(_ context.Context, job *streambus.Job) error { return doJob(client, job) }
	return client.Queue(name).Work(ctx, handler, streambus.WorkOptions{
		Concurrency: concurrency, Timeout: time.Duration(timeoutMs) * time.Millisecond, OrderByKey: true,
		Attempts: 3, MinBackoff: 10 * time.Millisecond, MaxBackoff: 50 * time.Millisecond, DeadLetters: "dead",
	})
}

func doJob(client *streambus.Client, job *streambus.Job) error {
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
	if err := obey(client, job.Received); err != nil {
		return err
	}
	if ms, err := strconv.Atoi(strings.TrimPrefix(value, "block-")); err == nil && job.Attempt == 1 {
		time.Sleep(time.Duration(ms) * time.Millisecond)
	}
	fmt.Println("end", job.ID, job.Attempt, string(job.Key), value)
	return nil
}
