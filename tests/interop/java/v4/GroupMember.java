import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collection;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The group member for Apache's Java client. See "Group members" in tests/interop/clients/README.md. */
public final class GroupMember implements ConsumerRebalanceListener {
  static volatile boolean ending;

  public static void main(String[] args) {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", args[0]);
    properties.put("group.id", args[1]);
    properties.put("group.protocol", args[2].equals("consumer") ? "consumer" : "classic");
    if (args[2].equals("cooperative")) properties.put("partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
    if (args.length > 4) properties.put("group.instance.id", args[4]);
    properties.put("auto.offset.reset", "earliest");
    properties.put("enable.auto.commit", "false");
    watchInput();
    try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
      if (args[3].startsWith("^")) {
        consumer.subscribe(new SubscriptionPattern(args[3]), new GroupMember());
      } else {
        consumer.subscribe(List.of(args[3]), new GroupMember());
      }
      while (!ending) poll(consumer);
    }
  }

  private static void poll(KafkaConsumer<String, String> consumer) {
    // A move needs several calls of poll(), because each call starts the rebalance callbacks that are due.
    ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(20));
    if (records.isEmpty()) return;
    for (ConsumerRecord<String, String> record : records) print("read", record.topic() + " " + record.partition() + " " + record.offset());
    try {
      consumer.commitSync(records.nextOffsets());
    } catch (KafkaException e) {
      print("error", e.toString());
    }
  }

  /** Sets {@code ending} when the standard input ends. */
  static void watchInput() {
    Thread input = new Thread(GroupMember::awaitEndOfInput, "input");
    input.setDaemon(true);
    input.start();
  }

  private static void awaitEndOfInput() {
    try {
      System.in.transferTo(OutputStream.nullOutputStream());
    } catch (IOException e) {
      // A read error counts as the end of the input.
    }
    ending = true;
  }

  static void print(String kind, String details) {
    System.out.println(kind + " " + ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now()) + " " + details);
  }

  private static void print(String kind, Collection<TopicPartition> partitions) {
    for (TopicPartition partition : partitions) print(kind, partition.topic() + " " + partition.partition());
  }

  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    print("assigned", partitions);
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    print("revoked", partitions);
  }

  @Override
  public void onPartitionsLost(Collection<TopicPartition> partitions) {
    print("lost", partitions);
  }
}
