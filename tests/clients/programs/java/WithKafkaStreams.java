import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;

/** Runs a Kafka Streams application that counts the records of each key, so it has a changelog. */
final class WithKafkaStreams {
  public static void main(String[] arguments) {
    Protocol.run(arguments, WithJava::produce, WithKafkaStreams::consume);
  }

  private static void consume(Protocol protocol) {
    StreamsBuilder builder = new StreamsBuilder();
    builder.stream(protocol.topic(), Consumed.with(Serdes.String(), Serdes.String()))
        .peek((key, value) -> Protocol.reportRead(value))
        .groupByKey()
        .count();
    var settings = Map.of("bootstrap.servers", protocol.bootstrap(), "application.id", protocol.group());
    try (var streams = new KafkaStreams(builder.build(), new StreamsConfig(settings))) {
      streams.setStateListener((state, previous) -> {
        if (state == KafkaStreams.State.ERROR) {
          Protocol.fail(new IllegalStateException("Kafka Streams has stopped in the state ERROR."));
        }
      });
      streams.start();
      Protocol.awaitEndOfInput();
    }
  }
}
