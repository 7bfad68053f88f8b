import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * A member of a share group that acknowledges each record as its value says, such as REJECT. The arguments are
 * BOOTSTRAP GROUP TOPIC. It prints a line after each poll with records, and leaves when standard input ends.
 */
public final class FailingWorker {
  public static void main(String[] args) {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", args[0]);
    properties.put("group.id", args[1]);
    properties.put("share.acknowledgement.mode", "explicit");
    properties.put("share.acquire.mode", "record_limit");
    properties.put("max.poll.records", "10");
    GroupMember.watchInput();
    try (var consumer = new KafkaShareConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(args[2]));
      while (!GroupMember.ending) {
        var records = consumer.poll(Duration.ofMillis(100));
        for (ConsumerRecord<String, String> record : records) {
          consumer.acknowledge(record, AcknowledgeType.valueOf(record.value()));
        }
        if (!records.isEmpty()) GroupMember.print("acknowledged", consumer.commitSync().toString());
      }
    }
  }
}
