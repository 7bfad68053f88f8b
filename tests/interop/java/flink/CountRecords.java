// A Flink job that writes "PARTITION OFFSET COUNT" exactly once for each record of a topic. COUNT is the number of
// records that the job's state has seen in the partition.
//
// Arguments: BOOTSTRAP SOURCE TARGET CHECKPOINT_DIRECTORY [CHECKPOINT_TO_RESTORE]
import java.time.Duration;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.ExternalizedCheckpointRetention;
import org.apache.flink.configuration.RestOptions;
import org.apache.flink.configuration.StateRecoveryOptions;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.reader.deserializer.KafkaRecordDeserializationSchema;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.util.Collector;
import org.apache.kafka.clients.consumer.ConsumerRecord;

public final class CountRecords {
  public static final class Position implements KafkaRecordDeserializationSchema<String> {
    @Override
    public void deserialize(ConsumerRecord<byte[], byte[]> record, Collector<String> out) {
      out.collect(record.partition() + " " + record.offset());
    }

    @Override
    public TypeInformation<String> getProducedType() {
      return Types.STRING;
    }
  }

  public static final class Count extends RichMapFunction<String, String> {
    private transient ValueState<Long> count;

    @Override
    public void open(OpenContext context) {
      count = getRuntimeContext().getState(new ValueStateDescriptor<>("count", Types.LONG));
    }

    @Override
    public String map(String position) throws Exception {
      count.update(count.value() == null ? 1 : count.value() + 1);
      return position + " " + count.value();
    }
  }

  public static void main(String[] args) throws Exception {
    Configuration config = new Configuration();
    config.set(RestOptions.BIND_ADDRESS, "127.0.0.1");
    config.set(CheckpointingOptions.CHECKPOINTING_INTERVAL, Duration.ofSeconds(1));
    config.set(CheckpointingOptions.CHECKPOINTS_DIRECTORY, "file://" + args[3]);
    config.set(
        CheckpointingOptions.EXTERNALIZED_CHECKPOINT_RETENTION,
        ExternalizedCheckpointRetention.RETAIN_ON_CANCELLATION);
    if (args.length > 4) config.set(StateRecoveryOptions.SAVEPOINT_PATH, "file://" + args[4]);

    KafkaSource<String> source =
        KafkaSource.<String>builder()
            .setBootstrapServers(args[0])
            .setTopics(args[1])
            .setGroupId("count-records")
            .setDeserializer(new Position())
            .build();
    KafkaSink<String> sink =
        KafkaSink.<String>builder()
            .setBootstrapServers(args[0])
            .setRecordSerializer(
                KafkaRecordSerializationSchema.<String>builder()
                    .setTopic(args[2])
                    .setValueSerializationSchema(new SimpleStringSchema())
                    .build())
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("count-records")
            // Flink's default of one hour exceeds the default of transaction.max.timeout.ms.
            .setProperty("transaction.timeout.ms", "900000")
            .build();

    StreamExecutionEnvironment job = StreamExecutionEnvironment.createLocalEnvironment(2, config);
    job.fromSource(source, WatermarkStrategy.noWatermarks(), "source")
        .uid("source")
        .keyBy(position -> position.split(" ")[0], Types.STRING)
        .map(new Count())
        .uid("count")
        .sinkTo(sink)
        .uid("sink");
    job.execute();
  }
}
