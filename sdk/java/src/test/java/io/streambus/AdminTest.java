package io.streambus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class AdminTest extends BrokerFixture {
  private final Admin admin = client.admin();
  private final String topic = topic(1, "a", "b");

  @Test
  void managesTopics() {
    assertFails("TOPIC_ALREADY_EXISTS", admin.createTopic(NewTopic.of(topic))::join);
    admin.alterTopic(topic, Map.of("retention.ms", "3600000")).join();
    admin.increasePartitions(topic, 2).join();
    TopicInfo info = admin.describeTopic(topic).join();
    assertEquals(info.id(), admin.createTopicIfAbsent(NewTopic.of(topic)).join());
    assertEquals("3600000", info.configs().get("retention.ms"));
    assertEquals(
        List.of(2L, 0L), info.partitions().stream().map(TopicInfo.Partition::endOffset).toList());
    assertEquals(new Receipt(1, 0), client.send(topic, NewRecord.of("c").withPartition(1)).join());
    assertTrue(admin.listTopics().join().contains(topic));
    assertTrue(admin.describeCluster().join().brokers().get(0).matches(".+:\\d+"));
  }

  @Test
  void managesGroups() {
    assertEquals(Map.of(0, 2L), admin.resetOffsets(group, topic, Start.latest()).join());
    assertEquals(Map.of(0, 0L), admin.previewReset(group, topic, Start.earliest()).join());
    assertEquals(2, committed(topic));
    assertTrue(admin.listGroups().join().contains(group));
    admin.deleteGroup(group).join();
    assertFails("GROUP_ID_NOT_FOUND", admin.describeGroup(group)::join);
  }
}
