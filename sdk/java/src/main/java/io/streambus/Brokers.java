package io.streambus;

import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The program's addresses, those that it has learned, and their channels. One is in use. */
final class Brokers {
  private static final int MAX_LEARNED = 256;

  private final List<Address> given;
  private final Function<Address, ManagedChannel> newChannel;
  private final Predicate<Address> mayGetToken;
  private final Map<Address, ManagedChannel> channels = new HashMap<>();
  private List<Address> all;
  private Address current;
  private int moves;
  private boolean closed;

  Brokers(
      List<Address> given,
      Function<Address, ManagedChannel> newChannel,
      Predicate<Address> mayGetToken) {
    this.given = given.stream().map(Address::withoutScheme).distinct().toList();
    this.newChannel = newChannel;
    this.mayGetToken = mayGetToken;
    all = this.given;
    current = all.get(0);
  }

  List<Address> given() {
    return given;
  }

  synchronized Connection.Route route(String token) {
    // A token may appear after an address was learned. Tokens guards the program's own addresses.
    while (!token.isEmpty() && !given.contains(current) && !mayGetToken.test(current)) {
      use(next());
    }
    return new Connection.Route(moves, current, channel(current), token);
  }

  synchronized ManagedChannel channel(Address address) {
    ManagedChannel channel = channels.computeIfAbsent(address, newChannel);
    if (closed) {
      channel.shutdownNow();
    } else if (channel.getState(false) == ConnectivityState.TRANSIENT_FAILURE) {
      // An idle channel connects at once. The library's own delay grows to two minutes.
      channel.enterIdle();
    }
    return channel;
  }

  synchronized void use(Address address) {
    current = address;
    moves++;
  }

  /** Moves to the next address. Returns false if another call just did. */
  synchronized boolean moveOn(Connection.Route failed) {
    if (failed.moves() != moves) {
      return false;
    }
    use(next());
    return true;
  }

  /** Replaces the learned addresses with those that {@code source} has named. */
  synchronized void learn(Address source, List<String> texts) {
    Stream<Address> learned =
        texts.stream()
            .flatMap(text -> Address.tryParse(text).stream())
            .map(Address::withoutScheme)
            // Another machine's loopback address would lead to whatever runs on this one.
            .filter(address -> source.isLoopback() || !address.isLoopback())
            .limit(MAX_LEARNED);
    all = Stream.concat(given.stream(), learned).distinct().toList();
    for (Address address : List.copyOf(channels.keySet())) {
      if (!all.contains(address) && !address.equals(current)) {
        channels.remove(address).shutdown();
      }
    }
  }

  /** Fails the calls that still wait for a learned address, which may be out of our reach. */
  synchronized boolean abandonIfConnecting(Connection.Route route) {
    if (route.moves() == moves
        && !given.contains(route.address())
        && route.channel().getState(false) == ConnectivityState.CONNECTING) {
      channels.remove(route.address());
      route.channel().shutdownNow();
      return true;
    }
    return false;
  }

  /** Returns the next few addresses. The first may be the current broker under another name. */
  synchronized List<Address> others(int max) {
    int index = all.indexOf(current);
    return Stream.concat(all.stream().skip(index + 1L), all.stream().limit(Math.max(0, index)))
        .limit(max)
        .toList();
  }

  ManagedChannel unsharedChannel(Address address) {
    return newChannel.apply(address);
  }

  /** Moves to the witness and fails the silent broker's calls, unless one has just moved on. */
  synchronized boolean abandon(Connection.Route silent, Address witness) {
    if (silent.moves() != moves) {
      return false;
    }
    use(witness);
    channels.remove(silent.address());
    silent.channel().shutdownNow();
    return true;
  }

  synchronized void close() {
    closed = true;
    channels.values().forEach(ManagedChannel::shutdownNow);
  }

  private Address next() {
    return all.get((all.indexOf(current) + 1) % all.size());
  }
}
