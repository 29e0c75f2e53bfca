// Compare KAFKA CAIRN KNOWN_DIFFERENCES - sends the same requests to a broker of Apache Kafka and to a node of cairn, in
// every version that both know. Prints where the answers differ but for what is known, and exits with 1 if they do.
import com.fasterxml.jackson.databind.JsonNode;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.IntFunction;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;

public class Compare {
  // What is another on every broker, or in every run.
  static final Set<String> OWN_BUSINESS = Set.of("host", "port", "clusterId", "topicId", "throttleTimeMs", "producerId",
      "leaderEpoch", "currentLeader", "nodeEndpoints", "recordErrors", "configs", "errorMessage");

  record Broker(String name, Socket socket, DataInputStream in, DataOutputStream out) {
    static Broker connect(String name, String address) throws Exception {
      String[] parts = address.split(":");
      Socket socket = new Socket(parts[0], Integer.parseInt(parts[1]));
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(10_000);
      return new Broker(name, socket, new DataInputStream(socket.getInputStream()),
          new DataOutputStream(socket.getOutputStream()));
    }
  }

  static int correlation = 0;
  static final Map<String, String> addresses = new LinkedHashMap<>();
  static final Map<String, Broker> connections = new LinkedHashMap<>();
  // Scenario and field, then both values, then the versions.
  static final Map<String, Map<String, TreeSet<Integer>>> differences = new LinkedHashMap<>();
  static int compared = 0;

  static byte[] bytes(ApiMessage message, short version) {
    var cache = new ObjectSerializationCache();
    var buffer = ByteBuffer.allocate(message.size(cache, version));
    message.write(new ByteBufferAccessor(buffer), cache, version);
    return buffer.array();
  }

  // The answer as JSON by field, or one entry that says how the connection ended.
  static Map<String, String> ask(String name, ApiKeys api, short version, ApiMessage request) throws Exception {
    Map<String, String> fields = new TreeMap<>();
    try {
      if (!connections.containsKey(name)) connections.put(name, Broker.connect(name, addresses.get(name)));
      Broker broker = connections.get(name);
      var header = new RequestHeaderData().setRequestApiKey(api.id).setRequestApiVersion(version)
          .setCorrelationId(++correlation).setClientId("compare");
      byte[] head = bytes(header, api.requestHeaderVersion(version));
      byte[] body = bytes(request, version);
      broker.out.writeInt(head.length + body.length);
      broker.out.write(head);
      broker.out.write(body);
      broker.out.flush();
      var answer = new byte[broker.in.readInt()];
      broker.in.readFully(answer);
      var accessor = new ByteBufferAccessor(ByteBuffer.wrap(answer));
      new ResponseHeaderData(accessor, api.responseHeaderVersion(version));
      ApiMessage response = api.messageType.newResponse();
      response.read(accessor, version);
      if (accessor.remaining() > 0) fields.put("/", accessor.remaining() + " bytes behind the answer");
      var converter = Class.forName(response.getClass().getName() + "JsonConverter");
      var write = converter.getMethod("write", response.getClass(), short.class);
      flatten("", (JsonNode) write.invoke(null, response, version), fields);
    } catch (java.io.IOException closed) {
      fields.put("/", "closes the connection");
      connections.remove(name);
    }
    return fields;
  }

  static void flatten(String path, JsonNode node, Map<String, String> fields) {
    if (node.isObject()) {
      node.properties().forEach(field -> {
        if (!OWN_BUSINESS.contains(field.getKey())) flatten(path + "/" + field.getKey(), field.getValue(), fields);
      });
    } else if (node.isArray()) {
      // Named entries in any order.
      for (int i = 0; i < node.size(); ++i) {
        JsonNode name = node.get(i).get("name");
        flatten(path + "/" + (name == null ? Integer.toString(i) : name.asText()), node.get(i), fields);
      }
      if (node.isEmpty()) fields.put(path, "[]");
    } else {
      fields.put(path, node.asText());
    }
  }

  static void compare(ApiKeys api, int from, int to, String what, IntFunction<ApiMessage> request) throws Exception {
    for (int version = from; version <= to; ++version) {
      Map<String, Map<String, String>> answers = new LinkedHashMap<>();
      for (String name : addresses.keySet()) answers.put(name, ask(name, api, (short) version, request.apply(version)));
      ++compared;
      var kafka = answers.get("kafka");
      var cairn = answers.get("cairn");
      var fields = new TreeSet<>(kafka.keySet());
      fields.addAll(cairn.keySet());
      for (String field : fields) {
        String ours = cairn.getOrDefault(field, "missing");
        String theirs = kafka.getOrDefault(field, "missing");
        if (ours.equals(theirs)) continue;
        differences.computeIfAbsent(api.name + ", " + what + ": " + field, key -> new LinkedHashMap<>())
            .computeIfAbsent(theirs + " | " + ours, key -> new TreeSet<>()).add(version);
      }
    }
  }

