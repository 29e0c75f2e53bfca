package histories;

import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Histories compare KEPT CAIRN KAFKA KNOWN_DIFFERENCES ordinary|expiry FIRST_SEED COUNT
 * Histories replay|record KEPT BROKER
 */
public final class Histories {
  // Histories mostly wait: the ordinary ones for timeouts, and the others for minutes.
  private static final int ORDINARY_AT_ONCE = 24;
  private static final int EXPIRIES_AT_ONCE = 200;

  private Histories() {}

  public static void main(String[] arguments) throws Exception {
    var kept = new KeptHistories(Path.of(arguments[1]));
    warmUp(arguments[2]);
    boolean hasPassed = true;
    switch (arguments[0]) {
      case "replay" -> hasPassed = kept.replay(arguments[2]);
      case "record" -> kept.record(arguments[2]);
      case "compare" -> hasPassed = compare(kept, arguments);
      default -> throw new IllegalArgumentException("unknown command " + arguments[0]);
    }
    System.exit(hasPassed ? 0 : 1);
  }

  private static boolean compare(KeptHistories kept, String[] arguments) throws Exception {
    boolean expires = arguments[5].equals("expiry");
    long first = Long.parseLong(arguments[6]);
    Map<String, List<String>> histories = new LinkedHashMap<>(kept.histories());
    for (long seed = first; seed < first + Long.parseLong(arguments[7]); ++seed) {
      histories.put("seed " + seed, expires ? Generator.expiryHistory(seed) : Generator.history(seed));
    }

    warmUp(arguments[3]);
    var differences = new Differences(Path.of(arguments[4]));
    return new Comparison(arguments[3], arguments[2], differences, expires ? EXPIRIES_AT_ONCE : ORDINARY_AT_ONCE)
        .check(histories);
  }

  // The first requests create the internal topics, which takes seconds.
  private static void warmUp(String address) {
    var transcript = Run.perform(address, List.of("create a 1", "start m1 java dynamic a", "init p1 classic",
        "send-offset p1 m1 a 0", "end p1 commit"));
    String fault = transcript.get(transcript.size() - 1).get("fault");
    if (fault != null) throw new IllegalStateException(address + " does not work: " + fault);
  }
}
