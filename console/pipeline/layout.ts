/**
 * Places the nodes and edges of a map. It is a script of its own, which only the map loads.
 * Runs on: browsers. Touches: nothing.
 */
import { Graph, layout } from '@dagrejs/dagre'

export interface Size {
  readonly width: number
  readonly height: number
}

/** The middle of a node or a label. */
export interface Point {
  readonly x: number
  readonly y: number
}

export interface Layout extends Size {
  /** In the order in which they were given. */
  readonly nodes: readonly Point[]
  readonly edges: readonly (Point & { readonly points: readonly Point[] })[]
}

export interface LayoutWish {
  readonly nodeCount: number
  /** Indexes of nodes. Names stay out of the library, which keeps them as keys of objects. */
  readonly edges: readonly (readonly [from: number, to: number])[]
  readonly node: Size
  readonly label: Size
  readonly direction: 'LR' | 'TB'
}

export function layOut({ nodeCount, edges, node, label, direction }: LayoutWish): Layout {
  const graph = new Graph()
  graph.setGraph({ rankdir: direction, nodesep: 14, edgesep: 8, ranksep: 24, marginx: 4, marginy: 4 })
  const names = Array.from({ length: nodeCount }, (_, index) => `n${index}`)
  for (const name of names) graph.setNode(name, { ...node })
  for (const [from, to] of edges) graph.setEdge(names[from]!, names[to]!, { ...label, labelpos: 'c' })
  layout(graph)
  return {
    ...(graph.graph() as Size),
    nodes: names.map((name) => graph.node(name) as Point),
    edges: edges.map(([from, to]) => graph.edge(names[from]!, names[to]!) as Layout['edges'][number]),
  }
}
