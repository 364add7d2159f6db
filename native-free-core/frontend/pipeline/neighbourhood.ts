/**
 * Chooses the part of the graph that one map shows: what leads to a node, and what follows from it.
 * Runs on: main. Touches: nothing.
 */
import type { PipelineEdge, PipelineMap, PipelineNode } from '#core/wire/protocol/pipeline-documents.js'

export interface Reach {
  /** In edges from the centre. */
  readonly depth: number
  /** On each side of a node. */
  readonly neighbours: number
  readonly nodes: number
}

/** Stuck edges come first, and then busy ones. The order of the rest stays the same from one answer to the next. */
function byInterest(one: PipelineEdge, other: PipelineEdge): number {
  const rank = ({ problem, perS }: PipelineEdge): number =>
    problem !== '' ? 99 : perS > 0 ? Math.floor(Math.log10(perS + 1)) : -1
  return rank(other) - rank(one) || byEnds(one, other)
}

const byEnds = (one: PipelineEdge, other: PipelineEdge): number =>
  (one.from === other.from ? one.to < other.to : one.from < other.from) ? -1 : 1

/** Returns the topic of the edge that needs a look most, or an empty string. */
export function defaultCentre(edges: readonly PipelineEdge[]): string {
  const best = edges.reduce<PipelineEdge | undefined>(
    (one, other) => (one && byInterest(one, other) < 0 ? one : other),
    undefined,
  )
  return best === undefined ? '' : best.from.startsWith('topic:') ? best.from : best.to
}

export function neighbourhoodOf(
  graph: { readonly nodes: ReadonlyMap<string, PipelineNode>; readonly edges: readonly PipelineEdge[] },
  centre: string,
  reach: Reach,
): Pick<PipelineMap, 'nodes' | 'edges'> {
  if (!graph.nodes.has(centre)) return { nodes: [], edges: [] }
  const { edges } = graph
  const sides = { from: indexBy(edges, 'to'), to: indexBy(edges, 'from') }
  const shown = new Set([centre])
  const fronts = { from: [centre], to: [centre] }
  for (let depth = 0; depth < reach.depth; depth++) {
    for (const end of ['from', 'to'] as const) {
      const next = fronts[end].flatMap((id) => (sides[end].get(id) ?? []).sort(byInterest).slice(0, reach.neighbours))
      fronts[end] = next
        .map((edge) => edge[end])
        .filter((id) => shown.size < reach.nodes && !shown.has(id) && shown.add(id))
    }
  }
  const moreOf = (id: string, end: 'from' | 'to'): number =>
    sides[end].get(id)?.filter((edge) => !shown.has(edge[end])).length ?? 0
  return {
    nodes: [...shown].sort().map((id) => ({ ...graph.nodes.get(id)!, more: moreOf(id, 'from') + moreOf(id, 'to') })),
    edges: edges.filter(({ from, to }) => shown.has(from) && shown.has(to)).sort(byEnds),
  }
}

function indexBy(edges: readonly PipelineEdge[], end: 'from' | 'to'): Map<string, PipelineEdge[]> {
  const index = new Map<string, PipelineEdge[]>()
  for (const edge of edges) {
    const known = index.get(edge[end])
    if (known === undefined) index.set(edge[end], [edge])
    else known.push(edge)
  }
  return index
}
