package io.streambus.driver;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.propagation.ContextPropagators;
import io.opentelemetry.exporter.otlp.http.trace.OtlpHttpSpanExporter;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.BatchSpanProcessor;
import io.opentelemetry.sdk.trace.samplers.Sampler;
import io.streambus.Compression;
import io.streambus.ConsumerBuilder;
import io.streambus.GroupConsumer;
import io.streambus.NewRecord;
import io.streambus.RebalanceListener;
import io.streambus.ReceivedRecord;
import io.streambus.Start;
import io.streambus.StreamBus;
import io.streambus.StreamBusException;
import io.streambus.TopicPartition;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;

/** The program that the shared behaviour test runs; see test/sdk/README.md. */
public final class Driver {
  static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);

  private static final class PrintingListener implements RebalanceListener {
    @Override
    public void onAssigned(TopicPartition partition) {
      report("assigned", partition);
    }

    @Override
    public void onRevoked(TopicPartition partition) {
      report("revoked", partition);
    }

    @Override
    public void onLost(TopicPartition partition) {
      report("lost", partition);
    }

    private static void report(String kind, TopicPartition partition) {
      OUT.println(kind + " " + partition.topic() + " " + partition.partition());
    }
  }

  private Driver() {}

  public static void main(String[] args) throws IOException {
    if (args[0].equals("bench-kafka")) {
      OUT.println("seconds " + Bench.of(args).kafka(args[1]));
      return;
    }
    String endpoint = System.getenv("DRIVER_OTLP_ENDPOINT");
    if (endpoint != null) {
      exportSpans(endpoint);
    }
    try (var client = connect(args[1])) {
      switch (args[0]) {
        case "produce" -> produce(client, args[2]);
        case "subscribe" -> subscribe(client, args[2]);
        case "consume" -> {
          var consumer =
              consumer(client, args).start(record -> work(client, record, Long.parseLong(args[5])));
          stopAtEndOfInput(client, consumer::close);
          consumer.await();
        }
        case "consume-batches" ->
            await(
                consumer(client, args)
                    .maxBatchSize(Integer.parseInt(args[5]))
                    .startBatches(Driver::work));
        case "add" -> Queues.add(client, args[2]);
        case "redrive" -> {
          var redriven = client.queue(args[2]).redrive(args[3], false).join();
          OUT.println("redriven " + redriven.sent() + " " + redriven.missing());
        }
        case "work" -> {
          var worker = Queues.work(client, args);
          stopAtEndOfInput(client, worker::close);
          worker.await();
        }
        case "iterate" -> iterate(client, args);
        case "transform" -> transform(client, args);
        case "bench" -> OUT.println("seconds " + Bench.of(args).streamBus(client));
        default -> throw new IllegalArgumentException("Unknown command " + args[0]);
      }
    } catch (StreamBusException | IllegalArgumentException e) {
      System.err.println(e.getMessage());
      OUT.println("error " + (e instanceof StreamBusException known ? known.name() : "USAGE"));
      System.exit(1);
    }
    System.exit(0);
  }

  private static StreamBus connect(String servers) {
    var builder = StreamBus.builder(servers);
    setting("TOKEN_FILE").ifPresent(file -> builder.token(() -> read(file)));
    setting("NAME").ifPresent(builder::name);
    setting("CONNECT_TIMEOUT_MS").map(Driver::millis).ifPresent(builder::connectTimeout);
    setting("SEND_TIMEOUT_MS").map(Driver::millis).ifPresent(builder::sendTimeout);
    return builder
        .compression(is("COMPRESSION", "gzip") ? Compression.GZIP : Compression.NONE)
        .discovery(!is("DISCOVERY", "off"))
        .connect();
  }

  private static Optional<String> setting(String name) {
    return Optional.ofNullable(System.getenv("DRIVER_" + name));
  }

  private static boolean is(String name, String value) {
    return setting(name).filter(value::equals).isPresent();
  }

  private static Duration millis(String text) {
    return Duration.ofMillis(Long.parseLong(text));
  }

  private static Start start() {
    return setting("FROM_MS")
        .map(text -> Start.at(Instant.ofEpochMilli(Long.parseLong(text))))
        .orElse(Start.earliest());
  }

  private static void produce(StreamBus client, String topic) throws IOException {
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    var printed = new Semaphore(0);
    int count = 0;
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      int number = count++;
      String[] fields = line.split(" ", 2);
      var record = NewRecord.of(fields[0], fields.length > 1 ? fields[1] : "");
      var _ =
          client
              .send(topic, record)
              .whenComplete((receipt, error) -> {
                OUT.println(
                    error instanceof StreamBusException e
                        ? "failed " + number + " " + e.name()
                        : "stored " + number + " " + receipt.partition() + " " + receipt.offset());
                printed.release();
              });
    }
    printed.acquireUninterruptibly(count);
  }

  private static void subscribe(StreamBus client, String topic) {
    try (var records = client.subscription(topic).from(start()).open()) {
      atEndOfInput(records::close);
      for (var record : records) {
        OUT.println("record " + record.partition() + " " + record.offset() + " " + record.text());
      }
    }
  }

  private static ConsumerBuilder member(StreamBus client, String[] args) {
    var builder = client.consumer(args[2], args[3]).from(start());
    setting("INSTANCE_ID").ifPresent(builder::instanceId);
    return is("HOOKS", "on") ? builder.rebalanceListener(new PrintingListener()) : builder;
  }

  private static ConsumerBuilder consumer(StreamBus client, String[] args) {
    return member(client, args)
        .deadLetters(args[4])
        .attempts(3)
        .backoff(Duration.ofMillis(10), Duration.ofMillis(50));
  }

  private static void print(String kind, ReceivedRecord record) {
    OUT.println(
        "%s %s %s %s %s %s"
            .formatted(
                kind,
                record.topic(),
                record.partition(),
                record.offset(),
                record.attempt(),
                record.text()));
  }

  private static void work(StreamBus client, ReceivedRecord record, long workMs)
      throws InterruptedException {
    print("begin", record);
    if ("crash".equals(record.text())) {
      Runtime.getRuntime().halt(3);
    }
    Thread.sleep(workMs);
    obey(client, String.valueOf(record.text()));
    refusePoison(record);
    print("end", record);
  }

  private static void work(List<ReceivedRecord> records) {
    ReceivedRecord first = records.get(0);
    OUT.println("batch " + first.topic() + " " + first.partition() + " " + records.size());
    records.forEach(record -> print("begin", record));
    records.forEach(Driver::refusePoison);
    records.forEach(record -> print("end", record));
  }

  private static void iterate(StreamBus client, String[] args) {
    try (var records = member(client, args).open()) {
      atEndOfInput(records::close);
      for (var record : records) {
        print("end", record);
      }
    }
  }

  private static void transform(StreamBus client, String[] args) {
    await(
        consumer(client, args)
            .transform(
                client.transactions(args[6]),
                (record, tx) -> {
                  tx.write(args[5], NewRecord.of(record.key(), record.value()));
                  refusePoison(record);
                }));
  }

  private static void refusePoison(ReceivedRecord record) {
    if ("poison".equals(record.text())) {
      throw new IllegalArgumentException("poison");
    }
  }

  private static void await(GroupConsumer consumer) {
    atEndOfInput(consumer::close);
    consumer.await();
  }

  private static void stopAtEndOfInput(StreamBus client, Runnable stop) {
    var limit = setting("CLOSE_MS").map(Driver::millis);
    atEndOfInput(limit.isEmpty() ? stop : () -> client.close(limit.get()));
  }

  /** Does what the values close, forward, hang and wrapped ask for. */
  static void obey(StreamBus client, String value) throws InterruptedException {
    if (value.equals("close")) {
      client.close();
    }
    switch (value) {
      case "close", "forward" -> {
        Thread.sleep(300);
        client.send("results", NewRecord.of(value)).join();
      }
      case "hang" -> Thread.sleep(Duration.ofHours(1));
      case "wrapped" -> throw new AssertionError("", new IOException("the disk is full"));
      default -> {}
    }
  }

  private static void atEndOfInput(Runnable stop) {
    new Thread(
            () -> {
              try {
                System.in.transferTo(OutputStream.nullOutputStream());
              } catch (IOException e) {
                throw new UncheckedIOException(e);
              } finally {
                stop.run();
              }
            })
        .start();
  }

  private static String read(String file) {
    try {
      return Files.readString(Path.of(file));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void exportSpans(String endpoint) {
    var exporter = OtlpHttpSpanExporter.builder().setEndpoint(endpoint + "/v1/traces").build();
    var batches =
        BatchSpanProcessor.builder(exporter).setScheduleDelay(Duration.ofMillis(200)).build();
    var tracers =
        SdkTracerProvider.builder()
            .setSampler(Sampler.alwaysOn())
            .addSpanProcessor(batches)
            .build();
    var sdk =
        OpenTelemetrySdk.builder()
            .setTracerProvider(tracers)
            .setPropagators(ContextPropagators.create(W3CTraceContextPropagator.getInstance()))
            .buildAndRegisterGlobal();
    Runtime.getRuntime().addShutdownHook(new Thread(sdk::close));
  }
}
