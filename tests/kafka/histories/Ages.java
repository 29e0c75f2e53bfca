package histories;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** Counts the waits since each commit, to tell which offsets cairn keeps longer than Kafka on purpose. */
final class Ages {
  private static final int EXPIRED = 2;

  /** Partitions such as "a/0". Kafka may have removed their offsets. */
  final Set<String> spared = new TreeSet<>();

  private final Map<String, Integer> ofCommits = new HashMap<>();
  private boolean hadMembers;
  private int withoutMembers;

  void onCommit(String place) {
    ofCommits.put(place, 0);
    spared.remove(place);
  }

  void onMembers() {
    hadMembers = true;
    withoutMembers = 0;
  }

  void onWait(boolean hasMembers) {
    ofCommits.replaceAll((place, age) -> age + 1);
    if (!hasMembers) ++withoutMembers;

    ofCommits.forEach((place, age) -> {
      boolean isOld = age >= EXPIRED;
      boolean hasNewerSibling = ofCommits.entrySet().stream()
          .anyMatch(other -> other.getKey().charAt(0) == place.charAt(0) && other.getValue() < EXPIRED);
      // Kafka counts from only one of the two times, depending on the group's protocol.
      boolean timesDisagree = hadMembers && !hasMembers && isOld != (withoutMembers >= EXPIRED);
      if (isOld && hasNewerSibling || timesDisagree) spared.add(place);
    });
  }
}