  static MemoryRecords records(String... values) {
    var all = new ArrayList<SimpleRecord>();
    for (String value : values) all.add(new SimpleRecord(1_700_000_000_000L, "key".getBytes(), value.getBytes()));
    return MemoryRecords.withRecords(Compression.NONE, all.toArray(new SimpleRecord[0]));
  }

  static ProduceRequestData produce(int acks, String topic, int partition, MemoryRecords records) {
    var one = new ProduceRequestData.PartitionProduceData().setIndex(partition).setRecords(records);
    var topics = new ProduceRequestData.TopicProduceDataCollection();
    topics.add(new ProduceRequestData.TopicProduceData().setName(topic).setPartitionData(List.of(one)));
    return new ProduceRequestData().setAcks((short) acks).setTimeoutMs(5000).setTopicData(topics);
  }

  static MemoryRecords changed(MemoryRecords records, int at, int to) {
    ByteBuffer copy = ByteBuffer.allocate(records.sizeInBytes());
    copy.put(records.buffer().duplicate()).flip();
    copy.put(at, (byte) to);
    return MemoryRecords.readableRecords(copy);
  }

  static MemoryRecords together(MemoryRecords first, MemoryRecords second) {
    ByteBuffer both = ByteBuffer.allocate(first.sizeInBytes() + second.sizeInBytes());
    both.put(first.buffer().duplicate()).put(second.buffer().duplicate()).flip();
    return MemoryRecords.readableRecords(both);
  }

  static FetchRequestData fetch(String topic, int partition, long offset, int epoch) {
    var one = new FetchRequestData.FetchPartition().setPartition(partition).setFetchOffset(offset)
        .setCurrentLeaderEpoch(epoch).setPartitionMaxBytes(1 << 20);
    return new FetchRequestData().setReplicaId(-1).setMaxWaitMs(10).setMinBytes(1).setMaxBytes(1 << 20)
        .setTopics(List.of(new FetchRequestData.FetchTopic().setTopic(topic).setPartitions(List.of(one))));
  }

  static ListOffsetsRequestData list(String topic, int partition, long time) {
    var one = new ListOffsetsRequestData.ListOffsetsPartition().setPartitionIndex(partition).setTimestamp(time);
    return new ListOffsetsRequestData().setReplicaId(-1).setTopics(
        List.of(new ListOffsetsRequestData.ListOffsetsTopic().setName(topic).setPartitions(List.of(one))));
  }

  static CreateTopicsRequestData create(String name, int partitions, int replicas, String config, String value) {
    var topic = new CreateTopicsRequestData.CreatableTopic().setName(name).setNumPartitions(partitions)
        .setReplicationFactor((short) replicas);
    if (config != null) {
      topic.configs().add(new CreateTopicsRequestData.CreatableTopicConfig().setName(config).setValue(value));
    }
    var topics = new CreateTopicsRequestData.CreatableTopicCollection();
    topics.add(topic);
    return new CreateTopicsRequestData().setTopics(topics).setTimeoutMs(10_000);
  }

  static MetadataRequestData metadata(int version, String topic) {
    return new MetadataRequestData().setAllowAutoTopicCreation(version < 4)
        .setTopics(List.of(new MetadataRequestData.MetadataRequestTopic().setName(topic)));
  }

