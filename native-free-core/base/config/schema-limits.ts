/**
 * The limits of the schema registry. docs/reference/limits.md explains them.
 * Runs on: every thread. Touches: nothing.
 */
const MiB = 1 << 20

export const schemaLimits = {
  schemaBytes: MiB,
  /** A schema together with all that it refers to, directly or not. */
  bundleBytes: 4 * MiB,
  references: 100,
  /** Of the brackets in a schema, and of the parts of a value. */
  depth: 200,
  subjectCharacters: 500,
  versions: 10_000,
  registryBytes: 64 * MiB,
  /** What each schema, version and setting counts for, besides its text. */
  rowBytes: 300,
  /** The largest value that is checked or decoded. */
  valueBytes: 4 * MiB,
  schemasPerBatch: 1000,
  /** For parsing a schema, or for comparing two. */
  workMs: 2000,
  /** Requests of one user that wait for the registry. */
  waitingRequests: 1000,
  waitingBytes: 16 * MiB,
  /** How long a broker checks records without looking for changes that other brokers have made. */
  staleMs: 1000,
} as const
