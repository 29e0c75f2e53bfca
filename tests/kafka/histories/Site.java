package histories;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.regex.Pattern;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.*;

/** The part of a broker that one history uses: names with a common prefix, and its topics. */
final class Site implements AutoCloseable {
  record Topic(Uuid id, int partitions) {}

  final String address;
  final Wire admin;
  final String prefix = "h" + UUID.randomUUID().toString().substring(0, 13) + "-";
  final String group = prefix + "group";
  /** By full name. */
  final Map<String, Topic> topics = new TreeMap<>();

  Site(String address) {
    this.address = address;
    admin = new Wire(address, "admin");
    findCoordinator(0, group);
  }

  void findCoordinator(int type, String key) {
    var request = new FindCoordinatorRequestData().setKeyType((byte) type).setCoordinatorKeys(List.of(key));
    admin.call(request, 4, FindCoordinatorResponseData.class);
  }

  String shorten(String text) {
    return text.replace(prefix, "");
  }

  /** The ID of a missing topic is one that no broker knows. */
  Uuid idOf(String topic) {
    return topics.containsKey(topic) ? topics.get(topic).id() : Uuid.randomUuid();
  }

  /** A subscription is a list such as "a,b", or a regular expression such as "/[ab]/". */
  String regexOf(String subscription) {
    return subscription.startsWith("/") ? prefix + subscription.substring(1, subscription.length() - 1) : "";
  }

  List<String> namesOf(String subscription) {
    List<String> names = new ArrayList<>();
    if (subscription.startsWith("/")) return names;
    for (String name : subscription.split(",")) names.add(prefix + name);
    return names;
  }

  Set<String> resolve(String subscription) {
    Set<String> names = new TreeSet<>(namesOf(subscription));
    Pattern pattern = Pattern.compile(regexOf(subscription));
    topics.keySet().stream().filter(pattern.asMatchPredicate()).forEach(names::add);
    return names;
  }

  String create(String topic, int partitions) {
    var request = new CreateTopicsRequestData().setTimeoutMs(30_000);
    request.topics().add(new CreateTopicsRequestData.CreatableTopic().setName(topic).setNumPartitions(partitions)
        .setReplicationFactor((short) 1));
    var result = admin.call(request, 7, CreateTopicsResponseData.class).topics().find(topic);
    if (result.errorCode() == 0) expect(topic, new Topic(result.topicId(), partitions));
    return Wire.error(result.errorCode());
  }

  String grow(String topic) {
    int partitions = topics.containsKey(topic) ? topics.get(topic).partitions() + 1 : 2;
    var request = new CreatePartitionsRequestData().setTimeoutMs(30_000);
    request.topics().add(
        new CreatePartitionsRequestData.CreatePartitionsTopic().setName(topic).setCount(partitions)
            .setAssignments(null));
    short error = admin.call(request, 3, CreatePartitionsResponseData.class).results().get(0).errorCode();
    if (error == 0) expect(topic, new Topic(idOf(topic), partitions));
    return Wire.error(error);
  }

  String delete(String topic) {
    var request = new DeleteTopicsRequestData().setTimeoutMs(30_000).setTopicNames(List.of(topic));
    short error = admin.call(request, 5, DeleteTopicsResponseData.class).responses().find(topic).errorCode();
    if (error == 0) expect(topic, null);
    return Wire.error(error);
  }

  int leaderEpoch(String topic, int partition) {
    return metadata(topic).partitions().stream().filter(one -> one.partitionIndex() == partition)
        .mapToInt(one -> one.leaderEpoch()).findAny().orElse(-1);
  }

  private MetadataResponseData.MetadataResponseTopic metadata(String topic) {
    var request = new MetadataRequestData().setAllowAutoTopicCreation(false)
        .setTopics(List.of(new MetadataRequestData.MetadataRequestTopic().setName(topic)));
    return admin.call(request, 12, MetadataResponseData.class).topics().find(topic);
  }

  // A broker may learn of a change after the controller has answered.
  private void expect(String topic, Topic expected) {
    if (expected == null) {
      topics.remove(topic);
    } else {
      topics.put(topic, expected);
    }

    long partitions = expected == null ? 0 : expected.partitions();
    boolean isShown = Wire.await(() -> {
      var shown = metadata(topic).partitions();
      return shown.size() == partitions && shown.stream().allMatch(one -> one.leaderId() >= 0);
    });
    if (!isShown) throw new IllegalStateException("the metadata does not follow a change of a topic");
  }

  @Override
  public void close() {
    try (admin) {
      if (topics.isEmpty()) return;
      var request = new DeleteTopicsRequestData().setTimeoutMs(30_000).setTopicNames(List.copyOf(topics.keySet()));
      admin.call(request, 5, DeleteTopicsResponseData.class);
    }
  }
}
