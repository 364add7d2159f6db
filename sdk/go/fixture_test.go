package streambus

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"iter"
	"log/slog"
	"net"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A fixture is a client of the broker at $STREAMBUS_TEST_SERVER.
type fixture struct {
	*Client
	t        *testing.T
	ctx      context.Context
	warnings logLines
}

type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	notify(l, string(line))
	return len(line), nil
}

func server(t *testing.T) string {
	address := os.Getenv("STREAMBUS_TEST_SERVER")
	if address == "" {
		t.Skip("set STREAMBUS_TEST_SERVER to a broker's gRPC address")
	}
	return address
}

func setUp(t *testing.T) (context.Context, *fixture) { return setUpAt(t, server(t)) }

func setUpAt(t *testing.T, addresses string, options ...Option) (context.Context, *fixture) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	warnings := make(logLines, 100)
	logger := slog.New(slog.NewTextHandler(warnings, nil))
	client, err := Connect(ctx, addresses, append(options, WithLogger(logger))...)
	is(t, err, nil)
	t.Cleanup(func() { is(t, client.Close(), nil) })
	return ctx, &fixture{client, t, ctx, warnings}
}

func unique() string { return "go-" + rand.Text() }

func text(value string) Record { return Record{Value: []byte(value)} }

// topic creates a topic, and stores the values in its partitions in turn.
func (f *fixture) topic(partitions int, values ...string) string {
	name := unique()
	is(f.t, f.Admin().CreateTopic(f.ctx, TopicSpec{Name: name, Partitions: partitions}), nil)
	for i, value := range values {
		f.SendAsync(f.ctx, name, Record{Value: []byte(value), Partition: new(i % partitions)})
	}
	is(f.t, f.Flush(f.ctx), nil)
	return name
}

func (f *fixture) values(topic string, options ...SubscribeOption) (values []string) {
	for _, record := range collect(f.t, f.Subscribe(f.ctx, topic, append(options, UntilEnd())...)) {
		values = append(values, string(record.Value))
	}
	return values
}

// first waits for a topic's first records.
func (f *fixture) first(topic string, count int) (values []string) {
	for record, err := range f.Subscribe(f.ctx, topic) {
		is(f.t, err, nil)
		if values = append(values, string(record.Value)); len(values) == count {
			break
		}
	}
	return values
}

func (f *fixture) awaitWarning(part string) {
	f.t.Helper()
	for line := ""; !strings.Contains(line, part); {
		select {
		case line = <-f.warnings:
		case <-f.ctx.Done():
			f.t.Fatalf("no warning contains %q", part)
		}
	}
}

func collect[T any](t *testing.T, items iter.Seq2[T, error]) (all []T) {
	t.Helper()
	for item, err := range items {
		is(t, err, nil)
		all = append(all, item)
	}
	return all
}

func lastError[T any](items iter.Seq2[T, error]) (err error) {
	for _, err = range items {
	}
	return err
}

func errorOf[T any](_ T, err error) error { return err }

// is checks an error, and parts of its text.
func is(t *testing.T, err, want error, parts ...string) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got error %v, want %v", err, want)
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			t.Fatalf("error %q lacks %q", err, part)
		}
	}
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %#v, want %#v", got, want)
	}
}

// A proxy stands between a client and the broker.
type proxy struct {
	net.Listener
	loseAnswer atomic.Bool  // cuts the connection at the next answer
	hold       sync.RWMutex // delays all answers while it is locked
}

func startProxy(t *testing.T) *proxy {
	target := server(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	is(t, err, nil)
	t.Cleanup(func() { listener.Close() })
	p := &proxy{Listener: listener}
	go func() {
		for client, err := p.Accept(); err == nil; client, err = p.Accept() {
			go p.serve(client, target)
		}
	}()
	return p
}

func (p *proxy) serve(client net.Conn, target string) {
	defer client.Close()
	broker, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	go func() {
		io.Copy(broker, client)
		broker.Close()
	}()
	// An HTTP/2 frame begins with its length and its type.
	const dataFrame = 0
	for head := make([]byte, 9); errorOf(io.ReadFull(broker, head)) == nil; {
		if head[3] == dataFrame && p.loseAnswer.Swap(false) {
			return
		}
		p.hold.RLock()
		client.Write(head)
		io.CopyN(client, broker, int64(binary.BigEndian.Uint32(head)>>8))
		p.hold.RUnlock()
	}
}
