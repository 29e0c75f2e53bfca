// Settings BROKERS KAFKA CAIRN - gives every topic setting that Apache Kafka knows to a cluster of Apache Kafka and to one
// of cairn, and compares what an admin client and a producer then see. Exits with status 1 if anything differs.
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.storage.internals.log.LogConfig;

public class Settings {
  // Where cairn differs on purpose: it keeps records forever, has other sizes, and always requires a majority.
  static final Set<String> OWN_DEFAULTS = Set.of("retention.ms", "segment.bytes", "max.message.bytes", "min.insync.replicas");
  static final long DAY_MS = 86_400_000;
  static final Map<String, List<String>> VALUES = Map.of(
      "cleanup.policy", List.of("delete,compact", "compact,delete", ""),
      "compression.type", List.of("uncompressed", "gzip", "snappy", "lz4", "zstd"),
      "message.timestamp.type", List.of("LogAppendTime"),
      "max.message.bytes", List.of("100000", "50000000"),
      "local.retention.ms", List.of("-1"),
      "retention.bytes", List.of("-5"));

  static <T> T onceKnown(Callable<T> request) throws Exception {
    while (true) {
      try {
        return request.call();
      } catch (ExecutionException failed) {
        if (!(failed.getCause() instanceof UnknownTopicOrPartitionException)) throw failed;
        Thread.sleep(50);
      }
    }
  }

  static Map<String, String> observe(String address, int brokers) throws Exception {
    Map<String, String> seen = new TreeMap<>();
    Map<String, Object> client = Map.of("bootstrap.servers", address, "compression.type", "gzip", "linger.ms", "0");
    try (var admin = Admin.create(Map.of("bootstrap.servers", address));
        var producer = new KafkaProducer<>(new HashMap<>(client), new StringSerializer(), new StringSerializer())) {
      while (admin.describeCluster().nodes().get().size() < brokers) Thread.sleep(50);
      var created = admin.createTopics(List.of(new NewTopic("defaults", 1, (short) brokers))).config("defaults").get();
      for (var entry : created.entries()) {
        seen.put("default of " + entry.name(), OWN_DEFAULTS.contains(entry.name()) ? "listed" : entry.value());
      }
      seen.put("replicas", "" + onceKnown(() -> admin.describeTopics(List.of("defaults")).allTopicNames().get())
          .get("defaults").partitions().get(0).replicas().size());
      int number = 0;
      for (var key : new TreeMap<>(LogConfig.configKeys()).values()) {
        if (key.internalConfig) continue;
        var values = new ArrayList<>(VALUES.getOrDefault(key.name, List.of()));
        values.add(key.defaultValue instanceof List<?> ? (key.name.equals("cleanup.policy") ? "compact" : "*") : "" + key.defaultValue);
        if (!key.name.endsWith("throttled.replicas")) values.add("nonsense");
        for (String value : values) {
          String topic = "setting-" + number++;
          try {
            admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1).configs(Map.of(key.name, value)))).all().get();
            var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
            var entry = onceKnown(() -> admin.describeConfigs(List.of(resource)).all().get()).get(resource).get(key.name);
            seen.put(key.name + "=" + value, entry.value() + ", " + entry.type() + ", " + entry.source());
          } catch (ExecutionException rejected) {
            seen.put(key.name + "=" + value, rejected.getCause().getClass().getSimpleName());
          }
        }
      }
      for (String setting : List.of("max.message.bytes=100000", "max.decompressed.message.bytes=100000", "message.timestamp.type=LogAppendTime",
          "message.timestamp.after.max.ms=" + 2 * DAY_MS, "message.timestamp.before.max.ms=60000", "compression.type=zstd")) {
        String topic = "setting-" + number++;
        admin.createTopics(List.of(new NewTopic(topic, 1, (short) brokers).configs(Map.of(setting.split("=")[0], setting.split("=")[1])))).all().get();
        for (int[] record : new int[][] {{0, 200_000}, {1, 1}, {-1, 1}}) {
          long time = System.currentTimeMillis() + record[0] * DAY_MS - 5000;
          String what = setting + ", " + record[1] + " bytes for day " + record[0];
          try {
            var stored = producer.send(new ProducerRecord<>(topic, 0, time, "key", "a".repeat(record[1]))).get();
            seen.put(what, stored.timestamp() == time ? "stored" : "stored with the broker's time");
          } catch (ExecutionException rejected) {
            seen.put(what, rejected.getCause().getClass().getSimpleName());
          }
        }
      }
    }
    return seen;
  }

  public static void main(String[] arguments) throws Exception {
    var kafka = observe(arguments[1], Integer.parseInt(arguments[0]));
    var cairn = observe(arguments[2], Integer.parseInt(arguments[0]));
    var all = new TreeSet<>(kafka.keySet());
    all.addAll(cairn.keySet());
    int differences = 0;
    for (String what : all) {
      if (kafka.containsKey(what) && kafka.get(what).equals(cairn.get(what))) continue;
      System.out.println(what + ": Kafka | cairn: " + kafka.get(what) + " | " + cairn.get(what));
      ++differences;
    }
    System.out.println(all.size() + " observations with " + arguments[0] + " brokers at " + arguments[2] + ", " + differences + " differences");
    System.exit(differences == 0 ? 0 : 1);
  }
}
