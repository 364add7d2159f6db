package io.streambus;

import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One attempt at a gRPC call. Any thread may use it, and its listeners run on a worker. */
final class Call<Q, R> {
  final Connection.Route route;
  private final ClientCall<Q, R> call;
  private boolean writable = true;

  Call(Connection.Route route, MethodDescriptor<Q, R> method, @Nullable Deadline deadline) {
    this.route = route;
    // In a gRPC server, the call would otherwise end with the request that happened to open it.
    io.grpc.Context previous = io.grpc.Context.ROOT.attach();
    try {
      call = route.channel().newCall(method, CallOptions.DEFAULT.withDeadline(deadline));
    } finally {
      io.grpc.Context.ROOT.detach(previous);
    }
  }

  static Metadata.Key<String> key(String name) {
    return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
  }

  /** Sends the first request, and asks for one message. {@code onEnd} gets null after a success. */
  synchronized void start(
      Q first,
      Map<String, String> metadata,
      Consumer<R> onMessage,
      Consumer<@Nullable StreamBusException> onEnd) {
    var headers = new Metadata();
    metadata.forEach((name, value) -> headers.put(key(name), value));
    if (!route.token().isEmpty()) {
      headers.put(key("authorization"), "Bearer " + route.token());
    }
    call.start(
        new ClientCall.Listener<>() {
          @Override
          public void onMessage(R message) {
            onMessage.accept(message);
          }

          @Override
          public void onClose(Status status, Metadata trailers) {
            onEnd.accept(status.isOk() ? null : StreamBusException.of(status, trailers));
          }
        },
        headers);
    requestNext();
    send(first);
  }

  /** Sends the only request. {@code onEnd} gets either the answer or an error. */
  void unary(
      Q request,
      Map<String, String> metadata,
      BiConsumer<@Nullable R, @Nullable StreamBusException> onEnd) {
    var answer = new AtomicReference<R>();
    start(
        request,
        metadata,
        answer::set,
        error -> {
          boolean empty = error == null && answer.get() == null;
          onEnd.accept(answer.get(), empty ? StreamBusException.endedEarly() : error);
        });
    halfClose();
  }

  void requestNext() {
    call.request(1);
  }

  synchronized void send(Q request) {
    if (writable) {
      call.sendMessage(request);
    }
  }

  synchronized void halfClose() {
    if (writable) {
      writable = false;
      call.halfClose();
    }
  }

  synchronized void cancel() {
    writable = false;
    call.cancel("The client ended the call", null);
  }
}
