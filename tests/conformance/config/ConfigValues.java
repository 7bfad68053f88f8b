import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.config.QuotaConfig;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import org.apache.kafka.storage.internals.log.LogConfig;

/**
 * Gives many values to every configuration key of Apache Kafka and prints the outcomes for config_values.cc.
 *
 * <p>Each line has four fields: the kind of check, the key, the value in hexadecimal, and either "refused" or the
 * meaning in hexadecimal. The kind is a resource type for a single value, BASE for a setting of a valid
 * server.properties, and SERVER for that file with one changed setting.
 */
public class ConfigValues {
  private static final Map<String, String> BASE = Map.of(
      "process.roles", "broker,controller", "node.id", "1", "controller.quorum.bootstrap.servers", "controller:9093",
      "listeners", "PLAINTEXT://:9092,CONTROLLER://:9093", "controller.listener.names", "CONTROLLER", "log.dirs", "/a");

  private static final List<String> COMMON = List.of("", " ", "x", "null", "1", "true", ",");
  private static final List<String> INTEGERS = List.of(
      "0", "-0", "+0", "-1", "-2", "-3", "2", "9", "10", "+5", "007", "+-5", "--5", "-", "+", "- 5", "5 5", "1_000", "1,000",
      "5L", "5.0", "1e3", "0x10", "\u0663\u0660", "-\u0967", "\uff15", "\ud835\udfd3", "\u00b2", "\u00a05", "32767", "32768",
      "-32768", "-32769", "2147483647", "2147483648", "-2147483648", "-2147483649", "9223372036854775807",
      "9223372036854775808", "-9223372036854775808", "-9223372036854775809", "0000000000000000000000000001");
  private static final List<String> DOUBLES = List.of(
      "0", "-0", "-0.0", ".5", "+.5", "5.", ".", "0.5d", "0.5F", "0.5dd", "5e-1", "5E-1", "5e+1", "5e", "e5", "1e400", "1e-400",
      "-1e-400", "4.9e-324", "1.0000001", "0x1p-1", "0X.8P0f", "0x1", "0x1p", "0x1.8p1d", "NaN", "+NaN", "-NaN", "nan", "NaNd",
      "Infinity", "+Infinity", "-Infinity", "Infinityf", "inf", "0,5", "1_0", "+-1", "\u0663", "10000000", "0.0001");
  private static final List<String> BOOLEANS = List.of("false", "TRUE", "False", "fal\u017fe", "yes", "0", "truee", "t rue");
  private static final List<String> THROTTLES = List.of(
      "*", "*,", ",*", "*,*", "0:1", "0:1,0:1", "0:1, 1:2", "0:1,,1:2", "0:1,", "0:1,*", "0 : 1", "-1:1", "0:", "1:2:3");
  private static final List<String> ADDRESSES = List.of(
      "h:1", "h:0", "h:65535", "h:65536", "h:99999999999", "h:+1", "h:-1", "h:", ":1", "h", "[::1]:1", "::1:1", "[::1:1", "a b:1",
      "a/b:1", "C://h:1", "://h:1", "h_1.x-y:01", "0.0.0.0:1", "h:1,h:1", "h:1,");
  private static final List<String> DURATIONS = List.of(
      "PT1H", "pt1h", "+PT1H", "-PT1H", "-PT-1H", "PT+1H", "PT1H-30M", "PT1M-61S", "P1D", "P1DT", "P1Dt", "PT", "P", "", "PT1.5S",
      "PT1,5S", "PT1.S", "PT.5S", "PT1.1234567890S", "PT1.5M", "P1W", "-PT0S", "PT-0.5S", "PT1S1M", "P999999999999999999D");
  private static final Map<String, List<String>> BY_KEY = Map.of(
      "listeners", List.of("plaintext://:1, controller://:2", "PLAINTEXT://::1:1,CONTROLLER://[::1]:2",
          "PLAINTEXT://[::]:1,CONTROLLER://0.0.0.0:2", "PLAINTEXT://:01,CONTROLLER://:2,CONTROLLER://:2"),
      "advertised.listeners", List.of("PLAINTEXT://h:1", "PLAINTEXT://h:1,CONTROLLER://h:1", "PLAINTEXT://[::]:1"),
      "listener.security.protocol.map", List.of("PLAINTEXT : PLAINTEXT , controller:plaintext,"),
      "max.connections.per.ip.overrides", List.of("10.0.0.1 : +5", "10.0.0.1:5,", "[::1]:0, h:7", "10.0.0.1:-1"),
      "share.auto.offset.reset", List.of("earliest", "LATEST", "none", "by_duration"),
      "group.consumer.migration.policy", List.of("d\u0131\u017fabled"));

  private static Object field(Object object, String name) throws Exception {
    var field = object.getClass().getDeclaredField(name);
    field.setAccessible(true);
    return field.get(object);
  }

