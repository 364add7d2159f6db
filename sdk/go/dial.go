package streambus

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding/gzip"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
)

const (
	connectTimeout  = 10 * time.Second // for each address
	probeDelay      = 250 * time.Millisecond
	probeTimeout    = time.Second
	maxMessageBytes = 17 << 20
)

var errMainPort = errors.New("this is the broker's main port; use its grpcPort")

func dial(ctx context.Context, list string, settings *config) (*connection, error) {
	addresses, addressErr := parseAddresses(list)
	tlsConfig, tlsErr := settings.loadTLS()
	if err := cmp.Or(settings.err, addressErr, tlsErr); err != nil {
		return nil, err
	}
	c := &connection{
		config:  settings,
		runners: newRunners(),
		brokers: brokerList{done: make(chan struct{})},
		tokens:  tokenSource{fetch: settings.token, fetching: make(semaphore, 1)},
		logger:  cmp.Or(settings.logger, slog.Default()),
	}
	if tlsConfig != nil || slices.ContainsFunc(addresses, func(a address) bool { return a.tls }) {
		c.tls = credentials.NewTLS(tlsConfig)
	}
	if exposed := slices.IndexFunc(addresses, c.exposesToken); exposed >= 0 {
		c.tokens.exposedAt = addresses[exposed].hostPort
	}
	if err := c.open(ctx, addresses); err != nil {
		c.brokers.close()
		return nil, err
	}
	c.heardAt.Store(new(time.Now()))
	go c.watch()
	return c, nil
}

func (c *connection) exposesToken(a address) bool {
	return c.tls == nil && !a.loopback && !c.config.insecureToken
}

// open chooses the first address that is serving.
func (c *connection) open(caller context.Context, addresses []address) error {
	ctx := caller
	if limit := c.config.connectTimeout; limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = withAnswerWithin(caller, limit)
		defer cancel()
	}
	if err := c.tokens.replace(ctx, nil); err != nil {
		return err
	}
	for _, a := range addresses {
		b, err := c.newBroker(a)
		if err != nil {
			return err
		}
		c.brokers.all = append(c.brokers.all, b)
	}
	var causes []string
	for i, b := range c.brokers.all {
		limit := connectTimeout
		if end, _ := ctx.Deadline(); c.config.connectTimeout > 0 {
			limit = time.Until(end) / time.Duration(len(addresses)-i) // a silent address leaves time for the others
		}
		err := c.check(ctx, b, limit)
		if caller.Err() != nil {
			return caller.Err()
		}
		if err == nil {
			first := &visit{broker: b}
			c.brokers.current.Store(first)
			if !c.config.noDiscovery {
				first.asked.Store(true)
				c.discover(ctx, b, *c.tokens.current.Load())
			}
			return nil
		}
		causes = append(causes, fmt.Sprintf("%s (%s)", b.hostPort, status.Convert(err).Message()))
	}
	return connectError(strings.Join(causes, ", "))
}

func (c *connection) newBroker(a address) (*broker, error) {
	// The library repeats a call that the broker never accepted, but only if it has kept the request.
	calls := []grpc.CallOption{grpc.MaxCallRecvMsgSize(maxMessageBytes), grpc.MaxRetryRPCBufferSize(maxMessageBytes)}
	if c.config.gzip {
		calls = append(calls, grpc.UseCompressor(gzip.Name))
	}
	// With passthrough, each new connection looks the name up again.
	channel, err := grpc.NewClient("passthrough:///"+url.PathEscape(a.hostPort),
		grpc.WithTransportCredentials(cmp.Or(c.tls, insecure.NewCredentials())),
		grpc.WithUserAgent("streambus-go/"+Version),
		grpc.WithDefaultCallOptions(calls...),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: minPause, Multiplier: 2, Jitter: 0.2, MaxDelay: maxPause},
			MinConnectTimeout: max(connectTimeout, c.config.connectTimeout) / 2,
		}))
	if err != nil {
		return nil, usageError("Check the address and the TLS options.", "%s: %w", a.hostPort, err)
	}
	b := &broker{address: a, channel: channel}
	b.calls.Store(newCallScope())
	return b, nil
}

// check asks whether the broker is serving. If the answer is slow or no connection comes up, it probes the port.
func (c *connection) check(ctx context.Context, b *broker, limit time.Duration) error {
	ctx, cancel := withAnswerWithin(ctx, limit)
	defer cancel()
	checked := make(chan error, 1)
	go func() { checked <- checkHealth(c.withHeaders(ctx, b, ""), b.channel) }()
	select {
	case err := <-checked:
		if status.Code(err) != codes.Unavailable {
			return err
		}
		checked <- err
	case <-time.After(probeDelay):
	}
	if c.tls == nil && isMainPort(ctx, b.hostPort) {
		return errMainPort
	}
	return <-checked
}

func withAnswerWithin(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, limit, fmt.Errorf("no answer within %v", limit.Round(time.Millisecond)))
}

func checkHealth(ctx context.Context, channel *grpc.ClientConn) error {
	health, err := healthpb.NewHealthClient(channel).Check(ctx, &healthpb.HealthCheckRequest{})
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	if health.Status != healthpb.HealthCheckResponse_SERVING {
		return errors.New("it is starting, stopping or cut off from its cluster")
	}
	return nil
}

// isMainPort asks in HTTP/1.1, because the main port doesn't answer HTTP/2 without TLS.
func isMainPort(ctx context.Context, hostPort string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", hostPort)
	if err != nil {
		return false
	}
	context.AfterFunc(ctx, func() { socket.Close() })
	// After a failure, the answer is simply too short.
	_, _ = io.WriteString(socket, "GET /grpc HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
	answer, _ := io.ReadAll(io.LimitReader(socket, 4<<10))
	return bytes.HasPrefix(answer, []byte("HTTP/1.")) && bytes.Contains(answer, []byte(`"remedy"`))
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