  static void compareTopics() throws Exception {
    ApiKeys api = ApiKeys.CREATE_TOPICS;
    compare(api, 2, 7, "a new topic", v -> create("new-" + v, 2, 1, null, null));
    compare(api, 2, 7, "a topic that exists", v -> create("new-2", 2, 1, null, null));
    compare(api, 2, 7, "a bad name", v -> create("a/b", 1, 1, null, null));
    compare(api, 2, 7, "no partitions", v -> create("none", 0, 1, null, null));
    compare(api, 2, 7, "more replicas than nodes", v -> create("many", 1, 3, null, null));
    compare(api, 2, 7, "a setting", v -> create("kept-" + v, 1, 1, "retention.ms", "60000"));
    compare(api, 2, 7, "an unknown setting", v -> create("odd", 1, 1, "no.such", "1"));
    compare(api, 2, 7, "a setting that is no number", v -> create("odd", 1, 1, "retention.ms", "long"));
    compare(api, 2, 7, "only checked", v -> create("checked", 1, 1, null, null).setValidateOnly(true));
    api = ApiKeys.DELETE_TOPICS;
    compare(api, 1, 5, "a topic", v -> new DeleteTopicsRequestData().setTopicNames(List.of("kept-" + v)).setTimeoutMs(5000));
    compare(api, 1, 5, "an unknown topic",
        v -> new DeleteTopicsRequestData().setTopicNames(List.of("unknown")).setTimeoutMs(5000));
    compare(api, 6, 6, "a topic", v -> new DeleteTopicsRequestData().setTimeoutMs(5000)
        .setTopics(List.of(new DeleteTopicsRequestData.DeleteTopicState().setName("kept-" + v))));
    api = ApiKeys.METADATA;
    compare(api, 0, 12, "a topic", v -> metadata(v, "new-2"));
    compare(api, 4, 12, "an unknown topic", v -> metadata(v, "unknown"));
    compare(api, 4, 12, "a bad name", v -> metadata(v, "a/b"));
    compare(api, 1, 12, "no topics", v -> new MetadataRequestData().setTopics(List.of()));
  }

  static void compareProduce() throws Exception {
    ApiKeys api = ApiKeys.PRODUCE;
    compare(api, 3, 11, "a batch", v -> produce(-1, "new-2", 0, records("a", "b")));
    compare(api, 3, 11, "acks 1", v -> produce(1, "new-2", 0, records("a")));
    compare(api, 3, 11, "acks 2", v -> produce(2, "new-2", 0, records("a")));
    compare(api, 3, 11, "an unknown topic", v -> produce(-1, "unknown", 0, records("a")));
    compare(api, 3, 11, "an unknown partition", v -> produce(-1, "new-2", 9, records("a")));
    compare(api, 3, 11, "a wrong sum", v -> produce(-1, "new-2", 0, changed(records("a"), 66, 1)));
    compare(api, 3, 11, "an unknown codec", v -> produce(-1, "new-2", 0, changed(records("a"), 22, 7)));
    compare(api, 3, 11, "two batches", v -> produce(-1, "new-2", 0, together(records("a"), records("b"))));
    compare(api, 3, 11, "a batch that is cut", v -> produce(-1, "new-2", 0, changed(records("a"), 11, 99)));
    compare(api, 3, 11, "a record over the limit", v -> produce(-1, "new-2", 0, records("x".repeat(9 << 20))));
    compare(api, 3, 11, "an old format", v -> produce(-1, "new-2", 0, changed(records("a"), 16, 1)));
    compare(api, 3, 11, "no records", v -> produce(-1, "new-2", 0, MemoryRecords.EMPTY));
    compare(api, 3, 11, "a transaction", v -> produce(-1, "new-2", 0, records("a")).setTransactionalId("mine"));
    compare(api, 3, 11, "a retry", v -> produce(-1, "new-3", 0, idempotent(4000, 0, 0)));
    compare(api, 3, 11, "a gap in the sequence", v -> produce(-1, "new-3", 0, idempotent(4000, 0, 9)));
  }

  static MemoryRecords idempotent(long producer, int epoch, int sequence) {
    return MemoryRecords.withIdempotentRecords(Compression.NONE, producer, (short) epoch, sequence,
        new SimpleRecord(1_700_000_000_000L, "a".getBytes()));
  }

