import com.sun.security.auth.login.ConfigFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Map;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.JaasContext;
import org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator;

/** Usage: Verdicts KIND TRUSTED FILE... Prints for each file whether Java and Apache Kafka accept its content. */
public final class Verdicts {
  public static void main(String[] arguments) {
    for (int i = 2; i < arguments.length; i++) {
      try {
        check(arguments[0], Path.of(arguments[1]), Path.of(arguments[i]));
        System.out.println("verdict=True");
      } catch (Exception refusal) {
        System.out.println("verdict=False");
      }
    }
  }

  private static void check(String kind, Path trusted, Path file) throws Exception {
    switch (kind) {
      case "certificate" -> checkCertificate(trusted, file);
      case "token" -> checkToken(trusted.toUri().toString(), Files.readString(file));
      case "file" -> checkUser(new ConfigFile(file.toUri()).getAppConfigurationEntry("KafkaServer")[0]);
      default -> checkUser(JaasContext.loadClientContext(Map.of("sasl.jaas.config", new Password(Files.readString(file))))
          .configurationEntries().get(0));
    }
  }

  private static X509Certificate[] certificates(Path file) throws Exception {
    try (var stream = Files.newInputStream(file)) {
      return CertificateFactory.getInstance("X.509").generateCertificates(stream).toArray(new X509Certificate[0]);
    }
  }

  private static void checkCertificate(Path trusted, Path chain) throws Exception {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    for (X509Certificate certificate : certificates(trusted)) store.setCertificateEntry("n" + store.size(), certificate);
    TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
    factory.init(store);
    ((X509TrustManager) factory.getTrustManagers()[0]).checkClientTrusted(certificates(chain), "UNKNOWN");
  }

  private static void checkToken(String url, String token) {
    System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
    var settings = new ConfigDef().withClientSaslSupport().parse(Map.of("sasl.oauthbearer.jwks.endpoint.url", url,
        "sasl.oauthbearer.allow.unverified.audience", true, "sasl.oauthbearer.allow.unverified.issuer", true));
    var entry = new AppConfigurationEntry("M", AppConfigurationEntry.LoginModuleControlFlag.REQUIRED, Map.of());
    BrokerJwtValidator validator = new BrokerJwtValidator();
    validator.configure(settings, "OAUTHBEARER", List.of(entry));
    validator.validate(token);
  }

  private static void checkUser(AppConfigurationEntry entry) {
    if (!"walnut".equals(entry.getOptions().get("user_shop"))) throw new IllegalArgumentException("wrong password");
  }
}
