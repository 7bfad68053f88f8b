import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Takes jobs from a topic as a member of a share group (KIP-932), and acknowledges each job separately. Any
 * number of workers can run at once, even if the topic has only one partition.
 */
public class QueueWorker {
  private static volatile boolean running = true;

  public static void main(String[] args) {
    String bootstrap = args.length > 0 ? args[0] : "localhost:9092";
    String topic = args.length > 1 ? args[1] : "jobs";

    Properties config = new Properties();
    config.put("bootstrap.servers", bootstrap);
    config.put("key.deserializer", StringDeserializer.class);
    config.put("value.deserializer", StringDeserializer.class);
    config.put("group.id", "workers");
    config.put("share.acknowledgement.mode", "explicit");
    // A worker must finish its jobs before their locks expire, so it takes only a few at a time.
    config.put("share.acquire.mode", "record_limit");
    config.put("max.poll.records", "10");

    stopOnCtrlC(Thread.currentThread());
    try (KafkaShareConsumer<String, String> consumer = new KafkaShareConsumer<>(config)) {
      consumer.subscribe(List.of(topic));
      while (running) {
        for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(500))) {
          AcknowledgeType outcome = process(record.value());
          consumer.acknowledge(record, outcome);
          System.out.printf("Delivery %d of \"%s\": %s%n",
              record.deliveryCount().orElseThrow(), record.value(), outcome);
        }
        // A job whose acknowledgement has failed is delivered again.
        consumer.commitSync().forEach((partition, error) ->
            error.ifPresent(e -> System.err.printf("Cannot acknowledge jobs of %s: %s%n", partition, e)));
      }
    }
  }

  /** Stands in for the real work. Two words in a job make it fail. */
  private static AcknowledgeType process(String job) {
    if (job == null || job.contains("invalid")) {
      return AcknowledgeType.REJECT;  // Another attempt would not help.
    }
    if (job.contains("unreachable")) {
      return AcknowledgeType.RELEASE;  // Any worker may try again, up to the delivery limit.
    }
    return AcknowledgeType.ACCEPT;
  }

  /** Ends the loop on Ctrl-C, and keeps the JVM alive until the worker has left its group. */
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
