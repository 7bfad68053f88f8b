import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The member of a share group for Apache's Java client. See "Share members" in tests/interop/clients/README.md. */
public final class ShareMember {
  public static void main(String[] args) {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", args[0]);
    properties.put("group.id", args[1]);
    properties.put("share.acknowledgement.mode", "explicit");
    GroupMember.watchInput();
    try (var consumer = new KafkaShareConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(args[2]));
      while (!GroupMember.ending) poll(consumer);
    }
  }

  private static void poll(KafkaShareConsumer<String, String> consumer) {
    List<ConsumerRecord<String, String>> accepted = new ArrayList<>();
    for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100))) {
      boolean releases = record.offset() % 10 == 3 && record.deliveryCount().orElseThrow() == 1;
      GroupMember.print(releases ? "released" : "accepted", record.partition() + " " + record.offset());
      consumer.acknowledge(record, releases ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
      if (!releases) accepted.add(record);
    }
    consumer.commitSync().forEach((partition, error) -> {
      if (error.isPresent()) GroupMember.print("error", error.get().toString());
      for (ConsumerRecord<String, String> record : accepted) {
        if (error.isEmpty() && record.partition() == partition.partition()) {
          GroupMember.print("confirmed", record.partition() + " " + record.offset());
        }
      }
    });
  }
}
