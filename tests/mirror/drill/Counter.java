// The drill's exactly-once application on Kafka Streams. For each record of `in`, it writes the record's id and its key's
// count to `out`. It starts without local state, as at another site.
//
//   java Counter ADDRESS
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Repartitioned;

public class Counter {
  public static void main(String[] arguments) throws Exception {
    var builder = new StreamsBuilder();
    builder.<String, String>stream("in")
        .mapValues(value -> value.split(" ")[0])
        .repartition(Repartitioned.<String, String>as("keys").withNumberOfPartitions(2))
        .groupByKey()
        .aggregate(() -> "none 0", (key, id, last) -> id + " " + (Long.parseLong(last.split(" ")[1]) + 1), Materialized.as("counts"))
        .toStream()
        .to("out");
    var settings = new Properties();
    settings.put("application.id", "counter");
    settings.put("bootstrap.servers", arguments[0]);
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("state.dir", Files.createTempDirectory(Path.of("."), "state").toString());
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    settings.put("statestore.cache.max.bytes", 0); // one result for each input
    settings.put("repartition.purge.interval.ms", 1000);
    settings.put("session.timeout.ms", 6000);
    settings.put("heartbeat.interval.ms", 1000);
    var streams = new KafkaStreams(builder.build(), settings);
    streams.setUncaughtExceptionHandler(error -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
      return null;
    });
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }
}
