package histories;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.regex.PatternSyntaxException;
import org.apache.kafka.common.TopicPartition;

/** Performs the steps of one history on one broker. README.md describes the steps and their observations. */
final class Run implements AutoCloseable {
  // The retention time is 60 s, so an offset survives one wait and not two.
  private static final long WAIT_MS = 45_000;
  private static final String SKIPPED = "skipped";

  private final Site site;
  private final Group group;
  private final Offsets offsets;
  private final Transactions transactions;
  private final boolean expires;
  private final Ages ages = new Ages();
  private long waitsEndMs = Wire.nowMs();
  private Map<String, String> seen;

  private Run(String address, List<String> steps) {
    site = new Site(address);
    group = new Group(site, steps.stream().anyMatch(step -> step.startsWith("crash")));
    offsets = new Offsets(site);
    transactions = new Transactions(site, steps.contains("time-out"));
    expires = steps.contains("wait");
    if (expires) group.lengthenSessions();
  }

  /** Returns the observations after each step, by aspect. It ends early after a fault. */
  static List<Map<String, String>> perform(String address, List<String> steps) {
    List<Map<String, String>> transcript = new ArrayList<>();
    try (Run run = new Run(address, steps)) {
      for (String step : steps) {
        transcript.add(run.observe(step.split(" ")));
        if (run.seen.containsKey("fault")) break;
      }
    } catch (RuntimeException e) {
      transcript.add(Map.of("fault", e.toString()));
    }
    return transcript;
  }

  // ---- observations ----

  private Map<String, String> observe(String[] step) {
    seen = new LinkedHashMap<>();
    group.removeMembersThatMissedARebalance();
    int generation = group.classicGeneration();
    boolean changesTopic = List.of("create", "grow", "delete").contains(step[0]);
    if (changesTopic && generation >= 0 && group.hasAbsentMember(group.describe())) note("remark", "absent");
    note("response", act(step));
    if (step[0].equals("create")) waitsEndMs = Wire.nowMs();
    note("fault", group.settle());
    note("errors", group.takeErrors());
    if (group.isOutdated()) note("outdated", "yes");
    int nextGeneration = generation < 0 ? -1 : group.classicGeneration();
    if (nextGeneration >= 0 && nextGeneration != generation) note("rebalance", "yes");

    if (transactions.isUsed()) {
      note("transaction", transactions.state());
      note("records", transactions.committedRecords());
    }
    if (expires) {
      observeExpiry(step[0].equals("wait"));
      return seen;
    }

    Map<String, String> listed = offsets.listAll();
    note("offsets", listed);
    Map<String, String> stable = offsets.fetchStable();
    if (transactions.isUsed() && !seen.get("transaction").equals("Ongoing")) offsets.overtaken.clear();
    for (String place : offsets.overtaken) {
      if (!listed.containsKey(place) || listed.get(place).equals(stable.get(place))) continue;
      note("overtaken", stable.put(place, listed.get(place)));
    }
    if (!stable.equals(listed)) note("stable-offsets", stable.toString());
    observeGroup();
    return seen;
  }

  private void observeExpiry(boolean hasWaited) {
    boolean hasMembers = !group.describe().members().isEmpty();
    if (hasMembers) ages.onMembers();
    // Between two waits, an expiry can be due, and each broker has its own schedule.
    if (!hasWaited) return;

    ages.onWait(hasMembers);
    Map<String, String> listed = offsets.listAll();
    Map<String, String> spared = new TreeMap<>(listed);
    spared.keySet().retainAll(ages.spared);
    listed.keySet().removeAll(ages.spared);
    note("offsets", listed);
    note("spared-offsets", spared);
  }

  private void observeGroup() {
    Group.Description now = group.describe();
    if (now.state().equals("Dead")) return;

    // Whether an absent member has something to reconcile depends on the assignment.
    note("group", (now.type() + " " + (group.hasAbsentMember(now) ? "waiting" : now.state())).strip());
    note("assignor", now.assignor());
    note("members", now.members());
    note("client-ids", group.describeClientIds());
    if (group.hasMemberThatMissedARebalance()) note("missed-rebalance", "yes");
  }

  private void note(String aspect, Object value) {
    String text = value.toString();
    if (!text.isEmpty() && !text.equals("{}")) seen.put(aspect, text);
  }

  // ---- steps ----

