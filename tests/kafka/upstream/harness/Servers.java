// Stands in for the embedded brokers and controllers of Kafka's tests (see Patch). It answers their questions from what the
// nodes say through the Kafka protocol, and aborts a test that asks for more.
package harness;

import java.net.Socket;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import kafka.cluster.Partition;
import kafka.server.ControllerServer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.message.FindCoordinatorRequestData;
import org.apache.kafka.common.requests.FindCoordinatorRequest;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.server.authorizer.Authorizer;
import scala.Option;
import scala.collection.Seq;

public class Servers {
  /** By the cluster id that each test invents. */
  private static final Map<Object, Cluster> CLUSTERS = new ConcurrentHashMap<>();

  public static void close(Object server) throws Exception {
    clusterOf(server).close();
  }

  /** A method of BrokerServer. */
  public static Object broker(Object self, String name, Object[] arguments, Class<?> resultType) throws Exception {
    Cluster cluster = clusterOf(self);
    int id = (Integer) Fakes.get(self, "config", "nodeId");
    Node node = cluster.node(id);
    return switch (name) {
      case "startup" -> {
        cluster.start(id, ((kafka.server.BrokerServer) self).config().originals());
        yield null;
      }
      case "shutdown" -> {
        if (node != null) node.stop(true);
        yield null;
      }
      case "awaitShutdown" -> null;
      case "brokerId" -> id;
      case "config" -> Fakes.get(self, "config");
      case "isConsumerGroupProtocolEnabled" -> true;
      case "isShutdown" -> node == null;
      case "clusterId" -> node == null ? "" : node.metadata().clusterId();
      case "brokerState" -> node == null ? BrokerState.NOT_RUNNING : BrokerState.RUNNING;
      case "boundPort" -> cluster.port(id, (String) Fakes.get(arguments[0], "value"));
      case "metadataCache" -> MetadataCaches.of(cluster, id);
      case "authorizer" -> authorizer(cluster);
      case "socketServer", "dataPlaneRequestProcessor" -> Fakes.of(resultType, (inner, given, type) -> broker(self, inner, given, type));
      case "replicaManager" -> Fakes.of(resultType, (inner, given, type) ->
          inner.equals("onlinePartition") ? Option.apply(node == null ? null : replica(node, id, (TopicPartition) given[0])) : null);
      default -> throw Fakes.unsupported(name);
    };
  }

  /** A method of ControllerServer. The nodes have their own controller. */
  public static Object controller(Object self, String name, Object[] arguments, Class<?> resultType) throws Exception {
    Cluster cluster = clusterOf(self);
    return switch (name) {
      case "startup" -> ((ControllerServer) self).socketServerFirstBoundPortFuture().complete(Node.NEXT_PORT.getAndIncrement());
      case "awaitShutdown" -> null;
      case "shutdown" -> {
        if (!cluster.isClosed()) throw Fakes.unsupported("it stops the controller");
        yield null;
      }
      case "clusterId" -> cluster.running().isEmpty() ? "" : cluster.anyNode().metadata().clusterId();
      case "authorizer" -> authorizer(cluster);
      case "controller" -> Fakes.of(resultType, (inner, given, type) -> switch (inner) {
        case "isActive" -> true;
        case "findTopicIds", "findAllTopicIds" -> CompletableFuture.completedFuture(topicIds(cluster, inner.equals("findTopicIds")));
        default -> null;
      });
      default -> throw Fakes.unsupported("the controller's " + name);
    };
  }

