import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.function.BiConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Holds the arguments, and implements the parts of the protocol in ../../README.md that the Java programs share. */
record Protocol(String role, String bootstrap, String topic, String group) {
  interface Role {
    void run(Protocol protocol) throws Exception;
  }

  /** Runs the role that the arguments select. It ends the JVM, even if the library's threads still run. */
  static void run(String[] arguments, Role produce, Role consume) {
    Protocol protocol = new Protocol(arguments[0], arguments[1], arguments[2], arguments[3]);
    try {
      (protocol.role.equals("produce") ? produce : consume).run(protocol);
      System.exit(0);
    } catch (Exception error) {
      fail(error);
    }
  }

  static void fail(Throwable error) {
    error.printStackTrace();
    System.err.println(error);
    Runtime.getRuntime().halt(1);
  }

  Map<String, Object> producerSettings() {
    return Map.of(
        "bootstrap.servers", bootstrap,
        "key.serializer", StringSerializer.class,
        "value.serializer", StringSerializer.class);
  }

  Map<String, Object> consumerSettings() {
    return Map.of(
        "bootstrap.servers", bootstrap,
        "group.id", group,
        "key.deserializer", StringDeserializer.class,
        "value.deserializer", StringDeserializer.class);
  }

  /** Passes the key and the value of each line to {@code action}, until standard input ends. */
  static void readInput(BiConsumer<String, String> action) {
    System.out.println("ready");
    try (BufferedReader input = new BufferedReader(new InputStreamReader(System.in))) {
      input.lines().map(line -> line.split(" ")).forEach(words -> action.accept(words[0], words[1]));
    } catch (IOException error) {
      fail(error);
    }
  }

  static void awaitEndOfInput() {
    readInput((key, value) -> {});
  }

  static void reportSend(String value, Throwable error) {
    System.out.println(error == null ? "acked " + value : "failed " + value + " " + error);
  }

  static void reportRead(String value) {
    System.out.println("read " + value);
  }
}
