package streambus

import (
	"context"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// A fakeBroker describes its cluster, and lists its own address and the client's name as topics.
type fakeBroker struct {
	pb.UnimplementedAdminServiceServer
	*grpc.Server
	address string
	cluster *pb.DescribeClusterResponse
}

func startFake(t *testing.T, clusterID string, others ...string) *fakeBroker {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	is(t, err, nil)
	b := &fakeBroker{Server: grpc.NewServer(), address: listener.Addr().String()}
	b.cluster = &pb.DescribeClusterResponse{ClusterId: clusterID, GrpcAddresses: append(others, b.address)}
	pb.RegisterAdminServiceServer(b, b)
	healthpb.RegisterHealthServer(b, health.NewServer())
	go b.Serve(listener)
	t.Cleanup(b.Stop)
	return b
}

func (b *fakeBroker) DescribeCluster(context.Context, *pb.DescribeClusterRequest) (*pb.DescribeClusterResponse, error) {
	return b.cluster, nil
}

func (b *fakeBroker) ListTopics(ctx context.Context, _ *pb.ListTopicsRequest) (*pb.ListTopicsResponse, error) {
	name := metadata.ValueFromIncomingContext(ctx, "streambus-client-name")
	return &pb.ListTopicsResponse{Names: append([]string{b.address}, name...)}, nil
}

func (f *fixture) addresses() (all []string) {
	f.conn.brokers.mu.Lock()
	defer f.conn.brokers.mu.Unlock()
	for _, b := range f.conn.brokers.all {
		all = append(all, b.hostPort)
	}
	return all
}

func TestFailoverSkipsOtherClustersAndWarnsOnce(t *testing.T) {
	stranger, second := startFake(t, "theirs"), startFake(t, "ours")
	first := startFake(t, "ours", "no address", stranger.address, second.address)
	_, alone := setUpAt(t, first.address, WithoutDiscovery())
	equal(t, alone.addresses(), []string{first.address})
	ctx, f := setUpAt(t, first.address, WithClientName("my shop"), WithGzip())
	equal(t, f.addresses(), []string{first.address, stranger.address, second.address})

	first.Stop()
	equal(t, collect(t, f.Admin().ListTopics(ctx)), []string{second.address, "my shop"})
	equal(t, len(f.warnings), 1)
	f.awaitWarning(first.address)
	f.conn.discover(ctx, f.conn.brokers.current.Load().broker, "")
	equal(t, f.addresses(), []string{first.address, second.address})

	second.Stop()
	go func() { _ = lastError(f.Admin().ListTopics(ctx)) }() // it retries until the test ends
	f.awaitWarning(second.address)
}

func TestLearnedAddressGetsNoTokenWithoutTLS(t *testing.T) {
	own := &broker{hostPort: "localhost:1", loopback: true}
	remote := &broker{hostPort: "bus.example:1", learned: true}
	c := &connection{config: &config{}, brokers: brokerList{all: []*broker{own, remote}}}
	c.brokers.current.Store(&visit{broker: remote})
	equal(t, c.choose("").broker, remote)
	equal(t, c.choose("secret").broker, own)
}

func TestConnectTimeout(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	is(t, err, nil)
	defer silent.Close()
	address := silent.Addr().String()
	is(t, errorOf(Connect(t.Context(), address, WithConnectTimeout(time.Millisecond))), ErrNetwork, address)
}
