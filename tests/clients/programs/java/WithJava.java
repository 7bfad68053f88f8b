import java.time.Duration;
import java.util.List;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Runs Apache Kafka's own client. */
final class WithJava {
  public static void main(String[] arguments) {
    Protocol.run(arguments, WithJava::produce, WithJava::consume);
  }

  static void produce(Protocol protocol) {
    try (var producer = new KafkaProducer<String, String>(protocol.producerSettings())) {
      Protocol.readInput((key, value) -> producer.send(
          new ProducerRecord<>(protocol.topic(), key, value), (sent, error) -> Protocol.reportSend(value, error)));
    }
  }

  private static void consume(Protocol protocol) {
    try (var consumer = new KafkaConsumer<String, String>(protocol.consumerSettings())) {
      consumer.subscribe(List.of(protocol.topic()));
      Thread input = new Thread(Protocol::awaitEndOfInput);
      input.start();
      while (input.isAlive()) {
        consumer.poll(Duration.ofMillis(500)).forEach(record -> Protocol.reportRead(record.value()));
      }
    }
  }
}
