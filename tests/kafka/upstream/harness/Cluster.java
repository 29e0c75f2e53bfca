// The nodes of one test. They get those of the test's broker settings that cairn has a flag for.
//
// Starting nodes takes longer than most tests, so the next test of a class gets the same nodes, without their topics, groups
// and ACL rules.
package harness;

import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.utils.Utils;

public class Cluster {
  private static final Map<String, String> FLAGS = Map.of(
      "num.partitions", "--default-partitions",
      "group.initial.rebalance.delay.ms", "--group-initial-delay-ms",
      "broker.rack", "--rack",
      "message.max.bytes", "--default-max-batch-bytes",
      "transaction.max.timeout.ms", "--transaction-max-timeout-ms",
      "transactional.id.expiration.ms", "--transactional-id-retention-ms",
      "log.retention.check.interval.ms", "--retention-interval-ms");
  private static final long WAIT_NS = 60_000_000_000L;
  /** The cluster that this thread's last test has left. */
  private static final ThreadLocal<Cluster> SPARE = new ThreadLocal<>();

  /** By the tests' broker ids, which count from 0. */
  private final Map<Integer, Node> nodes = new ConcurrentSkipListMap<>();
  private Path directory;
  private String purpose; // the test class and the flags; null: not to be used again
  private boolean usesAcls;
  private boolean needsLogins;
  private Admin admin;
  private volatile boolean closed;

  /** Polls until the condition holds. Nodes that do not answer yet are no error. */
  public static void await(String what, Callable<Boolean> condition) throws Exception {
    for (long end = System.nanoTime() + WAIT_NS; System.nanoTime() < end; Thread.sleep(100)) {
      try {
        if (condition.call()) return;
      } catch (IOException unreachable) {
        continue;
      }
    }
    throw new IllegalStateException("timed out waiting for " + what);
  }

  public synchronized void start(int id, Map<String, ?> settings) throws Exception {
    if (nodes.isEmpty()) prepare(settings);
    boolean isNew = !nodes.containsKey(id);
    if (isNew && id != nodes.size()) throw Fakes.unsupported("broker ids with gaps");
    Node node = nodes.computeIfAbsent(id, unused -> new Node(needsLogins));
    if (node.isUp()) return;
    List<String> flags = flagsOf(settings);
    if (id > 0) flags.addAll(List.of("--start-join-addrs", "127.0.0.1:" + nodes.get(0).port));
    if (needsLogins) flags.addAll(List.of("--passwords", "--admin-password-file", passwordFile()));
    if (needsLogins) flags.addAll(peerFlags());
    node.start(directory.resolve("" + id), flags);
    await("broker " + id, () -> {
      new Socket("127.0.0.1", node.port).close();
      if (!isNew) return true;
      for (Node other : running()) {
        if (other.metadata().brokers().find(id + 1) == null) return false;
      }
      return true;
    });
    if (isNew && id == 0 && needsLogins) createClientUser(node);
  }

  public synchronized void close() throws Exception {
    if (closed) return;
    closed = true;
    Thread.interrupted(); // after a test's timeout
    if (purpose != null && running().size() == nodes.size() && empty()) {
      SPARE.set(new Cluster().takeOver(this));
      return;
    }
    if (admin != null) admin.close(Duration.ZERO);
    for (Node node : nodes.values()) {
      node.closeRelays();
      node.stop(false);
    }
    if (directory != null) Utils.delete(directory.toFile());
  }

  public synchronized Admin admin() throws IOException {
    if (admin == null) admin = Admin.create(Map.of("bootstrap.servers", "localhost:" + anyNode().portOf("BROKER")));
    return admin;
  }

  public int port(int id, String listener) throws IOException {
    return nodes.get(id).portOf(listener);
  }

  /** Null unless it runs. */
  Node node(int id) {
    Node node = nodes.get(id);
    return node != null && node.isUp() ? node : null;
  }

  List<Node> running() {
    return nodes.values().stream().filter(Node::isUp).toList();
  }

  Node anyNode() {
    return running().get(0);
  }

  boolean isComplete() {
    return running().size() == nodes.size();
  }

  boolean isClosed() {
    return closed;
  }

  boolean usesAcls() {
    return usesAcls;
  }