  static void compareReads() throws Exception {
    compare(ApiKeys.PRODUCE, 9, 9, "what is read", v -> produce(-1, "new-4", 0, records("a", "b", "c")));
    ApiKeys api = ApiKeys.FETCH;
    for (long offset : new long[] {0, 2, 3, 4, -1}) {
      compare(api, 4, 12, "offset " + offset + " of 3", v -> fetch("new-4", 0, offset, -1));
    }
    compare(api, 4, 12, "an unknown topic", v -> fetch("unknown", 0, 0, -1));
    compare(api, 4, 12, "an unknown partition", v -> fetch("new-4", 7, 0, -1));
    compare(api, 9, 12, "a later epoch", v -> fetch("new-4", 0, 0, Integer.MAX_VALUE));
    compare(api, 4, 12, "a limit below the first batch", v -> fetch("new-4", 0, 0, -1).setMaxBytes(1));
    api = ApiKeys.LIST_OFFSETS;
    for (long time : new long[] {-1, -2, -3, 0, 1_700_000_000_000L, 1_700_000_000_001L}) {
      compare(api, time == -3 ? 7 : 1, 8, "time " + time, v -> list("new-4", 0, time));
    }
    compare(api, 1, 8, "an unknown topic", v -> list("unknown", 0, -1));
    api = ApiKeys.OFFSET_FOR_LEADER_EPOCH;
    compare(api, 2, 4, "a later epoch", v -> {
      var topics = new OffsetForLeaderEpochRequestData.OffsetForLeaderTopicCollection();
      topics.add(new OffsetForLeaderEpochRequestData.OffsetForLeaderTopic().setTopic("new-4").setPartitions(
          List.of(new OffsetForLeaderEpochRequestData.OffsetForLeaderPartition().setPartition(0).setLeaderEpoch(Integer.MAX_VALUE))));
      return new OffsetForLeaderEpochRequestData().setReplicaId(-1).setTopics(topics);
    });
    // A broker that has just begun has none to give.
    var init = new InitProducerIdRequestData().setTransactionalId(null).setTransactionTimeoutMs(60_000);
    while (!"0".equals(ask("kafka", ApiKeys.INIT_PRODUCER_ID, (short) 0, init).get("/errorCode"))) Thread.sleep(10);
    compare(ApiKeys.INIT_PRODUCER_ID, 0, 4, "an idempotent producer",
        v -> init);
  }

  static CreatePartitionsRequestData grow(String name, int count) {
    var topics = new CreatePartitionsRequestData.CreatePartitionsTopicCollection();
    topics.add(new CreatePartitionsRequestData.CreatePartitionsTopic().setName(name).setCount(count).setAssignments(null));
    return new CreatePartitionsRequestData().setTopics(topics).setTimeoutMs(5000);
  }

  static DeleteRecordsRequestData delete(String name, int partition, long offset) {
    var one = new DeleteRecordsRequestData.DeleteRecordsPartition().setPartitionIndex(partition).setOffset(offset);
    return new DeleteRecordsRequestData().setTimeoutMs(5000).setTopics(
        List.of(new DeleteRecordsRequestData.DeleteRecordsTopic().setName(name).setPartitions(List.of(one))));
  }

  static void compareChanges() throws Exception {
    ApiKeys api = ApiKeys.CREATE_PARTITIONS;
    compare(api, 0, 3, "more", v -> grow("new-5", 3 + v));
    compare(api, 0, 3, "as many", v -> grow("new-5", 6));
    compare(api, 0, 3, "fewer", v -> grow("new-5", 1));
    compare(api, 0, 3, "less than none", v -> grow("new-5", -1));
    compare(api, 0, 3, "an unknown topic", v -> grow("unknown", 3));
    compare(api, 0, 3, "only checked", v -> grow("new-5", 9).setValidateOnly(true));
    compare(ApiKeys.CREATE_TOPICS, 5, 5, "a compacted topic", v -> create("last", 1, 1, "cleanup.policy", "compact"));
    compare(ApiKeys.PRODUCE, 9, 9, "what is deleted", v -> produce(-1, "new-6", 0, records("a", "b", "c", "d", "e")));
    api = ApiKeys.DELETE_RECORDS;
    compare(api, 0, 2, "before an offset", v -> delete("new-6", 0, 1 + v));
    compare(api, 0, 2, "deleted ones", v -> delete("new-6", 0, 1));
    compare(api, 0, 2, "beyond the end", v -> delete("new-6", 0, 6));
    compare(api, 0, 2, "below none", v -> delete("new-6", 0, -2));
    compare(api, 0, 2, "an unknown topic", v -> delete("unknown", 0, 0));
    compare(api, 0, 2, "an unknown partition", v -> delete("new-6", 7, 0));
    compare(api, 0, 2, "a compacted topic", v -> delete("last", 0, 0));
    compare(ApiKeys.FETCH, 4, 12, "offset of a deleted record", v -> fetch("new-6", 0, 1, -1));
    compare(api, 0, 2, "all", v -> delete("new-6", 0, -1));
    compare(ApiKeys.LIST_OFFSETS, 1, 8, "where nothing is left", v -> list("new-6", 0, -2));
  }

  static ShareGroupHeartbeatRequestData beat(String group, String member, int epoch, List<String> topics) {
    return new ShareGroupHeartbeatRequestData().setGroupId(group).setMemberId(member).setMemberEpoch(epoch).setSubscribedTopicNames(topics);
  }

