package io.streambus;

import io.streambus.v1.CreateStreamRequest;
import io.streambus.v1.Lifetime;
import java.time.Duration;
import java.time.Instant;

/** The immutable settings of a stream to create. */
public final class NewStream {
  final CreateStreamRequest wire;

  private NewStream(CreateStreamRequest.Builder wire) {
    this.wire = wire.build();
  }

  /** Returns an empty stream. With {@code application/json} it holds messages, and else bytes. */
  public static NewStream of(String contentType) {
    return new NewStream(CreateStreamRequest.newBuilder().setContentType(contentType));
  }

  /** Returns a stream that begins with all of another stream in the same topic. */
  public static NewStream forkOf(String path) {
    return forkOf(path, "");
  }

  /** Returns a stream that begins with another stream's content up to this offset. */
  public static NewStream forkOf(String path, String offset) {
    return new NewStream(CreateStreamRequest.newBuilder().setForkPath(path).setForkOffset(offset));
  }

  /** Returns a copy with a time to live, which counts in whole seconds. */
  public NewStream withTtl(Duration ttl) {
    Check.between("ttl", ttl, Duration.ofSeconds(1), Duration.ofSeconds(Integer.MAX_VALUE));
    return with(Lifetime.newBuilder().setTtlSeconds((int) ttl.toSeconds()));
  }

  /** Returns a copy that expires at this time. */
  public NewStream withExpiry(Instant expiry) {
    return with(Lifetime.newBuilder().setExpiresAtMs(Check.epochMillis("expiry", expiry)));
  }

  private NewStream with(Lifetime.Builder lifetime) {
    return new NewStream(wire.toBuilder().setLifetime(lifetime));
  }
}
