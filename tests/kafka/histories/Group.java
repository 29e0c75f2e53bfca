package histories;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.apache.kafka.clients.consumer.internals.ConsumerProtocol;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.*;

/** The consumers of a history, and what an administrator sees of their group. */
final class Group implements AutoCloseable {
  /** `members` has a description for each member's name. */
  record Description(String type, String state, String assignor, Map<String, String> members) {}

  private static final int SHORT_SESSION_MS = 6_000;
  private static final int LONG_SESSION_MS = 600_000;

  /** By name. */
  final Map<String, Member> running = new TreeMap<>();
  /** The last process of each name that has ended. */
  final Map<String, Member> ended = new HashMap<>();
  /** The errors that members have received since the last call of takeErrors. */
  private final Set<String> errors = new TreeSet<>();

  private final Site site;
  private final boolean hasShortSessions;
  private int processes;

  Group(Site site, boolean hasShortSessions) {
    this.site = site;
    this.hasShortSessions = hasShortSessions;
    if (hasShortSessions) setConsumerSessions(SHORT_SESSION_MS);
  }

  /** The default session is as long as a wait, so a stopped static member would expire during an observation. */
  void lengthenSessions() {
    setConsumerSessions(LONG_SESSION_MS);
  }

  private void setConsumerSessions(int sessionMs) {
    var resource = new IncrementalAlterConfigsRequestData.AlterConfigsResource().setResourceType((byte) 32)
        .setResourceName(site.group);
    resource.configs().add(new IncrementalAlterConfigsRequestData.AlterableConfig()
        .setName("consumer.session.timeout.ms").setValue(Integer.toString(sessionMs)));
    var request = new IncrementalAlterConfigsRequestData();
    request.resources().add(resource);
    var result = site.admin.call(request, 1, IncrementalAlterConfigsResponseData.class).responses().get(0);
    if (result.errorCode() != 0) throw new IllegalStateException(result.errorMessage());
  }

  // ---- members ----

  /** The process is not among the running ones yet. Each has another client ID. */
  Member newProcess(String name, String flavor, boolean isStatic, String subscription) {
    var options = new Member.Options(name, flavor, isStatic, subscription, name + "." + ++processes,
        hasShortSessions ? SHORT_SESSION_MS : LONG_SESSION_MS);
    return flavor.startsWith("consumer") ? new ConsumerMember(site, options) : new ClassicMember(site, options);
  }

  void end(Member member) {
    collectErrors(member);
    running.values().remove(member);
    ended.put(member.options.name(), member);
    member.topicsAtEnd = Map.copyOf(site.topics);
    member.close();
  }

  /** With short sessions, the time at which a stopped member expires would decide later steps. */
  void awaitExpiry(String name) {
    if (!hasShortSessions) return;
    Wire.await(() -> {
      pollAll();
      return !describe().members().containsKey(name);
    });
  }

  String remove(Member member) {
    var identity = new LeaveGroupRequestData.MemberIdentity();
    if (member.options.isStatic()) {
      identity.setGroupInstanceId(member.instance());
    } else {
      identity.setMemberId(member.id);
    }
    var request = new LeaveGroupRequestData().setGroupId(site.group).setMembers(List.of(identity));
    return errorOf(site.admin.call(request, 5, LeaveGroupResponseData.class));
  }

  /**
   * Kafka removes an absent static member one rebalance timeout after a rebalance, and cairn at the end of its session.
   * Later steps would race with Kafka's timer.
   */
  void removeMembersThatMissedARebalance() {
    if (!hasMemberThatMissedARebalance()) return;
    absentMembers().forEach(this::remove);
    settle();
  }

  boolean hasMemberThatMissedARebalance() {
    int generation = ended.isEmpty() ? -1 : classicGeneration();
    return generation >= 0 && absentMembers().stream().anyMatch(member -> member.generation != generation);
  }

  private List<Member> absentMembers() {
    return describe().members().keySet().stream().filter(name -> !running.containsKey(name)).map(ended::get).toList();
  }

  static String errorOf(LeaveGroupResponseData response) {
    boolean hasFailed = response.errorCode() != 0 || response.members().isEmpty();
    return Wire.error(hasFailed ? response.errorCode() : response.members().get(0).errorCode());
  }

