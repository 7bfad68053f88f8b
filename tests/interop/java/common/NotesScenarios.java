import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

/** Tests three ways to commit offsets with auto.offset.reset=latest. test_examples.py covers the ways to send. */
final class NotesScenarios {
  static final String TEXT = "Apache Kafka is a distributed streaming platform - ";

  private NotesScenarios() {}

  static void register(Interop interop) {
    interop.add("notes/consume_auto_commit", NotesScenarios::consumeAutoCommit);
    interop.add("notes/consume_commit_sync", c -> consumeAndCommit(c, NotesScenarios::pollDuration, false));
    interop.add("notes/consume_commit_async", c -> consumeAndCommit(c, NotesScenarios::pollDuration, true));
  }

  interface Poll {
    Iterable<ConsumerRecord<String, String>> poll(KafkaConsumer<String, String> consumer);
  }

  private static Iterable<ConsumerRecord<String, String>> pollDuration(KafkaConsumer<String, String> consumer) {
    return consumer.poll(Duration.ofSeconds(1));
  }

  static String received(ConsumerRecord<String, String> record) {
    return String.format("Topic: %s, Partition: %s, Offset: %d, Key: %s, Value: %s", record.topic(), record.partition(),
        record.offset(), record.key(), record.value());
  }

  /**
   * Checks that with auto.offset.reset=latest, a new group reads only later records and commits them
   * automatically.
   */
  private static void consumeAutoCommit(Context context) throws Exception {
    String topic = context.topic(1);
    context.fill(topic, 0, 5, "before");
    String group = context.name("g");
    TopicPartition partition = new TopicPartition(topic, 0);
    try (KafkaConsumer<String, String> consumer = context.consumer(group, "enable.auto.commit", "true",
             "auto.commit.interval.ms", "100", "auto.offset.reset", "latest")) {
      consumer.subscribe(List.of(topic));
      awaitAssignment(consumer);
      Check.equal(5L, consumer.position(partition), "position at latest");
      send(context, topic, 10);
      checkReceived(topic, 5, Context.take(consumer, 10));
      Check.eventually("offset 15 is committed automatically", () -> {
        consumer.poll(Duration.ofMillis(50));
        OffsetAndMetadata offset = consumer.committed(Set.of(partition)).get(partition);
        return offset != null && offset.offset() == 15;
      });
    }
    send(context, topic, 3);
    try (KafkaConsumer<String, String> consumer = context.consumer(group, "auto.offset.reset", "latest")) {
      consumer.subscribe(List.of(topic));
      checkReceived(topic, 15, Context.take(consumer, 3));
    }
  }

  static void consumeAndCommit(Context context, Poll poll, boolean async) throws Exception {
    String topic = context.topic(1);
    String group = context.name("g");
    TopicPartition partition = new TopicPartition(topic, 0);
    long expectedOffset = 0;
    for (int run = 0; run < 2; run++) {
      try (KafkaConsumer<String, String> consumer = context.consumer(group, "auto.offset.reset", "latest")) {
        consumer.subscribe(List.of(topic));
        awaitAssignment(consumer);
        Check.equal(expectedOffset, consumer.position(partition), "position, run " + run);
        send(context, topic, 10);
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        Check.eventually("10 records", () -> {
          for (ConsumerRecord<String, String> record : poll.poll(consumer)) records.add(record);
          if (async) consumer.commitAsync(); else consumer.commitSync();
          return records.size() >= 10;
        });
        checkReceived(topic, expectedOffset, records);
        expectedOffset += 10;
        long committed = expectedOffset;
        Check.eventually("committed offset " + committed, () -> {
          consumer.poll(Duration.ofMillis(10));
          OffsetAndMetadata offset = consumer.committed(Set.of(partition)).get(partition);
          return offset != null && offset.offset() == committed;
        });
      }
    }
    Map<TopicPartition, OffsetAndMetadata> offsets =
        context.admin().listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get(Check.TIMEOUT_MS, TimeUnit.MILLISECONDS);
    Check.equal(20L, offsets.get(partition).offset(), "committed offset according to the admin client");
  }

  static void awaitAssignment(KafkaConsumer<String, String> consumer) throws Exception {
    Check.eventually("an assignment", () -> {
      Check.that(consumer.poll(Duration.ofMillis(50)).isEmpty(), "a poll returned records before any were sent");
      return !consumer.assignment().isEmpty();
    });
    for (TopicPartition partition : consumer.assignment()) consumer.position(partition);
  }

  private static void send(Context context, String topic, int count) throws Exception {
    try (KafkaProducer<String, String> producer = context.producer()) {
      for (int i = 0; i < count; i++) producer.send(new ProducerRecord<>(topic, TEXT + i));
    }
  }

  private static void checkReceived(String topic, long firstOffset, List<ConsumerRecord<String, String>> records) {
    List<String> lines = new ArrayList<>();
    List<String> expected = new ArrayList<>();
    for (ConsumerRecord<String, String> record : records) {
      expected.add("Topic: " + topic + ", Partition: 0, Offset: " + (firstOffset + lines.size()) + ", Key: null, Value: " + TEXT + lines.size());
      lines.add(received(record));
    }
    Check.equal(expected, lines, "the consumer's output");
  }
}
