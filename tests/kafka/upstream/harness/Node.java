// One process of $CAIRN, which logs to $NODE_LOG. The ports are fixed, because the tests have a network namespace of their own.
package harness;

import java.io.DataInputStream;
import java.io.File;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.common.message.MetadataRequestData;
import org.apache.kafka.common.message.MetadataResponseData;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.ResponseHeader;
import org.apache.kafka.common.requests.SaslAuthenticateRequest;
import org.apache.kafka.common.requests.SaslHandshakeRequest;

class Node {
  static final String CAIRN = System.getenv("CAIRN");
  static final String PASSWORD = "password-of-a-test";
  static final AtomicInteger NEXT_PORT = new AtomicInteger(10000);

  /** For clients. The next one is for gossip. */
  final int port = NEXT_PORT.getAndAdd(2);

  private final boolean needsLogin;
  private final Map<String, LoginRelay> relays = new HashMap<>();
  private volatile Process process; // null while it is stopped

  Node(boolean needsLogin) {
    this.needsLogin = needsLogin;
  }

  boolean isUp() {
    return process != null;
  }

  void start(Path directory, List<String> flags) throws IOException {
    List<String> command = new ArrayList<>(List.of(CAIRN, "server", "--data-dir", directory.toString(), "--node-name", "n" + port,
        "--rpc-port", "" + port, "--bind-addr", "127.0.0.1:" + (port + 1), "--advertise-addr", "localhost:" + port,
        "--journal-bytes", "8388608"));
    command.addAll(flags);
    process = new ProcessBuilder(command).redirectErrorStream(true)
        .redirectOutput(ProcessBuilder.Redirect.appendTo(new File(System.getenv("NODE_LOG")))).start();
  }

  /** Fails the test if the process has ended by itself. */
  void stop(boolean gracefully) throws InterruptedException {
    Process stopping = process;
    process = null;
    if (stopping == null) return;
    if (!stopping.isAlive()) throw new AssertionError("a node has exited with status " + stopping.exitValue());
    if (gracefully) {
      stopping.destroy();
    } else {
      stopping.destroyForcibly();
    }
    stopping.waitFor();
  }

  /** Kafka's ACL tests tell users apart by the name of their listener. */
  synchronized int portOf(String listener) throws IOException {
    if (!needsLogin) return port;
    String user = listener.equals("CLIENT") ? "client" : "admin";
    if (!relays.containsKey(user)) relays.put(user, new LoginRelay(this, user));
    return relays.get(user).port();
  }

  synchronized void closeRelays() throws IOException {
    for (LoginRelay relay : relays.values()) relay.close();
  }

  /** As the node sends it: ids count from 1. */
  MetadataResponseData metadata() throws IOException {
    short version = 12;
    try (Socket socket = connect("admin")) {
      ByteBuffer response = exchange(socket, new MetadataRequest(new MetadataRequestData().setTopics(null), version));
      ResponseHeader.parse(response, (short) 1);
      return new MetadataResponseData(new ByteBufferAccessor(response), version);
    }
  }

  Socket connect(String user) throws IOException {
    Socket socket = new Socket("127.0.0.1", port);
    socket.setTcpNoDelay(true);
    if (needsLogin) {
      byte[] secret = ("\0" + user + "\0" + PASSWORD).getBytes(StandardCharsets.UTF_8);
      exchange(socket, new SaslHandshakeRequest(new SaslHandshakeRequestData().setMechanism("PLAIN"), (short) 1));
      exchange(socket, new SaslAuthenticateRequest(new SaslAuthenticateRequestData().setAuthBytes(secret), (short) 1));
    }
    return socket;
  }

  /** Returns the response with its header. */
  static ByteBuffer exchange(Socket socket, AbstractRequest request) throws IOException {
    writeFrame(socket, request.serializeWithHeader(new RequestHeader(request.apiKey(), request.version(), "harness", 1)));
    return ByteBuffer.wrap(readFrame(socket));
  }

  static void writeFrame(Socket socket, ByteBuffer bytes) throws IOException {
    socket.getOutputStream().write(ByteBuffer.allocate(4 + bytes.remaining()).putInt(bytes.remaining()).put(bytes).array());
  }

  static byte[] readFrame(Socket socket) throws IOException {
    DataInputStream in = new DataInputStream(socket.getInputStream());
    return in.readNBytes(in.readInt());
  }
}
