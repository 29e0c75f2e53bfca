// Copies a topic exactly once; ../README.md says how.
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Copy {
  public static void main(String[] arguments) throws Exception {
    String address = arguments[0];
    String to = arguments[2];
    Map<String, Object> reading = Map.of("bootstrap.servers", address, "group.id", to, "auto.offset.reset", "earliest",
        "enable.auto.commit", false, "isolation.level", "read_committed", "session.timeout.ms", 6000, "max.poll.records", 10);
    Map<String, Object> writing = Map.of("bootstrap.servers", address, "transactional.id", to);
    try (var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
         var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer())) {
      producer.initTransactions();
      consumer.subscribe(List.of(arguments[1]));
      while (true) {
        var records = consumer.poll(Duration.ofSeconds(1));
        if (records.isEmpty()) continue;
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(to, "aborted")).get();
        producer.abortTransaction();
        producer.beginTransaction();
        for (var record : records) producer.send(new ProducerRecord<>(to, record.value(), record.value()));
        producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
        producer.commitTransaction();
      }
    }
  }
}
