package io.streambus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

class WorkQueueTest extends BrokerFixture {
  private final WorkQueue queue = client.queue(group);

  @Test
  void reportsTheJobOfAHandlerThatClosesItsClient() {
    queue.add(NewRecord.of("tea")).join();
    var other = StreamBus.connect(SERVER);
    other.queue(group).work(job -> other.close());
    var info = queue.describe().join();
    assertEquals(List.of(1L, 0), List.of(info.done(), info.workers()));
  }

  /** Its handler waits for the shutdown hook, which closes the client. */
  static final class Exiting {
    public static void main(String[] args) {
      var client = StreamBus.connect(args[0]);
      Runtime.getRuntime().addShutdownHook(new Thread(client::close));
      client.queue(args[1]).worker().timeout(Duration.ofHours(1)).start(job -> System.exit(7));
    }
  }

  @Test
  void aShutdownHookDoesNotWaitForTheHandlerThatExits() throws Exception {
    String id = queue.add(NewRecord.of("tea")).join();
    String java = System.getProperty("java.home") + "/bin/java";
    String classes = System.getProperty("java.class.path");
    var child =
        new ProcessBuilder(java, "-cp", classes, Exiting.class.getName(), SERVER, group).start();
    try {
      assertEquals(7, child.waitFor());
    } finally {
      child.destroyForcibly();
    }
    assertEquals(
        "java.lang.IllegalStateException: the handler called System.exit",
        queue.why(id).join().lastError());
  }

  @Test
  void namesAnExceptionWhoseOwnMethodsFail() {
    var broken =
        new IllegalStateException() {
          @Override
          public String getMessage() {
            throw new StackOverflowError();
          }
        };
    broken.addSuppressed(new IllegalArgumentException("no tea", broken));
    assertEquals(
        broken.getClass().getName() + "; from java.lang.IllegalArgumentException: no tea",
        Reasons.of(broken));
  }

  @Test
  void interruptsAHandlerAtItsTimeout() throws InterruptedException {
    queue.add(NewRecord.of("tea")).join();
    var interrupted = new CountDownLatch(1);
    JobHandler handler =
        job -> {
          try {
            new CountDownLatch(1).await();
          } finally {
            interrupted.countDown();
          }
        };
    var worker = queue.worker().timeout(Duration.ofSeconds(1)).attempts(1).start(handler);
    interrupted.await();
    worker.close();
    try (var letters = client.subscription(group + ".dead").open()) {
      String reason = letters.iterator().next().header("dead-letter-reason").orElseThrow();
      assertTrue(reason.contains("longer than its timeout"), reason);
    }
  }
}
