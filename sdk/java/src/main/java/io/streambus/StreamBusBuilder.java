package io.streambus;

import static java.util.Objects.requireNonNull;

import io.grpc.InsecureChannelCredentials;
import io.opentelemetry.api.OpenTelemetry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Configures a client. Get one from {@link StreamBus#builder}. */
public final class StreamBusBuilder {
  private final List<Address> addresses;
  private Supplier<String> token = () -> Objects.toString(System.getenv("STREAMBUS_TOKEN"), "");
  private boolean allowInsecureToken;
  private @Nullable Path ca = pathFrom("STREAMBUS_TLS_CA");
  private @Nullable Path certificate = pathFrom("STREAMBUS_TLS_CERT");
  private @Nullable Path key = pathFrom("STREAMBUS_TLS_KEY");
  private @Nullable OpenTelemetry telemetry;
  private int deliveryTimeoutMs = 120_000;
  private int callTimeoutMs = 30_000;

  StreamBusBuilder(String servers) {
    addresses = Address.parseAll(servers);
  }

  /** Sets the token. The default is the variable {@code STREAMBUS_TOKEN}. */
  public StreamBusBuilder token(String token) {
    return token(() -> token);
  }

  /** Sets a function that is asked for a token at first, and whenever the broker refuses one. */
  public StreamBusBuilder token(Supplier<String> token) {
    this.token = requireNonNull(token, "token");
    return this;
  }

  /** Allows sending the token without TLS to other machines, where the network can read it. */
  public StreamBusBuilder allowInsecureToken() {
    allowInsecureToken = true;
    return this;
  }

  /**
   * Turns TLS on, and trusts the certificates of this PEM file. The default is the variable {@code
   * STREAMBUS_TLS_CA}, or else the JVM's trust store.
   */
  public StreamBusBuilder tlsCa(Path file) {
    ca = requireNonNull(file, "file");
    return this;
  }

  /**
   * Turns TLS on, and presents a client certificate from these PEM files. The defaults are the
   * variables {@code STREAMBUS_TLS_CERT} and {@code STREAMBUS_TLS_KEY}.
   */
  public StreamBusBuilder tlsCertificate(Path certificate, Path key) {
    this.certificate = requireNonNull(certificate, "certificate");
    this.key = requireNonNull(key, "key");
    return this;
  }

  /** Sets how long records and commits are retried: two minutes by default, and four at most. */
  public StreamBusBuilder deliveryTimeout(Duration timeout) {
    // A partition may forget a producer after five minutes, and would then store a retry twice.
    Check.between("deliveryTimeout", timeout, Duration.ofMillis(1), Duration.ofMinutes(4));
    deliveryTimeoutMs = (int) timeout.toMillis();
    return this;
  }

  /** Sets how long other calls may take, with their retries. The default is 30 seconds. */
  public StreamBusBuilder callTimeout(Duration timeout) {
    callTimeoutMs = Check.millis("callTimeout", timeout);
    return this;
  }

  /** Sets where spans go. The default is the global instance at the time of {@link #connect}. */
  public StreamBusBuilder openTelemetry(OpenTelemetry telemetry) {
    this.telemetry = requireNonNull(telemetry, "telemetry");
    return this;
  }

  /**
   * Connects to the first broker that is serving.
   *
   * @throws StreamBusException if none is
   */
  public StreamBus connect() {
    boolean tls = ca != null || certificate != null || key != null || hasScheme("https");
    Check.that(
        !(tls && hasScheme("http")),
        "An address of "
            + addresses
            + " begins with http://, but TLS is on; use https://, or remove the TLS options and"
            + " STREAMBUS_TLS variables");
    var credentials =
        tls ? Pem.credentials(ca, certificate, key) : InsecureChannelCredentials.create();
    var remote = addresses.stream().filter(address -> !address.isLoopback()).findFirst();
    var tokens = new Tokens(token, tls || allowInsecureToken ? null : remote.orElse(null));
    var tracing = new Tracing(telemetry == null ? Tracing.global() : telemetry);
    var connection = new Connection(tokens, tracing, deliveryTimeoutMs, callTimeoutMs);
    try {
      connection.open(addresses, credentials);
    } catch (RuntimeException e) {
      connection.close();
      throw e;
    }
    return new StreamBus(connection);
  }

  private boolean hasScheme(String scheme) {
    return addresses.stream().anyMatch(address -> address.scheme().equals(scheme));
  }

  private static @Nullable Path pathFrom(String variable) {
    String value = System.getenv(variable);
    return value == null || value.isBlank() ? null : Path.of(value.strip());
  }
}