  /** Returns the values that the validator of a key names, and those next to the ends of its range. */
  private static List<String> namedValues(ConfigDef.Validator validator) throws Exception {
    List<String> values = new ArrayList<>();
    if (validator instanceof ConfigDef.Range) {
      for (String end : List.of("min", "max")) {
        if (!(field(validator, end) instanceof Number number)) continue;
        for (int step = -1; step <= 1; step++) values.add(Long.toString(number.longValue() + step));
      }
    } else if (validator instanceof ConfigDef.ValidList) {
      values.addAll(namedValues((ConfigDef.Validator) field(validator, "validString")));
    } else if (validator instanceof ConfigDef.ValidString || validator instanceof ConfigDef.CaseInsensitiveValidString) {
      for (Object value : (Iterable<?>) field(validator, "validStrings")) values.add((String) value);
    }
    return values;
  }

  private static List<String> candidates(ConfigDef.ConfigKey key) throws Exception {
    List<String> seeds = namedValues(key.validator);
    if (key.hasDefault() && key.defaultValue != null) seeds.add(text(key, key.defaultValue));
    List<String> values = new ArrayList<>(COMMON);
    for (String seed : seeds) {
      values.addAll(List.of(seed, " \t" + seed + "\r\n", "\1" + seed, "+" + seed, seed.toUpperCase(), seed.toLowerCase()));
      if (key.type != ConfigDef.Type.LIST) continue;
      values.addAll(List.of(seed + ",", "," + seed, seed + ",," + seed, "[" + seed + "]", seed + " " + seed));
      for (String other : seeds) values.addAll(List.of(seed + "," + other, seed + " ,\t" + other + "," + seed));
    }
    switch (key.type) {
      case SHORT, INT, LONG -> values.addAll(INTEGERS);
      case DOUBLE -> values.addAll(DOUBLES);
      case BOOLEAN -> values.addAll(BOOLEANS);
      case LIST -> values.addAll(List.of("a,a", "b , a,b", "a,,b"));
      default -> { }
    }
    if (key.name.endsWith("throttled.replicas")) values.addAll(THROTTLES);
    if (key.name.equals("controller.quorum.bootstrap.servers")) values.addAll(ADDRESSES);
    if (key.name.equals("controller.quorum.voters")) {
      for (String address : ADDRESSES) values.add("1@" + address);
      values.addAll(List.of("+1@h:1", "-1@h:1", "x@h:1", "@h:1", "1@@h:1", "1@h:1,1@i:2", "1@h:1 , 2@i:2"));
    }
    if (key.name.equals("share.auto.offset.reset")) DURATIONS.forEach(duration -> values.add("by_duration:" + duration));
    values.addAll(BY_KEY.getOrDefault(key.name, List.of()));
    return values.stream().distinct().toList();
  }

  private static String text(ConfigDef.ConfigKey key, Object parsed) {
    return parsed instanceof Password password ? password.value() : ConfigDef.convertToString(parsed, key.type);
  }

  private static String hex(String text) {
    return HexFormat.of().formatHex(text.getBytes(StandardCharsets.UTF_8));
  }

  private static void print(StringBuilder out, String kind, String key, String value, String meaning) {
    out.append(String.join("\t", kind, key, hex(value), meaning == null ? "refused" : hex(meaning))).append('\n');
  }

  /** Returns the defaults for topics that result from one changed setting, or null if a broker would not start. */
  private static String serverMeaning(String key, String value) {
    Map<String, String> properties = new HashMap<>(BASE);
    properties.put(key, value);
    try {
      LogConfig log = new LogConfig(new KafkaConfig(properties, false).extractLogConfigMap());
      return log.retentionMs + " " + log.retentionSize + " " + log.delete + " " + log.compact + " " + log.deleteRetentionMs + " "
          + log.compactionLagMs + " " + log.maxCompactionLagMs + " " + log.segmentMs + " " + log.flushMs;
    } catch (RuntimeException e) {
      return null;
    }
  }

  private static void check(StringBuilder out, String resource, ConfigDef def, boolean inServerProperties) throws Exception {
    for (ConfigDef.ConfigKey key : new TreeMap<>(def.configKeys()).values()) {
      ConfigDef single = new ConfigDef().define(key);
      Set<String> meanings = new HashSet<>();
      for (String value : candidates(key)) {
        String meaning;
        try {
          meaning = text(key, single.parse(Map.of(key.name, value)).get(key.name));
        } catch (RuntimeException | LinkageError e) {
          meaning = null;
        }
        print(out, resource, key.name, value, meaning);
        if (inServerProperties && meaning != null && meanings.add(meaning)) {
          print(out, "SERVER", key.name, value, serverMeaning(key.name, value));
        }
      }
    }
  }

  public static void main(String[] args) throws Exception {
    StringBuilder out = new StringBuilder();
    BASE.forEach((key, value) -> print(out, "BASE", key, value, ""));
    check(out, "BROKER", KafkaConfig.configDef(), true);
    check(out, "BROKER", QuotaConfig.brokerQuotaConfigs(), false);
    check(out, "TOPIC", LogConfig.configDefCopy(), false);
    check(out, "GROUP", GroupConfig.CONFIG_DEF, false);
    check(out, "CLIENT_METRICS", ClientMetricsConfigs.configDef(), false);
    System.out.print(out);
  }
}