  static IncrementalAlterConfigsRequestData setOfGroup(String name, String value) {
    var group = new IncrementalAlterConfigsRequestData.AlterConfigsResource().setResourceType((byte) 32).setResourceName("queue");
    group.configs().add(new IncrementalAlterConfigsRequestData.AlterableConfig().setName(name).setValue(value));
    var request = new IncrementalAlterConfigsRequestData();
    request.resources().add(group);
    return request;
  }

  static void compareShares() throws Exception {
    var describe = new ShareGroupDescribeRequestData().setGroupIds(List.of("queue"));
    for (String name : addresses.keySet()) {
      for (int i = 0; i < 600 && !"69".equals(ask(name, ApiKeys.SHARE_GROUP_DESCRIBE, (short) 1, describe).get("/groups/0/errorCode")); ++i) {
        ask(name, ApiKeys.FIND_COORDINATOR, (short) 3, new FindCoordinatorRequestData().setKey("queue"));
        Thread.sleep(100);
      }
    }
    compare(ApiKeys.SHARE_GROUP_DESCRIBE, 1, 1, "an unknown group", v -> describe);
    compare(ApiKeys.DESCRIBE_SHARE_GROUP_OFFSETS, 0, 1, "an unknown group", v -> new DescribeShareGroupOffsetsRequestData().setGroups(
        List.of(new DescribeShareGroupOffsetsRequestData.DescribeShareGroupOffsetsRequestGroup().setGroupId("queue").setTopics(null))));
    compare(ApiKeys.DELETE_SHARE_GROUP_OFFSETS, 0, 0, "an unknown group", v -> new DeleteShareGroupOffsetsRequestData().setGroupId("queue").setTopics(
        List.of(new DeleteShareGroupOffsetsRequestData.DeleteShareGroupOffsetsRequestTopic().setTopicName("new-6"))));
    String member = "AAAAAAAAAAAAAAAAAAAAAg";
    ApiKeys api = ApiKeys.SHARE_GROUP_HEARTBEAT;
    compare(api, 1, 1, "no group", v -> beat("", member, 0, List.of("new-6")));
    compare(api, 1, 1, "no member", v -> beat("queue", "", 0, List.of("new-6")));
    compare(api, 1, 1, "no topics", v -> beat("queue", member, 0, null));
    compare(api, 1, 1, "a wrong epoch", v -> beat("queue", member, -2, null));
    compare(ApiKeys.SHARE_FETCH, 1, 2, "no session",
        v -> new ShareFetchRequestData().setGroupId("queue").setMemberId(member).setShareSessionEpoch(3).setMaxRecords(1));
    compare(ApiKeys.SHARE_ACKNOWLEDGE, 1, 2, "epoch 0", v -> new ShareAcknowledgeRequestData().setGroupId("queue").setMemberId(member));
    for (String setting : List.of("share.auto.offset.reset=by_duration:P1DT2.5S", "share.auto.offset.reset=by_duration:1h", "share.auto.offset.reset=none",
        "share.isolation.level=all", "share.delivery.count.limit=1", "share.record.lock.duration.ms=5", "share.renew.acknowledge.enable=yes",
        "errors.deadletterqueue.topic.name=__letters", "share.assignment.interval.ms=500", "share.unknown=1")) {
      compare(ApiKeys.INCREMENTAL_ALTER_CONFIGS, 1, 1, setting, v -> setOfGroup(setting.split("=")[0], setting.split("=")[1]));
    }
  }

  public static void main(String[] arguments) throws Exception {
    addresses.put("kafka", arguments[0]);
    addresses.put("cairn", arguments[1]);
    compareTopics();
    compareProduce();
    compareReads();
    compareChanges();
    compareShares();
    List<String[]> known = new ArrayList<>();
    for (String line : Files.readAllLines(Path.of(arguments[2]))) {
      if (!line.isBlank() && !line.startsWith("#")) known.add(line.split(" *\\| *"));
    }
    var used = new TreeSet<String>();
    var found = new ArrayList<String>();
    differences.forEach((where, values) -> {
      for (String[] one : known) {
        if (!where.startsWith(one[0]) || !where.endsWith("/" + one[1])) continue;
        used.add(one[0] + " | " + one[1]);
        return;
      }
      values.forEach((both, versions) ->
          found.add(where + ": Kafka | cairn: " + both + ", versions " + versions.first() + " to " + versions.last()));
    });
    for (String[] one : known) {
      if (!used.contains(one[0] + " | " + one[1])) found.add("no difference any more: " + one[0] + " | " + one[1]);
    }
    found.forEach(System.out::println);
    System.out.println(compared + " requests compared, " + used.size() + " known differences, " + found.size() + " others");
    System.exit(found.isEmpty() ? 0 : 1);
  }
}
