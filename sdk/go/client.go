// Package streambus is a client for the gRPC API of StreamBus.
//
// Start with [Connect]. [Client.Send] stores records once and in order, [Client.Consume] processes them in a group, and
// [Client.Subscribe] reads them without one. The client reconnects and retries by itself.
//
// If the program has set OpenTelemetry's global tracer provider and propagator, sending and processing a record
// creates spans, and the trace travels in the record's headers.
package streambus

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"os"
	"regexp"
	"time"
)

// Version is the release of this package.
const Version = "0.30.1"

// A Client talks to one broker of a cluster at a time. It is safe for concurrent use.
type Client struct {
	conn     *connection
	producer *producer
	queues   openQueues
}

// An Option configures [Connect].
type Option func(*config)

type config struct {
	validator
	name                        string
	connectTimeout, sendTimeout time.Duration // 0 unless the program has set them
	gzip, noDiscovery           bool
	token                       func(context.Context) (string, error)
	insecureToken               bool
	tls                         *tls.Config
	caFile, certFile, keyFile   string
	logger                      *slog.Logger
}

// HTTP/2 allows no space at either end of a header's value.
var clientName = regexp.MustCompile(`^[!-~]([ -~]{0,62}[!-~])?$`)

// WithClientName sets the name that the console and the broker's logs show: 1 to 64 printable ASCII characters.
func WithClientName(name string) Option {
	return func(c *config) {
		if c.name = name; !clientName.MatchString(name) {
			c.err = usageError("Use 1 to 64 printable ASCII characters, without a space at either end.",
				"the client's name is %q", name)
		}
	}
}

// WithConnectTimeout bounds [Connect]. The addresses share the time. The default is 10 seconds for each.
func WithConnectTimeout(d time.Duration) Option {
	return func(c *config) {
		c.duration("the connect timeout", d, time.Millisecond)
		c.connectTimeout = d
	}
}

// WithSendTimeout sets how long a record outside a transaction may take, including its wait for buffer space: up to 5
// minutes. It then fails with [ErrTimedOut], and may still be stored unless the error also matches [ErrNotStored].
// Without this option, a record has two minutes once it is in the buffer.
func WithSendTimeout(d time.Duration) Option {
	return func(c *config) {
		if c.sendTimeout = d; d < time.Millisecond || d > maxSendTimeout {
			c.err = usageError("Use 1ms to 5m.", "the send timeout is %v", d)
		}
	}
}

// WithGzip compresses requests and large responses on the network. It doesn't change how records are stored.
func WithGzip() Option { return func(c *config) { c.gzip = true } }

// WithoutDiscovery uses only the addresses given to [Connect], as a proxy or a load balancer may require.
func WithoutDiscovery() Option { return func(c *config) { c.noDiscovery = true } }

// WithToken sets the token. The default is $STREAMBUS_TOKEN.
func WithToken(token string) Option {
	return WithTokenFunc(func(context.Context) (string, error) { return token, nil })
}

// WithTokenFunc sets a function that supplies the token: once at the start, and again whenever the broker refuses it.
func WithTokenFunc(token func(context.Context) (string, error)) Option {
	return func(c *config) { c.token = token }
}

// WithInsecureToken allows sending the token to other machines without TLS.
func WithInsecureToken() Option { return func(c *config) { c.insecureToken = true } }

// WithTLS turns TLS on with this configuration. Certificate files only fill in what it leaves out.
func WithTLS(settings *tls.Config) Option {
	return func(c *config) { c.tls = cmp.Or(settings.Clone(), &tls.Config{}) }
}

// WithCAFile turns TLS on and trusts only the authorities in a PEM file. The default is $STREAMBUS_TLS_CA.
func WithCAFile(path string) Option { return func(c *config) { c.caFile = path } }

// WithClientCertificate turns TLS on and presents the certificate in these PEM files. The defaults are
// $STREAMBUS_TLS_CERT and $STREAMBUS_TLS_KEY.
func WithClientCertificate(certFile, keyFile string) Option {
	return func(c *config) { c.certFile, c.keyFile = certFile, keyFile }
}

// WithLogger sets the logger for warnings, such as retries and dead letters. The default is [slog.Default].
func WithLogger(logger *slog.Logger) Option { return func(c *config) { c.logger = logger } }

// Connect returns a client once one of the comma-separated addresses is serving. An address is HOST:PORT, or HOST for
// port 10400; the prefix https:// turns TLS on. The client learns the other brokers' addresses from that one.
// The context applies only to connecting.
func Connect(ctx context.Context, addresses string, options ...Option) (*Client, error) {
	settings := config{
		caFile:   os.Getenv("STREAMBUS_TLS_CA"),
		certFile: os.Getenv("STREAMBUS_TLS_CERT"),
		keyFile:  os.Getenv("STREAMBUS_TLS_KEY"),
	}
	for _, option := range options {
		option(&settings)
	}
	if settings.token == nil {
		WithToken(os.Getenv("STREAMBUS_TOKEN"))(&settings)
	}
	conn, err := dial(ctx, addresses, &settings)
	if err != nil {
		return nil, err
	}
	return &Client{conn: conn, producer: newProducer(conn, "")}, nil
}

// Send stores a record and returns its place. It retries until [WithSendTimeout] runs out, and concurrent calls share
// requests. If the context ends first, the record may still be stored.
func (c *Client) Send(ctx context.Context, topic string, record Record) (Place, error) {
	return c.producer.send(ctx, topic, &record, &Pending{awaited: true}).Wait(ctx)
}

// SendAsync queues a copy of the record. It blocks only while 32 MiB are unanswered, and the context bounds only that
// wait. A failure is logged, and returned both by [Pending.Wait] and by the next [Client.Flush] or [Client.Close].
func (c *Client) SendAsync(ctx context.Context, topic string, record Record) *Pending {
	return c.producer.send(ctx, topic, &record, &Pending{})
}

// Flush waits for the records sent so far, and returns the first failure of [Client.SendAsync] since the last Flush.
// Only one caller gets that failure, so goroutines that share a client should use [Pending.Wait] instead.
func (c *Client) Flush(ctx context.Context) error { return c.producer.flush(ctx) }

// Close stops the client's workers and consumers, and waits for their handlers, which can still use the client. Then it
// flushes and disconnects. Those calls and all others in progress end with [ErrClosed].
//
// On a handler's own goroutine, Close only flushes, and the rest follows in the background. Don't wait in a handler
// for another goroutine that calls it.
func (c *Client) Close() error { return c.Shutdown(context.Background()) }

// Shutdown is [Client.Close] with a limit on the wait for handlers. When the context ends, the jobs' contexts end too,
// and the unfinished jobs and records go back without losing an attempt. It then flushes and disconnects as usual, and
// its error includes that of the context.
func (c *Client) Shutdown(ctx context.Context) error {
	switch {
	case !c.conn.runners.stopAll():
		return c.disconnect()
	case inHandler():
		go func() {
			_ = c.conn.runners.wait(ctx)
			_ = c.disconnect() // the producer has logged each failure
		}()
		return c.Flush(context.Background())
	}
	if late := c.conn.runners.wait(ctx); late != nil {
		return errors.Join(late, c.disconnect())
	}
	return c.disconnect()
}

func (c *Client) disconnect() error {
	defer c.conn.brokers.close()
	return c.producer.close(context.Background())
}
