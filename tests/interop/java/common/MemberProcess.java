import java.util.List;
import java.util.Properties;

/**
 * A group member in its own process, so that a test can kill it. The arguments are TOPIC KEY=VALUE... It
 * prints its partitions whenever they change.
 */
public final class MemberProcess {
  public static void main(String[] args) throws Exception {
    Properties properties = new Properties();
    for (int i = 1; i < args.length; i++) {
      int at = args[i].indexOf('=');
      properties.put(args[i].substring(0, at), args[i].substring(at + 1));
    }
    Member member = new Member(properties, List.of(args[0]));
    String last = "";
    while (member.error == null) {
      String now = member.partitions.toString();
      if (!now.equals(last)) System.out.println(now);
      last = now;
      Thread.sleep(20);
    }
    throw new IllegalStateException(member.error);
  }
}
