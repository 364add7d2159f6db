// Driver exposes the SDK to the behaviour test. test/sdk/README.md describes its commands.
package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	streambus "streambus.example/streambus.git/sdk/go"
)

var argumentCounts = map[string]int{
	"produce": 1, "subscribe": 1, "consume": 4, "consume-batches": 4, "iterate": 2,
	"transform": 5, "bench": 3, "bench-kafka": 3, "add": 1, "work": 3, "redrive": 2,
}

func main() {
	if len(os.Args) < 4 || len(os.Args)-3 != argumentCounts[os.Args[1]] {
		log.Fatal("usage: driver COMMAND SERVERS ARGUMENT...; see test/sdk/README.md")
	}
	if err := run(context.Background(), os.Args[1], os.Args[2], os.Args[3:]); err != nil {
		fmt.Println("error", nameOf(err))
		log.Fatal(err)
	}
}

func run(ctx context.Context, command, servers string, args []string) error {
	if command == "bench-kafka" {
		return benchKafka(ctx, servers, args[0], number(args[1]), number(args[2]))
	}
	if endpoint := os.Getenv("DRIVER_OTLP_ENDPOINT"); endpoint != "" {
		exporter, err := otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(endpoint+"/v1/traces"))
		if err != nil {
			return err
		}
		provider := sdktrace.NewTracerProvider(
			sdktrace.WithBatcher(exporter), sdktrace.WithSampler(sdktrace.AlwaysSample()))
		defer provider.Shutdown(ctx)
		otel.SetTracerProvider(provider)
		otel.SetTextMapPropagator(propagation.TraceContext{})
	}
	client, err := streambus.Connect(ctx, servers, clientOptions()...)
	if err != nil {
		return err
	}
	defer client.Close()
	switch command {
	case "produce":
		return produce(ctx, client, args[0])
	case "subscribe":
		return subscribe(untilEndOfInput(ctx), client, args[0])
	case "consume":
		work := time.Duration(number(args[3])) * time.Millisecond
		return untilStopped(ctx, client, func(ctx context.Context) error {
			return client.Consume(ctx, args[0], args[1:2], report(client, work), retries(args[2])...)
		})
	case "consume-batches":
		options := append(retries(args[2]), streambus.WithMaxBatch(number(args[3])))
		return client.ConsumeBatches(untilEndOfInput(ctx), args[0], args[1:2], reportBatch, options...)
	case "add":
		return addJobs(ctx, client, args[0])
	case "work":
		return untilStopped(ctx, client, func(ctx context.Context) error {
			return work(ctx, client, args[0], number(args[1]), number(args[2]))
		})
	case "redrive":
		redriven, err := client.Queue(args[0]).Redrive(ctx, streambus.RedriveOptions{Filter: args[1]})
		fmt.Println("redriven", redriven.Sent, redriven.Missing)
		return err
	case "iterate":
		return iterate(untilEndOfInput(ctx), client, args[0], args[1])
	case "transform":
		transactor, err := client.NewTransactor(ctx, args[4])
		if err != nil {
			return err
		}
		return transactor.Transform(untilEndOfInput(ctx), args[0], args[1:2], copyTo(args[3]), retries(args[2])...)
	default:
		return bench(ctx, client, args[0], number(args[1]), number(args[2]))
	}
}

func produce(ctx context.Context, client *streambus.Client, topic string) error {
	input := bufio.NewScanner(os.Stdin)
	input.Buffer(nil, 32<<20)
	sent := make(chan *streambus.Pending, 1<<16)
	go func() {
		defer close(sent)
		for input.Scan() {
			key, value, _ := bytes.Cut(input.Bytes(), []byte(" "))
			sent <- client.SendAsync(ctx, topic, streambus.Record{Key: key, Value: value})
		}
	}()
	line := 0
	for pending := range sent {
		if place, err := pending.Wait(ctx); err != nil {
			fmt.Println("failed", line, nameOf(err))
		} else {
			fmt.Println("stored", line, place.Partition, place.Offset)
		}
		line++
	}
	return input.Err()
}

