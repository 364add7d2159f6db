package io.streambus;

/**
 * The counts of {@link WorkQueue#redrive}.
 *
 * @param sent the letters that this call sent back
 * @param missing the letters that stay, because the topic has deleted their jobs
 */
public record Redriven(long sent, long missing) {}
