import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeSet;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The test driver for Apache's Java client. tests/interop/clients/README.md describes its commands. */
public final class Driver {
  private static final String BOOTSTRAP = System.getenv("BOOTSTRAP");

  public static void main(String[] args) throws Exception {
    switch (args[0]) {
      case "create", "delete" -> {
        try (Admin admin = Admin.create(properties())) {
          if (args[0].equals("create")) {
            admin.createTopics(List.of(new NewTopic(args[1], Integer.parseInt(args[2]), (short) 1))).all().get();
          } else {
            admin.deleteTopics(List.of(args[1])).all().get();
          }
        }
      }
      case "produce" -> produce(args[1], args[2], Integer.parseInt(args[3]), Integer.parseInt(args[4]));
      case "member" -> member(args[1], args[2]);
      case "transact" -> transact(new TopicPartition(args[1], 0), args[2], args[3], args[4]);
      case "keyed" -> Keyed.run(properties());
      default -> throw new IllegalArgumentException(args[0]);
    }
  }

  private static Properties properties(String... pairs) {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", BOOTSTRAP);
    for (int i = 0; i < pairs.length; i += 2) properties.put(pairs[i], pairs[i + 1]);
    addSecurity(properties);
    return properties;
  }

  private static void addSecurity(Properties properties) {
    String authority = System.getenv("DRIVER_CA");
    String identity = System.getenv("DRIVER_KEY_AND_CERTIFICATE");
    String mechanism = System.getenv("DRIVER_MECHANISM");
    properties.put("security.protocol", (mechanism == null ? "" : "SASL_") + (authority == null ? "PLAINTEXT" : "SSL"));
    if (authority != null) properties.putAll(Map.of("ssl.truststore.type", "PEM", "ssl.truststore.location", authority));
    if (identity != null) properties.putAll(Map.of("ssl.keystore.type", "PEM", "ssl.keystore.location", identity));
    if (mechanism == null) return;
    properties.put("sasl.mechanism", mechanism);
    String security = "org.apache.kafka.common.security.";
    String entry = security + (mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule")
        + " required username=\"%1$s\" password=\"%2$s\";";
    if (mechanism.equals("OAUTHBEARER")) {
      System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", System.getenv("DRIVER_TOKEN_URL"));
      properties.put("sasl.oauthbearer.token.endpoint.url", System.getenv("DRIVER_TOKEN_URL"));
      properties.put("sasl.login.callback.handler.class", security + "oauthbearer.OAuthBearerLoginCallbackHandler");
      entry = security + "oauthbearer.OAuthBearerLoginModule required clientId=\"%1$s\" clientSecret=\"%2$s\";";
    } else if (mechanism.equals("GSSAPI")) {
      System.setProperty("java.security.krb5.conf", System.getenv("KRB5_CONFIG"));
      properties.put("sasl.kerberos.service.name", "kafka");
      entry = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true principal=\"%1$s\" keyTab=\"%3$s\";";
    }
    properties.put("sasl.jaas.config",
        String.format(entry, System.getenv("DRIVER_USER"), System.getenv("DRIVER_PASSWORD"), System.getenv("DRIVER_KEYTAB")));
  }

  private static void produce(String topic, String codec, int from, int to) throws Exception {
    String serializer = "org.apache.kafka.common.serialization.StringSerializer";
    try (KafkaProducer<String, String> producer = new KafkaProducer<>(properties("compression.type", codec, "linger.ms", "5",
             "key.serializer", serializer, "value.serializer", serializer))) {
      List<Future<RecordMetadata>> sent = new ArrayList<>();
      for (int i = from; i < to; i++) {
        sent.add(producer.send(new ProducerRecord<>(topic, "k" + i % 10, "v-" + i + "-" + "x".repeat(i % 50))));
      }
      for (int i = from; i < to; i++) {
        RecordMetadata metadata = sent.get(i - from).get();
        System.out.println("sent " + metadata.partition() + " " + metadata.offset() + " k" + i % 10);
      }
    }
  }

  private static void member(String topic, String group) throws Exception {
    String deserializer = "org.apache.kafka.common.serialization.StringDeserializer";
    Properties properties = properties("group.id", group, "auto.offset.reset", "earliest", "enable.auto.commit", "false",
        "session.timeout.ms", "6000", "heartbeat.interval.ms", "200", "metadata.max.age.ms", "1000", "key.deserializer", deserializer,
        "value.deserializer", deserializer, "isolation.level", System.getenv().getOrDefault("DRIVER_ISOLATION_LEVEL", "read_uncommitted"));
    try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(properties)) {
      consumer.subscribe(List.of(topic), new ConsumerRebalanceListener() {
        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
          System.out.println("assigned " + partitions.stream().map(TopicPartition::partition)
              .collect(Collectors.toCollection(TreeSet::new)).stream().map(String::valueOf).collect(Collectors.joining(",")));
        }
      });
      while (!ended()) {
        ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(100));
        for (ConsumerRecord<String, String> r : records) {
          System.out.println("record " + r.partition() + " " + r.offset() + " " + r.key() + " " + r.value());
        }
        if (!records.isEmpty()) consumer.commitSync();
      }
    }
  }

  private static void transact(TopicPartition source, String group, String id, String timeoutMs) throws Exception {
    try (var producer = new KafkaProducer<>(properties("transactional.id", id, "transaction.timeout.ms", timeoutMs),
             new StringSerializer(), new StringSerializer());
        var consumer = new KafkaConsumer<>(properties("group.id", group), new StringDeserializer(), new StringDeserializer())) {
      producer.initTransactions();
      System.out.println("ok");
      BufferedReader steps = new BufferedReader(new InputStreamReader(System.in));
      for (String line; (line = steps.readLine()) != null;) {
        String[] words = line.split(" ");
        try {
          switch (words[0]) {
            case "begin" -> producer.beginTransaction();
            case "send" -> producer.send(new ProducerRecord<>(words[1], Integer.parseInt(words[2]), "k", words[3])).get();
            case "offset" -> producer.sendOffsetsToTransaction(Map.of(source, new OffsetAndMetadata(Long.parseLong(words[1]))),
                consumer.groupMetadata());
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            default -> throw new IllegalArgumentException(line);
          }
          System.out.println("ok");
        } catch (Exception e) {
          System.out.println("error " + e + ", caused by " + e.getCause());
        }
      }
    }
  }

  private static Thread reader;

  /** Returns whether standard input has ended. A background thread reads it, because reading blocks. */
  private static boolean ended() {
    if (reader == null) {
      reader = new Thread(() -> {
        try {
          while (System.in.read() >= 0) { }
        } catch (java.io.IOException e) {
          // A read error counts as the end of the input.
        }
      });
      reader.setDaemon(true);
      reader.start();
    }
    return !reader.isAlive();
  }
}
