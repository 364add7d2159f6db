/**
 * Limits on what `streambus migrate` holds in memory. docs/reference/limits.md explains each.
 * Runs on: the command line, shards. Touches: constants only.
 */
const MiB = 1 << 20

/** The topic in which a migration notes what it has copied. */
export const ledgerTopic = '_streambus_migration'

export const migrationLimits = {
  /** Above Kafka's largest request, so that any batch which it accepted fits. */
  responseBytes: 128 * MiB,
  responseElements: 4_000_000,
  /** A gap takes a segment for every 2^31 offsets, until the log start has passed it. */
  gapOffsets: 2 ** 44,
  /** Each gap takes 16 bytes when migrating to Kafka. */
  gaps: 20_000_000,
  /** Pairs of a group and a partition whose offset has reached the target. */
  arrivals: 1_000_000,
  /** Keys held while a compacted partition is verified. */
  openKeys: 1_000_000,
} as const
