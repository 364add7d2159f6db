package streambus

import (
	"context"
	"encoding/binary"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf16"
)

func TestAddresses(t *testing.T) {
	got, err := parseAddresses("localhost, HTTPS://bus.example:443/,::1,[::1]:7")
	is(t, err, nil)
	equal(t, got, []address{
		{"localhost:10400", false, true}, {"bus.example:443", true, false},
		{"[::1]:10400", false, true}, {"[::1]:7", false, true},
	})
	for _, bad := range []string{"", ":1", "a:0", "a:65536", "a:-1", "a:b", "ws://a", "a/path", "a b"} {
		is(t, errorOf(parseAddresses(bad)), ErrUsage, strconv.Quote(bad))
	}
}

func TestConnectExplainsFailures(t *testing.T) {
	ctx, f := setUp(t)
	cluster, err := f.Admin().DescribeCluster(ctx)
	is(t, err, nil)
	mainPort := cluster.Brokers[0]
	is(t, errorOf(Connect(ctx, mainPort)), ErrNetwork, mainPort, "--grpc-port", "grpcPort")
	is(t, errorOf(Connect(ctx, "https://"+server(t))), &Error{Name: "TLS_HANDSHAKE_FAILED"}, server(t))
	is(t, errorOf(Connect(ctx, server(t), WithToken("Bearer x"))), ErrUsage, "spaces")
	is(t, errorOf(Connect(ctx, server(t), WithCAFile("missing.pem"))), os.ErrNotExist, "missing.pem")
	is(t, errorOf(Connect(ctx, server(t), WithClientCertificate("a.crt", ""))), ErrUsage, "Set both")
	for _, name := range []string{"", " shop", "zoë", strings.Repeat("a", 65)} {
		is(t, errorOf(Connect(ctx, server(t), WithClientName(name))), ErrUsage, strconv.Quote(name))
	}
	is(t, errorOf(Connect(ctx, server(t), WithSendTimeout(time.Hour))), ErrUsage, "1h0m0s")
	is(t, errorOf(Connect(ctx, server(t), WithConnectTimeout(0))), ErrUsage, "0s")
	setUpAt(t, mainPort+","+server(t))
}

func TestTokenIsWithheldWithoutTLS(t *testing.T) {
	fetch := func(context.Context) (string, error) { return "secret", nil }
	tokens := tokenSource{fetch: fetch, exposedAt: "bus.example:10400", fetching: make(semaphore, 1)}
	is(t, tokens.replace(t.Context(), nil), ErrUsage, "bus.example:10400", "WithInsecureToken")
	equal(t, tokens.current.Load(), nil)
}

func TestPEMEncodings(t *testing.T) {
	const clean = "-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n"
	windows := byteOrderMark + strings.ReplaceAll(clean, "\n", " \r\n")
	little, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(windows)))
	big, _ := binary.Append(nil, binary.BigEndian, utf16.Encode([]rune(windows)))
	path := filepath.Join(t.TempDir(), "ca.pem")
	for _, content := range [][]byte{[]byte(windows), little, big} {
		is(t, os.WriteFile(path, content, 0o600), nil)
		got, err := readPEM(path)
		is(t, err, nil)
		equal(t, string(got), clean)
	}
}

func TestLostAnswerIsRetriedOnlyIfHarmless(t *testing.T) {
	p := startProxy(t)
	ctx, f := setUpAt(t, p.Addr().String())
	topic, stream := f.topic(1, "first"), f.Stream(unique())
	is(t, stream.Create(ctx), nil)

	p.loseAnswer.Store(true)
	is(t, errorOf(f.Send(ctx, topic, text("once"))), nil)
	equal(t, f.values(topic), []string{"first", "once"})
	f.awaitWarning("retrying")

	p.loseAnswer.Store(true)
	is(t, errorOf(stream.Append(ctx, []byte("once"))), nil)
	equal(t, joined(t, stream.Read(ctx, "")), "once")

	p.loseAnswer.Store(true)
	is(t, f.Admin().DeleteTopic(ctx, topic), ErrNetwork)
	is(t, errorOf(f.Admin().DescribeTopic(ctx, topic)), ErrTopicNotFound)
}

func TestUseAfterClose(t *testing.T) {
	ctx, f := setUp(t)
	topic := f.topic(1)
	pending := f.SendAsync(ctx, topic, text("last"))
	is(t, f.Close(), nil)
	is(t, errorOf(pending.Wait(ctx)), nil)
	is(t, errorOf(f.Send(ctx, topic, text("late"))), ErrClosed)
	is(t, f.Admin().DeleteTopic(ctx, topic), ErrClosed)
	is(t, lastError(f.Subscribe(ctx, topic)), ErrClosed)
	is(t, f.Consume(ctx, "g", []string{topic}, func(context.Context, *Received) error { return nil }), ErrClosed)
}

func TestBadArguments(t *testing.T) {
	ctx, f := setUp(t)
	for part, err := range map[string]error{
		"partition is -1":   errorOf(f.Send(ctx, "t", Record{Partition: new(-1)})),
		"1969":              errorOf(f.Send(ctx, "t", Record{Time: time.Unix(-1, 0).UTC()})),
		`"\xff"`:            errorOf(f.Send(ctx, "t", Record{Headers: []Header{{Key: "\xff"}}})),
		"UTF-8":             errorOf(f.Send(ctx, "\xff", Record{})),
		"is 4294967297":     f.Admin().CreateTopic(ctx, TopicSpec{Name: "t", Partitions: 1<<32 + 1}),
		"offset is -2":      lastError(f.Subscribe(ctx, "t", FromOffsets(map[int]int64{0: -2}))),
		"concurrency is -1": f.Consume(ctx, "g", nil, nil, WithConcurrency(-1)),
		"timeout is 30ns":   f.Consume(ctx, "g", nil, nil, WithSessionTimeout(30)),
		"batch size is 0":   lastError(f.SubscribeBatches(ctx, "t", WithMaxBatch(0))),
		"start is 0001":     lastError(f.Subscribe(ctx, "t", FromTime(time.Time{}))),
		"age is -1s":        lastError(f.Records(ctx, "g", nil, FromAgo(-time.Second))),
		"runs alone":        lastError(f.Records(ctx, "g", nil, WithConcurrency(2))),
		"handler is nil":    f.Consume(ctx, "g", nil, nil),
		"exactly one":       errorOf(f.Admin().ResetOffsets(ctx, "g", OffsetReset{Topic: "t"})),
	} {
		is(t, err, ErrUsage, part)
	}
}
