import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Worker ADDRESS NAME: a Java worker, as clients_test.py describes it. */
public final class Worker {
  public static void main(String[] args) {
    Map<String, Object> settings =
        Map.of("bootstrap.servers", args[0], "group.id", args[1], "share.acknowledgement.mode", "explicit");
    try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(args[1]));
      while (true) {
        var finishing = new ArrayList<String>();
        for (var record : consumer.poll(Duration.ofMillis(500))) {
          String job = record.value();
          if (job.startsWith("flaky") && record.deliveryCount().orElseThrow() == 1) {
            consumer.acknowledge(record, AcknowledgeType.RELEASE);
            continue;
          }
          System.out.println("finishing " + job);
          consumer.acknowledge(record, job.startsWith("bad") ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT);
          finishing.add(job);
        }
        if (!finishing.isEmpty() && consumer.commitSync().values().stream().allMatch(Optional::isEmpty)) {
          finishing.forEach(job -> System.out.println("finished " + job));
        }
      }
    }
  }
}
