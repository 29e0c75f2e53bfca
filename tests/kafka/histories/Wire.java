package histories;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;

/** One connection to a broker, with at most one unanswered request. */
final class Wire implements AutoCloseable {
  static final long PATIENCE_MS = 40_000;
  // Every client repeats a request after these errors.
  private static final Set<Errors> PASSING = Set.of(Errors.COORDINATOR_LOAD_IN_PROGRESS, Errors.NOT_COORDINATOR,
      Errors.COORDINATOR_NOT_AVAILABLE, Errors.CONCURRENT_TRANSACTIONS, Errors.NOT_LEADER_OR_FOLLOWER,
      Errors.NOT_ENOUGH_REPLICAS, Errors.OFFSET_NOT_AVAILABLE);

  private final Socket socket;
  private final DataInputStream in;
  private final String clientId;
  private RequestHeader unanswered;
  private int correlation;

  Wire(String address, String clientId) {
    this.clientId = clientId;
    String[] parts = address.split(":");
    try {
      socket = new Socket(parts[0], Integer.parseInt(parts[1]));
      socket.setTcpNoDelay(true);
      socket.setSoTimeout((int) PATIENCE_MS);
      in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  void send(ApiMessage request, int version) {
    unanswered = new RequestHeader(ApiKeys.forId(request.apiKey()), (short) version, clientId, ++correlation);
    ByteBuffer body = RequestUtils.serialize(unanswered.data(), unanswered.headerVersion(), request, (short) version);
    ByteBuffer frame = ByteBuffer.allocate(4 + body.remaining()).putInt(body.remaining()).put(body);
    try {
      socket.getOutputStream().write(frame.array());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  boolean hasResponse() {
    try {
      return in.available() > 0;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  AbstractResponse receive() {
    try {
      byte[] frame = new byte[in.readInt()];
      in.readFully(frame);
      return AbstractResponse.parseResponse(ByteBuffer.wrap(frame), unanswered);
    } catch (IOException e) {
      throw new UncheckedIOException(unanswered.apiKey() + " has no response", e);
    }
  }

  /** Repeats the request while it gets an error that passes. */
  <T extends ApiMessage> T call(ApiMessage request, int version, Class<T> type) {
    AbstractResponse[] last = new AbstractResponse[1];
    await(() -> {
      send(request, version);
      last[0] = receive();
      return Collections.disjoint(last[0].errorCounts().keySet(), PASSING);
    });
    return type.cast(last[0].data());
  }

  @Override
  public void close() {
    try {
      socket.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static String error(short code) {
    return Errors.forCode(code).name();
  }

  /** Returns false if the condition does not hold within PATIENCE_MS. */
  static boolean await(BooleanSupplier condition) {
    long end = nowMs() + PATIENCE_MS;
    for (long pauseMs = 2; !condition.getAsBoolean(); pauseMs = Math.min(2 * pauseMs, 250)) {
      if (nowMs() > end) return false;
      sleep(pauseMs);
    }
    return true;
  }

  static long nowMs() {
    return System.nanoTime() / 1_000_000;
  }

  static void sleep(long ms) {
    try {
      Thread.sleep(ms);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }
}