  private void prepare(Map<String, ?> settings) throws Exception {
    usesAcls = String.valueOf(settings.get("authorizer.class.name")).contains("Authorizer");
    needsLogins = usesAcls && settings.get("principal.builder.class") != null;
    String testClass = Runner.TEST_CLASS.get();
    // Quotas would stay, a closed consumer's last Metadata request can create its topic again, and the classes of Kafka
    // Streams have one cluster each.
    purpose = testClass == null || testClass.matches(".*(Quota|PlaintextConsumer|streams).*") ? null : testClass + flagsOf(settings);
    Cluster spare = SPARE.get();
    SPARE.remove();
    if (spare != null && spare.purpose.equals(purpose)) {
      takeOver(spare);
      return;
    }
    if (spare != null) {
      spare.purpose = null;
      spare.close();
    }
    directory = Files.createTempDirectory("cluster");
  }

  private Cluster takeOver(Cluster other) {
    nodes.putAll(other.nodes);
    other.nodes.clear();
    directory = other.directory;
    purpose = other.purpose;
    admin = other.admin;
    return this;
  }

  private List<String> flagsOf(Map<String, ?> settings) {
    List<String> flags = new ArrayList<>();
    FLAGS.forEach((name, flag) -> {
      // The tests write the largest int for "never", which is beyond the range of some flags.
      if (settings.get(name) == null) return;
      String unit = flag.endsWith("-ms") ? "ms" : "";
      flags.addAll(List.of(flag, settings.get(name).toString().replace("2147483647", "604800000") + unit));
    });
    if (settings.get("message.max.bytes") != null) flags.addAll(List.of("--default-max-record-bytes", settings.get("message.max.bytes").toString()));
    if ("false".equals(String.valueOf(settings.get("auto.create.topics.enable")))) flags.add("--no-kafka-auto-create");
    if (usesAcls) flags.addAll(List.of("--acl-rules", "--super-users", "admin,ANONYMOUS"));
    return flags;
  }

  private String passwordFile() throws IOException {
    return Files.writeString(directory.resolve("password"), Node.PASSWORD).toString();
  }

  /** A cluster with logins admits only nodes that have a certificate. */
  private List<String> peerFlags() throws Exception {
    Path certs = directory.resolve("certs");
    if (!Files.exists(certs)) {
      runCairn("certs", "init", "--dir", certs.toString());
      runCairn("certs", "issue", "node", "--node", "--dir", certs.toString());
    }
    return List.of("--peer-tls-cert-file=" + certs.resolve("node.pem"), "--peer-tls-key-file=" + certs.resolve("node-key.pem"),
        "--peer-tls-ca-file=" + certs.resolve("ca.pem"));
  }

  private static void runCairn(String... words) throws Exception {
    List<String> command = new ArrayList<>(List.of(Node.CAIRN));
    command.addAll(List.of(words));
    if (new ProcessBuilder(command).inheritIO().start().waitFor() != 0) throw new IllegalStateException(command + " has failed");
  }

  private void createClientUser(Node node) throws Exception {
    runCairn("user", "set", "client", "--new-password-file", passwordFile(), "--addr", "127.0.0.1:" + node.port, "--user", "admin",
        "--password-file", passwordFile());
  }

  /** Returns false if something is left that the next test could notice. */
  private boolean empty() throws Exception {
    try {
      boolean listsTransactions = purpose.contains("Admin");
      for (var transaction : admin().listTransactions().all().get()) {
        if (listsTransactions || !transaction.state().name().matches("EMPTY|COMPLETE.*")) return false;
      }
      admin.deleteConsumerGroups(admin.listConsumerGroups().all().get().stream().map(group -> group.groupId()).toList()).all().get();
      admin.deleteTopics(admin.listTopics().names().get()).all().get();
      if (usesAcls) admin.deleteAcls(List.of(AclBindingFilter.ANY)).all().get();
    } catch (ExecutionException inUse) {
      return false;
    }
    for (Node node : running()) {
      await("the deletion of all topics",
          () -> node.metadata().topics().stream().allMatch(topic -> topic.isInternal() || topic.name().equals(Messages.FIRST_TOPIC)));
    }
    return true;
  }
}
