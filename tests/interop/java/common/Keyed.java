import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The command `keyed` of Driver. tests/interop/clients/README.md describes it. */
final class Keyed {
  private static final Set<String> MEMBERS = ConcurrentHashMap.newKeySet();

  static void run(Properties connection) throws Exception {
    Map<String, Consumer<List<String>>> producers = new HashMap<>();
    BufferedReader steps = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = steps.readLine()) != null;) {
      String[] words = line.split(" ");
      Properties properties = new Properties();
      properties.putAll(connection);
      switch (words[0]) {
        case "producer" -> producers.put(words[1], producer(properties, words[1], words[2], words[3]));
        case "send" -> producers.get(words[1]).accept(Arrays.asList(words).subList(2, words.length));
        case "member" -> {
          MEMBERS.add(words[1]);
          new Thread(() -> member(properties, words[1], words[2], words[3], words[4])).start();
        }
        case "leave" -> MEMBERS.remove(words[1]);
        default -> throw new IllegalArgumentException(line);
      }
    }
    System.exit(0);
  }

  private static Consumer<List<String>> producer(Properties properties, String name, String topic, String kind) {
    boolean transactional = kind.equals("transactional");
    if (transactional) properties.put("transactional.id", name);
    var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
    ExecutorService thread = Executors.newSingleThreadExecutor();
    if (transactional) thread.execute(producer::initTransactions);
    return values -> thread.execute(() -> {
      if (transactional) {
        transact(producer, topic, values);
        return;
      }
      for (String value : values) {
        producer.send(record(topic, value), (sent, error) -> System.out.println(
            error == null ? "acked " + value + " " + sent.partition() : "refused " + value + " " + error));
      }
    });
  }

  private static ProducerRecord<String, String> record(String topic, String value) {
    return new ProducerRecord<>(topic, value.split(":")[0], value);
  }

  private static void transact(KafkaProducer<String, String> producer, String topic, List<String> values) {
    try {
      producer.beginTransaction();
      List<Future<RecordMetadata>> sent = new ArrayList<>();
      for (String value : values) sent.add(producer.send(record(topic, value)));
      producer.commitTransaction();
      for (int i = 0; i < sent.size(); i++) System.out.println("acked " + values.get(i) + " " + sent.get(i).get().partition());
    } catch (Exception error) {
      for (String value : values) System.out.println("refused " + value + " " + error);
      producer.abortTransaction();
    }
  }

  private static void member(Properties properties, String name, String topic, String group, String protocol) {
    properties.putAll(Map.of("group.id", group, "auto.offset.reset", "earliest", "isolation.level", "read_committed"));
    if (protocol.equals("consumer")) properties.put("group.protocol", "consumer");
    if (protocol.equals("cooperative")) properties.put("partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
    try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      while (MEMBERS.contains(name)) {
        for (var record : consumer.poll(Duration.ofMillis(500))) System.out.println("read " + record.value() + " " + group);
      }
    } catch (Exception error) {
      System.out.println("error " + name + " " + error);
    }
    System.out.println("left " + name);
  }
}
