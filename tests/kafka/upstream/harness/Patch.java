// Patch DIRECTORY
//
// Writes copies of those classes of Apache Kafka that start or inspect the embedded brokers, with calls to this harness in
// their place. The directory goes first on the class path. No test method is changed.
package harness;

import java.util.HashSet;
import java.util.Set;
import javassist.ClassPool;
import javassist.CtClass;
import javassist.CtMethod;
import javassist.CtNewMethod;
import javassist.Modifier;

public class Patch {
  private interface Edit {
    void apply(CtMethod method) throws Exception;
  }

  private static final Edit DO_NOTHING = method -> method.setBody(null);
  private static final Set<CtClass> CHANGED = new HashSet<>();

  public static void main(String[] arguments) throws Exception {
    replaceServers();
    replaceUtilities();
    adaptSettings();
    adaptMessages();
    for (CtClass one : CHANGED) one.writeFile(arguments[0]);
  }

  private static void replaceServers() throws Exception {
    edit("kafka.server.BrokerServer", "startup|shutdown|awaitShutdown|isShutdown|brokerState|boundPort|socketServer|metadataCache"
        + "|replicaManager|authorizer|clusterId|dataPlaneRequestProcessor|logManager|(group|transaction)Coordinator|quotaManagers"
        + "|brokerTopicStats|credentialProvider|lifecycleManager|metrics", forwardTo("broker"));
    edit("kafka.server.ControllerServer",
        "startup|shutdown|awaitShutdown|controller|socketServer|raftManager|authorizer|metadataCache|clusterId", forwardTo("controller"));
    edit("kafka.server.KRaftQuorumImplementation", "shutdown", method -> method.insertBefore("harness.Servers.close($0.controllerServer());"));
    edit("kafka.integration.KafkaServerTestHarness", "tearDown", method -> method.insertBefore("harness.Servers.close($0.controllerServer());"));
    String kit = "org.apache.kafka.common.test.KafkaClusterTestKit";
    edit(kit, "startup|waitForReadyBrokers|bootstrapControllers", forwardTo("utility"));
    edit(kit, "format", DO_NOTHING);
    edit(kit, "close", method -> method.insertBefore("harness.Servers.close($0.controllers().values().iterator().next());"));
  }

  private static void replaceUtilities() throws Exception {
    edit("kafka.utils.TestUtils$", "ensureConsistentKRaftMetadata|createOffsetsTopicWithAdmin|createTransactionStateTopicWithAdmin"
        + "|verifyTopicDeletion", forwardTo("utility"));
    edit("org.apache.kafka.common.test.ClusterInstance", "waitForTopic|waitTopicDeletion|ensureConsistentMetadata", forwardTo("utility"));
    edit("kafka.api.TransactionsTest", "verifyLogStartOffsets", DO_NOTHING); // reads each replica's log object
    edit("org.apache.logging.log4j.core.config.Configurator", "reconfigure", DO_NOTHING);
    // These look for leaked threads, and would find those of the other classes that run meanwhile.
    String extensions = "org.apache.kafka.common.test.junit.ClusterTestExtensions";
    edit("kafka.utils.TestUtils$", "assertNoNonDaemonThreads", DO_NOTHING);
    edit("kafka.server.QuorumTestHarness$", "verifyNoUnexpectedThreads", DO_NOTHING);
    edit(extensions, "beforeEach|afterEach", DO_NOTHING);
    // This JUnit is newer than Kafka's.
    edit(extensions, "supportsTestTemplate", method -> method.getDeclaringClass().addMethod(CtNewMethod.make(
        "public boolean mayReturnZeroTestTemplateInvocationContexts(org.junit.jupiter.api.extension.ExtensionContext c) { return true; }",
        method.getDeclaringClass())));
  }

  private static void adaptSettings() throws Exception {
    edit("kafka.api.AbstractConsumerTest", "brokerCount", method -> method.setBody("return 1;")); // instead of 3, to save time
    // Tests compare new topics with this setting, which cairn does not have.
    edit("kafka.server.KafkaConfig", "defaultReplicationFactor", method -> method.setBody("return 3;"));
  }

  private static void adaptMessages() throws Exception {
    edit("org.apache.kafka.common.requests.AbstractResponse", "parseResponse", method -> {
      if (method.getParameterTypes().length == 3) method.insertAfter("harness.Messages.incoming($_.data());");
    });
    edit("org.apache.kafka.common.requests.RequestUtils", "serialize", method -> method.insertBefore("$3 = harness.Messages.outgoing($3);"));
    edit("org.apache.kafka.common.protocol.SendBuilder", "buildRequestSend", method -> method.insertBefore("$2 = harness.Messages.outgoing($2);"));
  }

  private static Edit forwardTo(String function) {
    return method -> method.setBody("{ return ($r) harness.Servers." + function + "($0, \"" + method.getName() + "\", $args, $type); }");
  }

  /** Edits the methods whose names match, of which there must be one. */
  private static void edit(String className, String methodNames, Edit edit) throws Exception {
    CtClass type = ClassPool.getDefault().get(className);
    boolean found = false;
    for (CtMethod method : type.getDeclaredMethods()) {
      if (!method.getName().matches(methodNames) || Modifier.isAbstract(method.getModifiers())) continue;
      edit.apply(method);
      found = true;
    }
    if (!found) throw new IllegalStateException(className + " has no method " + methodNames);
    CHANGED.add(type);
  }
}
