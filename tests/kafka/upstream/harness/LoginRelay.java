// A port whose connections reach a node as one user. It logs in with SASL, and puts its own port into the responses.
package harness;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;

class LoginRelay {
  private final Node node;
  private final String user;
  private final ServerSocket listener;

  LoginRelay(Node node, String user) throws IOException {
    this.node = node;
    this.user = user;
    listener = new ServerSocket(Node.NEXT_PORT.getAndIncrement(), 50, InetAddress.getLoopbackAddress());
    runUntilClosed(() -> {
      while (true) {
        Socket client = listener.accept();
        runUntilClosed(() -> relay(client));
      }
    });
  }

  int port() {
    return listener.getLocalPort();
  }

  void close() throws IOException {
    listener.close();
  }

  private Void relay(Socket client) throws IOException {
    try (client; Socket broker = node.connect(user)) {
      client.setTcpNoDelay(true);
      runUntilClosed(() -> {
        try (broker) {
          return client.getInputStream().transferTo(broker.getOutputStream());
        }
      });
      while (true) {
        String frame = new String(Node.readFrame(broker), StandardCharsets.ISO_8859_1).replace(address(node.port), address(port()));
        Node.writeFrame(client, ByteBuffer.wrap(frame.getBytes(StandardCharsets.ISO_8859_1)));
      }
    }
  }

  /** A host and a port as responses have them. */
  private static String address(int port) {
    return "localhost\0\0" + (char) (port >> 8) + (char) (port & 255);
  }

  /** The work ends with the exception of a closed socket. */
  private static void runUntilClosed(Callable<?> work) {
    Thread thread = new Thread(new FutureTask<>(work));
    thread.setDaemon(true);
    thread.start();
  }
}
