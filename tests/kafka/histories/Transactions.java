package histories;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.utils.Utils;

/** The producers of a history, which share one transactional ID, and their records in partition 0 of each topic. */
final class Transactions implements AutoCloseable {
  private static final int SHORT_TIMEOUT_MS = 8_000;
  private static final int LONG_TIMEOUT_MS = 600_000;

  /** One process. `bumpsEpochs` selects the protocol of KIP-890. */
  private static final class Producer {
    final Wire wire;
    final boolean bumpsEpochs;
    final Map<Uuid, Integer> sequences = new HashMap<>();
    long id = -1;
    short epoch = -1;

    Producer(Wire wire, boolean bumpsEpochs) {
      this.wire = wire;
      this.bumpsEpochs = bumpsEpochs;
    }
  }

  private final Site site;
  private final String name;
  private final int timeoutMs;
  private final Map<String, Producer> producers = new HashMap<>();
  private int lastValue;

  Transactions(Site site, boolean hasShortTimeout) {
    this.site = site;
    name = site.prefix + "transaction";
    timeoutMs = hasShortTimeout ? SHORT_TIMEOUT_MS : LONG_TIMEOUT_MS;
  }

  boolean has(String producer) {
    return producers.containsKey(producer);
  }

  boolean isUsed() {
    return !producers.isEmpty();
  }

  // ---- requests ----

  /** Starts a new process. */
  String init(String producer, boolean bumpsEpochs) {
    if (!isUsed()) site.findCoordinator(1, name);
    Producer old = producers.put(producer, new Producer(new Wire(site.address, producer), bumpsEpochs));
    if (old != null) old.wire.close();
    return bump(producer);
  }

  /** Asks for a new epoch, as a running producer does after an abortable error. */
  String bump(String producerName) {
    Producer producer = producers.get(producerName);
    var request = new InitProducerIdRequestData().setTransactionalId(name).setTransactionTimeoutMs(timeoutMs)
        .setProducerId(producer.id).setProducerEpoch(producer.epoch);
    var response = producer.wire.call(request, 5, InitProducerIdResponseData.class);
    if (response.errorCode() == 0) adopt(producer, response.producerId(), response.producerEpoch());
    return Wire.error(response.errorCode());
  }

  private static void adopt(Producer producer, long id, short epoch) {
    producer.id = id;
    producer.epoch = epoch;
    producer.sequences.clear();
  }

  String send(String producerName, String topic) {
    Producer producer = producers.get(producerName);
    byte[] value = Integer.toString(++lastValue).getBytes(StandardCharsets.UTF_8);
    if (!producer.bumpsEpochs) {
      var add = new AddPartitionsToTxnRequestData().setV3AndBelowTransactionalId(name)
          .setV3AndBelowProducerId(producer.id).setV3AndBelowProducerEpoch(producer.epoch);
      add.v3AndBelowTopics().add(
          new AddPartitionsToTxnRequestData.AddPartitionsToTxnTopic().setName(topic).setPartitions(List.of(0)));
      short error = producer.wire.call(add, 3, AddPartitionsToTxnResponseData.class).resultsByTopicV3AndBelow()
          .find(topic).resultsByPartition().find(0).partitionErrorCode();
      if (error != 0) return "AddPartitionsToTxn:" + Wire.error(error);
    }

    Uuid topicId = site.idOf(topic);
    int sequence = producer.sequences.getOrDefault(topicId, 0);
    var records = MemoryRecords.withTransactionalRecords(Compression.NONE, producer.id, producer.epoch, sequence,
        new SimpleRecord(System.currentTimeMillis(), value));
    var request = new ProduceRequestData().setTransactionalId(name).setAcks((short) -1).setTimeoutMs(30_000);
    request.topicData().add(new ProduceRequestData.TopicProduceData().setName(topic)
        .setPartitionData(List.of(new ProduceRequestData.PartitionProduceData().setRecords(records))));
    short error = producer.wire.call(request, producer.bumpsEpochs ? 12 : 11, ProduceResponseData.class).responses()
        .iterator().next().partitionResponses().get(0).errorCode();
    if (error == 0) producer.sequences.put(topicId, sequence + 1);
    return Wire.error(error);
  }

