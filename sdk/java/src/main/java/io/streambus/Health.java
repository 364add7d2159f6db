package io.streambus;

import static java.util.concurrent.TimeUnit.SECONDS;

import com.google.protobuf.Empty;
import com.google.protobuf.Int32Value;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.protobuf.ProtoUtils;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Asks a broker whether it is serving. */
final class Health {
  private static final int SERVING = 1;

  // These two types have the wire format of the real ones, which saves a dependency.
  private static final MethodDescriptor<Empty, Int32Value> CHECK =
      MethodDescriptor.newBuilder(
              ProtoUtils.marshaller(Empty.getDefaultInstance()),
              ProtoUtils.marshaller(Int32Value.getDefaultInstance()))
          .setType(MethodDescriptor.MethodType.UNARY)
          .setFullMethodName("grpc.health.v1.Health/Check")
          .build();

  private Health() {}

  /** Shortens a deadline, so that a silent broker leaves time for the others. */
  static Deadline limit(Deadline deadline) {
    return deadline.minimum(Deadline.after(10, SECONDS));
  }

  /** Completes with the problem, or with null if the broker is serving. */
  static CompletableFuture<@Nullable StreamBusException> check(
      Connection.Route route, Deadline deadline) {
    var problem = new CompletableFuture<@Nullable StreamBusException>();
    var anonymous = new Connection.Route(route.moves(), route.address(), route.channel(), "");
    new Call<>(anonymous, CHECK, deadline)
        .unary(
            Empty.getDefaultInstance(),
            Map.of(),
            (status, error) -> {
              if (error == null && status.getValue() != SERVING) {
                problem.complete(StreamBusException.unavailable("The broker is not ready.", null));
              } else if (error != null && error.code() == Status.Code.DEADLINE_EXCEEDED) {
                problem.complete(
                    StreamBusException.unavailable("The broker doesn't answer.", null));
              } else {
                problem.complete(error);
              }
            });
    return problem;
  }
}
