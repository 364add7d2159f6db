// Drives Apache Kafka from one warm JVM: a command a line on stdin, an answer of one line of JSON on stdout. It runs
// Kafka's own producer tool, and loops of its own with Kafka's own client where the tool measures too coarsely (whole
// milliseconds, counted from the call) or needs a consumer group first. Ends when stdin does.
// java -cp 'JARS/*' KafkaDriver.java BOOTSTRAP [FILE_OF_CLIENT_SETTINGS]
// A command: VERB and name=value, separated by tabs.
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import javax.management.JMException;
import javax.management.MBeanServer;
import javax.management.ObjectName;
import org.HdrHistogram.Recorder;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListConsumerGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Exit;
import org.apache.kafka.common.utils.Utils;

public class KafkaDriver {
  /** A command with `broker` changes it, so one warm JVM can drive several brokers. */
  static String bootstrap;
  static final Map<String, Admin> admins = new HashMap<>();

  public static void main(String[] args) throws Exception {
    bootstrap = args[0];
    PrintStream answers = System.out;
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    System.setOut(new PrintStream(printed, true));
    Exit.setExitProcedure((code, message) -> { throw new IllegalStateException("the tool ended with " + code + ": " + message); });
    BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
    try (Admin admin = Admin.create(settingsIn(args.length > 1 ? args[1] : null))) {
      for (String line; (line = commands.readLine()) != null; ) {
        printed.reset();
        String answer;
        try {
          answer = run(admin, line.split("\t"), printed);
        } catch (Throwable failure) {
          Throwable cause = failure.getCause() == null ? failure : failure.getCause();
          answer = "{\"error\":\"" + escaped(cause + " " + tail(printed)) + "\"}";
        }
        answers.println(answer);
        answers.flush();
      }
    }
  }

  static String run(Admin admin, String[] words, ByteArrayOutputStream printed) throws Exception {
    Map<String, String> given = new HashMap<>();
    for (int i = 1; i < words.length; i++) {
      int at = words[i].indexOf('=');
      given.put(words[i].substring(0, at), words[i].substring(at + 1));
    }
    bootstrap = given.getOrDefault("broker", bootstrap);
    if (given.containsKey("broker")) {
      Properties settings = settingsIn(given.get("config"));
      admin = admins.computeIfAbsent(bootstrap, (at) -> Admin.create(settings));
    }
    switch (words[0]) {
      case "use": return "{}";
      case "consumer-tool": return consumerTool(given, printed);
      case "share-tool": return shareTool(admin, given, printed);
      case "create": return create(admin, given);
      case "delete": admin.deleteTopics(List.of(given.get("topic"))).all().get(); return "{}";
      case "count": return counted(endOf(admin, given.get("topic"), Integer.parseInt(given.get("partitions"))), System.nanoTime());
      case "quota": return quota(admin, Double.parseDouble(given.get("bytesPerSecond")));
      case "produce": return produce(given, printed);
      case "rate": return rate(given);
      case "consume": return consume(given);
      case "one": return one(given);
      case "typical": return new Typical(given).measure(admin);
      case "transactions": return transactions(given);
      case "copy": return copy(given);
      case "failover": return failover(admin, given);
      case "join": return join(given);
      case "read": return read(given);
      case "commit": return commit(admin, given);
      case "store-offsets": return storeOffsets(admin, given);
      case "fetch-offsets": return fetchOffsets(given);
      default: throw new IllegalArgumentException("no verb " + words[0]);
    }
  }

  /** The settings of a client of the current broker. `file` may be null. */
  static Properties settingsIn(String file) throws Exception {
    Properties settings = file == null ? new Properties() : Utils.loadProps(file);
    settings.put("bootstrap.servers", bootstrap);
    return settings;
  }

  static String create(Admin admin, Map<String, String> given) throws Exception {
    Map<String, String> configs = new HashMap<>(Map.of("file.delete.delay.ms", "500"));
    if ("yes".equals(given.get("synced"))) configs.put("flush.messages", "1");
    if (!"none".equals(given.getOrDefault("validation", "none"))) configs.put("schema.validation", given.get("validation"));
    NewTopic topic = new NewTopic(given.get("topic"), Integer.parseInt(given.get("partitions")),
      Short.parseShort(given.getOrDefault("copies", "1")));
    admin.createTopics(List.of(topic.configs(configs))).all().get();
    endOf(admin, topic.name(), topic.numPartitions());
    return "{}";
  }

