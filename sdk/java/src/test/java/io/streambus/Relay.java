package io.streambus;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;

/** Forwards connections to the broker, and loses its answers on request. */
final class Relay implements AutoCloseable {
  private final ServerSocket listener;
  private final List<Socket> sockets = new CopyOnWriteArrayList<>();
  private final Set<Socket> muted = ConcurrentHashMap.newKeySet();
  private final Address broker = Address.parseAll(BrokerFixture.SERVER).get(0);

  /** A thread that waits in accept may still get a connection after the listener has closed. */
  private volatile boolean down;

  Relay() throws IOException {
    listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    new Thread(this::accept).start();
  }

  String address() {
    return "localhost:" + listener.getLocalPort();
  }

  /** Drops what the broker sends on the current connections. */
  void mute() {
    muted.addAll(sockets);
  }

  void cut() throws IOException {
    for (Socket socket : sockets) {
      socket.close();
    }
  }

  void goDown() throws IOException {
    down = true;
    listener.close();
    cut();
  }

  @Override
  public void close() throws IOException {
    goDown();
  }

  @SuppressWarnings("AddressSelection") // The broker listens on the first address of its name.
  private void accept() {
    try {
      while (true) {
        Socket near = listener.accept();
        Socket far = new Socket(broker.host(), broker.port());
        sockets.add(near);
        new Thread(() -> copy(near, far)).start();
        new Thread(() -> copy(far, near)).start();
      }
    } catch (IOException expected) {
      // The listener is closed.
    }
  }

  private void copy(Socket from, Socket to) {
    byte[] buffer = new byte[65536];
    try (from;
        to) {
      int count;
      while ((count = from.getInputStream().read(buffer)) > 0 && !down) {
        if (!muted.contains(to)) {
          to.getOutputStream().write(buffer, 0, count);
        }
      }
    } catch (IOException expected) {
      // The connection is cut.
    }
  }
}
