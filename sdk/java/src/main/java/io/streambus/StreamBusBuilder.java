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
  private String name = "";
  private Compression compression = Compression.NONE;
  private boolean discovery = true;
  private int connectTimeoutMs;
  private int sendTimeoutMs;
  private int deliveryTimeoutMs = 120_000;
  private int callTimeoutMs = 30_000;

  StreamBusBuilder(String servers) {
    addresses = Address.parseAll(servers);
  }

  /** Sets the name that the console shows for this client: 1 to 64 printable ASCII characters. */
  public StreamBusBuilder name(String name) {
    Check.that(
        name.matches("[ -~]{1,64}") && !name.isBlank(),
        "name is \"" + name + "\"; use 1 to 64 printable ASCII characters");
    // HTTP/2 forbids spaces at the ends of a header.
    this.name = name.strip();
    return this;
  }

  /** Sets the compression of requests and responses. The default is none. */
  public StreamBusBuilder compression(Compression compression) {
    this.compression = requireNonNull(compression, "compression");
    return this;
  }

  /**
   * Sets whether the client learns the addresses of the other brokers, as it does by default. Turn
   * it off behind a proxy or a load balancer.
   */
  public StreamBusBuilder discovery(boolean enabled) {
    discovery = enabled;
    return this;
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

  /** Limits {@link #connect} for all addresses together. By default, each gets ten seconds. */
  public StreamBusBuilder connectTimeout(Duration timeout) {
    connectTimeoutMs = Check.millis("connectTimeout", timeout);
    return this;
  }

  /**
   * Limits how long a send or a write waits for buffer space and for its answer. It then fails with
   * {@code REQUEST_TIMED_OUT}; see {@link StreamBusException#mayBeStored}. A record that was sent
   * is still retried, so that no later one overtakes it. By default, and in transactions, only
   * {@link #deliveryTimeout} applies.
   */
  public StreamBusBuilder sendTimeout(Duration timeout) {
    sendTimeoutMs = Check.millis("sendTimeout", timeout);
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
    var channels = new Channels(credentials, allowInsecureToken, name, compression);
    var exposed = addresses.stream().filter(address -> !channels.mayGetToken(address)).findFirst();
    var tokens = new Tokens(token, exposed.orElse(null));
    var tracing = new Tracing(telemetry == null ? Tracing.global() : telemetry);
    var timeouts =
        new Connection.Timeouts(connectTimeoutMs, sendTimeoutMs, deliveryTimeoutMs, callTimeoutMs);
    var connection = new Connection(addresses, channels, tokens, tracing, timeouts);
    try {
      connection.open();
      if (discovery) {
        connection.startDiscovery();
      }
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