func subscribe(ctx context.Context, client *streambus.Client, topic string) error {
	var options []streambus.SubscribeOption
	if from := start(); from != nil {
		options = append(options, from)
	}
	for record, err := range client.Subscribe(ctx, topic, options...) {
		if errors.Is(err, context.Canceled) {
			break
		}
		if err != nil {
			return err
		}
		fmt.Println("record", record.Partition, record.Offset, string(record.Value))
	}
	return nil
}

func iterate(ctx context.Context, client *streambus.Client, group, topic string) error {
	for record, err := range client.Records(ctx, group, []string{topic}, memberOptions()...) {
		if err != nil {
			return err
		}
		show("end", record.Received)
	}
	return nil
}

func report(client *streambus.Client, work time.Duration) streambus.Handler {
	return func(_ context.Context, r *streambus.Received) error {
		show("begin", r)
		if string(r.Value) == "crash" {
			os.Exit(3)
		}
		time.Sleep(work)
		if err := obey(client, r); err != nil {
			return err
		}
		if err := refusePoison(r); err != nil {
			return err
		}
		show("end", r)
		return nil
	}
}

func reportBatch(_ context.Context, records []*streambus.Received) error {
	fmt.Println("batch", records[0].Topic, records[0].Partition, len(records))
	show("begin", records...)
	for _, r := range records {
		if err := refusePoison(r); err != nil {
			return err
		}
	}
	show("end", records...)
	return nil
}

func show(kind string, records ...*streambus.Received) {
	for _, r := range records {
		fmt.Println(kind, r.Topic, r.Partition, r.Offset, r.Attempt, string(r.Value))
	}
}

func copyTo(topic string) streambus.TransformHandler {
	return func(ctx context.Context, tx *streambus.Tx, r *streambus.Received) error {
		tx.SendAsync(ctx, topic, streambus.Record{Key: r.Key, Value: r.Value})
		return refusePoison(r)
	}
}

func refusePoison(r *streambus.Received) error {
	if string(r.Value) == "poison" {
		return errors.New("the value is poison")
	}
	return nil
}

func retries(deadLetters string) []streambus.ConsumeOption {
	return append(memberOptions(),
		streambus.WithRetry(3, 10*time.Millisecond, 50*time.Millisecond), streambus.WithDeadLetters(deadLetters))
}

func untilEndOfInput(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		_, _ = io.Copy(io.Discard, os.Stdin)
	}()
	return ctx
}

// untilStopped ends the context at the end of the input, or closes the client if DRIVER_CLOSE_MS says so.
func untilStopped(ctx context.Context, client *streambus.Client, run func(context.Context) error) error {
	ended := untilEndOfInput(ctx)
	if ms := os.Getenv("DRIVER_CLOSE_MS"); ms == "" {
		ctx = ended
	} else {
		context.AfterFunc(ended, func() {
			limit, cancel := context.WithTimeout(ctx, time.Duration(number(ms))*time.Millisecond)
			defer cancel()
			_ = client.Shutdown(limit)
		})
	}
	if err := run(ctx); !errors.Is(err, streambus.ErrClosed) {
		return err
	}
	return nil
}

// obey does what the values "close", "forward", "hang" and "wrapped" ask for.
func obey(client *streambus.Client, r *streambus.Received) error {
	switch string(r.Value) {
	case "close":
		if err := client.Close(); err != nil {
			return err
		}
		fallthrough
	case "forward":
		time.Sleep(300 * time.Millisecond)
		_, err := client.Send(context.Background(), "results", streambus.Record{Value: r.Value})
		return err
	case "hang":
		time.Sleep(time.Hour)
	case "wrapped":
		return silentError{errors.Join(errors.New("the disk is full"))}
	}
	return nil
}

type silentError struct{ cause error }

func (silentError) Error() string { return "" }

func (e silentError) Unwrap() error { return e.cause }

func nameOf(err error) string {
	if failure, ok := errors.AsType[*streambus.Error](err); ok {
		return failure.Name
	}
	return "UNKNOWN"
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		log.Fatalf("%q must be a whole number, 0 or more", text)
	}
	return n
}
