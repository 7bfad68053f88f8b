import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;

/** The assertions of the scenarios. Each throws Failed with the expected and the actual value. */
final class Check {
  static final class Failed extends RuntimeException {
    Failed(String message) {
      super(message);
    }
  }

  private Check() {}

  static void that(boolean condition, String message) {
    if (!condition) throw new Failed(message);
  }

  static void equal(Object expected, Object actual, String what) {
    if (!Objects.equals(expected, actual)) {
      throw new Failed(what + ": expected " + shown(expected) + ", got " + shown(actual));
    }
  }

  private static String shown(Object value) {
    String text = String.valueOf(value);
    return text.length() < 1500 ? text : text.substring(0, 1500) + "…";
  }

  /** Runs body, which must throw exactly this type, directly or from a future. Returns the exception. */
  static <T extends Throwable> T fails(Class<T> type, Callable<?> body, String what) {
    Object value;
    try {
      value = body.call();
    } catch (Throwable thrown) {
      Throwable cause = thrown instanceof ExecutionException ? thrown.getCause() : thrown;
      if (cause.getClass() == type) return type.cast(cause);
      throw new Failed(what + ": expected " + type.getSimpleName() + ", got " + cause);
    }
    throw new Failed(what + ": expected " + type.getSimpleName() + ", got the value " + value);
  }

  /** The factor by which timeouts are multiplied, as in the Python harness. */
  static final double PATIENCE = Double.parseDouble(System.getenv().getOrDefault("DOHLE_PATIENCE", "1"));

  /** The timeout for an awaited event. It only detects a hang, so it is long enough for a busy machine. */
  static final long TIMEOUT_MS = 90_000;

  /** Polls until the condition holds, and fails after TIMEOUT_MS. */
  static void eventually(String what, Callable<Boolean> condition) throws Exception {
    eventually(what, TIMEOUT_MS, condition);
  }

  static void eventually(String what, long timeoutMs, Callable<Boolean> condition) throws Exception {
    long end = System.currentTimeMillis() + (long) (timeoutMs * PATIENCE);
    while (!condition.call()) {
      if (System.currentTimeMillis() > end) throw new Failed("timed out after " + (long) (timeoutMs * PATIENCE) + " ms waiting for this condition: " + what);
      Thread.sleep(20);
    }
  }
}