  private String act(String[] step) {
    return switch (step[0]) {
      case "create" -> site.create(topic(step[1]), Integer.parseInt(step[2]));
      case "grow" -> site.grow(topic(step[1]));
      case "delete" -> deleteTopic(topic(step[1]));
      case "recreate" -> recreate(topic(step[1]));
      case "start" -> start(step[1], step[2], step[3].equals("static"), step[4]);
      case "restart", "twin", "stop", "crash", "subscribe" -> actAsMember(step, group.running.get(step[1]));
      case "remove" -> remove(step[1]);
      case "commit" -> inPhase(step, () -> commit(step));
      case "delete-offset" -> offsets.delete(topic(step[1]), Integer.parseInt(step[2]));
      case "delete-group" -> group.delete();
      case "init" -> transactions.init(step[1], step[2].equals("kip-890"));
      case "bump", "send", "send-offset", "end" -> transactions.has(step[1]) ? actAsProducer(step) : SKIPPED;
      case "time-out" -> timeOut();
      case "wait" -> passTime();
      default -> throw new IllegalArgumentException("unknown step " + step[0]);
    };
  }

  private String topic(String name) {
    return site.prefix + name;
  }

  private String deleteTopic(String topic) {
    String response = site.delete(topic);
    // Kafka removes the offsets in the background.
    String prefix = site.shorten(topic) + "/";
    Wire.await(() -> offsets.listAll().keySet().stream().noneMatch(place -> place.startsWith(prefix)));
    return response;
  }

  // The members notice nothing until one of them has committed its position in the old topic.
  private String recreate(String topic) {
    if (!site.topics.containsKey(topic)) return SKIPPED;
    var first = new TopicPartition(topic, 0);
    Member owner = group.running.values().stream().filter(one -> one.owned().contains(first)).findAny().orElse(null);
    boolean commits = owner != null && !group.hasAbsentMember(group.describe());

    int partitions = site.topics.get(topic).partitions();
    deleteTopic(topic);
    String response = site.create(topic, partitions);
    if (!commits) return response;

    String stale = offsets.commit(Offsets.Sender.of(owner), topic, 0, offsets.nextOffset(), -1, 9);
    note("stale-commit", stale.equals("NONE") ? "accepted" : "rejected");
    note("fault", group.settle());
    return offsets.commit(Offsets.Sender.of(owner), topic, 0, offsets.nextOffset(), -1, 9);
  }

  private boolean canResolve(String flavor, String subscription) {
    try {
      site.resolve(subscription);
      return true;
    } catch (PatternSyntaxException invalid) {
      return flavor.startsWith("consumer");
    }
  }

  private String start(String name, String flavor, boolean isStatic, String subscription) {
    if (group.running.containsKey(name) || !canResolve(flavor, subscription)) return SKIPPED;
    Member earlier = group.ended.get(name);
    boolean staysStatic = earlier != null && earlier.options.isStatic();
    if (staysStatic) {
      boolean isUnchanged = flavor.equals(earlier.options.flavor()) && subscription.equals(earlier.subscription);
      note("returns", isUnchanged ? "unchanged" : "changed");
    }
    group.running.put(name, group.newProcess(name, flavor, isStatic || staysStatic, subscription));
    return "";
  }

  private String actAsMember(String[] step, Member member) {
    if (member == null) return SKIPPED;
    return switch (step[0]) {
      case "restart" -> restart(member, step[2], step[3]);
      case "twin" -> startTwin(member);
      case "subscribe" -> subscribe(member, step[2]);
      default -> stop(member, step[0].equals("stop"));
    };
  }

  private String subscribe(Member member, String subscription) {
    if (!canResolve(member.options.flavor(), subscription)) return SKIPPED;
    member.subscribe(subscription);
    return "";
  }

  private String stop(Member member, boolean leaves) {
    String response = leaves ? member.leave() : "";
    group.end(member);
    group.awaitExpiry(member.options.name());
    return response;
  }

  // "same" keeps the client or the subscription.
  private String restart(Member old, String newFlavor, String newSubscription) {
    String flavor = newFlavor.equals("same") ? old.options.flavor() : newFlavor;
    String subscription = newSubscription.equals("same") ? old.subscription : newSubscription;
    if (!canResolve(flavor, subscription)) return SKIPPED;
    boolean isUnchanged = flavor.equals(old.options.flavor()) && subscription.equals(old.subscription);

    Map<String, Set<TopicPartition>> before = group.assignments();
    boolean wasComplete = !group.hasAbsentMember(group.describe());
    String response = old.leave();
    group.end(old);
    start(old.options.name(), flavor, old.options.isStatic(), subscription);
    note("fault", group.settle());

    boolean mustKeepAll = isUnchanged && old.options.isStatic() && wasComplete;
    if (mustKeepAll && !before.equals(group.assignments())) note("partitions", "moved");
    if (!group.running.containsKey(old.options.name())) group.awaitExpiry(old.options.name());
    return response;
  }