  /** Limits what every client may write and read. A rate of 0 removes the quota. */
  static String quota(Admin admin, double bytesPerSecond) throws Exception {
    Double rate = bytesPerSecond == 0 ? null : bytesPerSecond;
    var everyClient = new ClientQuotaEntity(Collections.singletonMap(ClientQuotaEntity.CLIENT_ID, null));
    var changes = List.of(new ClientQuotaAlteration.Op("producer_byte_rate", rate), new ClientQuotaAlteration.Op("consumer_byte_rate", rate));
    admin.alterClientQuotas(List.of(new ClientQuotaAlteration(everyClient, changes))).all().get();
    return "{}";
  }

  /**
   * Returns the sum of the end offsets, once all partitions are open. Kafka creates a topic before it has opened them, and
   * with 1,000 of them, a producer that started at once hung.
   */
  static long endOf(Admin admin, String topic, int partitions) throws Exception {
    Map<TopicPartition, OffsetSpec> ends = new HashMap<>();
    for (int i = 0; i < partitions; i++) ends.put(new TopicPartition(topic, i), OffsetSpec.latest());
    for (int attempt = 1; ; attempt++) {
      try {
        return admin.listOffsets(ends).all().get().values().stream().mapToLong((one) -> one.offset()).sum();
      } catch (java.util.concurrent.ExecutionException notYet) {
        if (attempt == 100) throw notYet;
        Thread.sleep(100);
      }
    }
  }

  /** Kafka's own tool; what it prints is the answer. */
  static String produce(Map<String, String> given, ByteArrayOutputStream printed) throws Exception {
    List<String> args = new ArrayList<>(List.of("--bootstrap-server", given.getOrDefault("bootstrap", bootstrap),
      "--topic", given.get("topic"), "--throughput", "-1",
      "--num-records", given.get("records"), "--warmup-records", given.get("warmUpRecords"),
      "--payload-file", given.get("payloads"), "--reporting-interval", "100000", "--print-metrics",
      "--command-property", "acks=all", "batch.size=" + given.get("batchBytes"), "linger.ms=" + given.get("lingerMs")));
    if (given.containsKey("config")) args.addAll(List.of("--command-config", given.get("config")));
    var tool = Class.forName("org.apache.kafka.tools.ProducerPerformance").getMethod("main", String[].class);
    tool.invoke(null, (Object) args.toArray(new String[0]));
    return "{\"printed\":\"" + escaped(printed.toString()) + "\"}";
  }

  static String consumerTool(Map<String, String> given, ByteArrayOutputStream printed) throws Exception {
    org.apache.kafka.tools.ConsumerPerformance.main(new String[] {"--bootstrap-server", bootstrap,
      "--topic", given.get("topic"), "--num-records", given.get("records"), "--timeout", "60000", "--hide-header"});
    return "{\"printed\":\"" + escaped(printed.toString().trim()) + "\"}";
  }

  /** The tool's own rate includes the wait for an assignment, so this also watches its consumers' metrics. */
  static String shareTool(Admin admin, Map<String, String> given, ByteArrayOutputStream printed) throws Exception {
    ConfigResource group = new ConfigResource(ConfigResource.Type.GROUP, given.get("group"));
    ConfigEntry start = new ConfigEntry("share.auto.offset.reset", "earliest");
    admin.incrementalAlterConfigs(Map.of(group, List.of(new AlterConfigOp(start, AlterConfigOp.OpType.SET)))).all().get();
    ExecutorService thread = Executors.newSingleThreadExecutor();
    Future<?> tool = thread.submit(() -> org.apache.kafka.tools.ShareConsumerPerformance.main(new String[] {
      "--bootstrap-server", bootstrap, "--topic", given.get("topic"), "--num-records", given.get("records"),
      "--group", group.name(), "--threads", given.get("threads"), "--timeout", "60000", "--hide-header"}));
    thread.shutdown();
    long firstCount = 0, firstNanos = 0, lastCount = 0, lastNanos = 0;
    for (; !tool.isDone(); Thread.sleep(20)) {
      long count = sharedRecordCount();
      if (count <= lastCount) continue;
      lastCount = count;
      lastNanos = System.nanoTime();
      if (firstCount > 0) continue;
      firstCount = lastCount;
      firstNanos = lastNanos;
    }
    tool.get();
    return "{\"counted\":" + (lastCount - firstCount) + ",\"seconds\":" + (lastNanos - firstNanos) / 1e9
      + ",\"printed\":\"" + escaped(printed.toString().trim()) + "\"}";
  }

