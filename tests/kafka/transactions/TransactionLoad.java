// The load of bench.py: TransactionLoad ADDRESS REPLICAS. Prints a name and a median of three rounds on each line.
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class TransactionLoad {
  static final long ROUND_NS = 2_000_000_000L;
  static final int ROUNDS = 3;
  static final int WARM_UP_ROUNDS = 3;
  static final int STREAM_RECORDS = 200_000;
  static final int CHANGELOG_KEYS = 100_000;
  static final int CHANGELOG_TRANSACTIONS = 4_000;
  static String address;
  static short replicas;

  static double median(List<Double> values) {
    Collections.sort(values);
    return values.get(values.size() / 2);
  }

  static void report(String name, int warmUp, Callable<Double> round) throws Exception {
    var values = new ArrayList<Double>();
    for (int i = 0; i < warmUp + ROUNDS; ++i) values.add(round.call());
    System.out.printf("%s\t%.2f%n", name, median(values.subList(warmUp, values.size())));
  }

  static void create(String topic, int partitions, Map<String, String> configs) throws Exception {
    try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", address))) {
      admin.createTopics(List.of(new NewTopic(topic, partitions, replicas).configs(configs))).all().get();
    }
  }

  // A null id makes a producer without transactions.
  static KafkaProducer<byte[], byte[]> producer(String id) {
    var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", address, "batch.size", 262_144));
    if (id != null) settings.put("transactional.id", id);
    var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
    if (id != null) producer.initTransactions();
    return producer;
  }

  static void smallTransactions(int count) throws Exception {
    List<Double> millis = Collections.synchronizedList(new ArrayList<>());
    var producers = new ArrayList<KafkaProducer<byte[], byte[]>>();
    for (int i = 0; i < count; ++i) producers.add(producer("small-" + i));
    var threads = Executors.newFixedThreadPool(count);
    report(count + " producers, transactions/s", WARM_UP_ROUNDS, () -> {
      millis.clear();
      long began = System.nanoTime();
      for (var done : threads.invokeAll(producers.stream().map(producer -> (Callable<Object>) () -> {
        while (System.nanoTime() - began < ROUND_NS) {
          producer.beginTransaction();
          for (int partition = 0; partition < 3; ++partition) producer.send(new ProducerRecord<>("small", partition, null, new byte[100]));
          producer.flush();
          long flushed = System.nanoTime();
          producer.commitTransaction();
          millis.add((System.nanoTime() - flushed) / 1e6);
        }
        return null;
      }).toList())) done.get();
      return millis.size() * 1e9 / (System.nanoTime() - began);
    });
    System.out.printf("%d producers, median commit in ms\t%.2f%n", count, median(millis));
    threads.shutdown();
    for (var producer : producers) producer.close();
  }

  // Records of 1 KB, with a commit every 100 ms. At the end, 1 % more are aborted.
  static double stream(KafkaProducer<byte[], byte[]> producer, String topic, boolean transacts) {
    var record = new ProducerRecord<byte[], byte[]>(topic, new byte[1000]);
    long began = System.nanoTime();
    for (int sent = 0; sent < STREAM_RECORDS;) {
      if (transacts) producer.beginTransaction();
      for (long opened = System.nanoTime(); sent < STREAM_RECORDS && System.nanoTime() - opened < 100_000_000; ++sent) producer.send(record);
      if (transacts) producer.commitTransaction();
    }
    producer.flush();
    double rate = STREAM_RECORDS * 1e9 / (System.nanoTime() - began);
    if (!transacts) return rate;
    producer.beginTransaction();
    for (int i = 0; i < STREAM_RECORDS / 100; ++i) producer.send(record);
    producer.flush();
    producer.abortTransaction();
    return rate;
  }

  static double read(String topic, String isolation) {
    Map<String, Object> settings = Map.of("bootstrap.servers", address, "isolation.level", isolation, "auto.offset.reset", "earliest",
        "fetch.max.wait.ms", 10);
    try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      var partition = new TopicPartition(topic, 0);
      consumer.assign(List.of(partition));
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      long began = System.nanoTime();
      long records = 0;
      while (consumer.position(partition) < end) records += consumer.poll(Duration.ofMillis(1)).count();
      return records * 1e9 / (System.nanoTime() - began);
    }
  }

  static void writeChangelog(String topic, boolean transacts) throws Exception {
    create(topic, 1, Map.of("cleanup.policy", "compact", "segment.ms", "1000", "delete.retention.ms", "100", "min.cleanable.dirty.ratio", "0.01"));
    try (var producer = producer(transacts ? topic : null)) {
      for (int key = 0; key < CHANGELOG_KEYS;) {
        if (transacts) producer.beginTransaction();
        for (int i = 0; i < CHANGELOG_KEYS / CHANGELOG_TRANSACTIONS; ++i) {
          producer.send(new ProducerRecord<>(topic, String.valueOf(key++).getBytes(), new byte[100]));
        }
        if (transacts) producer.commitTransaction();
        producer.flush();
      }
    }
  }

  public static void main(String[] arguments) throws Exception {
    address = arguments[0];
    replicas = Short.parseShort(arguments[1]);
    create("small", 3, Map.of());
    smallTransactions(replicas == 1 ? 1 : 100);
    if (replicas > 1) return;
    writeChangelog("changelog-transactional", true);
    writeChangelog("changelog-plain", false);
    for (String topic : List.of("plain", "transactional")) {
      create(topic, 1, Map.of());
      try (var producer = producer(topic.equals("plain") ? null : topic)) {
        report("write " + topic + ", records/s", 1, () -> stream(producer, topic, !topic.equals("plain")));
      }
    }
    for (String isolation : List.of("read_uncommitted", "read_committed")) {
      report(isolation + ", records/s", 1, () -> read("transactional", isolation));
    }
    for (String topic : List.of("changelog-plain", "changelog-transactional")) {
      report("read " + topic + ", records/s", WARM_UP_ROUNDS, () -> read(topic, "read_committed"));
    }
  }
}
