package io.streambus;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.grpc.Deadline;
import io.grpc.Status;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;

/** Recognises a broker's main port without TLS, by its answer to an HTTP/1.1 request. */
final class MainPort {
  private static final String REQUEST =
      "GET /grpc HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";

  private MainPort() {}

  /** Waits up to a second for the connection, and another for the answer. */
  static boolean isAt(Address address, Deadline limit) {
    try (var socket = new Socket()) {
      socket.connect(
          new InetSocketAddress(address.host(), address.port()),
          Math.min(1000, remainingMs(limit)));
      socket.getOutputStream().write(REQUEST.getBytes(ISO_8859_1));
      Deadline deadline = limit.minimum(Deadline.after(1, SECONDS));
      byte[] bytes = new byte[4096];
      int size = 0;
      while (size < bytes.length) {
        socket.setSoTimeout(remainingMs(deadline));
        int count = socket.getInputStream().read(bytes, size, bytes.length - size);
        if (count < 0) {
          break;
        }
        size += count;
        String answer = new String(bytes, 0, size, ISO_8859_1);
        if (answer.startsWith("HTTP/1.") && answer.contains("\"remedy\"")) {
          return true;
        }
      }
      return false;
    } catch (IOException e) {
      return false;
    }
  }

  static StreamBusException error() {
    return new StreamBusException(
        Status.Code.FAILED_PRECONDITION,
        "INVALID_REQUEST",
        "This is the broker's main port, which doesn't serve gRPC.",
        "Connect to its grpcPort.",
        null);
  }

  /** A socket takes 0 for no limit. */
  private static int remainingMs(Deadline deadline) {
    return (int) Math.max(1, deadline.timeRemaining(MILLISECONDS));
  }
}
