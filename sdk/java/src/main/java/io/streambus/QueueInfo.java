package io.streambus;

import io.streambus.v1.DescribeQueueResponse;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * The state of a work queue.
 *
 * @param waiting jobs that wait for a worker, or for an earlier job of their key
 * @param delayed jobs that wait for their due time
 * @param running jobs that a worker has
 * @param retrying jobs that wait for their next attempt
 * @param dying jobs whose dead letters are not stored yet
 * @param done jobs that were done
 * @param dead dead letters that were stored
 * @param dropped jobs that failed for good without a topic for dead letters
 * @param expired jobs that the topic deleted before they were finished
 * @param workers how many workers it has
 * @param oldestId the job that has waited longest, or empty
 * @param oldestWait how long that job has waited
 * @param estimate whether {@code waiting} and {@code delayed} are right only in their sum
 * @param problem why dead letters can't be stored or the topic can't be read, or empty
 * @param settings all that are in force
 * @param warnings what puts its jobs at risk or holds them up
 * @param upperBound whether {@code waiting} is only an upper bound
 */
public record QueueInfo(
    long waiting,
    long delayed,
    long running,
    long retrying,
    long dying,
    long done,
    long dead,
    long dropped,
    long expired,
    int workers,
    String oldestId,
    Duration oldestWait,
    boolean estimate,
    String problem,
    Map<String, String> settings,
    List<String> warnings,
    boolean upperBound) {
  static QueueInfo of(DescribeQueueResponse wire) {
    var summary = wire.getSummary();
    return new QueueInfo(
        summary.getWaiting(),
        summary.getDelayed(),
        summary.getRunning(),
        summary.getRetrying(),
        summary.getDying(),
        summary.getDone(),
        summary.getDead(),
        summary.getDropped(),
        summary.getExpired(),
        summary.getWorkers(),
        summary.getOldestId(),
        Duration.ofMillis(summary.getOldestWaitedMs()),
        summary.getEstimate(),
        summary.getProblem(),
        wire.getSettingsMap(),
        List.copyOf(wire.getWarningsList()),
        summary.getUpperBound());
  }
}
