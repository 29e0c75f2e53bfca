// Permissions KAFKA CAIRN REQUESTS - sends each request to an Apache Kafka broker and to a cairn node, as users with many sets of
// ACL rules. Compares the authorization errors, the authorized operations, and the names that the responses reveal. Exits with
// status 1 after a difference that REQUESTS does not list, or if a listed one does not occur.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialAlteration;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.RequestHeaderData;
import org.apache.kafka.common.message.ResponseHeaderData;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.MessageUtil;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;

public class Permissions {
  static final String PASSWORD = "password-of-a-test";
  static final ObjectMapper JSON = new ObjectMapper();
  static final Set<Integer> DENIALS = Set.of(29, 30, 31, 53);
  // What the requests create. No request of a list names them.
  static final Set<String> NAMES = Set.of("orders", "billing", "members", "transfers");
  static final Map<String, ResourceType> RESOURCES =
      Map.of("T", ResourceType.TOPIC, "G", ResourceType.GROUP, "X", ResourceType.TRANSACTIONAL_ID, "C", ResourceType.CLUSTER);
  static final List<String> SINGLE_RULES = List.of(("T.READ T.WRITE T.CREATE T.DELETE T.ALTER T.DESCRIBE T.DESCRIBE_CONFIGS "
      + "T.ALTER_CONFIGS G.READ G.DELETE G.DESCRIBE G.DESCRIBE_CONFIGS X.WRITE X.DESCRIBE C.CREATE C.ALTER C.DESCRIBE "
      + "C.CLUSTER_ACTION C.DESCRIBE_CONFIGS C.ALTER_CONFIGS C.IDEMPOTENT_WRITE").split(" "));

  // A rule is RESOURCE.OPERATION on every name; "!" makes it a denial.
  static List<String> ruleSets() {
    var sets = new ArrayList<>(List.of("", "T.ALL G.ALL X.ALL C.ALL", "C.ALL", "G.READ T.READ", "G.READ T.DESCRIBE", "G.DELETE T.READ",
        "G.DESCRIBE T.DESCRIBE", "X.WRITE T.WRITE", "X.WRITE G.READ", "X.WRITE G.READ T.READ", "T.CREATE T.DESCRIBE",
        "C.CREATE T.DESCRIBE", "T.DELETE !T.DESCRIBE", "T.CREATE T.DESCRIBE_CONFIGS"));
    sets.addAll(SINGLE_RULES);
    for (String rule : SINGLE_RULES) sets.add("T.ALL G.ALL X.ALL C.ALL !" + rule);
    return sets;
  }

  static final class Connection implements AutoCloseable {
    final Socket socket;

    Connection(String address, String user) throws Exception {
      socket = new Socket(address.split(":")[0], Integer.parseInt(address.split(":")[1]));
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(60_000);
      ask("SASL_HANDSHAKE 1 {'mechanism':'PLAIN'}");
      byte[] login = ("\0" + user + "\0" + PASSWORD).getBytes();
      if (!errors(ask(ApiKeys.SASL_AUTHENTICATE, (short) 1, new SaslAuthenticateRequestData().setAuthBytes(login))).isEmpty()) {
        throw new IllegalStateException(user + " cannot log in at " + address);
      }
    }

    // "API VERSION JSON", where the JSON has single quotes, and omits the fields that keep their defaults.
    JsonNode ask(String line) throws Exception {
      String[] words = line.split(" +", 3);
      ApiKeys api = ApiKeys.valueOf(words[0]);
      try {
        return ask(api, Short.parseShort(words[1]),
            (ApiMessage) read(api.messageType.newRequest().getClass(), JSON.readTree(words[2].replace('\'', '"'))));
      } catch (java.io.IOException closed) {
        throw new IllegalStateException("no response from " + socket.getRemoteSocketAddress() + " to " + line, closed);
      }
    }

    JsonNode ask(ApiKeys api, short version, ApiMessage request) throws Exception {
      var header = new RequestHeaderData().setRequestApiKey(api.id).setRequestApiVersion(version).setClientId("permissions");
      ByteBuffer head = MessageUtil.toByteBufferAccessor(header, api.requestHeaderVersion(version)).buffer();
      ByteBuffer body = MessageUtil.toByteBufferAccessor(request, version).buffer();
      int size = head.remaining() + body.remaining();
      new DataOutputStream(socket.getOutputStream()).write(ByteBuffer.allocate(4 + size).putInt(size).put(head).put(body).array());
      var in = new DataInputStream(socket.getInputStream());
      var accessor = new ByteBufferAccessor(ByteBuffer.wrap(in.readNBytes(in.readInt())));
      new ResponseHeaderData(accessor, api.responseHeaderVersion(version));
      ApiMessage response = api.messageType.newResponse();
      response.read(accessor, version);
      return (JsonNode) Class.forName(response.getClass().getName() + "JsonConverter")
          .getMethod("write", response.getClass(), short.class).invoke(null, response, version);
    }

    @Override
    public void close() throws java.io.IOException {
      socket.close();
    }
  }

  // Builds a message, or one of its fields, through the generated setters.
  static Object read(Type type, JsonNode json) throws Exception {
    Class<?> raw = (Class<?>) (type instanceof ParameterizedType generic ? generic.getRawType() : type);
    if (json.isNull()) return null;
    if (raw.getSimpleName().equals("BaseRecords")) return MemoryRecords.withRecords(Compression.NONE, new SimpleRecord(new byte[1]));
    if (!json.isContainerNode()) return JSON.treeToValue(json, raw);
    Object value = raw == List.class ? new ArrayList<>() : raw.getConstructor().newInstance();
    if (json.isArray()) {
      Type element = ((ParameterizedType) (raw == List.class ? type : raw.getGenericSuperclass())).getActualTypeArguments()[0];
      for (JsonNode one : json) Collection.class.getMethod("add", Object.class).invoke(value, read(element, one));
    }
    for (var field : json.properties()) {
      Method setter = Arrays.stream(raw.getMethods()).filter(method -> method.getName().equalsIgnoreCase("set" + field.getKey()))
          .findFirst().orElseThrow(() -> new IllegalArgumentException(raw.getSimpleName() + " has no " + field.getKey()));
      setter.invoke(value, read(setter.getGenericParameterTypes()[0], field.getValue()));
    }
    return value;
  }