  private void collectErrors(Member member) {
    for (String error : member.errors) errors.add(member.options.name() + ":" + error);
    member.errors.clear();
  }

  String takeErrors() {
    running.values().forEach(this::collectErrors);
    String all = String.join(" ", errors);
    errors.clear();
    return all;
  }

  // ---- rebalances ----

  /** Returns true if no member had anything to do. */
  boolean pollAll() {
    boolean isQuiet = true;
    for (Member member : List.copyOf(running.values())) {
      if (!member.poll()) isQuiet = false;
      if (member.hasFailed) end(member);
    }
    return isQuiet;
  }

  /** Lets the members act until the group is at rest. Returns what is wrong with it, or "". */
  String settle() {
    long end = Wire.nowMs() + Wire.PATIENCE_MS;
    long pauseMs = 0;
    int quietRounds = 0;

    while (true) {
      boolean isQuiet = pollAll();
      String shared = findSharedPartition();
      if (!shared.isEmpty()) return shared;

      String fault = isQuiet ? findFault() : "the members keep rebalancing";
      quietRounds = fault.isEmpty() ? quietRounds + 1 : 0;
      if (quietRounds == (running.isEmpty() ? 1 : 2)) return "";
      if (Wire.nowMs() > end && !fault.isEmpty()) return fault;

      if (quietRounds == 0) Wire.sleep(pauseMs);
      pauseMs = Math.min(pauseMs + 1 + pauseMs / 4, 200);
    }
  }

  // A classic member may have lost its partitions without knowing it yet, so this concerns only the others.
  private String findSharedPartition() {
    Set<TopicPartition> owned = new HashSet<>();
    for (Member member : running.values()) {
      if (member instanceof ClassicMember) continue;
      for (TopicPartition partition : member.owned()) {
        if (!owned.add(partition)) return site.shorten(partition + " has two owners");
      }
    }
    return "";
  }

  private String findFault() {
    Description group = describe();
    // Only the leader notices a changed topic. It may be down, or may not know that it leads.
    return findFault(group, hasAbsentMember(group) || hasUnawareLeader(group));
  }

  /** True if the assignment does not fit the topics, and no member will notice that. */
  boolean isOutdated() {
    Description group = describe();
    return !hasAbsentMember(group) && hasUnawareLeader(group) && !findFault(group, false).isEmpty();
  }

  private String findFault(Description group, boolean mayBeOutdated) {
    Set<TopicPartition> wanted = new HashSet<>();
    Set<TopicPartition> owned = new HashSet<>();

    for (Member member : running.values()) {
      Set<TopicPartition> own = new HashSet<>();
      for (String topic : site.resolve(member.subscription)) {
        int count = site.topics.containsKey(topic) ? site.topics.get(topic).partitions() : 0;
        for (int i = 0; i < count; ++i) own.add(new TopicPartition(topic, i));
      }
      wanted.addAll(own);

      for (TopicPartition partition : member.owned()) {
        if (!owned.add(partition)) return site.shorten(partition + " has two owners");
        if (!own.contains(partition) && !mayBeOutdated) return "a member has a partition that it should not";
      }
    }

    if (hasAbsentMember(group)) return "";
    if (!owned.equals(wanted) && !mayBeOutdated) return "a partition has no owner";
    return running.isEmpty() || group.state().equals("Stable") ? "" : "the group stays in " + group.state();
  }

  /** Before JoinGroup 9, a static leader that restarts is told that another member leads (KIP-814). */
  private boolean hasUnawareLeader(Description group) {
    return group.type().equals("classic")
        && running.values().stream().noneMatch(member -> member instanceof ClassicMember classic && classic.leads());
  }

  boolean hasAbsentMember(Description group) {
    return !running.keySet().containsAll(group.members().keySet());
  }

  /** The generation, if the group is a classic one with running members; else -1. */
  int classicGeneration() {
    boolean isClassic = !running.isEmpty() && describe().type().equals("classic");
    return isClassic ? running.values().iterator().next().generation : -1;
  }

