import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Optional;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Reads words, and writes "WORD COUNT" for each, exactly once. After a kill, it continues from its last checkpoint.
 * Arguments: the brokers, the input topic, the output topic, and a folder for checkpoints.
 */
public class RunningCount {
  public static void main(String[] args) throws Exception {
    var source = KafkaSource.<String>builder()
        .setBootstrapServers(args[0])
        .setTopics(args[1])
        .setGroupId(args[2])
        .setStartingOffsets(OffsetsInitializer.earliest())
        .setProperty("isolation.level", "read_committed")
        .setValueOnlyDeserializer(new SimpleStringSchema())
        .build();
    var sink = KafkaSink.<String>builder()
        .setBootstrapServers(args[0])
        .setRecordSerializer(KafkaRecordSerializationSchema.builder()
            .setTopic(args[2])
            .setValueSerializationSchema(new SimpleStringSchema())
            .build())
        .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
        .setTransactionalIdPrefix(args[2])
        // POOLING reuses transactional ids. Flink's default, INCREMENTING, takes a new one for each checkpoint.
        .setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(System.getProperty("naming", "POOLING")))
        .build();

    var flink = StreamExecutionEnvironment.createLocalEnvironment(2, configuration(Path.of(args[3]).toAbsolutePath()));
    flink.fromSource(source, WatermarkStrategy.noWatermarks(), "words").uid("words")
        .keyBy(word -> word)
        .map(new Count()).uid("count")
        .sinkTo(sink).uid("counts");
    flink.execute("running count");
  }

  static Configuration configuration(Path folder) throws IOException {
    var configuration = new Configuration();
    configuration.setString("execution.checkpointing.interval", "1s");
    configuration.setString("execution.checkpointing.dir", folder.toUri().toString());
    configuration.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
    for (var key : new String[] {"rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"}) {
      configuration.setString(key, "127.0.0.1");
    }
    lastCheckpoint(folder).ifPresent(last -> configuration.setString("execution.state-recovery.path", last.toString()));
    return configuration;
  }

  static Optional<Path> lastCheckpoint(Path folder) throws IOException {
    try (var files = Files.walk(Files.createDirectories(folder))) {
      return files.filter(file -> file.endsWith("_metadata"))
          .max(Comparator.comparing(file -> file.toFile().lastModified()));
    }
  }

  public static class Count extends RichMapFunction<String, String> {
    private static final long serialVersionUID = 1L;
    private transient ValueState<Long> count;

    @Override
    public void open(OpenContext context) {
      count = getRuntimeContext().getState(new ValueStateDescriptor<>("count", Long.class));
    }

    @Override
    public String map(String word) throws IOException {
      count.update(count.value() == null ? 1 : count.value() + 1);
      return word + " " + count.value();
    }
  }
}
