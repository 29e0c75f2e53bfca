// Adapts the messages between the tests and cairn. The tests number their brokers from 0, and cairn from 1.
package harness;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import org.apache.kafka.common.message.JoinGroupRequestData;
import org.apache.kafka.common.message.MetadataResponseData;
import org.apache.kafka.common.protocol.Message;

public class Messages {
  /** A new cluster has this topic, which the tests do not expect. */
  public static final String FIRST_TOPIC = "default";

  private static final int MIN_SESSION_MS = 6000;
  private static final Set<String> BROKER_IDS = Set.of("nodeId", "leaderId", "controllerId", "brokerId", "preferredReadReplica",
      "replicaNodes", "isrNodes", "offlineReplicas", "brokerIds", "replicas", "addingReplicas", "removingReplicas");
  private static final ClassValue<List<Field>> FIELDS = new ClassValue<>() {
    @Override
    protected List<Field> computeValue(Class<?> type) {
      return Arrays.stream(type.getDeclaredFields()).filter(one -> !Modifier.isStatic(one.getModifiers()) && one.trySetAccessible()).toList();
    }
  };

  /** Returns the request to send. Clients may send the original again, so it stays unchanged. */
  public static Message outgoing(Message request) throws Exception {
    // The tests lower group.min.session.timeout.ms, which the harness leaves at its default. A timeout of 1 ms tests that bound.
    if (request instanceof JoinGroupRequestData join && join.sessionTimeoutMs() > 1) {
      return join.duplicate().setSessionTimeoutMs(Math.max(MIN_SESSION_MS, join.sessionTimeoutMs()));
    }
    if (!request.getClass().getSimpleName().matches("Create.*|.*Configs.*|.*Reassignments.*")) return request;
    Message copy = request.duplicate();
    renumber(copy, 1);
    return copy;
  }

  public static void incoming(Object response) throws Exception {
    if (response instanceof MetadataResponseData metadata) metadata.topics().removeIf(topic -> FIRST_TOPIC.equals(topic.name()));
    renumber(response, -1);
  }

  private static void renumber(Object message, int by) throws Exception {
    if (message instanceof Collection<?> many) {
      for (Object one : many) renumber(one, by);
    }
    if (!(message instanceof Message)) return;
    for (Field field : FIELDS.get(message.getClass())) {
      Object value = field.get(message);
      if (BROKER_IDS.contains(field.getName()) && value instanceof List<?> ids) {
        field.set(message, new ArrayList<>(ids.stream().map(id -> shifted((Integer) id, by)).toList()));
      } else if (BROKER_IDS.contains(field.getName()) && value instanceof Integer id) {
        field.set(message, shifted(id, by));
      } else if (field.getName().equals("resourceName") && value instanceof String name && name.matches("\\d{1,4}")) {
        field.set(message, String.valueOf(Integer.parseInt(name) + by));
      } else {
        renumber(value, by);
      }
    }
  }

  private static int shifted(int id, int by) {
    return id < 0 ? id : id + by;
  }
}
