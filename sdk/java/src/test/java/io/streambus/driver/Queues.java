package io.streambus.driver;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.streambus.Job;
import io.streambus.NewRecord;
import io.streambus.PermanentFailureException;
import io.streambus.QueueWorker;
import io.streambus.RetryAfterException;
import io.streambus.StreamBus;
import io.streambus.StreamBusException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletionException;

/** The driver's commands for work queues. */
final class Queues {
  private Queues() {}

  static void add(StreamBus client, String name) throws IOException {
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    try {
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        String[] words = line.split(" ", 3);
        var job = NewRecord.of(words[0], words[1]).withHeader("from", "driver");
        long ms = Long.parseLong(words[2].replace("@", ""));
        var queue = client.queue(name);
        var added =
            words[2].startsWith("@")
                ? queue.add(job, Instant.ofEpochMilli(ms))
                : queue.add(job, Duration.ofMillis(ms));
        String id = added.join();
        Driver.OUT.println("added " + id + " " + queue.why(id).join().reason());
      }
    } catch (CompletionException e) {
      throw e.getCause() instanceof StreamBusException cause ? cause : e;
    }
    var info = client.queue(name).describe().join();
    Driver.OUT.println("unfinished " + (info.waiting() + info.delayed()));
  }

  static QueueWorker work(StreamBus client, String[] args) {
    return client
        .queue(args[2])
        .worker()
        .concurrency(Integer.parseInt(args[3]))
        .timeout(Duration.ofMillis(Long.parseLong(args[4])))
        .orderByKey()
        .attempts(3)
        .backoff(Duration.ofMillis(10), Duration.ofMillis(50))
        .deadLetters("dead")
        .start(job -> handle(client, job));
  }

  private static void handle(StreamBus client, Job job) throws InterruptedException {
    String value = job.text();
    String line = "%s %s %s %s".formatted(job.id(), job.attempt(), job.keyText(), value);
    Driver.OUT.println("begin " + line);
    switch (value) {
      case "poison" -> throw new IllegalStateException("the job is poison");
      case "reject" -> throw new PermanentFailureException("the job is useless");
      case "later" -> throw new RetryAfterException("the job is early", Duration.ofHours(1));
      default -> Driver.obey(client, value);
    }
    String ms = value.replace("block-", "");
    Thread.sleep(job.attempt() == 1 && ms.matches("\\d+") ? Long.parseLong(ms) : 0);
    Driver.OUT.println("end " + line);
  }
}
