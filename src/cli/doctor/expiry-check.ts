/**
 * Whether the broker trusts its clock, and those of its cluster, enough to expire what is old.
 * Runs on: main. Touches: nothing.
 */
import { listOf, objectOf } from '#core/base/text/json-shape.js'
import type { ClusterProblem } from '#core/cluster/status/cluster-document.js'
import { printable } from '#src/terminal/text-width.js'
import { type Finding, ok, warn } from './finding.js'

const isString = (value: unknown): boolean => typeof value === 'string'
const areProblems = listOf(objectOf({ what: isString, remedy: isString }))

/** `clockProblems` is the field from the broker's status. Returns nothing if it is malformed. */
export function expiryChecks(answer: { readonly clockProblems?: unknown }): Finding[] {
  if (!areProblems(answer.clockProblems)) return []
  // areProblems has checked the fields that are read.
  const problems = answer.clockProblems as readonly ClusterProblem[]
  if (problems.length === 0) return [ok('expiry', 'the broker knows of no wrong clock')]
  return problems.map(({ what, remedy }) => warn('expiry', printable(what), printable(remedy)))
}