  String sendOffset(String producerName, Offsets.Sender sender, String topic, int partition, long offset) {
    Producer producer = producers.get(producerName);
    if (!producer.bumpsEpochs) {
      var add = new AddOffsetsToTxnRequestData().setTransactionalId(name).setProducerId(producer.id)
          .setProducerEpoch(producer.epoch).setGroupId(site.group);
      short error = producer.wire.call(add, 3, AddOffsetsToTxnResponseData.class).errorCode();
      if (error != 0) return "AddOffsetsToTxn:" + Wire.error(error);
    }

    var row = new TxnOffsetCommitRequestData.TxnOffsetCommitRequestPartition().setPartitionIndex(partition)
        .setCommittedOffset(offset);
    var request = new TxnOffsetCommitRequestData().setTransactionalId(name).setProducerId(producer.id)
        .setProducerEpoch(producer.epoch).setGroupId(site.group).setMemberId(sender.member())
        .setGroupInstanceId(sender.instance()).setGenerationIdOrMemberEpoch(sender.generation())
        .setTopics(List.of(
            new TxnOffsetCommitRequestData.TxnOffsetCommitRequestTopic().setName(topic).setPartitions(List.of(row))));
    var response = producer.wire.call(request, producer.bumpsEpochs ? 5 : 4, TxnOffsetCommitResponseData.class);
    return Wire.error(response.topics().get(0).partitions().get(0).errorCode());
  }

  String end(String producerName, boolean commits) {
    Producer producer = producers.get(producerName);
    var request = new EndTxnRequestData().setTransactionalId(name).setProducerId(producer.id)
        .setProducerEpoch(producer.epoch).setCommitted(commits);
    var response = producer.wire.call(request, producer.bumpsEpochs ? 5 : 4, EndTxnResponseData.class);
    if (response.errorCode() == 0 && producer.bumpsEpochs) {
      adopt(producer, response.producerId(), response.producerEpoch());
    }
    return Wire.error(response.errorCode());
  }

  // ---- the state ----

  /** Waits until the markers are written. */
  String state() {
    var request = new DescribeTransactionsRequestData().setTransactionalIds(List.of(name));
    String[] state = new String[1];
    Wire.await(() -> {
      var row = site.admin.call(request, 0, DescribeTransactionsResponseData.class).transactionStates().get(0);
      state[0] = row.errorCode() == 0 ? row.transactionState() : Wire.error(row.errorCode());
      return !state[0].startsWith("Prepare");
    });
    return state[0];
  }

  /** The values that a consumer with read_committed gets, and "..." where an open transaction stops it. */
  Map<String, List<String>> committedRecords() {
    Map<String, List<String>> all = new TreeMap<>();
    for (String topic : site.topics.keySet()) {
      List<String> values = readCommitted(topic);
      if (!values.isEmpty()) all.put(site.shorten(topic), values);
    }
    return all;
  }

  private List<String> readCommitted(String topic) {
    List<String> values = new ArrayList<>();
    Set<Long> aborting = new HashSet<>();

    for (long next = 0; ; ) {
      var partition = new FetchRequestData.FetchPartition().setFetchOffset(next).setPartitionMaxBytes(1 << 20);
      var request = new FetchRequestData().setIsolationLevel((byte) 1).setMaxBytes(1 << 20)
          .setTopics(List.of(new FetchRequestData.FetchTopic().setTopic(topic).setPartitions(List.of(partition))));
      var row = site.admin.call(request, 12, FetchResponseData.class).responses().get(0).partitions().get(0);
      if (row.errorCode() != 0) return List.of(Wire.error(row.errorCode()));

      for (var batch : ((MemoryRecords) row.records()).batches()) {
        next = batch.nextOffset();
        if (row.abortedTransactions() != null) {
          row.abortedTransactions().stream().filter(aborted -> aborted.firstOffset() == batch.baseOffset())
              .forEach(aborted -> aborting.add(aborted.producerId()));
        }
        if (batch.isControlBatch()) {
          aborting.remove(batch.producerId());
        } else if (!aborting.contains(batch.producerId())) {
          batch.forEach(record -> values.add(Utils.utf8(record.value())));
        }
      }

      if (next < row.lastStableOffset()) continue;
      if (row.lastStableOffset() < row.highWatermark()) values.add("...");
      return values;
    }
  }

  @Override
  public void close() {
    producers.values().forEach(producer -> producer.wire.close());
  }
}
