import java.net.InetAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.RequestContext;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizationResult;

/** AuthorizerCases SEED RULES USERS: prints random rules, and 100,000 requests with the decisions of Kafka's authorizer. */
public class AuthorizerCases {
  static final List<ResourceType> RESOURCES =
      List.of(ResourceType.TOPIC, ResourceType.TOPIC, ResourceType.GROUP, ResourceType.TRANSACTIONAL_ID, ResourceType.CLUSTER);
  static final List<String> HOSTS = List.of("10.0.0.1", "10.0.0.2", "0:0:0:0:0:0:0:1");
  static Random random;

  static <T> T any(List<T> items) {
    return items.get(random.nextInt(items.size()));
  }

  static String name(ResourceType resource) {
    if (resource == ResourceType.CLUSTER) return "kafka-cluster";
    var name = new StringBuilder();
    for (int length = 1 + random.nextInt(4); length > 0; length--) name.append("abB.-*".charAt(random.nextInt(6)));
    return name.toString();
  }

  static AclOperation operation(AclOperation first) {
    return AclOperation.fromCode((byte) random.nextInt(first.code(), AclOperation.IDEMPOTENT_WRITE.code() + 1));
  }

  static void print(String kind, ResourceType resource, String name, Object principal, String host, AclOperation operation,
      boolean prefixed, boolean last) {
    System.out.printf("%s %d %s %s %s %d %d %d%n", kind, resource.code(), name, principal, host, operation.code(), prefixed ? 1 : 0, last ? 1 : 0);
  }

  public static void main(String[] arguments) throws Exception {
    random = new Random(Long.parseLong(arguments[0]));
    int users = Integer.parseInt(arguments[2]);
    try (var authorizer = new StandardAuthorizer(); var metrics = new Metrics()) {
      authorizer.configure(Map.of());
      authorizer.withPluginMetrics(new PluginMetricsImpl(metrics, Map.of()));
      var rules = new HashSet<StandardAcl>();
      while (rules.size() < Integer.parseInt(arguments[1])) {
        var resource = any(RESOURCES);
        boolean prefixed = resource != ResourceType.CLUSTER && random.nextBoolean();
        boolean deny = random.nextInt(5) == 0;
        var rule = new StandardAcl(resource, name(resource), prefixed ? PatternType.PREFIXED : PatternType.LITERAL,
            random.nextInt(users + 1) == 0 ? "User:*" : "User:u" + random.nextInt(users), random.nextBoolean() ? "*" : any(HOSTS),
            operation(AclOperation.ALL), deny ? AclPermissionType.DENY : AclPermissionType.ALLOW);
        if (!rules.add(rule)) continue;
        authorizer.addAcl(Uuid.randomUuid(), rule);
        print("rule", resource, rule.resourceName(), rule.principal(), rule.host(), rule.operation(), prefixed, deny);
      }
      authorizer.completeInitialLoad();
      for (int i = 0; i < 100_000; i++) {
        var resource = any(RESOURCES);
        var principal = new KafkaPrincipal("User", "u" + random.nextInt(users));
        String host = any(HOSTS);
        var context = new RequestContext(new RequestHeader(ApiKeys.FETCH, (short) 4, "", 0), "", InetAddress.getByName(host), principal,
            null, null, null, false);
        // Kafka does not apply its rules for all names to a longer name that begins with *, and cairn does.
        String name = name(resource).replaceFirst("^[*](?=.)", "a");
        var action = new Action(operation(AclOperation.READ), new ResourcePattern(resource, name, PatternType.LITERAL), 1, false, false);
        boolean allowed = authorizer.authorize(context, List.of(action)).get(0) == AuthorizationResult.ALLOWED;
        print("request", resource, name, principal, host, action.operation(), false, allowed);
      }
    }
  }
}
