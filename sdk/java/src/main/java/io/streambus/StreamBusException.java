package io.streambus;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.grpc.Metadata;
import io.grpc.Status;
import io.streambus.v1.Problem;
import java.net.URLDecoder;
import java.util.List;
import java.util.Objects;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** A call has failed. The client has already retried it, if that was safe and could help. */
public final class StreamBusException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final Status.Code code;
  private final String name;
  private final String remedy;
  private final boolean safeToRepeat;
  private boolean notStored;
  private boolean turnedAway;

  StreamBusException(
      Status.Code code, String name, String what, String remedy, @Nullable Throwable cause) {
    this(code, name, (name + ": " + what + " " + remedy).strip(), remedy, cause, false);
  }

  private StreamBusException(
      Status.Code code,
      String name,
      String message,
      String remedy,
      @Nullable Throwable cause,
      boolean safeToRepeat) {
    super(message, cause);
    this.code = code;
    this.name = name;
    this.remedy = remedy;
    this.safeToRepeat = safeToRepeat;
  }

  /** Returns the gRPC status code, such as {@code NOT_FOUND}. */
  public Status.Code code() {
    return code;
  }

  /** Returns the name in docs/reference/errors.md, such as {@code KEY_CHANGED}. */
  public String name() {
    return name;
  }

  /** Returns what to do about the error. The message includes it. */
  public String remedy() {
    return remedy;
  }

  /**
   * Returns whether the record of a failed send may be stored all the same, now or later. If not,
   * sending it again can't cause a duplicate. For other calls it is always true.
   */
  public boolean mayBeStored() {
    return !notStored;
  }

  /** Returns the same error for a record that is certainly not stored. */
  StreamBusException notStored() {
    StreamBusException copy = copy();
    copy.notStored = true;
    return copy;
  }

  boolean safeToRepeat() {
    return safeToRepeat || turnedAway;
  }

  /** Returns whether the connection was closing, so that the call never began. */
  boolean isTurnedAway() {
    return turnedAway;
  }

  boolean isOutage() {
    return code == Status.Code.UNAVAILABLE || code == Status.Code.DEADLINE_EXCEEDED;
  }

  boolean isMissingQueue() {
    return isNamed("UNKNOWN_TOPIC_OR_PARTITION", "GROUP_ID_NOT_FOUND");
  }

  boolean isNamed(String... names) {
    return List.of(names).contains(name);
  }

  /** Returns the same error with the stack trace of this thread. */
  StreamBusException copy() {
    var copy = new StreamBusException(code, name, getMessage(), remedy, getCause(), safeToRepeat);
    copy.notStored = notStored;
    return copy;
  }

  static StreamBusException of(Status status, Metadata trailers) {
    String name = trailers.get(Call.key("streambus-error"));
    String what = Objects.toString(status.getDescription(), status.getCode().name());
    if (name != null) {
      String remedy =
          percentDecode(Objects.toString(trailers.get(Call.key("streambus-remedy")), ""));
      boolean safe = "safe".equals(trailers.get(Call.key("streambus-retry")));
      return new StreamBusException(status.getCode(), name, what, remedy, null, safe);
    }
    // The library reports this only for streams above a GOAWAY's last, and has no code for it. It
    // repeats such a call by itself only if the GOAWAY names no error.
    if (what.startsWith("Abrupt GOAWAY closed sent stream")) {
      StreamBusException error = unavailable(brief(what), null);
      error.turnedAway = true;
      return error;
    }
    Throwable cause = status.getCause();
    boolean tls = false;
    for (Throwable link = cause; link != null; link = link.getCause()) {
      tls |= link instanceof SSLException;
      what = Objects.toString(link.getMessage(), what);
    }
    what = brief(what);
    if (tls) {
      return new StreamBusException(
          Status.Code.UNAVAILABLE,
          "TLS_HANDSHAKE_FAILED",
          what,
          "Check that the broker uses TLS under this name, that tlsCa() names its authority, and"
              + " whether it needs tlsCertificate().",
          cause);
    }
    return switch (status.getCode()) {
      // The library reports broken connections and streams with all of these.
      case UNAVAILABLE, INTERNAL, UNKNOWN, CANCELLED -> unavailable(what, cause);
      case DEADLINE_EXCEEDED -> timedOut(cause);
      default ->
          new StreamBusException(
              status.getCode(),
              "UNKNOWN_SERVER_ERROR",
              what,
              "Check the address, and any proxy in front of the broker.",
              cause);
    };
  }

  static StreamBusException of(Problem problem) {
    return of(Status.Code.ABORTED, problem);
  }

  static StreamBusException of(Status.Code code, Problem problem) {
    String what = problem.getMessage().replaceFirst("\\.?\\z", ".");
    return new StreamBusException(code, problem.getName(), what, problem.getRemedy(), null);
  }

  static StreamBusException unavailable(String what, @Nullable Throwable cause) {
    return new StreamBusException(
        Status.Code.UNAVAILABLE,
        "NETWORK_EXCEPTION",
        what,
        "Check that the broker is running.",
        cause);
  }

  static StreamBusException endedEarly() {
    return unavailable("The broker ended the call.", null);
  }

  static StreamBusException timedOut(@Nullable Throwable cause) {
    return new StreamBusException(
        Status.Code.DEADLINE_EXCEEDED,
        "REQUEST_TIMED_OUT",
        "No answer came in time.",
        "Check the broker. A write may have succeeded.",
        cause);
  }

  static StreamBusException timedOutAfterSending(@Nullable Throwable cause) {
    return new StreamBusException(
        Status.Code.DEADLINE_EXCEEDED,
        "REQUEST_TIMED_OUT",
        "No answer came in time, and the record may still be stored.",
        "Check the broker. Sending the record again may store it twice.",
        cause);
  }

  static StreamBusException timedOutBeforeSending(@Nullable Throwable cause) {
    return new StreamBusException(
            Status.Code.DEADLINE_EXCEEDED,
            "REQUEST_TIMED_OUT",
            "The record couldn't be sent in time, and was not stored.",
            "Check the broker, and send the record again.",
            cause)
        .notStored();
  }

  /** Also restores the thread's interrupt flag. */
  static StreamBusException interrupted(InterruptedException cause) {
    Thread.currentThread().interrupt();
    return new StreamBusException(
        Status.Code.CANCELLED,
        "INTERRUPTED",
        "The thread was interrupted while it waited.",
        "A write may still succeed.",
        cause);
  }

  /** Cuts off the hex dumps and web pages that the library appends. */
  private static String brief(String text) {
    String line = text.lines().findFirst().orElse("").replaceAll(": \\p{XDigit}{16,}", "");
    return line.endsWith(".") ? line : line + ".";
  }

  private static String percentDecode(String text) {
    try {
      return URLDecoder.decode(text.replace("+", "%2B"), UTF_8);
    } catch (IllegalArgumentException e) {
      return text;
    }
  }
}
