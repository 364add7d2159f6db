package streambus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

const (
	connectTimeout  = 10 * time.Second
	minPause        = 50 * time.Millisecond
	maxPause        = time.Second
	maxMessageBytes = 17 << 20
	retriesPerLog   = 30
)

// A connection chooses the broker and the token for each call, and decides what is retried.
type connection struct {
	addresses []address
	channels  []*grpc.ClientConn // by address; each connects at its first call
	turn      atomic.Uint64      // counts the moves to the next address
	closed    atomic.Bool
	tokens    tokenSource
	logger    *slog.Logger
}

func dial(ctx context.Context, list string, settings *config) (*connection, error) {
	addresses, addressErr := parseAddresses(list)
	tlsConfig, tlsErr := settings.loadTLS()
	if err := cmp.Or(addressErr, tlsErr); err != nil {
		return nil, err
	}
	c := &connection{
		addresses: addresses,
		tokens:    tokenSource{fetch: settings.token, fetching: make(semaphore, 1)},
		logger:    cmp.Or(settings.logger, slog.Default()),
	}
	transport := insecure.NewCredentials()
	remote := slices.IndexFunc(addresses, func(a address) bool { return !a.loopback })
	if tlsConfig != nil || slices.ContainsFunc(addresses, func(a address) bool { return a.tls }) {
		transport = credentials.NewTLS(tlsConfig)
	} else if remote >= 0 && !settings.insecureToken {
		c.tokens.exposedAt = addresses[remote].hostPort
	}
	if err := c.tokens.replace(ctx, nil); err != nil {
		return nil, err
	}
	if err := c.open(ctx, transport); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *connection) open(ctx context.Context, transport credentials.TransportCredentials) error {
	for _, a := range c.addresses {
		// With passthrough, each new connection looks the name up again.
		channel, err := grpc.NewClient("passthrough:///"+url.PathEscape(a.hostPort),
			grpc.WithTransportCredentials(transport),
			grpc.WithUserAgent("streambus-go/"+Version),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessageBytes)),
			grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
			grpc.WithConnectParams(grpc.ConnectParams{
				Backoff:           backoff.Config{BaseDelay: minPause, Multiplier: 2, Jitter: 0.2, MaxDelay: maxPause},
				MinConnectTimeout: connectTimeout / 2,
			}))
		if err != nil {
			return usageError("Check the address and the TLS options.", "%s: %w", a.hostPort, err)
		}
		c.channels = append(c.channels, channel)
	}
	var causes []string
	for i, channel := range c.channels {
		err := checkHealth(ctx, channel)
		if err == nil || ctx.Err() != nil {
			c.turn.Store(uint64(i))
			return ctx.Err()
		}
		causes = append(causes, fmt.Sprintf("%s (%s)", c.addresses[i].hostPort, status.Convert(err).Message()))
	}
	return connectError(strings.Join(causes, ", "))
}

func checkHealth(ctx context.Context, channel *grpc.ClientConn) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	health, err := healthpb.NewHealthClient(channel).Check(ctx, &healthpb.HealthCheckRequest{})
	if err == nil && health.Status != healthpb.HealthCheckResponse_SERVING {
		return errors.New("it is starting, stopping or cut off from its cluster")
	}
	return err
}

func connectError(causes string) error {
	name := "NETWORK_EXCEPTION"
	remedy := "Check that the broker runs with --grpc-port, and use that port: usually 10400, not 9400. " +
		"If it has TLS, use https://, and WithClientCertificate if it requires one."
	if strings.Contains(causes, "tls:") || strings.Contains(causes, "handshake failed") {
		name = "TLS_HANDSHAKE_FAILED"
		remedy = "Use TLS only if the broker has it. Trust its authority with WithCAFile, and use " +
			"WithClientCertificate if it requires one."
	}
	return newError(codes.Unavailable, name, remedy, "no broker is serving at %s", causes)
}

func (c *connection) close() {
	c.closed.Store(true)
	for _, channel := range c.channels {
		_ = channel.Close() // fails only if it is closed already
	}
}

// An attempt is one try of a call, at one broker.
type attempt struct {
	channel    *grpc.ClientConn
	progressed bool // set by the call: the next pause is the shortest again
	last       bool // set by the call: it must not be repeated
}

// retry runs call until it succeeds, fails for good, or the context ends.
func (c *connection) retry(ctx context.Context, what string, call func(context.Context, *attempt) error) error {
	var previous error
	for failures := 0; ctx.Err() == nil; failures++ {
		turn, token := c.turn.Load(), c.tokens.current.Load()
		index := turn % uint64(len(c.channels))
		try := attempt{channel: c.channels[index]}
		err := try.run(ctx, *token, call)
		if err == nil {
			return nil
		}
		if try.progressed {
			failures, previous = 0, nil
		}
		if ctx.Err() != nil {
			break
		}
		if final := c.prepareRetry(ctx, err, turn, token); final != nil || try.last {
			return cmp.Or(final, err)
		}
		if failures%retriesPerLog == 0 {
			c.logger.WarnContext(ctx, "streambus: retrying",
				"call", what, "broker", c.addresses[index].hostPort, "error", err)
		}
		previous = err
		pause := min(minPause<<min(failures, 5), maxPause)
		_ = await(ctx, time.After(pause-rand.N(pause/4))) // the loop checks the context
	}
	err := ctx.Err()
	if cause := context.Cause(ctx); errors.Is(cause, ErrTimedOut) {
		err = cause
	}
	if previous != nil {
		return fmt.Errorf("%w (last failure: %v)", err, previous)
	}
	return err
}

func (a *attempt) run(ctx context.Context, token string, call func(context.Context, *attempt) error) error {
	// Metadata that the program has attached for other services stays out of the call.
	headers := traceMetadata(ctx)
	if token != "" {
		headers.Set("authorization", "Bearer "+token)
	}
	ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(ctx, headers))
	defer cancel()
	return call(ctx, a)
}

// prepareRetry moves to the next broker or token. It returns the final error if neither can help.
func (c *connection) prepareRetry(ctx context.Context, err error, turn uint64, token *string) error {
	failure, ok := errors.AsType[*Error](err)
	switch {
	case c.closed.Load():
		return ErrClosed
	case ok && failure.transient:
		c.turn.CompareAndSwap(turn, turn+1)
		return nil
	case ok && failure.Code == codes.Unauthenticated:
		if tokenErr := c.tokens.replace(ctx, token); tokenErr != nil {
			return errors.Join(err, tokenErr)
		}
		if *c.tokens.current.Load() != *token {
			return nil
		}
	}
	return err
}
