import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Sends three records without checking the results. If a record is lost, the program does not notice. */
public class FireAndForgetProducer {
  public static void main(String[] args) {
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
        producer.send(record);
      }
    }
  }
}
