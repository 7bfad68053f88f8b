import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.server.common.Feature;
import org.apache.kafka.server.common.MetadataVersion;

/** Prints Apache Kafka's error codes, and the feature levels that are ready for production, for compare_release.py. */
public class LevelDump {
  private static void print(Object... columns) {
    System.out.println(String.join("\t", java.util.Arrays.stream(columns).map(String::valueOf).toList()));
  }

  public static void main(String[] args) {
    for (Errors error : Errors.values()) {
      print("ERROR", error.name(), error.code(), error.exception() instanceof RetriableException);
    }
    MetadataVersion latest = MetadataVersion.LATEST_PRODUCTION;
    print("FEATURE", MetadataVersion.FEATURE_NAME, MetadataVersion.MINIMUM_VERSION.featureLevel(), latest.featureLevel());
    for (Feature feature : Feature.PRODUCTION_FEATURES) {
      print("FEATURE", feature.featureName(), feature.minimumProduction(), feature.latestProduction());
    }
    for (MetadataVersion version : MetadataVersion.VERSIONS) {
      if (!version.isProduction()) continue;
      print("LEVEL", version.version(), version.featureLevel(), version.didMetadataChange());
      for (Feature feature : Feature.PRODUCTION_FEATURES) {
        print("DEFAULT", feature.featureName(), version.featureLevel(), feature.defaultLevel(version));
      }
    }
  }
}
