package histories;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.apache.kafka.common.message.*;

/** The committed offsets of a history's group. */
final class Offsets {
  /** Who commits. */
  record Sender(String member, String instance, int generation) {
    static final Sender ADMINISTRATOR = new Sender("", null, -1);

    static Sender of(Member member) {
      return new Sender(member.id, member.instance(), member.generation);
    }
  }

  /** The partitions, such as "a/0", whose last commit was not transactional. */
  final Set<String> overtaken = new TreeSet<>();

  private final Site site;
  private long lastOffset;

  Offsets(Site site) {
    this.site = site;
  }

  /** Each commit of a history has another offset. */
  long nextOffset() {
    return ++lastOffset;
  }

  String commit(Sender sender, String topic, int partition, long offset, int leaderEpoch, int version) {
    var row = new OffsetCommitRequestData.OffsetCommitRequestTopic().setPartitions(List.of(
        new OffsetCommitRequestData.OffsetCommitRequestPartition().setPartitionIndex(partition)
            .setCommittedOffset(offset).setCommittedLeaderEpoch(leaderEpoch)));
    if (version >= 10) {
      row.setTopicId(site.idOf(topic));
    } else {
      row.setName(topic);
    }

    var request = new OffsetCommitRequestData().setGroupId(site.group).setMemberId(sender.member())
        .setGroupInstanceId(sender.instance()).setGenerationIdOrMemberEpoch(sender.generation())
        .setTopics(List.of(row));
    var response = site.admin.call(request, version, OffsetCommitResponseData.class);
    short error = response.topics().get(0).partitions().get(0).errorCode();
    if (error == 0) overtaken.add(site.shorten(topic) + "/" + partition);
    return Wire.error(error);
  }

  String delete(String topic, int partition) {
    var request = new OffsetDeleteRequestData().setGroupId(site.group);
    request.topics().add(new OffsetDeleteRequestData.OffsetDeleteRequestTopic().setName(topic)
        .setPartitions(List.of(new OffsetDeleteRequestData.OffsetDeleteRequestPartition()
        .setPartitionIndex(partition))));
    var response = site.admin.call(request, 0, OffsetDeleteResponseData.class);
    if (response.errorCode() != 0) return Wire.error(response.errorCode());
    return Wire.error(response.topics().find(topic).partitions().find(partition).errorCode());
  }

  /** What a tool lists. */
  Map<String, String> listAll() {
    return fetch(null, false);
  }

  /** What a consumer of all topics with read_committed gets. */
  Map<String, String> fetchStable() {
    return fetch(site.topics.entrySet().stream().map(topic -> new OffsetFetchRequestData.OffsetFetchRequestTopics()
        .setName(topic.getKey())
        .setPartitionIndexes(IntStream.range(0, topic.getValue().partitions()).boxed().toList()))
        .toList(), true);
  }

  private Map<String, String> fetch(List<OffsetFetchRequestData.OffsetFetchRequestTopics> topics, boolean isStable) {
    var request = new OffsetFetchRequestData().setRequireStable(isStable)
        .setGroups(List.of(new OffsetFetchRequestData.OffsetFetchRequestGroup().setGroupId(site.group)
        .setTopics(topics)));
    var group = site.admin.call(request, 9, OffsetFetchResponseData.class).groups().get(0);

    Map<String, String> offsets = new TreeMap<>();
    if (group.errorCode() != 0) offsets.put("group", Wire.error(group.errorCode()));
    for (var topic : group.topics()) {
      for (var row : topic.partitions()) {
        String place = site.shorten(topic.name()) + "/" + row.partitionIndex();
        if (row.errorCode() != 0) {
          offsets.put(place, Wire.error(row.errorCode()));
        } else if (row.committedOffset() >= 0) {
          offsets.put(place, Long.toString(row.committedOffset()));
        }
      }
    }
    return offsets;
  }
}
