package streambus

import (
	"context"
	"slices"
	"time"
)

const (
	pingAfter     = 500 * time.Millisecond
	idleAfter     = time.Minute
	idlePingAfter = 5 * time.Second
	pingPatience  = 300 * time.Millisecond
	probePatience = 500 * time.Millisecond
	inquiryLimit  = 5 * time.Second
	maxWitnesses  = 3
)

// watch leaves each broker that falls silent while another one answers, until the client is closed.
func (c *connection) watch() {
	for {
		quiet := time.Since(*c.heardAt.Load())
		pause := pingAfter
		if quiet < pingAfter {
			pause -= quiet
		} else if quiet > idleAfter {
			pause = idlePingAfter
		}
		select {
		case <-c.brokers.done:
			return
		case <-time.After(pause):
		}
		v := c.brokers.current.Load()
		if others := c.brokers.after(v.broker); len(others) > 0 && time.Since(*c.heardAt.Load()) >= pingAfter {
			if witness := c.findWitness(v.broker, others); witness != nil && c.brokers.abandon(v, witness) {
				c.logger.Warn("streambus: leaving a broker that is silent while another one answers",
					"broker", v.hostPort, "next", witness.hostPort)
			}
		}
	}
}

// findWitness returns a broker that answers, if b answers neither a ping nor a new connection meanwhile.
// A ping alone proves nothing: it may be behind a large request, or the whole network may be slow.
func (c *connection) findWitness(b *broker, others []*broker) *broker {
	ctx, cancel := context.WithTimeout(context.Background(), inquiryLimit)
	defer cancel()
	go func() {
		_ = checkHealth(c.withHeaders(ctx, b, ""), b.channel) // calls notice a failure by themselves
		cancel()
	}()
	if await(ctx, time.After(pingPatience)) != nil {
		return nil
	}
	start := time.Now()
	serving := make(chan *broker, 1+len(others))
	for _, asked := range append(others, b) {
		go func() {
			if c.servesNewConnection(c.withHeaders(ctx, asked, ""), asked.address) {
				serving <- asked
			}
		}()
	}
	var witness *broker
	var enough <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-enough:
			return witness
		case answered := <-serving:
			if answered == b {
				<-ctx.Done() // one probe for each ping is enough
				return nil
			}
			if elapsed := time.Since(start); witness == nil {
				witness, enough = answered, time.After(max(probePatience-elapsed, 2*elapsed))
			}
		}
	}
}

func (c *connection) servesNewConnection(ctx context.Context, a address) bool {
	fresh, err := c.newBroker(a)
	if err != nil {
		return false
	}
	defer fresh.channel.Close()
	return checkHealth(ctx, fresh.channel) == nil
}

// after returns the next few brokers. The first may be b under another name.
func (l *brokerList) after(b *broker) []*broker {
	l.mu.Lock()
	defer l.mu.Unlock()
	index := slices.Index(l.all, b)
	others := slices.Concat(l.all[index+1:], l.all[:max(index, 0)])
	return others[:min(len(others), maxWitnesses)]
}

// abandon moves to the witness and breaks off the silent broker's calls, unless a call has just moved on.
func (l *brokerList) abandon(silent *visit, witness *broker) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.all, witness) || !l.current.CompareAndSwap(silent, &visit{broker: witness}) {
		return false
	}
	silent.calls.Swap(newCallScope()).cancel()
	return true
}

// A callScope ends all calls at one broker together.
type callScope struct {
	ctx    context.Context
	cancel context.CancelFunc
}

func newCallScope() *callScope {
	ctx, cancel := context.WithCancel(context.Background())
	return &callScope{ctx, cancel}
}

func silenceError() *Error {
	failure := networkError("the broker has fallen silent")
	failure.transient = true
	return failure
}