  static long sharedRecordCount() throws Exception {
    MBeanServer beans = ManagementFactory.getPlatformMBeanServer();
    ObjectName pattern = new ObjectName("kafka.consumer:type=consumer-share-fetch-manager-metrics,client-id=*");
    long count = 0;
    for (ObjectName name : beans.queryNames(pattern, null)) {
      try {
        count += ((Number) beans.getAttribute(name, "records-consumed-total")).longValue();
      } catch (JMException closed) {
        return 0;
      }
    }
    return count;
  }

  static KafkaProducer<byte[], byte[]> producer(Map<String, String> given) {
    Properties settings = new Properties();
    settings.put("bootstrap.servers", bootstrap);
    settings.put("acks", "all");
    settings.put("linger.ms", "0");
    return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  static byte[][] payloads(Map<String, String> given) {
    byte[][] payloads = new byte[1000][Integer.parseInt(given.get("recordBytes"))];
    Random random = new Random(7);
    for (byte[] payload : payloads) random.nextBytes(payload);
    return payloads;
  }

  /** Records are due in steps of 1 ms; latency counts from then, whatever the broker does. */
  static String rate(Map<String, String> given) throws Exception {
    String topic = given.get("topic");
    int partitions = Integer.parseInt(given.get("partitions"));
    int perStep = Integer.parseInt(given.get("rate")) / 1000;
    int warm = (int) (Double.parseDouble(given.get("warmUpSeconds")) * 1000) * perStep;
    int total = warm + (int) (Double.parseDouble(given.get("seconds")) * 1000) * perStep;
    byte[][] payloads = payloads(given);
    long[] latencies = new long[total];
    AtomicLong failed = new AtomicLong();
    long tookNs;
    try (var producer = producer(given)) {
      producer.send(new ProducerRecord<>(topic, 0, null, payloads[0])).get();
      long start = System.nanoTime();
      for (int sent = 0; sent < total; ) {
        long due = start + (long) (sent / perStep) * 1_000_000L;
        long wait = due - System.nanoTime();
        if (wait > 0) { LockSupport.parkNanos(wait); continue; }
        for (int n = 0; n < perStep; n++, sent++) {
          final int index = sent;
          producer.send(new ProducerRecord<>(topic, sent % partitions, null, payloads[index % 1000]), (meta, error) -> {
            if (error != null) failed.incrementAndGet();
            latencies[index] = System.nanoTime() - due;
          });
        }
      }
      producer.flush();
      tookNs = System.nanoTime() - start;
    }
    String text = percentiles(Arrays.copyOfRange(latencies, warm, total));
    return String.format(Locale.ROOT, "{\"records\":%d,\"counted\":%d,\"failed\":%d,\"seconds\":%.4f,\"latency\":%s}",
      total, total - warm, failed.get(), tookNs / 1e9, text);
  }

  static KafkaConsumer<byte[], byte[]> consumer(Map<String, String> more) {
    Properties settings = new Properties();
    settings.put("bootstrap.servers", bootstrap);
    settings.put("enable.auto.commit", "false");
    settings.putAll(more);
    return new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  /**
   * The settings are those of Kafka's consumer tool, but for more records a poll. From the start again at the end. The
   * consumer has sent a fetch at the end by then, and would stand still for as long as the broker holds it.
   */
  static String consume(Map<String, String> given) throws Exception {
    var settings = Map.of("check.crcs", "false", "receive.buffer.bytes", "2097152", "max.partition.fetch.bytes", "1048576",
      "max.poll.records", "5000", "fetch.max.wait.ms", "0");
    List<TopicPartition> partitions = List.of(new TopicPartition(given.get("topic"), 0));
    long warmNs = (long) (Double.parseDouble(given.get("warmUpSeconds")) * 1e9);
    long measuredNs = (long) (Double.parseDouble(given.get("seconds")) * 1e9);
    try (var consumer = consumer(settings)) {
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      long end = consumer.endOffsets(partitions).get(partitions.get(0));
      long start = 0, all = 0, records = 0, bytes = 0;
      for (long begin = System.nanoTime(), now = begin; start == 0 || now - start < measuredNs; now = System.nanoTime()) {
        if (start == 0 && now - begin >= warmNs) { start = now; records = 0; bytes = 0; }
        for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofSeconds(1))) {
          records++;
          all++;
          bytes += record.value().length;
        }
        if (consumer.position(partitions.get(0)) >= end) consumer.seekToBeginning(partitions);
      }
      double seconds = (System.nanoTime() - start) / 1e9;
      return String.format(Locale.ROOT, "{\"records\":%d,\"counted\":%d,\"bytes\":%d,\"seconds\":%.4f}", all, records, bytes, seconds);
    }
  }