  static Set<Integer> errors(JsonNode response) {
    var codes = new TreeSet<Integer>();
    for (String field : List.of("errorCode", "partitionErrorCode", "topicConfigErrorCode")) {
      for (JsonNode code : response.findValues(field)) codes.add(code.asInt());
    }
    codes.remove(0);
    return codes;
  }

  static String summary(String request, JsonNode response) {
    Set<Integer> denials = errors(response);
    denials.retainAll(DENIALS);
    var operations = new ArrayList<String>();
    for (String field : List.of("authorizedOperations", "topicAuthorizedOperations", "clusterAuthorizedOperations")) {
      for (JsonNode bits : response.findValues(field)) {
        if (bits.asInt() != Integer.MIN_VALUE) operations.add(Integer.toBinaryString(bits.asInt())); // else not asked for
      }
    }
    var revealed = new TreeSet<>(NAMES);
    revealed.removeIf(name -> request.contains(name) || !response.toString().contains(name));
    return "denied " + denials + ", operations " + operations + ", reveals " + revealed;
  }

  static void await(String what, Callable<Boolean> condition) throws Exception {
    for (long end = System.nanoTime() + 120_000_000_000L; !condition.call(); Thread.sleep(50)) {
      if (System.nanoTime() > end) throw new IllegalStateException("timed out: " + what);
    }
  }

  // User number N gets the rules of set N.
  static void createUsers(String address, List<String> sets) throws Exception {
    var rules = new ArrayList<AclBinding>();
    var users = new ArrayList<UserScramCredentialAlteration>();
    for (int i = 0; i < sets.size(); ++i) {
      users.add(new UserScramCredentialUpsertion("u" + i, new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096), PASSWORD));
      for (String rule : sets.get(i).split(" ")) {
        if (rule.isEmpty()) continue;
        String[] parts = rule.replace("!", "").split("\\.");
        var resource = new ResourcePattern(RESOURCES.get(parts[0]), parts[0].equals("C") ? "kafka-cluster" : "*", PatternType.LITERAL);
        rules.add(new AclBinding(resource, new AccessControlEntry("User:u" + i, "*", AclOperation.valueOf(parts[1]),
            rule.startsWith("!") ? AclPermissionType.DENY : AclPermissionType.ALLOW)));
      }
    }
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", address, "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "PLAIN",
        "sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required username=admin password=\"" + PASSWORD + "\";"))) {
      admin.alterUserScramCredentials(users).all().get();
      admin.createAcls(rules).all().get();
      await("the rules are in force", () -> admin.describeAcls(AclBindingFilter.ANY).values().get().size() == rules.size());
    }
  }

  // The summaries of one user's requests. `admin` first repeats each setup request until it has no error but "topic exists".
  static List<String> askAll(String address, int user, List<String> setup, List<String> requests) throws Exception {
    try (var admin = new Connection(address, "admin")) {
      for (String line : setup) {
        await(line, () -> Set.of(36).containsAll(errors(admin.ask(line.replace("$", "-" + user)))));
      }
      await("the member has its partition", () -> admin.ask("CONSUMER_GROUP_DESCRIBE 0 {'groupIds':['members']}")
          .findValues("topicName").size() > 0);
    }
    try (var connection = new Connection(address, "u" + user)) {
      var summaries = new ArrayList<String>();
      for (String line : requests) summaries.add(summary(line, connection.ask(line.split(" +", 2)[1].replace("$", "-" + user))));
      return summaries;
    }
  }

  public static void main(String[] arguments) throws Exception {
    List<String> lines = Files.readAllLines(Path.of(arguments[2]));
    List<String> setup = lines.stream().filter(line -> line.startsWith("setup ")).map(line -> line.substring(6).strip()).toList();
    List<String> known = lines.stream().filter(line -> line.startsWith("differs ")).map(line -> line.substring(8).strip()).toList();
    List<String> requests = lines.stream().filter(line -> !line.matches("|#.*|setup .*|differs .*")).toList();
    List<String> sets = ruleSets();
    createUsers(arguments[0], sets);
    createUsers(arguments[1], sets);
    var differences = new TreeSet<String>();
    for (int user = 0; user < sets.size(); ++user) {
      List<String> kafka = askAll(arguments[0], user, setup, requests);
      List<String> cairn = askAll(arguments[1], user, setup, requests);
      for (int i = 0; i < requests.size(); ++i) {
        if (kafka.get(i).equals(cairn.get(i))) continue;
        String difference = requests.get(i).split(" ")[0] + " with " + sets.get(user);
        differences.add(difference);
        if (!known.contains(difference)) System.out.println(difference + "\n  Kafka: " + kafka.get(i) + "\n  cairn: " + cairn.get(i));
      }
    }
    known.stream().filter(one -> !differences.contains(one)).forEach(one -> System.out.println("no longer differs: " + one));
    System.out.println(differences.size() + " of " + sets.size() * requests.size() + " responses differ; " + known.size() + " are listed");
    System.exit(differences.equals(new TreeSet<>(known)) ? 0 : 1);
  }
}
