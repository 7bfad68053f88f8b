// Runs the everyday load with librdkafka: a producer at a fixed rate, and a consumer group that reads its records.
//
//   everyday TOPIC RECORDS_PER_SECOND VALUES_FILE [PROPERTY=VALUE ...]
//
// The program prints "ready" when it has consumed its first record. For each line on standard input, it then
// prints one line of JSON about the records that it has consumed since the previous line. It exits at the end
// of the input. Everyday.java behaves in the same way.
//
// The load is an open loop. Each record carries the time at which it was due, and its latency lasts from that
// time until the consumer receives it. A stall therefore also counts against the records that it delays.
#define _GNU_SOURCE
#include <librdkafka/rdkafka.h>
#include <math.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { kMaxValues = 10000, kKeys = 100000, kBuckets = 3000, kBucketsPerE = 100 };
static const char kPrefix[] = "{\"due_ns\":";
// A property with this prefix applies only to the consumer. Everyday.java does not know it.
static const char kConsumerOnly[] = "consumer:";

static const char* topic;
static double rate;
static char* values[kMaxValues];
static int value_count;
static rd_kafka_t *producer, *consumer;
static atomic_long latencies[kBuckets];  // Bucket i counts the latencies up to e^(i / kBucketsPerE) ns.
static atomic_bool stopping;

static void Die(const char* what, const char* why) {
  fprintf(stderr, "%s: %s\n", what, why);
  _Exit(1);
}

static long long NowNs(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000000LL + now.tv_nsec;
}

static void OnDelivery(rd_kafka_t* client, const rd_kafka_message_t* message, void* opaque) {
  (void)client;
  (void)opaque;
  if (message->err) Die("A record was not delivered", rd_kafka_err2str(message->err));
}

static void Set(rd_kafka_conf_t* conf, const char* name, const char* value) {
  char error[512];
  if (rd_kafka_conf_set(conf, name, value, error, sizeof(error)) != RD_KAFKA_CONF_OK) Die(name, error);
}

static rd_kafka_t* NewClient(rd_kafka_type_t type, char** properties) {
  rd_kafka_conf_t* conf = rd_kafka_conf_new();
  if (type == RD_KAFKA_PRODUCER) {
    Set(conf, "enable.idempotence", "true");
    Set(conf, "compression.type", "lz4");
    Set(conf, "linger.ms", "5");
    Set(conf, "delivery.report.only.error", "true");
    rd_kafka_conf_set_dr_msg_cb(conf, OnDelivery);
  } else {
    Set(conf, "group.id", topic);
    Set(conf, "auto.offset.reset", "earliest");
  }
  for (; *properties != NULL; ++properties) {
    const char* equals = strchr(*properties, '=');
    if (equals == NULL) Die(*properties, "A property must have the form NAME=VALUE");
    char* name = strndup(*properties, equals - *properties);
    const size_t skipped = strncmp(name, kConsumerOnly, strlen(kConsumerOnly)) == 0 ? strlen(kConsumerOnly) : 0;
    if (skipped == 0 || type == RD_KAFKA_CONSUMER) Set(conf, name + skipped, equals + 1);
    free(name);
  }
  char error[512];
  rd_kafka_t* client = rd_kafka_new(type, conf, error, sizeof(error));
  if (client == NULL) Die("Cannot create a client", error);
  return client;
}

static void Send(long long due_ns, long number) {
  char key[32], value[2048];
  const int key_size = snprintf(key, sizeof(key), "customer-%ld", random() % kKeys);
  // The due time becomes the first field of the JSON object.
  const int size = snprintf(value, sizeof(value), "%s%lld,%.2000s", kPrefix, due_ns, values[number % value_count] + 1);
  const rd_kafka_resp_err_t error =
      rd_kafka_producev(producer, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY | RD_KAFKA_MSG_F_BLOCK),
                        RD_KAFKA_V_KEY(key, key_size), RD_KAFKA_V_VALUE(value, size), RD_KAFKA_V_END);
  if (error) Die("Cannot send a record", rd_kafka_err2str(error));
  rd_kafka_poll(producer, 0);
}

