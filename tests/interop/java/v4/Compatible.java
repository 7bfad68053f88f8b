import java.util.Set;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ConsumerGroupDescription;
import org.apache.kafka.clients.admin.ListGroupsOptions;

/** Wraps the calls that differ between client versions. This implementation is for kafka-clients 4. */
final class Compatible {
  private Compatible() {}

  static Set<String> groupIds(Admin admin) throws Exception {
    return admin.listGroups(ListGroupsOptions.forConsumerGroups()).all().get().stream().map(g -> g.groupId()).collect(Collectors.toSet());
  }

  static String state(ConsumerGroupDescription description) {
    return description.groupState().name();
  }
}
