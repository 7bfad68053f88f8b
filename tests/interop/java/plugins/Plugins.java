import java.io.InputStream;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.common.replica.RackAwareReplicaSelector;
import org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder;
import org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler;
import org.apache.kafka.coordinator.group.assignor.UniformAssignor;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.log.remote.storage.LogSegmentData;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteStorageManager;
import org.apache.kafka.server.policy.CreateTopicPolicy;

/** Harmless plugins for an Apache Kafka broker, which `dohle-broker migrate check` must report. */
public final class Plugins {
  public static final class Assignor extends UniformAssignor { }

  public static final class Authorizer extends StandardAuthorizer { }

  public static final class Passwords extends PlainServerCallbackHandler { }

  public static final class Selector extends RackAwareReplicaSelector { }

  public static final class Principals extends DefaultKafkaPrincipalBuilder {
    public Principals() {
      super(null, null);
    }
  }

  public static final class Policy implements CreateTopicPolicy {
    public void configure(Map<String, ?> configs) { }

    public void validate(RequestMetadata request) { }

    public void close() { }
  }

  public static final class Storage implements RemoteStorageManager {
    public void configure(Map<String, ?> configs) { }

    public Optional<RemoteLogSegmentMetadata.CustomMetadata> copyLogSegmentData(RemoteLogSegmentMetadata segment, LogSegmentData data) {
      return Optional.empty();
    }

    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start) {
      return InputStream.nullInputStream();
    }

    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start, int end) {
      return InputStream.nullInputStream();
    }

    public InputStream fetchIndex(RemoteLogSegmentMetadata segment, IndexType type) {
      return InputStream.nullInputStream();
    }

    public void deleteLogSegmentData(RemoteLogSegmentMetadata segment) { }

    public void close() { }
  }
}
