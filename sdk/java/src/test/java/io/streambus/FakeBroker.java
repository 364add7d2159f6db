package io.streambus;

import com.google.protobuf.Empty;
import com.google.protobuf.Int32Value;
import io.grpc.InsecureServerCredentials;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerServiceDefinition;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;
import io.streambus.v1.AdminServiceGrpc;
import io.streambus.v1.ConsumeRequest;
import io.streambus.v1.ConsumeResponse;
import io.streambus.v1.DescribeClusterRequest;
import io.streambus.v1.DescribeClusterResponse;
import io.streambus.v1.ProduceRequest;
import io.streambus.v1.ProduceResponse;
import io.streambus.v1.RecordServiceGrpc;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Predicate;

/** A gRPC server whose Produce and Consume calls the test answers itself. */
final class FakeBroker implements AutoCloseable {
  /** The broker's side of one call. */
  record Exchange<Q, R>(BlockingQueue<Q> requests, StreamObserver<R> responses) {
    /** Skips other requests, such as heartbeats. */
    Q await(Predicate<Q> wanted) throws InterruptedException {
      Q request = requests.take();
      return wanted.test(request) ? request : await(wanted);
    }

    synchronized void send(R response) {
      responses.onNext(response);
    }
  }

  final BlockingQueue<Exchange<ProduceRequest, ProduceResponse>> produces =
      new LinkedBlockingQueue<>();
  final BlockingQueue<Exchange<ConsumeRequest, ConsumeResponse>> consumes =
      new LinkedBlockingQueue<>();
  final List<Metadata> headers = new CopyOnWriteArrayList<>();
  private final Server server;

  FakeBroker() throws IOException {
    server =
        NettyServerBuilder.forAddress(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                InsecureServerCredentials.create())
            .addService(health())
            .addService(new Records())
            .addService(new Cluster())
            .intercept(new HeaderRecorder())
            .build()
            .start();
  }

  String address() {
    return "localhost:" + server.getPort();
  }

  @Override
  public void close() {
    server.shutdownNow();
  }

  private static ServerServiceDefinition health() {
    var check =
        MethodDescriptor.newBuilder(
                ProtoUtils.marshaller(Empty.getDefaultInstance()),
                ProtoUtils.marshaller(Int32Value.getDefaultInstance()))
            .setType(MethodDescriptor.MethodType.UNARY)
            .setFullMethodName("grpc.health.v1.Health/Check")
            .build();
    return ServerServiceDefinition.builder("grpc.health.v1.Health")
        .addMethod(
            check,
            ServerCalls.asyncUnaryCall((request, responses) -> {
              responses.onNext(Int32Value.of(1));
              responses.onCompleted();
            }))
        .build();
  }

  private static <Q, R> StreamObserver<Q> accept(
      BlockingQueue<Exchange<Q, R>> calls, StreamObserver<R> responses) {
    var exchange = new Exchange<Q, R>(new LinkedBlockingQueue<>(), responses);
    calls.add(exchange);
    return new StreamObserver<>() {
      @Override
      public void onNext(Q request) {
        exchange.requests().add(request);
      }

      @Override
      public void onError(Throwable error) {}

      @Override
      public void onCompleted() {
        synchronized (exchange) {
          responses.onCompleted();
        }
      }
    };
  }

  private final class Records extends RecordServiceGrpc.RecordServiceImplBase {
    @Override
    public StreamObserver<ProduceRequest> produce(StreamObserver<ProduceResponse> responses) {
      return accept(produces, responses);
    }

    @Override
    public StreamObserver<ConsumeRequest> consume(StreamObserver<ConsumeResponse> responses) {
      return accept(consumes, responses);
    }
  }

  private static final class Cluster extends AdminServiceGrpc.AdminServiceImplBase {
    @Override
    public void describeCluster(
        DescribeClusterRequest request, StreamObserver<DescribeClusterResponse> responses) {
      responses.onNext(DescribeClusterResponse.getDefaultInstance());
      responses.onCompleted();
    }
  }

  private final class HeaderRecorder implements ServerInterceptor {
    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, R> call, Metadata metadata, ServerCallHandler<Q, R> next) {
      headers.add(metadata);
      return next.startCall(call, metadata);
    }
  }
}
