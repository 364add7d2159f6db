package io.streambus;

import java.util.List;

/**
 * A cluster and its brokers.
 *
 * @param id the id of the cluster
 * @param brokers {@code HOST:PORT} of each broker's main port
 */
public record ClusterInfo(String id, List<String> brokers) {}
