/**
 * Finds a rack without which the metadata's voters have no majority.
 * Runs on: main, the command line. Touches: nothing.
 */
import type { InRack } from '../placement/new-sets.js'
import type { ClusterProblem } from './cluster-document.js'

/** `voters` are broker ids. A cluster in one rack gets no note, because it doesn't try to survive that rack. */
export function voterProblems(
  brokers: readonly (InRack & { readonly brokerId: number })[],
  voters: readonly number[],
): ClusterProblem[] {
  const racks = [...new Set(brokers.map(({ rack = '' }) => rack))]
  if (racks.length < 2) return []
  const remedy =
    racks.length < 3
      ? 'Add a broker in a third rack.'
      : 'The cluster moves the votes by itself, once the brokers of the other racks are up and have caught up.'
  return racks.flatMap((rack): ClusterProblem[] => {
    const { length } = brokers.filter((broker) => broker.rack === rack && voters.includes(broker.brokerId))
    if (rack === '' || length < 2 || 2 * length < voters.length) return []
    const has = `Rack ${rack} has ${length} of the metadata's ${voters.length} voters`
    return [{ severity: 'note', what: `${has}: the others have no majority without it.`, remedy }]
  })
}
