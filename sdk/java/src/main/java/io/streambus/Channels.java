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
import io.grpc.stub.MetadataUtils;
import java.util.concurrent.Executor;

/** Creates channels with a client's settings. An empty name means none. */
record Channels(
    ChannelCredentials credentials,
    boolean allowInsecureToken,
    String name,
    Compression compression) {

  boolean usesTls() {
    return credentials instanceof TlsChannelCredentials;
  }

  boolean mayGetToken(Address address) {
    return usesTls() || allowInsecureToken || address.isLoopback();
  }

  ManagedChannel create(Address address, Executor workers) {
    var builder =
        Grpc.newChannelBuilderForAddress(address.host(), address.port(), credentials)
            .executor(workers)
            .userAgent("streambus-java/" + Connection.VERSION)
            .maxInboundMessageSize(17 << 20)
            .keepAliveTime(10, SECONDS)
            .keepAliveTimeout(5, SECONDS)
            .keepAliveWithoutCalls(true)
            .disableRetry()
            .disableServiceConfigLookUp();
    if (!name.isEmpty()) {
      var headers = new Metadata();
      headers.put(Call.key("streambus-client-name"), name);
      builder.intercept(MetadataUtils.newAttachHeadersInterceptor(headers));
    }
    if (compression == Compression.GZIP) {
      builder.intercept(new Gzip());
    }
    return builder.build();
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
