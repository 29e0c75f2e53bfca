// Writes the numbers below COUNT with Flink's exactly-once sink.
//
//   FlinkJob ADDRESS TOPIC COUNT CHECKPOINT_DIRECTORY [CHECKPOINT]
//
// Without a checkpoint to start from, the task stalls after its third checkpoint and prints that checkpoint's number. The
// checkpoint completes, but the sink never hears of it, and so does not commit.
import java.util.Map;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.MapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.util.ratelimit.RateLimiterStrategy;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.runtime.state.FunctionInitializationContext;
import org.apache.flink.runtime.state.FunctionSnapshotContext;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

public class FlinkJob {
  static class Stall implements MapFunction<Long, String>, CheckpointedFunction {
    private static final long serialVersionUID = 1;
    private boolean restored;
    private boolean written;
    private int checkpoints; // that follow a record
    private long last;

    @Override public void initializeState(FunctionInitializationContext context) {
      restored = context.isRestored();
    }

    @Override public void snapshotState(FunctionSnapshotContext context) {
      if (written) ++checkpoints;
      written = false;
      last = context.getCheckpointId();
    }

    @Override public String map(Long number) throws InterruptedException {
      if (!restored && checkpoints >= 3) {
        System.out.println(last);
        Thread.sleep(Long.MAX_VALUE);
      }
      written = true;
      return number.toString();
    }
  }

  public static void main(String[] arguments) throws Exception {
    var settings = Configuration.fromMap(Map.of("execution.checkpointing.interval", "500ms", "restart-strategy.type", "none",
        "execution.checkpointing.dir", "file://" + arguments[3], "parallelism.default", "1", "rest.bind-address", "127.0.0.1",
        "jobmanager.bind-host", "127.0.0.1", "taskmanager.bind-host", "127.0.0.1"));
    if (arguments.length > 4) settings.setString("execution.state-recovery.path", arguments[4]);
    var environment = StreamExecutionEnvironment.getExecutionEnvironment(settings);
    var numbers = new DataGeneratorSource<Long>(number -> number, Long.parseLong(arguments[2]), RateLimiterStrategy.perSecond(1000), Types.LONG);
    var records = KafkaRecordSerializationSchema.<String>builder().setTopic(arguments[1]).setValueSerializationSchema(new SimpleStringSchema());
    environment.fromSource(numbers, WatermarkStrategy.noWatermarks(), "numbers").map(new Stall())
        .sinkTo(KafkaSink.<String>builder().setBootstrapServers(arguments[0]).setRecordSerializer(records.build())
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix(arguments[1]).build());
    environment.execute();
  }
}
