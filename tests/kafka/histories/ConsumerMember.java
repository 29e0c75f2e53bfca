package histories;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.ConsumerGroupHeartbeatRequestData;
import org.apache.kafka.common.message.ConsumerGroupHeartbeatResponseData;
import org.apache.kafka.common.protocol.Errors;

/** A member of the KIP-848 protocol. As the Java client does, it sends only the fields that have changed. */
final class ConsumerMember extends Member {
  private Map<Uuid, Set<Integer>> assigned = new HashMap<>();
  private Map<Uuid, Set<Integer>> reported = new HashMap<>();
  private String sentSubscription;

  ConsumerMember(Site site, Options options) {
    super(site, options);
    id = Uuid.randomUuid().toString();
    generation = 0;
  }

  /** A deleted topic appears by its ID. */
  @Override
  Set<TopicPartition> owned() {
    Set<TopicPartition> owned = new HashSet<>();
    assigned.forEach((topicId, partitions) -> {
      String name = site.topics.keySet().stream().filter(topic -> site.idOf(topic).equals(topicId)).findAny()
          .orElse(topicId.toString());
      for (int partition : partitions) owned.add(new TopicPartition(name, partition));
    });
    return owned;
  }

  @Override
  void subscribe(String wanted) {
    subscription = wanted;
  }

  @Override
  String leave() {
    var request = heartbeat().setMemberEpoch(options.isStatic() ? -2 : -1);
    return Wire.error(wire.call(request, 1, ConsumerGroupHeartbeatResponseData.class).errorCode());
  }

  private ConsumerGroupHeartbeatRequestData heartbeat() {
    return new ConsumerGroupHeartbeatRequestData().setGroupId(site.group).setMemberId(id).setInstanceId(instance())
        .setMemberEpoch(generation);
  }

  @Override
  boolean poll() {
    var request = heartbeat();
    boolean joins = generation == 0;
    if (joins) request.setRebalanceTimeoutMs(300_000);
    if (joins && options.flavor().equals("consumer-range")) request.setServerAssignor("range");

    boolean subscribes = joins || !subscription.equals(sentSubscription);
    if (subscribes) {
      request.setSubscribedTopicNames(site.namesOf(subscription));
      boolean hadRegex = !joins && !site.regexOf(sentSubscription).isEmpty();
      if (hadRegex || !site.regexOf(subscription).isEmpty()) {
        request.setSubscribedTopicRegex(site.regexOf(subscription));
      }
    }

    boolean acknowledges = joins || !assigned.equals(reported);
    if (acknowledges) {
      List<ConsumerGroupHeartbeatRequestData.TopicPartitions> owned = new ArrayList<>();
      assigned.forEach((topic, partitions) -> owned.add(new ConsumerGroupHeartbeatRequestData.TopicPartitions()
          .setTopicId(topic).setPartitions(List.copyOf(partitions))));
      request.setTopicPartitions(owned);
    }

    var response = wire.call(request, 1, ConsumerGroupHeartbeatResponseData.class);
    if (response.errorCode() != 0) {
      onError(Errors.forCode(response.errorCode()));
      return false;
    }

    boolean hasSameEpoch = generation == response.memberEpoch();
    generation = response.memberEpoch();
    sentSubscription = subscription;
    reported = assigned;
    if (response.assignment() != null) {
      assigned = new HashMap<>();
      for (var topic : response.assignment().topicPartitions()) {
        if (!topic.partitions().isEmpty()) assigned.put(topic.topicId(), Set.copyOf(topic.partitions()));
      }
    }
    return hasSameEpoch && !subscribes && !acknowledges && assigned.equals(reported);
  }

  private void onError(Errors error) {
    note(error);
    if (error == Errors.UNKNOWN_MEMBER_ID || error == Errors.FENCED_MEMBER_EPOCH) {
      generation = 0;
      assigned = new HashMap<>();
    } else if (error == Errors.INVALID_REGULAR_EXPRESSION && sentSubscription != null) {
      subscription = sentSubscription;
    } else {
      hasFailed = true;
    }
  }
}