  /** The next record is sent when the last was delivered. */
  static String one(Map<String, String> given) throws Exception {
    String topic = given.get("topic");
    List<TopicPartition> partitions = List.of(new TopicPartition(topic, 0));
    byte[][] payloads = payloads(given);
    long warmNs = (long) (Double.parseDouble(given.get("warmUpSeconds")) * 1e9);
    long measuredNs = (long) (Double.parseDouble(given.get("seconds")) * 1e9);
    long[] latencies = new long[2_000_000];
    int count = 0, all = 0;
    try (var producer = producer(given); var consumer = consumer(Map.of("auto.offset.reset", "latest"))) {
      producer.send(new ProducerRecord<>(topic, 0, null, payloads[0])).get();
      consumer.assign(partitions);
      consumer.seekToEnd(partitions);
      consumer.position(partitions.get(0));
      long begin = System.nanoTime();
      for (long now = begin; now - begin < warmNs + measuredNs && count < latencies.length; now = System.nanoTime()) {
        producer.send(new ProducerRecord<>(topic, 0, null, payloads[all % 1000]));
        int got = 0;
        while (got == 0) {
          got = consumer.poll(Duration.ofSeconds(10)).count();
          if (System.nanoTime() - now > 10_000_000_000L) throw new IllegalStateException("not delivered in 10 s");
        }
        all++;
        if (now - begin >= warmNs) latencies[count++] = System.nanoTime() - now;
      }
    }
    String text = percentiles(Arrays.copyOf(latencies, count));
    double seconds = measuredNs / 1e9;
    return String.format(Locale.ROOT, "{\"records\":%d,\"counted\":%d,\"failed\":0,\"seconds\":%.4f,\"latency\":%s}", all, count, seconds, text);
  }

  // ---- producers and groups, for bench/typical and bench/breadth

  /** The load of bench/client/typical.ts. Each producer and each member has its own thread. */
  static class Typical {
    final Map<String, String> given;
    final String topic;
    final int partitions, groups, members, producerCount, rate, recordsPerTransaction;
    final boolean isWaiting, isBehind;
    final byte[][] traceParents;
    final String[][] orders;
    final List<KafkaProducer<String, String>> producers = new ArrayList<>();
    final List<Future<?>> readers = new ArrayList<>();
    final ExecutorService threads = Executors.newCachedThreadPool();
    final Recorder latenciesNs = new Recorder(3);
    /** The sum of the numbers that were written, less those that were read. */
    final AtomicLong unreadSum = new AtomicLong();
    final AtomicLong sent = new AtomicLong(), read = new AtomicLong(), joined = new AtomicLong();
    final long[] sentBy;
    volatile boolean isOver;
    volatile Exception failure;

    Typical(Map<String, String> given) throws Exception {
      this.given = given;
      topic = given.get("topic");
      partitions = Integer.parseInt(given.get("partitions"));
      members = Integer.parseInt(given.get("members"));
      groups = Integer.parseInt(given.get("groups"));
      recordsPerTransaction = Integer.parseInt(given.get("recordsPerTransaction"));
      isWaiting = Boolean.parseBoolean(given.get("isWaiting"));
      isBehind = Boolean.parseBoolean(given.get("isBehind"));
      traceParents = Arrays.stream(given.get("traceParents").split(",")).filter((one) -> !one.isEmpty()).map(String::getBytes).toArray(byte[][]::new);
      producerCount = Integer.parseInt(given.get("producers"));
      rate = Integer.parseInt(given.get("rate"));
      orders = Files.readAllLines(Path.of(given.get("orders"))).stream().map((line) -> line.split("\t")).toArray(String[][]::new);
      sentBy = new long[producerCount];
    }

    String measure(Admin admin) throws Exception {
      create(admin, given);
      try {
        Properties settings = settingsIn(given.get("config"));
        settings.putAll(Map.of("compression.type", given.get("codec"), "linger.ms", given.get("lingerMs"), "buffer.memory", given.get("bufferBytes")));
        for (int i = 0; i < producerCount; i++) {
          if (recordsPerTransaction > 0) settings.put("transactional.id", topic + "-" + i);
          producers.add(new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer()));
          producers.get(i).partitionsFor(topic);
          if (recordsPerTransaction > 0) producers.get(i).initTransactions();
        }
        if (isBehind) return run(Double.parseDouble(given.get("seconds")));
        join();
        if (!await(() -> joined.get() == groups * members)) throw new IllegalStateException("the members got no equal shares in 30 s");
        run(Double.parseDouble(given.get("warmUpSeconds")));
        return run(Double.parseDouble(given.get("seconds")));
      } finally {
        isOver = true;
        for (var producer : producers) producer.close(Duration.ofSeconds(1));
        threads.shutdown();
        threads.awaitTermination(30, TimeUnit.SECONDS);
        admin.deleteTopics(List.of(topic)).all().get();
      }
    }

