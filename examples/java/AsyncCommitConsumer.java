import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Prints records and commits their offsets without waiting for the result. A failed commit is not retried,
 * because the retry could overwrite a newer offset. The next commit includes its records.
 */
public class AsyncCommitConsumer {
  private static volatile boolean running = true;

  public static void main(String[] args) {
    String bootstrap = args.length > 0 ? args[0] : "localhost:9092";
    String topic = args.length > 1 ? args[1] : "orders";

    Properties config = new Properties();
    config.put("bootstrap.servers", bootstrap);
    config.put("key.deserializer", StringDeserializer.class);
    config.put("value.deserializer", StringDeserializer.class);
    config.put("group.id", "java-async-commit");
    config.put("auto.offset.reset", "earliest");
    config.put("enable.auto.commit", "false");

    stopOnCtrlC(Thread.currentThread());
    try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(config)) {
      consumer.subscribe(List.of(topic));
      while (running) {
        ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(500));
        for (ConsumerRecord<String, String> record : records) {
          System.out.printf("Received %s from partition %d at offset %d%n",
              record.value(), record.partition(), record.offset());
        }
        if (!records.isEmpty()) {
          consumer.commitAsync((offsets, error) -> {
            if (error != null) System.err.printf("Could not commit %s: %s%n", offsets, error);
          });
        }
      }
      // No later commit can make up for the last one, so the program waits for its result.
      consumer.commitSync();
    }
  }

  /** Ends the loop on Ctrl-C, and keeps the JVM alive until the consumer has left its group. */
  private static void stopOnCtrlC(Thread mainThread) {
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      running = false;
      try {
        mainThread.join();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }));
  }
}
