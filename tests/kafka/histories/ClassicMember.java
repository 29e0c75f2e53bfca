package histories;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Assignment;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.GroupSubscription;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Subscription;
import org.apache.kafka.clients.consumer.internals.ConsumerProtocol;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.utils.Utils;

/** A member of the classic protocol, with the assignors and the encodings of the Java client. */
final class ClassicMember extends Member {
  // A rebalance waits this long for a static member that is down.
  private static final int REBALANCE_MS = 6_000;

  private enum State { MUST_JOIN, JOINING, MUST_SYNC, SYNCING, STABLE }

  /** Like that of Kafka Streams, its subscriptions and assignments have data that differs between processes. */
  private static final class StatefulAssignor extends RangeAssignor {
    private final byte[] process = Long.toString(System.nanoTime()).getBytes(StandardCharsets.UTF_8);

    @Override
    public String name() {
      return "stream";
    }

    @Override
    public ByteBuffer subscriptionUserData(Set<String> topics) {
      return ByteBuffer.wrap(process);
    }
  }

  private final List<ConsumerPartitionAssignor> assignors;
  private final boolean isCooperative;
  private final short encoding;
  private final int joinVersion;

  private State state = State.MUST_JOIN;
  private JoinGroupResponseData joined;
  private Set<String> joinedTopics = Set.of();
  private Set<TopicPartition> owned = new HashSet<>();
  // The topics that it watches, with their partition counts at the last rebalance.
  private Map<String, Integer> assignedCounts = Map.of();

  /** While this is set, it does not send SyncGroup. */
  boolean delaysSync;

  ClassicMember(Site site, Options options) {
    super(site, options);
    assignors = switch (options.flavor()) {
      case "java" -> List.of(new RangeAssignor(), new CooperativeStickyAssignor());
      case "cooperative" -> List.of(new CooperativeStickyAssignor());
      case "librdkafka" -> List.of(new RangeAssignor(), new RoundRobinAssignor());
      case "kafkajs" -> List.of(new RoundRobinAssignor());
      case "streams" -> List.of(new StatefulAssignor());
      default -> throw new IllegalArgumentException("unknown client " + options.flavor());
    };
    isCooperative = options.flavor().equals("cooperative");
    encoding = (short) (options.flavor().equals("kafkajs") ? 0 : 3);
    joinVersion = Set.of("librdkafka", "kafkajs").contains(options.flavor()) ? 5 : 9;
  }

  boolean leads() {
    return joined != null && joined.leader().equals(id);
  }

  boolean awaitsSync() {
    return state == State.MUST_SYNC;
  }

  @Override
  Set<TopicPartition> owned() {
    return owned;
  }

  @Override
  void subscribe(String wanted) {
    subscription = wanted;
  }

  @Override
  boolean poll() {
    switch (state) {
      case MUST_JOIN -> join();
      case JOINING -> {
        if (wire.hasResponse()) onJoined((JoinGroupResponseData) wire.receive().data());
      }
      case MUST_SYNC -> {
        if (!delaysSync) sync();
      }
      case SYNCING -> {
        if (wire.hasResponse()) onSynced((SyncGroupResponseData) wire.receive().data());
      }
      case STABLE -> {
        return heartbeat();
      }
    }
    return false;
  }

  @Override
  String leave() {
    if (options.isStatic()) return "NONE";
    var request = new LeaveGroupRequestData().setGroupId(site.group)
        .setMembers(List.of(new LeaveGroupRequestData.MemberIdentity().setMemberId(id)));
    return Group.errorOf(site.admin.call(request, 5, LeaveGroupResponseData.class));
  }

  private void join() {
    joinedTopics = site.resolve(subscription);
    owned.removeIf(partition -> !isCooperative || !joinedTopics.contains(partition.topic()));

    var request = new JoinGroupRequestData().setGroupId(site.group).setMemberId(id).setGroupInstanceId(instance())
        .setProtocolType("consumer").setSessionTimeoutMs(options.sessionMs()).setRebalanceTimeoutMs(REBALANCE_MS);
    for (ConsumerPartitionAssignor assignor : assignors) {
      var metadata = new Subscription(List.copyOf(joinedTopics), assignor.subscriptionUserData(joinedTopics),
          new ArrayList<>(owned), generation, Optional.empty());
      request.protocols().add(new JoinGroupRequestData.JoinGroupRequestProtocol().setName(assignor.name())
          .setMetadata(Utils.toArray(ConsumerProtocol.serializeSubscription(metadata, encoding))));
    }
    wire.send(request, joinVersion);
    state = State.JOINING;
  }

  private void onJoined(JoinGroupResponseData response) {
    Errors error = Errors.forCode(response.errorCode());
    if (error == Errors.MEMBER_ID_REQUIRED) id = response.memberId();
    if (error != Errors.NONE) {
      onError(error);
      return;
    }

    joined = response;
    id = response.memberId();
    generation = response.generationId();
    state = State.MUST_SYNC;
  }

