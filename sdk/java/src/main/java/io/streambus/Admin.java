package io.streambus;

import io.streambus.v1.AdminServiceGrpc;
import io.streambus.v1.AlterTopicRequest;
import io.streambus.v1.CreateTopicResponse;
import io.streambus.v1.DeleteGroupRequest;
import io.streambus.v1.DeleteTopicRequest;
import io.streambus.v1.DescribeClusterRequest;
import io.streambus.v1.DescribeGroupRequest;
import io.streambus.v1.DescribeTopicRequest;
import io.streambus.v1.ListGroupsRequest;
import io.streambus.v1.ListTopicsRequest;
import io.streambus.v1.ResetOffsetsRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Manages topics and groups. Get it from {@link StreamBus#admin}. */
public final class Admin {
  private final Connection connection;

  private record Page(List<String> names, String next) {}

  Admin(Connection connection) {
    this.connection = connection;
  }

  /** Creates a topic, and returns its id. It may fail with {@code TOPIC_ALREADY_EXISTS}. */
  public CompletableFuture<String> createTopic(NewTopic topic) {
    return connection
        .callOnce(AdminServiceGrpc.getCreateTopicMethod(), topic.wire)
        .thenApply(CreateTopicResponse::getTopicId);
  }

  /** Creates a topic unless it exists, and returns its id. */
  public CompletableFuture<String> createTopicIfAbsent(NewTopic topic) {
    var request = topic.wire.toBuilder().setIfNotExists(true).build();
    return connection
        .call(AdminServiceGrpc.getCreateTopicMethod(), request)
        .thenApply(CreateTopicResponse::getTopicId);
  }

  /** Changes settings of a topic. An empty value restores the default. */
  public CompletableFuture<Void> alterTopic(String topic, Map<String, String> configs) {
    return alter(AlterTopicRequest.newBuilder().setName(topic).putAllConfigs(configs));
  }

  /** Adds partitions until the topic has this many. */
  public CompletableFuture<Void> increasePartitions(String topic, int total) {
    return alter(
        AlterTopicRequest.newBuilder()
            .setName(topic)
            .setPartitions(Check.atLeast("total", total, 1)));
  }

  /** Deletes a topic with its records. */
  public CompletableFuture<Void> deleteTopic(String topic) {
    var request = DeleteTopicRequest.newBuilder().setName(topic).build();
    return connection
        .callOnce(AdminServiceGrpc.getDeleteTopicMethod(), request)
        .thenApply(answer -> null);
  }

  /** Reads the settings and partitions of a topic. */
  public CompletableFuture<TopicInfo> describeTopic(String topic) {
    var request = DescribeTopicRequest.newBuilder().setName(topic).build();
    return connection
        .call(AdminServiceGrpc.getDescribeTopicMethod(), request)
        .thenApply(TopicInfo::of);
  }

  /** Lists the names of all topics. */
  public CompletableFuture<List<String>> listTopics() {
    return collect(this::topicsAfter, "", new ArrayList<>());
  }

  /** Lists the names of all groups. */
  public CompletableFuture<List<String>> listGroups() {
    return collect(this::groupsAfter, "", new ArrayList<>());
  }

  /** Reads the members and the lag of a group. */
  public CompletableFuture<GroupInfo> describeGroup(String group) {
    var request = DescribeGroupRequest.newBuilder().setName(group).build();
    return connection
        .call(AdminServiceGrpc.getDescribeGroupMethod(), request)
        .thenApply(GroupInfo::of);
  }

  /** Moves a group that has no members, and returns its new offsets by partition. */
  public CompletableFuture<Map<Integer, Long>> resetOffsets(String group, String topic, Start to) {
    return reset(ResetOffsetsRequest.newBuilder().setGroup(group).setTopic(topic).setTo(to.wire));
  }

  /** Returns what {@link #resetOffsets} would, and changes nothing. */
  public CompletableFuture<Map<Integer, Long>> previewReset(String group, String topic, Start to) {
    return reset(
        ResetOffsetsRequest.newBuilder()
            .setGroup(group)
            .setTopic(topic)
            .setTo(to.wire)
            .setDryRun(true));
  }

  /** Deletes a group that has no members. */
  public CompletableFuture<Void> deleteGroup(String group) {
    var request = DeleteGroupRequest.newBuilder().setName(group).build();
    return connection
        .callOnce(AdminServiceGrpc.getDeleteGroupMethod(), request)
        .thenApply(answer -> null);
  }

  /** Reads the id and the brokers of the cluster. */
  public CompletableFuture<ClusterInfo> describeCluster() {
    var request = DescribeClusterRequest.getDefaultInstance();
    return connection
        .call(AdminServiceGrpc.getDescribeClusterMethod(), request)
        .thenApply(
            answer -> new ClusterInfo(answer.getClusterId(), List.copyOf(answer.getBrokersList())));
  }

  private CompletableFuture<Void> alter(AlterTopicRequest.Builder request) {
    return connection
        .call(AdminServiceGrpc.getAlterTopicMethod(), request.build())
        .thenApply(answer -> null);
  }

  private CompletableFuture<Map<Integer, Long>> reset(ResetOffsetsRequest.Builder request) {
    return connection
        .call(AdminServiceGrpc.getResetOffsetsMethod(), request.build())
        .thenApply(answer -> Map.copyOf(answer.getOffsets().getNextMap()));
  }

  private CompletableFuture<Page> topicsAfter(String after) {
    var request = ListTopicsRequest.newBuilder().setAfter(after).build();
    return connection
        .call(AdminServiceGrpc.getListTopicsMethod(), request)
        .thenApply(answer -> new Page(answer.getNamesList(), answer.getNext()));
  }

  private CompletableFuture<Page> groupsAfter(String after) {
    var request = ListGroupsRequest.newBuilder().setAfter(after).build();
    return connection
        .call(AdminServiceGrpc.getListGroupsMethod(), request)
        .thenApply(answer -> new Page(answer.getNamesList(), answer.getNext()));
  }

  private static CompletableFuture<List<String>> collect(
      Function<String, CompletableFuture<Page>> fetch, String after, List<String> names) {
    return fetch
        .apply(after)
        .thenCompose(page -> {
          names.addAll(page.names());
          return page.next().isEmpty()
              ? CompletableFuture.completedFuture(List.copyOf(names))
              : collect(fetch, page.next(), names);
        });
  }
}