    void join() {
      for (int i = 0; i < groups * members; i++) {
        String group = topic + "-" + i / members;
        readers.add(threads.submit(() -> readAlong(group)));
      }
    }

    String run(double seconds) throws Exception {
      long sentBefore = sent.get(), cpuBefore = brokerCpuMs(), start = System.nanoTime();
      List<Callable<Void>> writers = new ArrayList<>();
      long first = start, end = start + (long) (seconds * 1e9);
      for (var producer : producers) writers.add(() -> write(producers.indexOf(producer), first, end));
      for (var writer : threads.invokeAll(writers)) writer.get();
      if (isBehind) {
        cpuBefore = brokerCpuMs();
        start = System.nanoTime();
        join();
      }
      if (!await(() -> read.get() == groups * sent.get())) throw new IllegalStateException("the groups read " + read + " of " + groups * sent.get() + " records");
      if (unreadSum.get() != 0) throw new IllegalStateException("a group read other records than were written");
      double took = (System.nanoTime() - start) / 1e9;
      var found = latenciesNs.getIntervalHistogram();
      return String.format(Locale.ROOT, "{\"counted\":%d,\"seconds\":%.4f,\"brokerSeconds\":%.3f,\"latency\":{\"p50Ms\":%.3f,\"p99Ms\":%.3f}}",
        sent.get() - sentBefore, took, (brokerCpuMs() - cpuBefore) / 1e3, found.getValueAtPercentile(50) / 1e6, found.getValueAtPercentile(99) / 1e6);
    }

    Void write(int id, long start, long end) throws Exception {
      var producer = producers.get(id);
      long count = 0, sum = 0;
      for (;; count++) {
        long due = rate == 0 ? System.nanoTime() : start + (count * producerCount + id) * 1000 / rate * 1_000_000L;
        boolean isInTransaction = recordsPerTransaction > 0 && count % recordsPerTransaction > 0;
        if (due >= end && !isInTransaction) break;
        if (recordsPerTransaction > 0 && !isInTransaction) producer.beginTransaction();
        while (rate > 0 && System.nanoTime() < due) LockSupport.parkNanos(due - System.nanoTime());
        long number = (sentBy[id] + count) * producerCount + id;
        String[] order = orders[(int) (number % orders.length)];
        var record = new ProducerRecord<>(topic, order[0], order[1]);
        record.headers().add("trace", ByteBuffer.allocate(16).putLong(number).putLong(due).array());
        if (traceParents.length > 0) record.headers().add("traceparent", traceParents[number % 1000 == 0 ? 1 : 0]);
        var answer = producer.send(record, (stored, error) -> { if (error != null) failure = error; });
        if (isWaiting) answer.get();
        if (recordsPerTransaction > 0 && (count + 1) % recordsPerTransaction == 0) producer.commitTransaction();
        sum += number;
      }
      producer.flush();
      sentBy[id] += count;
      unreadSum.addAndGet(groups * sum);
      sent.addAndGet(count);
      return null;
    }