  private ConsumerPartitionAssignor chosenAssignor() {
    return assignors.stream().filter(one -> one.name().equals(joined.protocolName())).findAny().orElseThrow();
  }

  private void sync() {
    var request = new SyncGroupRequestData().setGroupId(site.group).setMemberId(id).setGroupInstanceId(instance())
        .setGenerationId(generation).setProtocolType("consumer").setProtocolName(joined.protocolName());
    // librdkafka watches its own topics, which also works when it is not told that it leads.
    assignedCounts = joinVersion < 9 ? countPartitions(joinedTopics) : Map.of();
    if (leads()) request.setAssignments(assign());
    wire.send(request, 5);
    state = State.SYNCING;
  }

  private List<SyncGroupRequestData.SyncGroupRequestAssignment> assign() {
    Map<String, Subscription> subscriptions = new HashMap<>();
    Set<String> topics = new HashSet<>();
    for (var member : joined.members()) {
      Subscription decoded = ConsumerProtocol.deserializeSubscription(ByteBuffer.wrap(member.metadata()));
      decoded.setGroupInstanceId(Optional.ofNullable(member.groupInstanceId()));
      subscriptions.put(member.memberId(), decoded);
      topics.addAll(decoded.topics());
    }
    assignedCounts = countPartitions(topics);
    if (joined.skipAssignment()) return List.of();

    List<PartitionInfo> partitions = new ArrayList<>();
    assignedCounts.forEach((topic, count) -> {
      for (int i = 0; i < count; ++i) partitions.add(new PartitionInfo(topic, i, null, new Node[0], new Node[0]));
    });
    var cluster = new Cluster("", List.of(), partitions, Set.of(), Set.of());

    List<SyncGroupRequestData.SyncGroupRequestAssignment> all = new ArrayList<>();
    ConsumerPartitionAssignor assignor = chosenAssignor();
    assignor.assign(cluster, new GroupSubscription(subscriptions)).groupAssignment().forEach((member, given) -> {
      ByteBuffer data = assignor instanceof StatefulAssignor ? assignor.subscriptionUserData(topics) : null;
      ByteBuffer bytes = ConsumerProtocol.serializeAssignment(new Assignment(given.partitions(), data), encoding);
      all.add(new SyncGroupRequestData.SyncGroupRequestAssignment().setMemberId(member)
          .setAssignment(Utils.toArray(bytes)));
    });
    return all;
  }

  private Map<String, Integer> countPartitions(Set<String> topics) {
    Map<String, Integer> counts = new TreeMap<>();
    for (String topic : topics) {
      counts.put(topic, site.topics.containsKey(topic) ? site.topics.get(topic).partitions() : 0);
    }
    return counts;
  }

  // Only the Java client itself is meant to make the metadata that assignors get.
  @SuppressWarnings("removal")
  private void onSynced(SyncGroupResponseData response) {
    Errors error = Errors.forCode(response.errorCode());
    if (error != Errors.NONE) {
      onError(error);
      return;
    }

    Assignment assignment = response.assignment().length == 0 ? new Assignment(List.of())
        : ConsumerProtocol.deserializeAssignment(ByteBuffer.wrap(response.assignment()));
    chosenAssignor().onAssignment(assignment, new ConsumerGroupMetadata(site.group, generation, id, Optional.empty()));
    boolean hasRevoked = !assignment.partitions().containsAll(owned);
    owned = new HashSet<>(assignment.partitions());
    // The Java client rejoins if it gets a topic that it does not subscribe to.
    boolean isOutdated = owned.stream().anyMatch(partition -> !joinedTopics.contains(partition.topic()));
    state = hasRevoked || isOutdated ? State.MUST_JOIN : State.STABLE;
  }

  private boolean heartbeat() {
    boolean seesChange = !joinedTopics.equals(site.resolve(subscription))
        || !assignedCounts.equals(countPartitions(assignedCounts.keySet()));
    if (seesChange) {
      state = State.MUST_JOIN;
      return false;
    }

    var request = new HeartbeatRequestData().setGroupId(site.group).setMemberId(id).setGroupInstanceId(instance())
        .setGenerationId(generation);
    Errors error = Errors.forCode(wire.call(request, 4, HeartbeatResponseData.class).errorCode());
    if (error != Errors.NONE) onError(error);
    return error == Errors.NONE;
  }

  private void onError(Errors error) {
    state = State.MUST_JOIN;
    switch (error) {
      case MEMBER_ID_REQUIRED, REBALANCE_IN_PROGRESS, COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR -> {}
      case UNKNOWN_MEMBER_ID, ILLEGAL_GENERATION -> {
        note(error);
        if (error == Errors.UNKNOWN_MEMBER_ID) id = "";
        generation = -1;
        owned.clear();
      }
      default -> {
        note(error);
        hasFailed = true;
      }
    }
  }
}
