package io.streambus;

import static java.util.concurrent.TimeUnit.SECONDS;

import com.google.protobuf.MessageLite;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ChannelCredentials;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.TlsChannelCredentials;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/** Creates channels with a client's settings. An empty name means none. */
record Channels(
    ChannelCredentials credentials,
    boolean allowInsecureToken,
    String name,
    Compression compression) {
  private static final int MAX_MESSAGE_BYTES = 17 << 20;

  boolean usesTls() {
    return credentials instanceof TlsChannelCredentials;
  }

  boolean mayGetToken(Address address) {
    return usesTls() || allowInsecureToken || address.isLoopback();
  }

  /** Each call names the cluster that {@code clusterId} returns then, unless that is empty. */
  ManagedChannel create(Address address, Executor workers, Supplier<String> clusterId) {
    var builder =
        Grpc.newChannelBuilderForAddress(address.host(), address.port(), credentials)
            .executor(workers)
            .userAgent("streambus-java/" + Connection.VERSION)
            .maxInboundMessageSize(MAX_MESSAGE_BYTES)
            .keepAliveTime(10, SECONDS)
            .keepAliveTimeout(5, SECONDS)
            .keepAliveWithoutCalls(true)
            // Without a policy, the library repeats only calls that the broker never accepted.
            .perRpcBufferLimit(MAX_MESSAGE_BYTES)
            .retryBufferSize(4L * MAX_MESSAGE_BYTES)
            .disableServiceConfigLookUp();
    builder.intercept(
        new AddedHeader(Call.key("streambus-client-name"), () -> name),
        new AddedHeader(Call.key("streambus-cluster-id"), clusterId));
    if (compression == Compression.GZIP) {
      builder.intercept(new Gzip());
    }
    return builder.build();
  }

  /** Adds a header to each call, unless its value is empty. */
  private record AddedHeader(Metadata.Key<String> key, Supplier<String> value)
      implements ClientInterceptor {
    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(
        MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
      return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
        @Override
        public void start(Listener<R> listener, Metadata headers) {
          String text = value.get();
          if (!text.isEmpty()) {
            headers.put(key, text);
          }
          super.start(listener, headers);
        }
      };
    }
  }

  /** Compresses requests, except those that are too small to gain, such as acknowledgements. */
  private static final class Gzip implements ClientInterceptor {
    private static final int MIN_BYTES = 256;

    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(
        MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
      return new SimpleForwardingClientCall<>(
          next.newCall(method, options.withCompression("gzip"))) {
        @Override
        public void sendMessage(Q message) {
          setMessageCompression(((MessageLite) message).getSerializedSize() >= MIN_BYTES);
          super.sendMessage(message);
        }
      };
    }
  }
}
