/**
 * Decides which parts of CI a change can affect, and gives the reason for each part.
 */
import { type Part, parts } from './part-table.js'

/** The paths that have changed. `unknown` means that there is no base to compare with; `all` is `--all`. */
export type Change = readonly string[] | 'unknown' | 'all'

export interface Verdict {
  readonly part: Part
  readonly isSelected: boolean
  readonly reason: string
}

export function selectParts(change: Change): Verdict[] {
  return parts.map((part) => {
    const reason = reasonToRun(part, change)
    return { part, isSelected: reason !== undefined, reason: reason ?? reasonToSkip(part) }
  })
}

function reasonToRun(part: Part, change: Change): string | undefined {
  if (part.when === 'always') return 'it always runs'
  if (change === 'all') return '--all was given'
  if (change === 'unknown') return part.when === 'ordinary' ? 'any product code or test may have changed' : undefined
  const ownPath = change.find((path) => affects(path, part))
  if (ownPath !== undefined) return `${ownPath} has changed`
  const unknownPath = part.when === 'ordinary' ? change.find(isUnknown) : undefined
  return unknownPath === undefined ? undefined : `${unknownPath} has changed, and no part lists it`
}

function reasonToSkip({ when }: Part): string {
  return when === 'ordinary' ? 'no changed file affects it' : 'it runs when its own files change, and with --all'
}

/** Outside docs/ and the SDKs, Markdown is only read by the parts that always run, or shipped in a package. */
function isPlainPage(path: string): boolean {
  return path.endsWith('.md') && !/^(docs|packages|examples|sdk\/\w+)\//.test(path)
}

function affects(path: string, { paths }: Part): boolean {
  return !isPlainPage(path) && paths.some((beginning) => path.startsWith(beginning))
}

function isUnknown(path: string): boolean {
  return !isPlainPage(path) && !parts.some((part) => affects(path, part))
}
