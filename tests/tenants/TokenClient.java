import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** TokenClient ADDRESS TOPIC TOKEN_URL: writes numbers and reads them in a group, until it fails or is killed. */
public class TokenClient {
  public static void main(String[] arguments) throws Exception {
    System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", arguments[2]);
    var settings = new Properties();
    settings.put("bootstrap.servers", arguments[0]);
    settings.put("security.protocol", "SASL_PLAINTEXT");
    settings.put("sasl.mechanism", "OAUTHBEARER");
    settings.put("sasl.login.callback.handler.class", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler");
    settings.put("sasl.jaas.config", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;");
    settings.put("sasl.oauthbearer.token.endpoint.url", arguments[2]);
    settings.put("sasl.oauthbearer.client.credentials.client.id", "shop");
    settings.put("sasl.oauthbearer.client.credentials.client.secret", "secret");
    settings.put("group.id", arguments[1]);
    settings.put("auto.offset.reset", "earliest");
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(arguments[1]), new ConsumerRebalanceListener() {
        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
          System.out.println("assigned");
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}
      });
      for (int number = 0; ; number++) {
        producer.send(new ProducerRecord<>(arguments[1], String.valueOf(number))).get();
        consumer.poll(Duration.ofMillis(100)).forEach(record -> System.out.println("read " + record.value()));
        Thread.sleep(100);
      }
    }
  }
}
