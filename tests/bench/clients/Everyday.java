import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Runs the everyday load with the Java clients. everyday.c describes the arguments and the output. With the system
 * property share.consumers, that many members of a share group replace the consumer. With the system property
 * keyless=true, the records have no keys.
 */
public final class Everyday {
  private static final String PREFIX = "{\"due_ns\":";
  private static final int KEYS = 100_000;
  private static final boolean KEYLESS = Boolean.getBoolean("keyless");
  private static final int BUCKETS_PER_E = 100;
  private static final Duration POLL = Duration.ofMillis(100);
  private static final Duration SHARE_POLL = Duration.ofSeconds(1);

  private final String topic;
  private final double rate;
  private final List<String> values;
  private final KafkaProducer<String, String> producer;
  private final Map<String, Object> consumerProperties;
  private final CountDownLatch firstRecord = new CountDownLatch(1);
  // Bucket i counts the latencies up to e^(i / BUCKETS_PER_E) ns.
  private final AtomicLongArray latencies = new AtomicLongArray(3000);
  private volatile boolean stopping;

  private Everyday(String[] args) throws Exception {
    topic = args[0];
    rate = Double.parseDouble(args[1]);
    values = Files.readAllLines(Path.of(args[2]));
    producer = new KafkaProducer<>(properties(args, Map.of("compression.type", "lz4", "linger.ms", "5")),
        new StringSerializer(), new StringSerializer());
    consumerProperties = properties(args, Map.of("group.id", topic));
  }

  private static Map<String, Object> properties(String[] args, Map<String, String> own) {
    Map<String, Object> all = new HashMap<>(own);
    for (int i = 3; i < args.length; i++) {
      String[] pair = args[i].split("=", 2);
      all.put(pair[0], pair[1]);
    }
    return all;
  }

  private static void die(Throwable error) {
    error.printStackTrace();
    Runtime.getRuntime().halt(1);
  }

  private void send(long dueNs, long number) {
    String value = PREFIX + dueNs + "," + values.get((int) (number % values.size())).substring(1);
    String key = KEYLESS ? null : "customer-" + ThreadLocalRandom.current().nextInt(KEYS);
    producer.send(new ProducerRecord<>(topic, key, value), (metadata, error) -> {
      if (error != null) die(error);
    });
  }

  private void produce() {
    long startNs = System.nanoTime();
    for (long number = 0; !stopping; number++) {
      long dueNs = startNs + (long) (number * 1e9 / rate);
      while (System.nanoTime() < dueNs) LockSupport.parkNanos(dueNs - System.nanoTime());
      send(dueNs, number);
    }
  }

  private void count(Iterable<ConsumerRecord<String, String>> records) {
    for (ConsumerRecord<String, String> record : records) {
      long dueNs = Long.parseLong(record.value(), PREFIX.length(), record.value().indexOf(','), 10);
      latencies.incrementAndGet((int) Math.ceil(Math.log(Math.max(System.nanoTime() - dueNs, 1)) * BUCKETS_PER_E));
      firstRecord.countDown();
    }
  }

  private void consume() {
    try (var consumer = new KafkaConsumer<>(consumerProperties, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      while (!stopping) count(consumer.poll(POLL));
    }
  }

  // Each poll accepts the records of the previous one.
  private void consumeShared() {
    try (var consumer = new KafkaShareConsumer<>(consumerProperties, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      while (!stopping) count(consumer.poll(SHARE_POLL));
    }
  }

  private static double percentileMs(long[] counts, long total, double fraction) {
    int bucket = 0;
    for (long seen = counts[0]; seen < fraction * total; seen += counts[bucket]) bucket++;
    return Math.exp((double) bucket / BUCKETS_PER_E) / 1e6;
  }

  private void report() {
    long[] counts = new long[latencies.length()];
    long total = 0;
    for (int i = 0; i < counts.length; i++) {
      counts[i] = latencies.getAndSet(i, 0);
      total += counts[i];
    }
    System.out.printf(Locale.ROOT, "{\"records\": %d, \"p50_ms\": %.4f, \"p99_ms\": %.4f, \"p999_ms\": %.4f}%n", total,
        percentileMs(counts, total, 0.5), percentileMs(counts, total, 0.99), percentileMs(counts, total, 0.999));
  }

  private void run() throws Exception {
    List<Thread> threads = new ArrayList<>();
    int shareConsumers = Integer.getInteger("share.consumers", 0);
    for (int i = 0; i < shareConsumers; i++) threads.add(new Thread(this::consumeShared));
    if (shareConsumers == 0) threads.add(new Thread(this::consume));
    threads.forEach(Thread::start);
    // The load starts only when the group has formed, so that it does not begin with a backlog.
    while (!firstRecord.await(100, TimeUnit.MILLISECONDS)) send(System.nanoTime(), 0);
    threads.add(new Thread(this::produce));
    threads.get(threads.size() - 1).start();
    System.out.println("ready");
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    while (input.readLine() != null) report();
    stopping = true;
    for (Thread thread : threads) thread.join();
    producer.close();
  }

  public static void main(String[] args) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> die(error));
    new Everyday(args).run();
  }
}
