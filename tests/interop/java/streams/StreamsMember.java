import static org.apache.kafka.streams.CloseOptions.GroupMembershipOperation.LEAVE_GROUP;

import java.io.IOException;
import java.io.OutputStream;
import java.util.Properties;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;

/**
 * Acts as a member of a streams group (KIP-1071) that has no state and no output. The arguments are BOOTSTRAP GROUP
 * TOPIC. It prints the lines "read" of "Group members" in tests/interop/clients/README.md. At the end of the standard
 * input, it commits its offsets and leaves the group.
 */
public final class StreamsMember extends ContextualProcessor<Object, Object, Void, Void> {
  public static void main(String[] args) throws IOException {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", args[0]);
    properties.put("application.id", args[1]);
    properties.put("group.protocol", "streams");
    properties.put("default.key.serde", "org.apache.kafka.common.serialization.Serdes$ByteArraySerde");
    properties.put("default.value.serde", "org.apache.kafka.common.serialization.Serdes$ByteArraySerde");
    StreamsBuilder builder = new StreamsBuilder();
    builder.stream(args[2]).process(StreamsMember::new);
    KafkaStreams streams = new KafkaStreams(builder.build(), properties);
    streams.setUncaughtExceptionHandler(error -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
      return null;
    });
    streams.start();
    System.in.transferTo(OutputStream.nullOutputStream());
    streams.close(CloseOptions.groupMembershipOperation(LEAVE_GROUP));
  }

  @Override
  public void process(Record<Object, Object> record) {
    var place = context().recordMetadata().orElseThrow();
    System.out.println("read " + System.currentTimeMillis() * 1000 + " " + place.topic() + " " + place.partition() + " " + place.offset());
  }
}
