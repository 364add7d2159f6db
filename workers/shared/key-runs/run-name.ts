/**
 * The names of the key index's runs in a partition's folder.
 * Runs on: keys worker, shards. Touches: nothing.
 */

export interface RunRange {
  readonly startOffset: number
  readonly endOffset: number
}

export function runNameOf({ startOffset, endOffset }: RunRange): string {
  return `${String(startOffset).padStart(20, '0')}-${String(endOffset).padStart(20, '0')}.keys`
}

/** Returns an empty range for any other name. */
export function parseRunName(name: string): RunRange {
  const [startOffset = 0, endOffset = 0] = /^(\d{20})-(\d{20})\.keys$/.exec(name)?.slice(1).map(Number) ?? []
  return { startOffset, endOffset }
}
