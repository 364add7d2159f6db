package streambus

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

const (
	lookUpTimeout = 5 * time.Second
	maxBrokers    = 256 // bounds the learned addresses
)

// A broker is an address and its channel, which connects at its first call.
type broker struct {
	address
	channel *grpc.ClientConn
	learned bool
	calls   atomic.Pointer[callScope]
}

// A visit lasts from one move to the next.
type visit struct {
	*broker
	asked    atomic.Bool // for the other addresses
	verified atomic.Bool // a learned broker has shown that it belongs to the cluster
}

// A brokerList holds the program's addresses, followed by the learned ones.
type brokerList struct {
	current atomic.Pointer[visit]
	closed  atomic.Bool
	done    chan struct{} // closed with the client

	mu        sync.Mutex // guards the rest, and changes of the above
	all       []*broker
	clusterID string // of the learned addresses
}

// leave moves to the next address, unless another call just did.
func (l *brokerList) leave(failed *visit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := (slices.Index(l.all, failed.broker) + 1) % len(l.all)
	l.current.CompareAndSwap(failed, &visit{broker: l.all[next]})
}

// replaceLearned keeps the channels of known addresses, and the broker that is in use.
func (l *brokerList) replaceLearned(clusterID string, addresses []address, open func(address) (*broker, error)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed.Load() {
		return
	}
	l.clusterID = clusterID
	l.all = slices.DeleteFunc(l.all, func(b *broker) bool {
		gone := b.learned && b != l.current.Load().broker && !slices.Contains(addresses, b.address)
		if gone {
			_ = b.channel.Close() // fails only if it is closed already
		}
		return gone
	})
	for _, a := range addresses {
		known := slices.ContainsFunc(l.all, func(b *broker) bool { return b.hostPort == a.hostPort })
		if known || len(l.all) >= maxBrokers {
			continue
		}
		if b, err := open(a); err == nil {
			b.learned, l.all = true, append(l.all, b)
		}
	}
}

func (l *brokerList) cluster() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.clusterID
}

func (l *brokerList) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed.Swap(true) {
		close(l.done)
	}
	for _, b := range l.all {
		_ = b.channel.Close() // fails only if it is closed already
	}
}

// choose returns the current visit. It passes over learned addresses that must not get the token.
func (c *connection) choose(token string) *visit {
	for {
		v := c.brokers.current.Load()
		if token == "" || !c.exposesToken(v.address) {
			return v
		}
		c.brokers.leave(v) // this ends, because tokenSource refuses a token unless the program's addresses may get it
	}
}

// discover learns the other brokers' addresses. A failure leaves the list as it is.
func (c *connection) discover(ctx context.Context, b *broker, token string) {
	cluster, err := c.lookUp(ctx, b, token)
	if err != nil || len(cluster.GrpcAddresses) == 0 {
		return
	}
	var addresses []address
	for _, text := range cluster.GrpcAddresses {
		// A loopback address that a remote broker advertises would lead to this machine.
		if a, ok := parseAddress(text); ok && (b.loopback || !a.loopback) {
			addresses = append(addresses, a)
		}
	}
	c.brokers.replaceLearned(cluster.ClusterId, addresses, c.newBroker)
}

// verify keeps records away from another cluster: behind NAT, an advertised address may lead anywhere.
// It covers brokers that ignore streambus-cluster-id.
// Every failure is transient, so that the client goes on to the next address.
func (c *connection) verify(ctx context.Context, v *visit, token *string) error {
	if !v.learned || v.verified.Load() {
		return nil
	}
	cluster, err := c.lookUp(ctx, v.broker, *token)
	if err != nil {
		failure := callError(err, nil)
		if failure.Code == codes.Unauthenticated {
			_ = c.tokens.replace(ctx, token) // the refusal is reported in any case
		}
		failure.transient = true
		return failure
	}
	if cluster.ClusterId != c.brokers.cluster() {
		return networkError("the learned address " + v.hostPort + " belongs to another cluster")
	}
	v.verified.Store(true)
	return nil
}

func (c *connection) lookUp(ctx context.Context, b *broker, token string) (*pb.DescribeClusterResponse, error) {
	ctx, cancel := context.WithTimeout(c.withHeaders(ctx, b, token), lookUpTimeout)
	defer cancel()
	return pb.NewAdminServiceClient(b.channel).DescribeCluster(ctx, &pb.DescribeClusterRequest{})
}
