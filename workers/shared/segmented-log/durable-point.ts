/**
 * How much of a log is known to be on disk.
 * Runs on: shards, recovery. Touches: nothing.
 */

/**
 * Everything below `endOffset` is on disk, and ends at `position` in the segment that was active then. A partition's
 * recovery point is a stored durable point; lower it before truncating the log below it.
 */
export interface DurablePoint {
  readonly endOffset: number
  readonly position: number
  /** The last recorded log start. The first segment's base offset applies if it is higher. */
  readonly logStartOffset?: number
  /** The key of the marks that may lie above the point. See CommitMarks. */
  readonly markKey?: number
}

/** Whether the segment before `nextBaseOffset` was sealed, and its indexes synced, when the point was taken. */
export function isSealedAt(point: DurablePoint, nextBaseOffset: number): boolean {
  return nextBaseOffset < point.endOffset || (nextBaseOffset === point.endOffset && point.position === 0)
}