  Map<String, Set<TopicPartition>> assignments() {
    Map<String, Set<TopicPartition>> all = new TreeMap<>();
    running.forEach((name, member) -> all.put(name, Set.copyOf(member.owned())));
    return all;
  }

  /** Takes a classic group of several members to PreparingRebalance or CompletingRebalance. Else returns false. */
  boolean beginRebalance(String state) {
    Description group = describe();
    if (!group.type().equals("classic") || running.size() < 2 || hasAbsentMember(group)) return false;
    List<ClassicMember> members = running.values().stream().map(ClassicMember.class::cast).toList();

    // The first member is removed, and joins again before the others react.
    ClassicMember first = members.get(0);
    remove(first);
    if (state.equals("PreparingRebalance")) return true;

    members.forEach(member -> member.delaysSync = true);
    Wire.await(() -> {
      first.poll();
      return describe().members().containsKey(first.options.name());
    });
    Wire.await(() -> {
      pollAll();
      return members.stream().allMatch(ClassicMember::awaitsSync);
    });
    members.forEach(member -> member.delaysSync = false);
    return true;
  }

  // ---- the administrator ----

  Description describe() {
    var request = new ConsumerGroupDescribeRequestData().setGroupIds(List.of(site.group));
    var group = site.admin.call(request, 1, ConsumerGroupDescribeResponseData.class).groups().get(0);
    if (group.errorCode() != 0) return describeClassic();

    Map<String, String> members = new TreeMap<>();
    for (var member : group.members()) {
      List<String> topics = new ArrayList<>(new TreeSet<>(member.subscribedTopicNames()));
      String regex = member.subscribedTopicRegex();
      if (regex != null && !regex.isEmpty()) topics.add("/" + regex + "/");
      addMember(members, member.clientId(), member.instanceId(), topics + (member.memberType() == 0 ? " classic" : ""));
    }
    return new Description("consumer", group.groupState(), "", members);
  }

  private Description describeClassic() {
    var request = new DescribeGroupsRequestData().setGroups(List.of(site.group));
    var group = site.admin.call(request, 5, DescribeGroupsResponseData.class).groups().get(0);

    // During a rebalance, only cairn shows the subscriptions and the assignor.
    boolean isStable = group.groupState().equals("Stable");
    Map<String, String> members = new TreeMap<>();
    for (var member : group.members()) {
      List<String> topics = !isStable || member.memberMetadata().length == 0 ? List.of()
          : ConsumerProtocol.deserializeSubscription(ByteBuffer.wrap(member.memberMetadata())).topics();
      addMember(members, member.clientId(), member.groupInstanceId(), new TreeSet<>(topics).toString());
    }
    return new Description(group.protocolType().isEmpty() ? "simple" : "classic", group.groupState(),
        isStable ? group.protocolData() : "", members);
  }

  private void addMember(Map<String, String> members, String clientId, String instance, String topics) {
    String name = clientId.substring(0, clientId.indexOf('.'));
    members.merge(name, site.shorten((instance == null ? "" : "static ") + topics), (a, b) -> a + " and " + b);
  }

  /** Says for each running member whether the coordinator has the client ID of its current process. */
  String describeClientIds() {
    Set<String> known = new HashSet<>();
    var consumers = new ConsumerGroupDescribeRequestData().setGroupIds(List.of(site.group));
    site.admin.call(consumers, 1, ConsumerGroupDescribeResponseData.class).groups().get(0).members()
        .forEach(member -> known.add(member.clientId()));
    var classic = new DescribeGroupsRequestData().setGroups(List.of(site.group));
    site.admin.call(classic, 5, DescribeGroupsResponseData.class).groups().get(0).members()
        .forEach(member -> known.add(member.clientId()));
    return running.values().stream().allMatch(member -> known.contains(member.options.clientId())) ? "" : "outdated";
  }

  String delete() {
    var request = new DeleteGroupsRequestData().setGroupsNames(List.of(site.group));
    return Wire.error(site.admin.call(request, 2, DeleteGroupsResponseData.class).results().find(site.group)
        .errorCode());
  }

  @Override
  public void close() {
    running.values().forEach(Member::close);
  }
}
