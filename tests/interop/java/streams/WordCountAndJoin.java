import static org.apache.kafka.streams.CloseOptions.GroupMembershipOperation.LEAVE_GROUP;
import static org.apache.kafka.streams.CloseOptions.GroupMembershipOperation.REMAIN_IN_GROUP;

import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;

/**
 * Runs a word count and a windowed join with exactly-once processing until the process is killed. The arguments are
 * BOOTSTRAP STATE_DIRECTORY LEFT RIGHT COUNTS JOINED PROTOCOL [INSTANCE]. LEFT to JOINED are topics, PROTOCOL is the
 * value of group.protocol, and INSTANCE is the value of group.instance.id.
 *
 * <p>The words are the parts of the values in LEFT, which are separated by dots. The join pairs the records of LEFT
 * and RIGHT that have equal values.
 */
public final class WordCountAndJoin {
  public static void main(String[] args) {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", args[0]);
    properties.put("state.dir", args[1]);
    properties.put("application.id", "word-count-and-join");
    properties.put("processing.guarantee", "exactly_once_v2");
    // The default of ten seconds can expire on an overloaded machine, which can make the instance exit.
    properties.put("transaction.timeout.ms", 30_000);
    properties.put("default.key.serde", Serdes.StringSerde.class);
    properties.put("default.value.serde", Serdes.StringSerde.class);
    // Without a cache, every increment is written, so the test can check the whole sequence of counts.
    properties.put("statestore.cache.max.bytes", 0);
    properties.put("group.protocol", args[6]);
    if (args.length > 7) properties.put("group.instance.id", args[7]);
    // With the default, the tasks of a killed instance would wait for 45 seconds.
    if (args[6].equals("classic")) properties.put("session.timeout.ms", 10_000);

    StreamsBuilder builder = new StreamsBuilder();
    KStream<String, String> left = builder.stream(args[2]);
    KStream<String, String> right = builder.stream(args[3]);
    left.flatMapValues(value -> List.of(value.split("\\."))).groupBy((key, word) -> word).count().toStream()
        .mapValues(count -> count.toString()).to(args[4]);
    JoinWindows windows = JoinWindows.ofTimeDifferenceAndGrace(Duration.ofMinutes(30), Duration.ofHours(2));
    left.selectKey((key, value) -> value).join(right.selectKey((key, value) -> value), (a, b) -> a + "+" + b, windows).to(args[5]);

    KafkaStreams streams = new KafkaStreams(builder.build(), properties);
    streams.setUncaughtExceptionHandler(error -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
      return null;
    });
    CloseOptions closing = CloseOptions.groupMembershipOperation(args.length > 7 ? REMAIN_IN_GROUP : LEAVE_GROUP);
    Runtime.getRuntime().addShutdownHook(new Thread(() -> streams.close(closing)));
    streams.start();
  }
}
