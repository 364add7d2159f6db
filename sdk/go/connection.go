package streambus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
)

const (
	minPause = 50 * time.Millisecond
	maxPause = time.Second
	// A call that fails this often while others succeed has an outage of its own.
	stuckFailures = 30
)

// A connection chooses the broker and the token for each call, and decides what is retried.
type connection struct {
	config  *config
	tls     credentials.TransportCredentials // nil without TLS
	brokers brokerList
	tokens  tokenSource
	runners *runners
	logger  *slog.Logger
	outage  atomic.Bool // a retry was logged, and no broker has answered since
	heardAt atomic.Pointer[time.Time]
}

// An attempt is one try of a call, at one broker.
type attempt struct {
	*visit
	conn       *connection
	scope      context.Context // ends when the broker has fallen silent
	progressed bool            // set by progress: the next pause is the shortest again
	last       bool            // set by the call: it must not be repeated
}

// progress notes that the broker serves the call. That ends an outage.
func (a *attempt) progress() {
	a.progressed = true
	c := a.conn
	c.outage.Store(false)
	c.heardAt.Store(new(time.Now()))
	if !c.config.noDiscovery && !a.asked.Swap(true) {
		if token := *c.tokens.current.Load(); token == "" || !c.exposesToken(a.address) {
			go c.discover(context.Background(), a.broker, token)
		}
	}
}

// retry runs call until it succeeds, fails for good, or the context ends.
func (c *connection) retry(ctx context.Context, what string, call func(context.Context, *attempt) error) error {
	var previous error
	for failures := 0; ctx.Err() == nil; failures++ {
		token := c.tokens.current.Load()
		try := attempt{visit: c.choose(*token), conn: c}
		err := try.run(ctx, token, call)
		if err == nil {
			return nil
		}
		if try.progressed {
			failures, previous = 0, nil
		}
		if ctx.Err() != nil {
			break
		}
		if final := c.prepareRetry(ctx, err, try.visit, token); final != nil || try.last {
			return cmp.Or(final, err)
		}
		if (failures == 0 || failures == stuckFailures) && !c.outage.Swap(true) {
			c.logger.WarnContext(ctx, "streambus: retrying", "call", what, "broker", try.hostPort, "error", err)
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

func (a *attempt) run(ctx context.Context, token *string, call func(context.Context, *attempt) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	a.scope = a.calls.Load().ctx
	defer context.AfterFunc(a.scope, func() { cancel(silenceError()) })()
	err := a.conn.verify(ctx, a.visit, token)
	if err == nil {
		err = call(a.conn.withHeaders(ctx, a.broker, *token), a)
	}
	if a.scope.Err() != nil && errors.Is(err, context.Canceled) {
		return silenceError()
	}
	return err
}

// withHeaders replaces any metadata that the program has attached for other services.
func (c *connection) withHeaders(ctx context.Context, to *broker, token string) context.Context {
	headers := traceMetadata(ctx)
	if token != "" {
		headers.Set("authorization", "Bearer "+token)
	}
	if c.config.name != "" {
		headers.Set("streambus-client-name", c.config.name)
	}
	if to.learned {
		headers.Set("streambus-cluster-id", c.brokers.cluster())
	}
	return metadata.NewOutgoingContext(ctx, headers)
}

// prepareRetry moves to the next broker or token. It returns the final error if neither can help.
func (c *connection) prepareRetry(ctx context.Context, err error, failed *visit, token *string) error {
	failure, ok := errors.AsType[*Error](err)
	switch {
	case c.brokers.closed.Load():
		return ErrClosed
	case ok && failure.transient:
		c.brokers.leave(failed)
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
