/**
 * What `streambus produce` holds of its input at most. docs/reference/limits.md explains each.
 * Runs on: the command line. Touches: constants only.
 */
const MiB = 1 << 20

export const inputLimits = {
  /** No broker takes a record of this size; without a bound, input without line ends would fill the memory. */
  lineBytes: 64 * MiB,
  /** The largest `max.message.bytes`. A quote that is never closed would make one row of the whole file. */
  csvRowBytes: 16 * MiB,
} as const
