// Stands in for the class of this name in the tests of Kafka Streams, with the methods that the selected tests call.
package org.apache.kafka.streams.integration.utils;

import harness.Cluster;
import harness.Messages;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.server.util.MockTime;

public class EmbeddedKafkaCluster {
  public final MockTime time;

  private final List<Map<String, Object>> settings = new ArrayList<>();
  private Cluster cluster;

  public EmbeddedKafkaCluster(int brokers) {
    this(brokers, new Properties());
  }

  public EmbeddedKafkaCluster(int brokers, Properties ofAll) {
    this(brokers, ofAll, List.of());
  }

  public EmbeddedKafkaCluster(int brokers, Properties ofAll, long nowMs) {
    this(brokers, ofAll, List.of(), nowMs);
  }

  public EmbeddedKafkaCluster(int brokers, Properties ofAll, List<Properties> ofEach) {
    this(brokers, ofAll, ofEach, System.currentTimeMillis());
  }

  public EmbeddedKafkaCluster(int brokers, Properties ofAll, List<Properties> ofEach, long nowMs) {
    time = new MockTime(nowMs, System.nanoTime());
    for (int i = 0; i < brokers; i++) {
      Map<String, Object> one = new HashMap<>(Map.of("group.initial.rebalance.delay.ms", 0));
      ofAll.forEach((name, value) -> one.put((String) name, value));
      if (i < ofEach.size()) ofEach.get(i).forEach((name, value) -> one.put((String) name, value));
      settings.add(one);
    }
  }

  public void start() throws Exception {
    cluster = new Cluster();
    for (int i = 0; i < settings.size(); i++) cluster.start(i, settings.get(i));
  }

  public void stop() throws Exception {
    cluster.close();
  }

  public String bootstrapServers() throws Exception {
    return "localhost:" + cluster.port(0, "");
  }

  public void createTopics(String... names) throws Exception {
    for (String name : names) createTopic(name);
  }

  public void createTopic(String name) throws Exception {
    createTopic(name, 1, 1);
  }

  public void createTopic(String name, int partitions, int replicas) throws Exception {
    createTopic(name, partitions, replicas, Map.of());
  }

  public void createTopic(String name, int partitions, int replicas, Map<String, String> configs) throws Exception {
    cluster.admin().createTopics(List.of(new NewTopic(name, partitions, (short) replicas).configs(configs))).all().get();
    Cluster.await("the topic " + name, () -> getAllTopicsInCluster().contains(name));
  }

  public void deleteTopic(String name) throws Exception {
    deleteTopics(name);
  }

  public void deleteTopics(String... names) throws Exception {
    cluster.admin().deleteTopics(List.of(names).stream().filter(getAllTopicsInCluster()::contains).toList()).all().get();
  }

  public void deleteTopicAndWait(String name) throws Exception {
    deleteTopicsAndWait(name);
  }

  public void deleteTopicsAndWait(String... names) throws Exception {
    deleteTopics(names);
    Cluster.await("the deletion of topics", () -> Collections.disjoint(getAllTopicsInCluster(), List.of(names)));
  }

  public void deleteTopicsAndWait(long timeoutMs, String... names) throws Exception {
    deleteTopicsAndWait(names);
  }

  public void deleteAllTopicsAndWait(long timeoutMs) throws Exception {
    deleteTopicsAndWait(getAllTopicsInCluster().toArray(String[]::new));
  }

  /** Kafka's internal topics do not count. */
  public void waitForRemainingTopics(long timeoutMs, String... names) throws Exception {
    Set<String> expected = Set.copyOf(List.of(names).stream().filter(name -> !name.startsWith("__")).toList());
    Cluster.await("the topics " + expected, () -> getAllTopicsInCluster().equals(expected));
  }

  public Set<String> getAllTopicsInCluster() throws Exception {
    Set<String> all = new HashSet<>(cluster.admin().listTopics().names().get());
    all.remove(Messages.FIRST_TOPIC);
    return all;
  }

  public Properties getLogConfig(String topic) throws Exception {
    ConfigResource resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
    Properties own = new Properties();
    for (ConfigEntry entry : cluster.admin().describeConfigs(List.of(resource)).all().get().get(resource).entries()) {
      if (entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG) own.put(entry.name(), entry.value());
    }
    return own;
  }
}
