// The Java client's part of the conformance test; clients.py describes the jobs on its input.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Conformance {
  static void create(Properties settings, String[] job) throws Exception {
    var configs = new HashMap<String, String>();
    for (int i = 4; i < job.length; ++i) configs.put(job[i].split("=")[0], job[i].split("=")[1]);
    try (var admin = Admin.create(settings)) {
      admin.createTopics(List.of(new NewTopic(job[2], 1, Short.parseShort(job[3])).configs(configs))).all().get();
    }
  }

  static void write(Properties settings, String topic, Path file, String codec, String batchBytes, String id) throws Exception {
    boolean transacts = !id.equals("-");
    if (transacts) settings.put("transactional.id", id);
    settings.put("compression.type", codec);
    settings.put("batch.size", batchBytes);
    settings.put("linger.ms", "1000");
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      if (transacts) producer.initTransactions();
      if (transacts) producer.beginTransaction();
      List<Future<RecordMetadata>> sent = new ArrayList<>();
      for (String line : Files.readAllLines(file)) {
        String[] parts = line.split("\t");
        sent.add(producer.send(new ProducerRecord<>(topic, parts[0], parts[1])));
      }
      producer.flush();
      for (var one : sent) one.get();
      if (transacts) producer.commitTransaction();
    }
  }

  static void abort(Properties settings, String topic, Path file) throws Exception {
    settings.put("transactional.id", "aborts-" + topic);
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer.initTransactions();
      producer.beginTransaction();
      for (String line : Files.readAllLines(file)) producer.send(new ProducerRecord<>(topic, line.split("\t")[0], "aborted"));
      producer.flush();
      producer.abortTransaction();
    }
  }

  static void read(Properties settings, String topic, Path file, long end) throws Exception {
    settings.put("auto.offset.reset", "earliest");
    settings.put("isolation.level", "read_committed");
    var lines = new StringBuilder();
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      var partition = new TopicPartition(topic, 0);
      consumer.assign(List.of(partition));
      while (consumer.position(partition) < end) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          lines.append(record.offset() + "\t" + record.timestamp() + "\t" + record.key() + "\t" + record.value() + "\t"
              + record.timestampType() + "\n");
        }
      }
      consumer.close(CloseOptions.timeout(Duration.ZERO));
    }
    Files.writeString(file, lines);
  }

  public static void main(String[] arguments) throws Exception {
    var jobs = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = jobs.readLine()) != null;) {
      System.err.println(line);
      String[] job = line.split("\t");
      var settings = new Properties();
      settings.put("bootstrap.servers", job[1]);
      if (job[0].equals("create")) {
        create(settings, job);
      } else if (job[0].equals("write")) {
        write(settings, job[2], Path.of(job[3]), job[4], job[5], job[6]);
      } else if (job[0].equals("abort")) {
        abort(settings, job[2], Path.of(job[3]));
      } else {
        read(settings, job[2], Path.of(job[3]), Long.parseLong(job[4]));
      }
    }
  }
}
