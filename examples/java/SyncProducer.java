import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.StringSerializer;

/** Sends three records, and waits for the broker to acknowledge each one before it sends the next. */
public class SyncProducer {
  public static void main(String[] args) throws Exception {
    String bootstrap = args.length > 0 ? args[0] : "localhost:9092";
    String topic = args.length > 1 ? args[1] : "orders";

    Properties config = new Properties();
    config.put("bootstrap.servers", bootstrap);
    config.put("key.serializer", StringSerializer.class);
    config.put("value.serializer", StringSerializer.class);

    // Closing the producer waits for the records that are still in its buffer.
    try (KafkaProducer<String, String> producer = new KafkaProducer<>(config)) {
      for (int i = 1; i <= 3; i++) {
        ProducerRecord<String, String> record = new ProducerRecord<>(topic, "alice", "order " + i);
        // get() throws an exception if the record could not be delivered.
        RecordMetadata stored = producer.send(record).get();
        System.out.printf("Sent %s to partition %d at offset %d%n",
            record.value(), stored.partition(), stored.offset());
      }
    }
  }
}