    Void readAlong(String group) throws Exception {
      Properties settings = settingsIn(given.get("config"));
      // The first member learns of the second by a heartbeat, which by default would delay each run by 3 s.
      settings.putAll(Map.of("group.id", group, "auto.offset.reset", "earliest", "heartbeat.interval.ms", "500"));
      if (recordsPerTransaction > 0) settings.put("isolation.level", "read_committed");
      long[] nextNumbers = new long[partitions * producerCount];
      try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
        consumer.subscribe(List.of(topic));
        while (!isOver && !isBehind && consumer.assignment().size() != partitions / members) consumer.poll(Duration.ofMillis(20));
        joined.incrementAndGet();
        while (!isOver) {
          var polled = consumer.poll(Duration.ofMillis(100));
          long now = System.nanoTime(), sum = 0;
          for (var record : polled) sum += check(record, nextNumbers, now);
          unreadSum.addAndGet(-sum);
          read.addAndGet(polled.count());
        }
      }
      return null;
    }

    /** Returns the record's number. See OrderCheck in bench/typical/orders.ts. */
    long check(ConsumerRecord<String, String> record, long[] nextNumbers, long now) {
      ByteBuffer trace = ByteBuffer.wrap(record.headers().lastHeader("trace").value());
      long number = trace.getLong();
      latenciesNs.recordValue(now - trace.getLong());
      String[] order = orders[(int) (number % orders.length)];
      if (!order[0].equals(record.key()) || !order[1].equals(record.value())) {
        throw new IllegalStateException("record " + number + " differs from what was written");
      }
      int index = record.partition() * producerCount + (int) (number % producerCount);
      if (number < nextNumbers[index]) throw new IllegalStateException("record " + number + " came twice or out of order");
      nextNumbers[index] = number + 1;
      return number;
    }

    /** Returns false after 30 s. Throws the error of a producer or a member. */
    boolean await(BooleanSupplier holds) throws Exception {
      for (long start = System.nanoTime(); System.nanoTime() - start < 30e9; Thread.sleep(1)) {
        if (failure != null) throw failure;
        for (var reader : readers) if (reader.isDone()) reader.get();
        if (holds.getAsBoolean()) return true;
      }
      return false;
    }

    long brokerCpuMs() {
      long sum = 0;
      for (String pid : given.get("brokerPids").split(",")) {
        sum += ProcessHandle.of(Long.parseLong(pid)).orElseThrow().info().totalCpuDuration().orElseThrow().toMillis();
      }
      return sum;
    }
  }

  // ---- transactions, for bench/transactions

  static KafkaProducer<byte[], byte[]> producerWith(Map<String, Object> more) {
    Map<String, Object> settings = new HashMap<>(more);
    settings.put("bootstrap.servers", bootstrap);
    return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  /** Each producer commits ten records over four partitions, again and again. */
  static String transactions(Map<String, String> given) throws Exception {
    String topic = given.get("topic");
    byte[][] payloads = payloads(given);
    int count = Integer.parseInt(given.get("producers"));
    double seconds = Double.parseDouble(given.get("seconds"));
    var ready = new java.util.concurrent.CyclicBarrier(count);
    List<Callable<List<Long>>> tasks = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      String id = topic + "-" + i;
      tasks.add(() -> {
        List<Long> latencies = new ArrayList<>();
        try (var producer = producerWith(Map.of("transactional.id", id, "buffer.memory", 1 << 20))) {
          producer.initTransactions();
          ready.await(60, TimeUnit.SECONDS);
          long start = System.nanoTime() + 500_000_000L;
          for (long now = System.nanoTime(); now - start < seconds * 1e9; now = System.nanoTime()) {
            producer.beginTransaction();
            for (int n = 0; n < 10; n++) producer.send(new ProducerRecord<>(topic, n % 4, null, payloads[n]));
            producer.commitTransaction();
            if (now >= start) latencies.add(System.nanoTime() - now);
          }
        }
        return latencies;
      });
    }
    var threads = Executors.newFixedThreadPool(count);
    List<Long> all = new ArrayList<>();
    try {
      for (var result : threads.invokeAll(tasks)) all.addAll(result.get());
    } finally {
      threads.shutdownNow();
    }
    String text = percentiles(all.stream().mapToLong(Long::longValue).toArray());
    return String.format(Locale.ROOT, "{\"counted\":%d,\"seconds\":%.4f,\"latency\":%s}", all.size(), seconds, text);
  }

  /** Copies a topic of four partitions, and commits every 100 ms as Kafka Streams does: in a transaction, or not. */
  static String copy(Map<String, String> given) throws Exception {
    String topic = given.get("topic"), target = given.get("target");
    boolean exactlyOnce = given.get("exactlyOnce").equals("true");
    long records = Long.parseLong(given.get("records")), copied = 0;
    Map<String, Object> settings = new HashMap<>(Map.of("batch.size", 262_144, "linger.ms", 100));
    if (exactlyOnce) settings.put("transactional.id", target);
    var reading = Map.of("group.id", target, "isolation.level", "read_committed", "auto.offset.reset", "earliest");
    try (var producer = producerWith(settings); var consumer = consumer(reading)) {
      if (exactlyOnce) producer.initTransactions();
      consumer.assign(java.util.stream.IntStream.range(0, 4).mapToObj((at) -> new TopicPartition(topic, at)).toList());
      long start = 0;
      while (copied < records) {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        if (exactlyOnce) producer.beginTransaction();
        for (long begin = System.nanoTime(); copied < records && System.nanoTime() - begin < 100_000_000L; ) {
          var polled = consumer.poll(Duration.ofMillis(100));
          if (start == 0 && !polled.isEmpty()) start = System.nanoTime();
          for (var record : polled) producer.send(new ProducerRecord<>(target, record.partition(), null, record.value()));
          copied += polled.count();
          offsets.putAll(polled.nextOffsets());
        }
        if (exactlyOnce) {
          producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
          producer.commitTransaction();
        } else {
          producer.flush();
          consumer.commitSync(offsets);
        }
      }
      return String.format(Locale.ROOT, "{\"counted\":%d,\"seconds\":%.4f}", copied, (System.nanoTime() - start) / 1e9);
    }
  }

  // ---- clusters, for bench/cluster

  /** Signals the leader of partition 0, and times one record for each partition. `pids` are ordered by node id. */
  static String failover(Admin admin, Map<String, String> given) throws Exception {
    String topic = given.get("topic");
    try (var producer = producer(given)) {
      sendToAll(producer, topic);
      int leader = leaderWhenInSync(admin, topic);
      String pid = given.get("pids").split(",")[leader];
      new ProcessBuilder("sh", "-c", "kill -s " + given.get("signal") + " " + pid).start().waitFor();
      long start = System.nanoTime();
      sendToAll(producer, topic);
      return counted(1, start);
    }
  }

  static void sendToAll(KafkaProducer<byte[], byte[]> producer, String topic) throws Exception {
    var records = producer.partitionsFor(topic).stream()
      .map((one) -> new ProducerRecord<byte[], byte[]>(topic, one.partition(), null, new byte[100]));
    for (var sent : records.map(producer::send).toList()) sent.get();
  }

  static int leaderWhenInSync(Admin admin, String topic) throws Exception {
    for (;; Thread.sleep(100)) {
      var partitions = admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions();
      if (partitions.stream().allMatch((one) -> one.isr().size() == 3)) return partitions.get(0).leader().id();
    }
  }

  // ---- consumer groups, for bench/groups

  /** Times a new consumer until its first record. */
  static String join(Map<String, String> given) {
    long start = System.nanoTime();
    try (var consumer = consumer(Map.of("group.id", given.get("group"), "group.protocol", given.get("protocol"),
      "auto.offset.reset", "earliest"))) {
      consumer.subscribe(List.of(given.get("topic")));
      while (consumer.poll(Duration.ofMillis(10)).isEmpty()) {}
      return counted(1, start);
    }
  }

  /** Reads partition 0 once, timed from the first records. An empty group name reads without a group. */
  static String read(Map<String, String> given) {
    var settings = new HashMap<>(Map.of("check.crcs", "false", "receive.buffer.bytes", "2097152", "max.poll.records", "5000",
      "auto.offset.reset", "earliest", "group.protocol", "consumer"));
    String group = given.get("group");
    if (!group.isEmpty()) settings.putAll(Map.of("group.id", group, "enable.auto.commit", "true", "auto.commit.interval.ms", "100"));
    try (var consumer = consumer(settings)) {
      if (group.isEmpty()) consumer.assign(List.of(new TopicPartition(given.get("topic"), 0)));
      else consumer.subscribe(List.of(given.get("topic")));
      long first = 0, records = Long.parseLong(given.get("records"));
      while (first == 0) first = consumer.poll(Duration.ofMillis(10)).count();
      long start = System.nanoTime();
      for (long read = first; read < records; ) read += consumer.poll(Duration.ofSeconds(1)).count();
      return counted(records - first, start);
    }
  }

  /** Commits from one thread for each group: at `rate` a second in all, or with rate=0 flat out, `pipelined` at a time. */
  static String commit(Admin admin, Map<String, String> given) throws Exception {
    int groups = Integer.parseInt(given.get("groups")), rate = Integer.parseInt(given.get("rate"));
    int pipelined = Integer.parseInt(given.get("pipelined"));
    double seconds = Double.parseDouble(given.get("seconds"));
    var offsets = Map.of(new TopicPartition(given.get("topic"), 0), new OffsetAndMetadata(1));
    List<KafkaConsumer<byte[], byte[]>> consumers = new ArrayList<>();
    var threads = Executors.newFixedThreadPool(groups);
    try {
      for (int i = 0; i < groups; i++) consumers.add(consumer(Map.of("group.id", "group-" + i)));
      for (var consumer : consumers) consumer.commitSync(offsets);
      syncOffsets(admin, given.get("synced").equals("yes"));
      long[] latencies = new long[(int) (rate * seconds)];
      AtomicLong done = new AtomicLong();
      long start = System.nanoTime();
      List<Callable<Void>> loops = new ArrayList<>();
      for (var consumer : consumers) loops.add(() -> {
        for (int index = consumers.indexOf(consumer); index < latencies.length; index += groups) {
          // The threads get 50 ms to start.
          long due = start + 50_000_000L + index * 1_000_000_000L / rate;
          while (System.nanoTime() < due) LockSupport.parkNanos(due - System.nanoTime());
          consumer.commitSync(offsets);
          latencies[index] = System.nanoTime() - due;
        }
        while (rate == 0 && System.nanoTime() - start < seconds * 1e9) {
          for (int n = 1; n < pipelined; n++) consumer.commitAsync(offsets, (stored, error) -> { if (error == null) done.incrementAndGet(); });
          consumer.commitSync(offsets);
          done.incrementAndGet();
        }
        return null;
      });
      for (var loop : threads.invokeAll(loops)) loop.get();
      return rate == 0 ? counted(done.get(), start) : "{\"latency\":" + percentiles(latencies) + "}";
    } finally {
      threads.shutdown();
      for (var consumer : consumers) consumer.close();
    }
  }

  static void syncOffsets(Admin admin, boolean isSynced) throws Exception {
    var topic = new ConfigResource(ConfigResource.Type.TOPIC, "__consumer_offsets");
    var entry = new ConfigEntry("flush.messages", String.valueOf(isSynced ? 1 : Long.MAX_VALUE));
    admin.incrementalAlterConfigs(Map.of(topic, List.of(new AlterConfigOp(entry, AlterConfigOp.OpType.SET)))).all().get();
    while (!admin.describeConfigs(List.of(topic)).all().get().get(topic).get(entry.name()).value().equals(entry.value())) {
      Thread.sleep(10);
    }
    // The broker reports the value before all its logs have it.
    Thread.sleep(100);
  }

  static String storeOffsets(Admin admin, Map<String, String> given) throws Exception {
    Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
    for (int i = 0; i < Integer.parseInt(given.get("partitions")); i++) {
      offsets.put(new TopicPartition(given.get("topic"), i), new OffsetAndMetadata(Long.parseLong(given.get("offset"))));
    }
    for (int i = 0; i < Integer.parseInt(given.get("groups")); i++) admin.alterConsumerGroupOffsets("group-" + i, offsets).all().get();
    return "{}";
  }

  /** Counts the committed offsets that equal `offset`, over a new connection. */
  static String fetchOffsets(Map<String, String> given) throws Exception {
    Map<String, ListConsumerGroupOffsetsSpec> groups = new HashMap<>();
    for (int i = 0; i < Integer.parseInt(given.get("groups")); i++) groups.put("group-" + i, new ListConsumerGroupOffsetsSpec());
    long offset = Long.parseLong(given.get("offset")), start = System.nanoTime();
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap, "retry.backoff.max.ms", "100"))) {
      var found = admin.listConsumerGroupOffsets(groups).all().get().values().stream().flatMap((one) -> one.values().stream());
      return counted(found.filter((one) -> one.offset() == offset).count(), start);
    }
  }

  static String counted(long count, long startNs) {
    return String.format(Locale.ROOT, "{\"counted\":%d,\"seconds\":%.6f}", count, (System.nanoTime() - startNs) / 1e9);
  }

  // ---- answers

  static String percentiles(long[] latencies) {
    if (latencies.length == 0) throw new IllegalStateException("one request outlasted the whole run; measure again");
    Arrays.sort(latencies);
    double sum = 0;
    for (long one : latencies) sum += one;
    StringBuilder text = new StringBuilder("{\"count\":" + latencies.length);
    String[] names = {"p50Ms", "p90Ms", "p95Ms", "p99Ms", "p999Ms", "p9999Ms", "maxMs"};
    double[] shares = {0.5, 0.9, 0.95, 0.99, 0.999, 0.9999, 1};
    for (int i = 0; i < names.length; i++) {
      int at = Math.min(latencies.length - 1, (int) (latencies.length * shares[i]));
      text.append(String.format(Locale.ROOT, ",\"%s\":%.4f", names[i], latencies[at] / 1e6));
    }
    return text.append(String.format(Locale.ROOT, ",\"meanMs\":%.4f}", sum / latencies.length / 1e6)).toString();
  }

  static String tail(ByteArrayOutputStream printed) {
    String text = printed.toString();
    return text.substring(Math.max(0, text.length() - 500));
  }

  static String escaped(String text) {
    return text.replace("\\", "\\\\").replace("\"", "'").replaceAll("\\s+", " ");
  }
}
