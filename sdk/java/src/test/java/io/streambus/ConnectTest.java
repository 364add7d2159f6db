package io.streambus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.ConnectivityState;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Status;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

class ConnectTest {
  private static final Channels PLAIN =
      new Channels(InsecureChannelCredentials.create(), false, "", Compression.NONE);

  private static ServerSocket silentServer() throws IOException {
    return new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
  }

  /** Its channels stay idle, unless a test connects them. */
  private static Brokers brokers(String given) {
    return new Brokers(
        Address.parseAll(given),
        address -> PLAIN.create(address, Runnable::run, () -> ""),
        PLAIN::mayGetToken);
  }

  private static String visit(Brokers brokers, String token, int count) {
    var hosts = new ArrayList<String>();
    for (int i = 0; i < count; i++) {
      var route = brokers.route(token);
      hosts.add(route.address().host());
      brokers.moveOn(route);
    }
    return String.join(" ", hosts);
  }

  @Test
  void sendsTheNameAndTheEncodingWithEveryCall() throws Exception {
    try (var broker = new FakeBroker();
        var client =
            StreamBus.builder(broker.address())
                .name("my shop")
                .compression(Compression.GZIP)
                .discovery(false)
                .connect()) {
      client.admin().describeCluster().join();
      assertEquals(2, broker.headers.size());
      for (var headers : broker.headers) {
        assertEquals("my shop", headers.get(Call.key("streambus-client-name")));
        assertEquals("gzip", headers.get(Call.key("grpc-encoding")));
      }
    }
  }

  @Test
  void givesUpAtTheConnectTimeout() throws Exception {
    try (var silent = silentServer()) {
      String address = "localhost:" + silent.getLocalPort();
      var builder = StreamBus.builder(address).connectTimeout(Duration.ofMillis(50));
      var error = assertThrows(StreamBusException.class, builder::connect);
      assertEquals("REQUEST_TIMED_OUT", error.name());
      assertTrue(error.getMessage().contains(address), error.getMessage());
    }
  }

  @Test
  void warnsOnceForEachOutage() throws Exception {
    BlockingQueue<String> warnings = new LinkedBlockingQueue<>();
    Logger logger = Logger.getLogger("io.streambus");
    try (var broker = new FakeBroker();
        var client = StreamBus.connect(broker.address())) {
      logger.setFilter(
          line -> !line.getMessage().contains(broker.address()) || warnings.add(line.getMessage()));
      for (String cause : List.of("first", "second")) {
        var sent = client.send(cause, NewRecord.of("a"));
        for (int attempt = 0; attempt < 3; attempt++) {
          broker
              .produces
              .take()
              .responses()
              .onError(Status.UNAVAILABLE.withDescription(cause + " cause").asException());
        }
        broker.produces.take().responses().onError(Status.NOT_FOUND.asException());
        assertThrows(StreamBusException.class, () -> Futures.await(sent));
        String warning = warnings.take();
        assertTrue(warning.contains("retrying") && warning.contains(cause + " cause"), warning);
        client.admin().describeCluster().join();
      }
      assertEquals(List.of(), List.copyOf(warnings));
    } finally {
      logger.setFilter(null);
    }
  }

  @Test
  void learnedAddressesFollowTheGivenOnesAndReplaceEachOther() {
    var brokers = brokers("a.invalid,http://b.invalid,a.invalid");
    var source = brokers.given().get(0);
    brokers.learn(source, List.of("c.invalid:1", "b.invalid:10400", "no address", "localhost:1"));
    assertEquals("a.invalid b.invalid c.invalid", visit(brokers, "", 3));
    brokers.learn(source, List.of("d.invalid:1"));
    assertEquals("a.invalid b.invalid d.invalid", visit(brokers, "", 3));
    brokers.close();
  }

  @Test
  void aTokenSkipsLearnedAddressesThatWouldExposeIt() {
    var brokers = brokers("localhost");
    brokers.learn(brokers.given().get(0), List.of("far.invalid:1", "127.0.0.1:1"));
    assertEquals("localhost far.invalid 127.0.0.1", visit(brokers, "", 3));
    assertEquals("localhost 127.0.0.1 localhost", visit(brokers, "secret", 3));
    brokers.close();
  }

  @Test
  void abandonsALearnedAddressThatStaysSilent() throws Exception {
    try (var silent = silentServer()) {
      var brokers = brokers("localhost");
      brokers.learn(brokers.given().get(0), List.of("localhost:" + silent.getLocalPort()));
      brokers.moveOn(brokers.route(""));
      var route = brokers.route("");
      route.channel().getState(true);
      try (var accepted = silent.accept()) {
        assertTrue(accepted.getInputStream().read() > 0);
        assertTrue(brokers.abandonIfConnecting(route));
        assertEquals(ConnectivityState.SHUTDOWN, route.channel().getState(false));
      }
      brokers.close();
    }
  }
}