  // A second process has the same instance ID. One of the two must fail.
  private String startTwin(Member old) {
    if (!old.options.isStatic()) return SKIPPED;
    String name = old.options.name();
    Member twin = group.newProcess(name, old.options.flavor(), true, old.subscription);
    group.running.put(name, twin);
    Wire.await(() -> group.pollAll() || twin.hasFailed);

    if (twin.hasFailed) {
      group.running.put(name, old);
      return "the twin fails";
    }
    old.poll();
    group.end(old);
    return old.hasFailed ? "the first process fails" : "both continue";
  }

  private String remove(String name) {
    Member member = group.running.getOrDefault(name, group.ended.get(name));
    if (member == null) return SKIPPED;
    String response = group.remove(member);
    // It notices before any other member gets its partitions.
    if (group.running.containsKey(name)) member.poll();
    return response;
  }

  /** "admin", "m1", "m1:ended" for its last process, "m1:behind" or "m1:ahead" for other generations. */
  private Offsets.Sender senderOf(String who) {
    if (who.equals("admin")) return Offsets.Sender.ADMINISTRATOR;
    String[] parts = (who + ":current").split(":");
    Member member = (parts[1].equals("ended") ? group.ended : group.running).get(parts[0]);
    if (member == null || member.id.isEmpty() || member.generation <= 0) return null;

    // A KIP-848 group accepts an earlier epoch for some partitions, which depends on the assignment.
    if (parts[1].equals("behind") && group.classicGeneration() < 0) return null;
    int shift = parts[1].equals("behind") ? -1 : parts[1].equals("ahead") ? 1000 : 0;
    return new Offsets.Sender(member.id, member.instance(), member.generation + shift);
  }

  // An ended process cannot have read a topic that was created again since.
  private void notePosition(String who, String topic) {
    Member member = who.endsWith(":ended") ? group.ended.get(who.split(":")[0]) : null;
    Site.Topic read = member == null ? null : member.topicsAtEnd.get(topic);
    if (read != null && !read.id().equals(site.idOf(topic))) note("remark", "stale");
  }

  // A commit may end with the state of the rebalance in which it is sent.
  private String inPhase(String[] step, Supplier<String> action) {
    String last = step[step.length - 1];
    if (last.endsWith("Rebalance") && !group.beginRebalance(last)) return SKIPPED;
    return action.get();
  }

  private String commit(String[] step) {
    Offsets.Sender sender = senderOf(step[1]);
    if (sender == null) return SKIPPED;
    String topic = topic(step[2]);
    notePosition(step[1], topic);
    int partition = Integer.parseInt(step[3]);
    int leaderEpoch = sender == Offsets.Sender.ADMINISTRATOR ? -1 : site.leaderEpoch(topic, partition);
    String response = offsets.commit(sender, topic, partition, offsets.nextOffset(), leaderEpoch,
        Integer.parseInt(step[4].substring(1)));
    if (response.equals("NONE")) ages.onCommit(step[2] + "/" + partition);
    return response;
  }

  private String actAsProducer(String[] step) {
    return switch (step[0]) {
      case "bump" -> transactions.bump(step[1]);
      case "send" -> transactions.send(step[1], topic(step[2]));
      case "end" -> transactions.end(step[1], step[2].equals("commit"));
      default -> inPhase(step, () -> sendOffset(step));
    };
  }

  private String sendOffset(String[] step) {
    Offsets.Sender sender = senderOf(step[2]);
    if (sender == null) return SKIPPED;
    notePosition(step[2], topic(step[3]));
    String response =
        transactions.sendOffset(step[1], sender, topic(step[3]), Integer.parseInt(step[4]), offsets.nextOffset());
    if (response.equals("NONE")) offsets.overtaken.remove(step[3] + "/" + step[4]);
    return response;
  }

  private String timeOut() {
    if (!transactions.isUsed() || !transactions.state().equals("Ongoing")) return SKIPPED;
    Wire.await(() -> {
      group.pollAll();
      return !transactions.state().equals("Ongoing");
    });
    return "";
  }

  // The waits end at fixed times, so that the durations of other steps do not add up.
  private String passTime() {
    waitsEndMs += WAIT_MS;
    while (Wire.nowMs() < waitsEndMs) {
      group.pollAll();
      Wire.sleep(Math.max(0, Math.min(3_000, waitsEndMs - Wire.nowMs())));
    }
    return "";
  }

  @Override
  public void close() {
    try (site; group; transactions) {
      for (Member member : group.running.values()) group.remove(member);
    }
  }
}
