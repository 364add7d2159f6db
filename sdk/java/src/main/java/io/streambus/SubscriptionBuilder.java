package io.streambus;

import io.streambus.v1.Delivery;
import io.streambus.v1.Record;
import io.streambus.v1.RecordServiceGrpc;
import io.streambus.v1.SubscribeRequest;
import io.streambus.v1.SubscribeResponse;
import java.util.Collection;

/**
 * Configures the reading of a topic without a group. Get one from {@link StreamBus#subscription}.
 */
public final class SubscriptionBuilder {
  private final Connection connection;
  private final SubscribeRequest.Builder request;

  SubscriptionBuilder(Connection connection, String topic) {
    this.connection = connection;
    request = SubscribeRequest.newBuilder().setTopic(topic);
  }

  /** Sets where reading begins. The default is the oldest record. */
  public SubscriptionBuilder from(Start start) {
    request.setStart(start.wire);
    return this;
  }

  /** Reads only these partitions. The default is all, including those that are added later. */
  public SubscriptionBuilder partitions(int... partitions) {
    Check.atLeast("The number of partitions", partitions.length, 1);
    request.clearPartitions();
    for (int partition : partitions) {
      request.addPartitions(Check.atLeast("partition", partition, 0));
    }
    return this;
  }

  /** Skips records that don't match the filter; see docs/using/filters.md. */
  public SubscriptionBuilder filter(String filter) {
    request.setFilter(filter);
    return this;
  }

  /** Ends after the records that are the newest when the subscription opens. */
  public SubscriptionBuilder untilEnd() {
    request.setUntilEnd(true);
    return this;
  }

  /** Subscribes, and waits until the broker has fixed where reading begins. */
  public Subscription<ReceivedRecord> open() {
    connection.checkOpen();
    return new Subscription<>(new TopicFeed(connection, request.clone()));
  }

  private static final class TopicFeed
      extends Feed<SubscribeRequest, SubscribeResponse, ReceivedRecord> {
    private final SubscribeRequest.Builder request;

    TopicFeed(Connection connection, SubscribeRequest.Builder request) {
      super(connection, RecordServiceGrpc.getSubscribeMethod(), request.getTopic());
      this.request = request;
    }

    @Override
    SubscribeRequest request() {
      return request.build();
    }

    @Override
    boolean accept(SubscribeResponse response, Collection<ReceivedRecord> items) {
      if (response.hasStarted()) {
        request.getStartBuilder().setOffsets(response.getStarted());
        if (request.getEndsCount() == 0) {
          request.putAllEnds(response.getEndsMap());
        }
      } else if (response.hasDelivery()) {
        Delivery delivery = response.getDelivery();
        request
            .getStartBuilder()
            .getOffsetsBuilder()
            .putNext(delivery.getPartition(), delivery.getNextOffset());
        for (Record record : delivery.getRecordsList()) {
          items.add(new ReceivedRecord(record, request.getTopic(), delivery.getPartition(), 1));
        }
      }
      return response.hasStarted() || response.hasDelivery();
    }

    @Override
    boolean mayEnd() {
      return request.getUntilEnd();
    }
  }
}