static void* Produce(void* unused) {
  const long long start_ns = NowNs();
  for (long number = 0; !stopping; ++number) {
    const long long due_ns = start_ns + (long long)(number * 1e9 / rate);
    const struct timespec due = {.tv_sec = due_ns / 1000000000, .tv_nsec = due_ns % 1000000000};
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
    Send(due_ns, number);
  }
  return unused;
}

// Waits up to 100 ms for a record, and returns its due time. Returns 0 if no record has arrived.
static long long Receive(void) {
  rd_kafka_message_t* message = rd_kafka_consumer_poll(consumer, 100);
  if (message == NULL) return 0;
  if (message->err) fprintf(stderr, "The consumer reports: %s\n", rd_kafka_message_errstr(message));
  const long long due_ns = message->err ? 0 : atoll((const char*)message->payload + strlen(kPrefix));
  rd_kafka_message_destroy(message);
  return due_ns;
}

static void* Consume(void* unused) {
  while (!stopping) {
    const long long due_ns = Receive();
    if (due_ns != 0) ++latencies[(int)ceil(log(fmax(NowNs() - due_ns, 1)) * kBucketsPerE)];
  }
  return unused;
}

static double PercentileMs(const long* counts, long total, double fraction) {
  int bucket = 0;
  for (long seen = counts[0]; seen < fraction * total; seen += counts[bucket]) ++bucket;
  return exp((double)bucket / kBucketsPerE) / 1e6;
}

static void Report(void) {
  long counts[kBuckets], total = 0;
  for (int i = 0; i < kBuckets; ++i) total += counts[i] = atomic_exchange(&latencies[i], 0);
  printf("{\"records\": %ld, \"p50_ms\": %.4f, \"p99_ms\": %.4f, \"p999_ms\": %.4f}\n", total,
         PercentileMs(counts, total, 0.5), PercentileMs(counts, total, 0.99), PercentileMs(counts, total, 0.999));
}

static void ReadValues(const char* path) {
  FILE* file = fopen(path, "r");
  if (file == NULL) Die(path, "Cannot open the file");
  while (value_count < kMaxValues && fscanf(file, "%m[^\n]\n", &values[value_count]) == 1) ++value_count;
  if (value_count == 0) Die(path, "The file is empty");
  fclose(file);
}

int main(int argc, char** argv) {
  if (argc < 4) Die("Usage", "everyday TOPIC RECORDS_PER_SECOND VALUES_FILE [PROPERTY=VALUE ...]");
  setlinebuf(stdout);
  topic = argv[1];
  rate = atof(argv[2]);
  ReadValues(argv[3]);
  producer = NewClient(RD_KAFKA_PRODUCER, argv + 4);
  consumer = NewClient(RD_KAFKA_CONSUMER, argv + 4);
  rd_kafka_poll_set_consumer(consumer);
  rd_kafka_topic_partition_list_t* topics = rd_kafka_topic_partition_list_new(1);
  rd_kafka_topic_partition_list_add(topics, topic, RD_KAFKA_PARTITION_UA);
  rd_kafka_subscribe(consumer, topics);

  // The load starts only when the group has formed, so that it does not begin with a backlog.
  Send(NowNs(), 0);
  while (Receive() == 0) rd_kafka_poll(producer, 0);
  pthread_t threads[2];
  pthread_create(&threads[0], NULL, Produce, NULL);
  pthread_create(&threads[1], NULL, Consume, NULL);
  puts("ready");
  for (char line[64]; fgets(line, sizeof(line), stdin) != NULL;) Report();
  stopping = 1;
  for (int i = 0; i < 2; ++i) pthread_join(threads[i], NULL);
  rd_kafka_consumer_close(consumer);
  _Exit(0);
}
