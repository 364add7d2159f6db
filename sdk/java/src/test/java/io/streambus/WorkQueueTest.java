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
