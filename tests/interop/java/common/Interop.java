import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * Runs the named scenarios against one broker: `Interop BOOTSTRAP VERSION NAME...`. test_java.py starts this program.
 *
 * <p>Each result is one line on standard output with tab-separated fields: RESULT, ok or FAIL, the name, and a message in
 * which the character U+0001 replaces newlines. A scenario that needs a restart of the broker prints CONTROL and a verb, and
 * waits for a line on standard input.
 *
 * <p>Register a scenario with a string literal as its name, because test_java.py reads the names from the sources.
 */
public final class Interop {
  interface Body {
    void run(Context context) throws Exception;
  }

  private record Scenario(String name, Body body) {}

  private final List<Scenario> together = new ArrayList<>();
  private final List<Scenario> alone = new ArrayList<>();

  /**
   * Registers a scenario that can run concurrently with others, because it uses its own topics and groups.
   */
  void add(String name, Body body) {
    together.add(new Scenario(name, body));
  }

  /** Registers a scenario that must run alone, because it stops the broker or changes shared state. */
  void addAlone(String name, Body body) {
    alone.add(new Scenario(name, body));
  }

  public static void main(String[] args) throws Exception {
    List<String> names = List.of(args).subList(2, args.length);
    Interop interop = new Interop();
    NotesScenarios.register(interop);
    ProducerScenarios.register(interop);
    ConsumerScenarios.register(interop);
    GroupScenarios.register(interop);
    TransactionScenarios.register(interop);
    AdminScenarios.register(interop);
    DurabilityScenarios.register(interop);
    VersionScenarios.register(interop);
    try (Context.Shared shared = new Context.Shared(args[0], args[1])) {
      ExecutorService pool = Executors.newFixedThreadPool(5);
      List<Future<?>> running = new ArrayList<>();
      for (Scenario scenario : interop.together) {
        if (names.contains(scenario.name)) running.add(pool.submit(() -> runOne(shared, scenario)));
      }
      for (Future<?> future : running) future.get();
      pool.shutdown();
      for (Scenario scenario : interop.alone) {
        if (names.contains(scenario.name)) runOne(shared, scenario);
      }
    }
    System.exit(0);
  }

  private static void runOne(Context.Shared shared, Scenario scenario) {
    String message = null;
    try (Context context = new Context(shared, scenario.name)) {
      scenario.body.run(context);
    } catch (Check.Failed failed) {
      message = failed.getMessage() + "\n  at " + failed.getStackTrace()[depth(failed)];
    } catch (Throwable thrown) {
      message = told(thrown);
    }
    String result = message == null ? "ok" : "FAIL";
    synchronized (System.out) {
      System.out.println("RESULT\t" + result + "\t" + scenario.name + "\t"
          + (message == null ? "" : message.replace('\t', ' ').replace('\n', '\u0001')));
      System.out.flush();
    }
  }

  /** Returns the exception and its causes as text, with only the stack frames of the test code. */
  private static String told(Throwable thrown) {
    StringBuilder text = new StringBuilder();
    for (Throwable t = thrown; t != null; t = t.getCause()) {
      text.append(t).append('\n');
      for (StackTraceElement frame : t.getStackTrace()) {
        if (!frame.getClassName().contains(".")) text.append("  at ").append(frame).append('\n');
      }
    }
    return text.toString();
  }

  /** Returns the index of the first stack frame that belongs to a scenario rather than to Check. */
  private static int depth(Throwable thrown) {
    StackTraceElement[] frames = thrown.getStackTrace();
    for (int i = 0; i < frames.length; i++) {
      if (frames[i].getClassName().contains("Scenarios")) return i;
    }
    return 0;
  }
}
