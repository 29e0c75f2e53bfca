// Runner RESULTS THREADS TEST...
//
// Runs JUnit tests, named CLASS#METHOD or CLASS#METHOD[VARIANT], with up to THREADS classes at a time. Writes a line for each
// to RESULTS: PASS, FAIL or SKIP, the name, and the reason. Stack traces go to standard error.
package harness;

import java.io.PrintStream;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherConfig;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

public class Runner implements ExecutionCondition {
  /** The test class that this thread runs. */
  static final ThreadLocal<String> TEST_CLASS = new ThreadLocal<>();

  private static final Set<String> SELECTED = new LinkedHashSet<>();
  private static final Map<String, String> JUNIT_SETTINGS = Map.of(
      "junit.jupiter.extensions.autodetection.enabled", "true",
      "junit.jupiter.execution.timeout.default", "120s",
      // Kafka's tests read their group protocol from the display name.
      "junit.jupiter.params.displayname.default", "{displayName}.{argumentsWithNames}");

  public static void main(String[] arguments) throws Exception {
    SELECTED.addAll(List.of(arguments).subList(2, arguments.length));
    try (PrintStream results = new PrintStream(arguments[0])) {
      ExecutorService pool = Executors.newFixedThreadPool(Integer.parseInt(arguments[1]));
      SELECTED.stream().map(name -> name.split("#")[0]).distinct().forEach(type -> pool.execute(() -> runClass(type, results)));
      pool.shutdown();
      pool.awaitTermination(1, TimeUnit.DAYS);
    }
    // The last cluster of each thread is still running, and failed tests leave threads behind.
    for (ProcessHandle node : ProcessHandle.current().children().toList()) {
      node.destroyForcibly();
      node.onExit().join();
    }
    Runtime.getRuntime().halt(0);
  }

  /** Selects the variants of a method, which exist only once it runs. */
  @Override
  public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext test) {
    if (test.getTestMethod().isEmpty()) return ConditionEvaluationResult.enabled("a class");
    TEST_CLASS.set(test.getRequiredTestClass().getName());
    String variant = variantOf(test.getUniqueId());
    boolean runs = variant.isEmpty() || SELECTED.contains(TEST_CLASS.get() + "#" + test.getRequiredTestMethod().getName() + variant);
    return runs ? ConditionEvaluationResult.enabled("selected") : ConditionEvaluationResult.disabled("not selected");
  }

  private static String variantOf(String uniqueId) {
    return uniqueId.contains("invocation:#") ? "[" + uniqueId.substring(uniqueId.lastIndexOf('#') + 1) : "";
  }

  private static void runClass(String type, PrintStream results) {
    PostDiscoveryFilter methods = test -> FilterResult.includedIf(!(test.getSource().orElse(null) instanceof MethodSource method)
        || SELECTED.stream().anyMatch(name -> name.split("\\[")[0].equals(type + "#" + method.getMethodName())));
    TestExecutionListener listener = new TestExecutionListener() {
      @Override
      public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        if (test.isTest() || result.getThrowable().isPresent()) report(test, result, results);
      }
    };
    // Kafka's own filter would leave out the tests that it has marked as flaky.
    LauncherFactory.create(LauncherConfig.builder().enablePostDiscoveryFilterAutoRegistration(false).build()).execute(
        LauncherDiscoveryRequestBuilder.request().selectors(DiscoverySelectors.selectClass(type)).filters(methods)
            .configurationParameters(JUNIT_SETTINGS).build(),
        listener);
  }

  private static synchronized void report(TestIdentifier test, TestExecutionResult result, PrintStream results) {
    String name = test.getSource().orElse(null) instanceof MethodSource method
        ? method.getClassName() + "#" + method.getMethodName() + variantOf(test.getUniqueId())
        : test.getLegacyReportingName();
    Throwable failure = result.getThrowable().orElse(null);
    if (failure == null) {
      results.printf("PASS\t%s\t%n", name);
      return;
    }
    StringBuilder reason = new StringBuilder(Arrays.stream(failure.getStackTrace())
        .filter(frame -> frame.getClassName().matches(".*kafka.*Test")).limit(2)
        .map(frame -> frame.getFileName() + ":" + frame.getLineNumber()).toList().toString());
    for (Throwable one = failure; one != null; one = one.getCause()) {
      reason.append(" ").append(one.getClass().getSimpleName()).append(": ").append(one.getMessage());
    }
    String verdict = result.getStatus() == TestExecutionResult.Status.ABORTED ? "SKIP" : "FAIL";
    results.printf("%s\t%s\t%.1500s%n", verdict, name, reason.toString().replaceAll("\\s+", " "));
    System.err.println("=== " + name);
    failure.printStackTrace();
  }
}
