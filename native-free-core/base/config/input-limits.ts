/**
 * Limits on how much input `streambus produce` buffers. docs/reference/limits.md explains each.
 * Runs on: the command line. Touches: constants only.
 */
const MiB = 1 << 20

export const inputLimits = {
  /** No broker accepts a record of this size. Without a limit, input with no line breaks would exhaust memory. */
  lineBytes: 64 * MiB,
  /** The largest `max.message.bytes`. Without a limit, an unclosed quote would turn the whole file into one row. */
  csvRowBytes: 16 * MiB,
  /** The refused lines that the summary of --json lists. Until then they take memory. */
  listedRefusals: 100_000,
} as const