  /** A method of the tests' utilities that sets a cluster up, or waits for it. */
  public static Object utility(Object self, String name, Object[] arguments, Class<?> resultType) throws Exception {
    switch (name) {
      case "startup" -> {
        for (Object broker : new TreeMap<>((Map<?, ?>) Fakes.get(self, "brokers")).values()) Fakes.get(broker, "startup");
      }
      case "waitForReadyBrokers" -> { } // each start has waited
      case "createOffsetsTopicWithAdmin" -> awaitCoordinators(clusterOf(((Seq<?>) arguments[1]).head()), 0);
      case "createTransactionStateTopicWithAdmin" -> awaitCoordinators(clusterOf(((Seq<?>) arguments[1]).head()), 1);
      case "verifyTopicDeletion" -> awaitTopic(clusterOf(((Seq<?>) arguments[2]).head()), (String) arguments[0], 0);
      case "waitForTopic", "waitTopicDeletion" -> awaitTopic(clusterOf(((Map<?, ?>) Fakes.get(self, "brokers")).get(0)),
          (String) arguments[0], arguments.length > 1 ? (Integer) arguments[1] : 0);
      // The Kafka protocol does not say how much of the metadata a node has applied. It takes one heartbeat at most.
      case "ensureConsistentKRaftMetadata", "ensureConsistentMetadata" -> Thread.sleep(300);
      default -> throw Fakes.unsupported(name);
    }
    return null;
  }

  private static Cluster clusterOf(Object server) throws Exception {
    return CLUSTERS.computeIfAbsent(Fakes.get(server, "sharedServer", "clusterId"), id -> new Cluster());
  }

  /** Null unless the node has a replica of the partition. */
  private static Object replica(Node node, int id, TopicPartition wanted) throws Exception {
    var topic = node.metadata().topics().find(wanted.topic());
    if (topic == null) return null;
    for (var one : topic.partitions()) {
      if (one.partitionIndex() != wanted.partition() || !one.replicaNodes().contains(id + 1)) continue;
      return Fakes.of(Partition.class, (name, arguments, type) -> switch (name) {
        case "leaderLogIfLocal" -> Option.apply(one.leaderId() == id + 1 ? "a log" : null);
        case "leaderReplicaIdOpt" -> Option.apply(one.leaderId() - 1);
        case "getLeaderEpoch" -> one.leaderEpoch();
        default -> null;
      });
    }
    return null;
  }

  private static Map<String, Object> topicIds(Cluster cluster, boolean asResults) throws Exception {
    Map<String, Object> ids = new HashMap<>();
    for (var topic : cluster.anyNode().metadata().topics()) {
      if (topic.isInternal() || topic.name().equals(Messages.FIRST_TOPIC)) continue;
      ids.put(topic.name(), asResults ? ResultOrError.of(topic.topicId()) : topic.topicId());
    }
    return ids;
  }

  private static Option<Object> authorizer(Cluster cluster) {
    if (!cluster.usesAcls()) return Option.empty();
    return Option.apply(Fakes.of(Authorizer.class, (name, arguments, type) -> switch (name) {
      case "acls" -> cluster.admin().describeAcls((AclBindingFilter) arguments[0]).values().get();
      case "createAcls" -> {
        cluster.admin().createAcls(((List<?>) arguments[1]).stream().map(AclBinding.class::cast).toList()).all().get();
        yield List.of();
      }
      case "deleteAcls" -> {
        cluster.admin().deleteAcls(((List<?>) arguments[1]).stream().map(AclBindingFilter.class::cast).toList()).all().get();
        yield List.of();
      }
      default -> null;
    }));
  }

  /** The first FindCoordinator request of a type creates its internal topic. */
  private static void awaitCoordinators(Cluster cluster, int keyType) throws Exception {
    var request = new FindCoordinatorRequest.Builder(new FindCoordinatorRequestData().setKey("any").setKeyType((byte) keyType)).build((short) 2);
    int errorPosition = 8;
    for (Node node : cluster.running()) {
      Cluster.await("the coordinators", () -> {
        try (Socket socket = node.connect("admin")) {
          return Node.exchange(socket, request).getShort(errorPosition) == 0 && node.metadata().topics().stream().allMatch(MetadataCaches::isLed);
        }
      });
    }
  }

  /** With 0 partitions: until the topic is gone. */
  private static void awaitTopic(Cluster cluster, String name, int partitions) throws Exception {
    for (Node node : cluster.running()) {
      Cluster.await("the topic " + name, () -> {
        var topic = node.metadata().topics().find(name);
        return topic == null ? partitions == 0 : topic.partitions().size() == partitions && MetadataCaches.isLed(topic);
      });
    }
  }
}
