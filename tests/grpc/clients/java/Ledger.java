// Makes the calls of a plan with grpc-java at its default settings; ../README.md has the formats.
import com.google.protobuf.ByteString;
import io.grpc.Context;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.Collections;
import java.util.HexFormat;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import log.v1.LogGrpc;
import log.v1.LogOuterClass.ConsumeRequest;
import log.v1.LogOuterClass.ProduceRequest;
import log.v1.LogOuterClass.ProduceResponse;
import log.v1.LogOuterClass.Record;

public class Ledger {
  static final Metadata.Key<byte[]> DETAILS =
      Metadata.Key.of("grpc-status-details-bin", Metadata.BINARY_BYTE_MARSHALLER);
  static final ScheduledExecutorService timers = Executors.newSingleThreadScheduledExecutor();

  final String kind;
  final String id;
  final String topic;
  final int partition;
  final int count;
  final int bytes;
  final int bad;
  final int pauseMs;
  final int cancelMs;
  final LogGrpc.LogBlockingV2Stub log;
  final MessageDigest digest;
  int seen = 0;

  Ledger(ManagedChannel channel, String[] words) throws Exception {
    kind = words[0];
    id = words[1];
    topic = words[2];
    partition = Integer.parseInt(words[3]);
    count = Integer.parseInt(words[4]);
    bytes = Integer.parseInt(words[5]);
    bad = Integer.parseInt(words[6]);
    pauseMs = Integer.parseInt(words[7]);
    cancelMs = Integer.parseInt(words[8]);
    log = LogGrpc.newBlockingV2Stub(channel).withDeadlineAfter(Long.parseLong(words[9]), TimeUnit.MILLISECONDS);
    digest = MessageDigest.getInstance("SHA-256");
  }

  void see(long offset, String key, int size) {
    digest.update((offset + " " + key + " " + size + "\n").getBytes(StandardCharsets.UTF_8));
    ++seen;
  }

  ProduceRequest request(int index) {
    var record = Record.newBuilder()
        .setKey(ByteString.copyFromUtf8(id + ":" + index))
        .setValue(ByteString.copyFrom(new byte[bytes]));
    var request = ProduceRequest.newBuilder().setTopic(topic).setPartition(partition).setRecord(record);
    if (index == bad) request.setExpectedOffset(1L << 50);
    return request.build();
  }

  void unary() throws Exception {
    while (seen < count) see(log.produce(request(seen)).getOffset(), id + ":" + seen, bytes);
  }

  void write() throws Exception {
    var stream = log.produceStream();
    new Thread(() -> {
      try {
        int index = 0;
        while (index < count && stream.write(request(index))) ++index;
        Thread.sleep(pauseMs / 2);
        stream.halfClose();
      } catch (StatusException | InterruptedException | IllegalStateException ended) {
        // The reader reports how the call has ended.
      }
    }).start();
    Thread.sleep(pauseMs);
    for (ProduceResponse response; (response = stream.read()) != null; ) see(response.getOffset(), id + ":" + seen, bytes);
  }

  void read() throws Exception {
    var stream = log.consumeStream(
        ConsumeRequest.newBuilder().setTopic(topic).setPartition(partition).setStopAtEnd(true).build());
    Thread.sleep(pauseMs);
    while (seen < count && stream.hasNext()) {
      Record record = stream.read().getRecord();
      see(record.getOffset(), record.getKey().toStringUtf8(), record.getValue().size());
    }
  }

  void run() throws Exception {
    Status status = Status.OK;
    byte[] details = null;
    try (var context = Context.current().withCancellation()) {
      if (cancelMs >= 0) timers.schedule(() -> context.cancel(null), cancelMs, TimeUnit.MILLISECONDS);
      context.call(() -> {
        switch (kind) {
          case "unary" -> unary();
          case "write" -> write();
          default -> read();
        }
        return null;
      });
    } catch (StatusException | StatusRuntimeException error) {
      status = Status.fromThrowable(error);
      Metadata trailers = Status.trailersFromThrowable(error);
      if (trailers != null) details = trailers.get(DETAILS);
      Thread.sleep(50);
    }
    var hex = HexFormat.of();
    System.out.println("call " + id + " " + seen + " " + hex.formatHex(digest.digest()) + " " + status.getCode().value()
        + " x" + (details == null ? "" : hex.formatHex(details)) + " " + status.getDescription());
  }

  public static void main(String[] arguments) throws Exception {
    ManagedChannel channel = Grpc.newChannelBuilder(arguments[0], InsecureChannelCredentials.create()).build();
    var plan = new ConcurrentLinkedQueue<>(Files.readAllLines(Path.of(arguments[1])));
    int workers = Integer.parseInt(arguments[2]);
    Callable<Void> work = () -> {
      for (String line; !Files.exists(Path.of(arguments[3])) && (line = plan.poll()) != null; ) {
        new Ledger(channel, line.split(" ")).run();
      }
      return null;
    };
    int status = 1;
    try {
      for (var worker : Executors.newFixedThreadPool(workers).invokeAll(Collections.nCopies(workers, work))) worker.get();
      status = 0;
    } catch (Exception error) {
      error.printStackTrace();
    }
    System.exit(status);
  }
}
