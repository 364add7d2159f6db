package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	streambus "streambus.example/streambus.git/sdk/go"
)

func bench(ctx context.Context, client *streambus.Client, topic string, count, size int) error {
	send := func(key, value []byte) { client.SendAsync(ctx, topic, streambus.Record{Key: key, Value: value}) }
	return measure(count, size, send, func() error { return client.Flush(ctx) })
}

func benchKafka(ctx context.Context, servers, topic string, count, size int) error {
	// The buffer matches the SDK's. Idempotence is franz-go's default.
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(servers, ",")...),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableClientMetrics(),
		kgo.MaxBufferedRecords(max(1, (32<<20)/(size+32))))
	if err != nil {
		return err
	}
	defer client.Close()
	var failure error
	note := func(_ *kgo.Record, err error) { failure = cmp.Or(failure, err) }
	send := func(key, value []byte) { client.Produce(ctx, &kgo.Record{Topic: topic, Key: key, Value: value}, note) }
	return measure(count, size, send, func() error {
		if err := client.Flush(ctx); err != nil {
			return err
		}
		return failure
	})
}

// measure sends count records twice, and prints the time of the second round.
func measure(count, size int, send func(key, value []byte), flush func() error) error {
	keys := make([][]byte, 1000)
	for i := range keys {
		keys[i] = fmt.Appendf(nil, "key-%d", i)
	}
	value := bytes.Repeat([]byte("x"), size)
	var start time.Time
	for range 2 {
		start = time.Now()
		for i := range count {
			send(keys[i%len(keys)], value)
		}
		if err := flush(); err != nil {
			return err
		}
	}
	fmt.Printf("seconds %.6f\n", time.Since(start).Seconds())
	return nil
}
