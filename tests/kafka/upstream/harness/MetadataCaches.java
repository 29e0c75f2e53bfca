// Builds the metadata cache of an embedded broker from a node's Metadata response.
package harness;

import java.util.List;
import kafka.server.metadata.KRaftMetadataCache;
import org.apache.kafka.common.message.MetadataResponseData;
import org.apache.kafka.common.metadata.FeatureLevelRecord;
import org.apache.kafka.common.metadata.PartitionRecord;
import org.apache.kafka.common.metadata.RegisterBrokerRecord;
import org.apache.kafka.common.metadata.TopicRecord;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.server.common.KRaftVersion;

class MetadataCaches {
  static boolean isLed(MetadataResponseData.MetadataResponseTopic topic) {
    return topic.partitions().stream().allMatch(partition -> partition.leaderId() >= 0);
  }

  static KRaftMetadataCache of(Cluster cluster, int id) throws Exception {
    MetadataResponseData metadata = (cluster.node(id) != null ? cluster.node(id) : cluster.anyNode()).metadata();
    Messages.incoming(metadata);
    MetadataDelta delta = new MetadataDelta.Builder().setImage(MetadataImage.EMPTY).build();
    delta.replay(new FeatureLevelRecord().setName("metadata.version").setFeatureLevel((short) 21));
    for (var broker : metadata.brokers()) {
      var record = new RegisterBrokerRecord().setBrokerId(broker.nodeId()).setFenced(false).setRack(broker.rack());
      for (String listener : List.of("PLAINTEXT", "EXTERNAL")) {
        record.endPoints().add(new RegisterBrokerRecord.BrokerEndpoint().setName(listener).setHost(broker.host()).setPort(broker.port()));
      }
      delta.replay(record);
    }
    for (var topic : metadata.topics()) {
      // In Kafka, a new topic has leaders as soon as it is known.
      if (!isLed(topic) && cluster.isComplete()) continue;
      delta.replay(new TopicRecord().setName(topic.name()).setTopicId(topic.topicId()));
      for (var one : topic.partitions()) {
        delta.replay(new PartitionRecord().setTopicId(topic.topicId()).setPartitionId(one.partitionIndex()).setLeader(one.leaderId())
            .setLeaderEpoch(one.leaderEpoch()).setReplicas(one.replicaNodes()).setIsr(one.isrNodes()));
      }
    }
    KRaftMetadataCache cache = new KRaftMetadataCache(id, () -> KRaftVersion.KRAFT_VERSION_0);
    cache.setImage(delta.apply(MetadataProvenance.EMPTY));
    return cache;
  }
}
