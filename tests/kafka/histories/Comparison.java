package histories;

import histories.Differences.Difference;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;

/** Sends histories to both brokers, and shrinks those that differ. */
final class Comparison {
  private record Finding(String name, List<String> steps, Difference difference) {}

  // A broker that is starved of CPU drops members, so a few differences do not recur.
  private static final double MAX_UNREPEATABLE = 0.01;
  // Kafka creates topics one after another, and would fall behind if all histories began at once.
  private static final long START_INTERVAL_MS = 150;

  private final String kafka;
  private final String cairn;
  private final Differences differences;
  private final Executor threads = Executors.newCachedThreadPool();
  private final Semaphore running;

  Comparison(String kafka, String cairn, Differences differences, int atOnce) {
    this.kafka = kafka;
    this.cairn = cairn;
    this.differences = differences;
    running = new Semaphore(atOnce, true);
  }

  /** Returns true if the brokers agree. */
  boolean check(Map<String, List<String>> histories) {
    Map<String, Integer> known = new ConcurrentHashMap<>();
    List<Finding> findings = inParallel(List.copyOf(histories.keySet()), name -> new Finding(name, histories.get(name),
        compare(histories.get(name), one -> known.merge(one.reason(), 1, Integer::sum))));
    findings.removeIf(finding -> finding.difference() == null);
    System.out.printf("%d histories are done; trying %d again%n", histories.size(), findings.size());

    List<Finding> repeated = inParallel(findings, finding -> repeat(finding, finding.steps()));
    Map<String, List<Finding>> bySignature = new TreeMap<>();
    int unrepeatable = 0;
    for (int i = 0; i < findings.size(); ++i) {
      Finding finding = findings.get(i);
      if (repeated.get(i) == null) {
        ++unrepeatable;
        System.out.println(finding.name() + " differed only once, " + finding.difference());
      } else {
        bySignature.computeIfAbsent(finding.difference().signature(), key -> new ArrayList<>()).add(repeated.get(i));
      }
    }

    new TreeMap<>(known).forEach((reason, count) -> System.out.printf("%5d times: %s%n", count, reason));
    bySignature.values().forEach(alike -> System.out.println("shrinking " + alike.get(0).difference()));
    inParallel(List.copyOf(bySignature.values()), this::report);
    System.out.printf("%d histories, %d differ in %d ways, %d differed only once%n", histories.size(),
        findings.size() - unrepeatable, bySignature.size(), unrepeatable);
    return bySignature.isEmpty() && unrepeatable <= Math.ceil(MAX_UNREPEATABLE * histories.size());
  }

  private Finding report(List<Finding> alike) {
    Finding shortest = shrink(alike.stream().min(Comparator.comparing(one -> one.steps().size())).orElseThrow());
    System.out.printf("%nDIFFERENT: %s and %d others, %s%n    %s%n", shortest.name(), alike.size() - 1,
        shortest.difference(), String.join("\n    ", shortest.steps()));
    return shortest;
  }

  private Difference compare(List<String> steps, Consumer<Differences.Known> onKnown) {
    running.acquireUninterruptibly();
    try {
      synchronized (running) {
        Wire.sleep(START_INTERVAL_MS);
      }
      var ofKafka = CompletableFuture.supplyAsync(() -> Run.perform(kafka, steps), threads);
      var ofCairn = Run.perform(cairn, steps);
      return differences.find(steps, ofKafka.join(), ofCairn, onKnown);
    } finally {
      running.release();
    }
  }

  // Returns `steps` up to the difference of `finding`, or null if they do not show it.
  private Finding repeat(Finding finding, List<String> steps) {
    Difference again = compare(steps, known -> {});
    if (again == null || !again.signature().equals(finding.difference().signature())) return null;
    return new Finding(finding.name(), steps.subList(0, Math.min(again.step() + 1, steps.size())), again);
  }

  // Removes steps until each remaining one is needed.
  private Finding shrink(Finding finding) {
    List<String> steps = finding.steps();
    List<Integer> indexes = IntStream.range(0, steps.size() - 1).boxed().toList();
    List<Finding> shorter = inParallel(indexes, index -> repeat(finding, without(steps, List.of(index))));
    List<Integer> needless = indexes.stream().filter(index -> shorter.get(index) != null).toList();
    if (needless.isEmpty()) return finding;

    // Steps that are needless one by one may replace each other.
    for (int count = needless.size(); count > 1; count /= 2) {
      Finding found = repeat(finding, without(steps, needless.subList(0, count)));
      if (found != null) return shrink(found);
    }
    return shrink(shorter.get(needless.get(0)));
  }

  private static List<String> without(List<String> steps, List<Integer> indexes) {
    return IntStream.range(0, steps.size()).filter(index -> !indexes.contains(index)).mapToObj(steps::get).toList();
  }

  private <T, R> List<R> inParallel(List<T> inputs, Function<T, R> work) {
    List<CompletableFuture<R>> futures = new ArrayList<>();
    for (T input : inputs) futures.add(CompletableFuture.supplyAsync(() -> work.apply(input), threads));
    List<R> results = new ArrayList<>();
    for (CompletableFuture<R> future : futures) results.add(future.join());
    return results;
  }
}
