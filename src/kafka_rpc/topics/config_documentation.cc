#include "kafka_rpc/topics/config_documentation.h"

#include <utility>

#include "broker/stored_kafka_configs.h"

namespace cairn::kafka_rpc {
namespace {

constexpr std::pair<std::string_view, std::string_view> kConfigDocumentation[] = {
    {"advertised.listeners",
     "The security protocol and the address that clients use for this node."},
    {"auto.create.topics.enable",
     "Whether a Metadata request may create the topics that it names."},
    {"broker.id", "The id of this node."},
    {"broker.rack", "The rack of this node."},
    {"cairn.leader.racks", "The racks whose replicas should lead the partitions."},
    {"cairn.restore.pending", "Set by cairn restore: groups and queues wait until it is removed."},
    {"cairn.schema.id.gaps", "For _schemas: each new label makes the schema IDs skip 100,000."},
    {"cairn.schema.registry", "For _schemas: whether cairn's schema registry writes the topic."},
    {"cleanup.policy",
     "delete applies the retention limits; compact keeps the latest record of each key."},
    {"compression.type", "The codec of stored batches; producer keeps the codec that was sent."},
    {"confluent.key.schema.validation", "Whether each key needs a schema ID of its subject."},
    {"confluent.key.subject.name.strategy", "How the subject of a key is named."},
    {"confluent.value.schema.validation", "Whether each value needs a schema ID of its subject."},
    {"confluent.value.subject.name.strategy", "How the subject of a value is named."},
    {"default.replication.factor",
     "The replicas of a new topic, as far as the cluster has the nodes."},
    {"delete.retention.ms", "How long compaction keeps a tombstone."},
    {"follower.replication.throttled.rate",
     "Limits the bytes per second of replica copies on this node."},
    {"group.max.session.timeout.ms", "The longest session timeout of a classic group's member."},
    {"group.min.session.timeout.ms", "The shortest session timeout of a classic group's member."},
    {"leader.replication.throttled.rate",
     "Limits the bytes per second of replica copies on this node."},
    {"local.retention.bytes",
     "With tiered storage, the bytes of each partition that stay on local disk."},
    {"local.retention.ms", "With tiered storage, how long records stay on local disk."},
    {"log.cleanup.policy", "The cleanup.policy of new topics."},
    {"log.dirs", "The data directory of this node."},
    {"log.message.timestamp.type", "The message.timestamp.type of new topics."},
    {"log.retention.bytes", "The retention.bytes of new topics."},
    {"log.retention.ms", "The retention.ms of new topics."},
    {"log.segment.bytes", "The segment.bytes of new topics."},
    {"max.compaction.lag.ms", "The longest time for which a record is left uncompacted."},
    {"max.decompressed.message.bytes", "The largest record of a compressed batch."},
    {"max.message.bytes", "The largest batch, as it is sent."},
    {"message.max.bytes", "The max.message.bytes of new topics."},
    {"message.timestamp.after.max.ms",
     "How far a record's timestamp may be ahead of the leader's clock."},
    {"message.timestamp.before.max.ms",
     "How far a record's timestamp may be behind the leader's clock."},
    {"message.timestamp.difference.max.ms",
     "Bounds timestamps in each direction whose own setting has its default."},
    {"message.timestamp.type",
     "CreateTime keeps the producer's timestamps; LogAppendTime uses the leader's clock."},
    {"min.cleanable.dirty.ratio", "The uncompacted share of a log at which compaction begins."},
    {"min.compaction.lag.ms", "The shortest time for which a record is left uncompacted."},
    {"min.insync.replicas",
     "A majority is always required. Above 1, writes also wait while a recovery leaves one voter."},
    {"node.id", "The id of this node."},
    {"num.partitions", "The partitions of a new topic."},
    {"offsets.retention.minutes", "How long a group without members keeps its offsets."},
    {"remote.storage.enable", "true requires tiered storage and a topic that is not compacted."},
    {"retention.bytes", "Old segments are deleted when a partition is larger; -1: no limit."},
    {"retention.ms", "Segments are deleted when their records are older; -1: no limit."},
    {"segment.bytes", "The size at which a new segment begins."},
    {"segment.jitter.ms", "The most by which each partition shortens segment.ms."},
    {"segment.ms", "The age at which a new segment begins."},
};

}  // namespace

std::string_view ConfigDocumentation(std::string_view name) {
  for (const auto& [documented, text] : kConfigDocumentation) {
    if (documented == name) return text;
  }
  return broker::FindKept(name) != nullptr ? "Is stored and reported, but has no effect." : "";
}

}  // namespace cairn::kafka_rpc
