/**
 * Draws a map. Nodes and labels are elements over a picture of the edges, so names stay text and links stay links.
 * Runs on: browsers. Touches: the broker, for the script of the layout.
 */
import { signal } from '@preact/signals'
import type { JSX } from 'preact'
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { PipelineEdge, PipelineMap, PipelineNode } from '#core/wire/protocol/pipeline-documents.js'
import { Blank, NotLoaded } from '../parts/notice.js'
import { isPhone, windowWidth } from '../parts/table.js'
import { mapHref } from '../store/pipeline.js'
import { exactText, rateText } from '../words.js'
import type { layOut, Point, Size } from './layout.js'
import { lagText, NodeLink, problemText } from './node-parts.js'

const nodeSize: Size = { width: 164, height: 52 }
const labelSize: Size = { width: 76, height: 36 }
/** A wide map shrinks this far to fit, and then scrolls. */
const minZoom = 0.8
const marginWidth = 48
const library = signal<{ layOut: typeof layOut } | 'failed' | undefined>(undefined)
let loading: Promise<unknown> | undefined

const boxAt = ({ x, y }: Point, { width, height }: Size): Record<string, string> => ({
  left: `${x - width / 2}px`,
  top: `${y - height / 2}px`,
  width: `${width}px`,
  height: `${height}px`,
})

/** A curve that passes near each point. */
function pathOf([first, ...rest]: readonly Point[]): string {
  const curves = rest.slice(0, -1).map(({ x, y }, index) => {
    const next = rest[index + 1]!
    return index === rest.length - 2
      ? `Q${x} ${y} ${next.x} ${next.y}`
      : `Q${x} ${y} ${(x + next.x) / 2} ${(y + next.y) / 2}`
  })
  return `M${first!.x} ${first!.y}${curves.join('') || `L${rest[0]!.x} ${rest[0]!.y}`}`
}

function Node({ node, at, isCentre }: { node: PipelineNode; at: Point; isCentre: boolean }): JSX.Element {
  const { id, kind, detail, problem, more } = node
  const about =
    detail === ''
      ? kind
      : kind === 'topic'
        ? `state of ${detail}`
        : kind === 'connector'
          ? `${detail} connector`
          : `user ${detail}`
  return (
    <li class={`node ${kind} ${isCentre ? 'centre' : ''} ${problem && 'stuck'}`} style={boxAt(at, nodeSize)}>
      <NodeLink node={node} />
      <span class="kind">
        <span>{visibleInLine(about)}</span>
        {more > 0 &&
          (isCentre ? (
            <b>+{exactText(more)}</b>
          ) : (
            <a href={mapHref(id)} aria-label={`${more} more around ${node.name}`}>
              +{exactText(more)}
            </a>
          ))}
      </span>
    </li>
  )
}

function Label({ edge: { from, perS, lagMs, problem, letters }, at }: { edge: PipelineEdge; at: Point }): JSX.Element {
  const isRead = from.startsWith('topic:')
  const stuck = lagMs >= 1000 ? lagText(lagMs) : 'stuck'
  return (
    <p
      class={`edge ${problem ? 'bad' : isRead ? 'read' : 'written'}`}
      style={boxAt(at, labelSize)}
      title={problemText(problem)}
      aria-hidden="true"
    >
      <b>{rateText(perS)}</b>
      {(problem !== '' || lagMs >= 0) && <span>{problem ? stuck : lagText(lagMs)}</span>}
      {letters !== undefined && (
        <b class="warn">{letters.replace(/^has | letters?$/g, '').replace('may have', 'maybe')}</b>
      )}
    </p>
  )
}

export function Drawing({ map: { centre, nodes, edges } }: { map: PipelineMap }): JSX.Element {
  loading ??= import('./layout.js').then(
    (loaded) => (library.value = loaded),
    () => (library.value = 'failed'),
  )
  const loaded = library.value
  const direction = isPhone() ? 'TB' : 'LR'
  const indexOf = (id: string): number => nodes.findIndex((node) => node.id === id)
  const ends = edges.map(({ from, to }) => [indexOf(from), indexOf(to)] as const)
  const wish = { nodeCount: nodes.length, edges: ends, node: nodeSize, label: labelSize, direction } as const
  const layout = useMemo(
    () => (typeof loaded === 'object' ? loaded.layOut(wish) : undefined),
    [loaded, JSON.stringify(wish)],
  )
  const zoom = Math.min(1, Math.max(minZoom, (windowWidth.value - marginWidth) / (layout?.width ?? 1)))
  const frame = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => {
    if (layout !== undefined)
      frame.current!.scrollLeft = layout.nodes[indexOf(centre)]!.x * zoom - frame.current!.clientWidth / 2
  }, [centre, direction, layout === undefined])
  if (loaded === 'failed') return <NotLoaded />
  if (layout === undefined) return <Blank rows={6} />
  return (
    // biome-ignore lint: it scrolls sideways, so it must take the focus
    <div class="map" ref={frame} tabIndex={0} role="region" aria-label="Map. The table below has the same edges">
      <div style={{ width: `${layout.width}px`, height: `${layout.height}px`, zoom: `${zoom}` }}>
        <svg width={layout.width} height={layout.height} aria-hidden="true">
          {['flowing', 'stuck'].map((look) => (
            <marker
              key={look}
              id={`tip-${look}`}
              class={look}
              viewBox="0 0 8 8"
              refX="8"
              refY="4"
              markerWidth="8"
              markerHeight="8"
              markerUnits="userSpaceOnUse"
              orient="auto"
            >
              <path d="M0 0L8 4L0 8z" />
            </marker>
          ))}
          {edges.map(({ from, to, problem }, index) => {
            const look = problem === '' ? 'flowing' : 'stuck'
            return (
              <path
                key={`${from} ${to}`}
                class={look}
                d={pathOf(layout.edges[index]!.points)}
                marker-end={`url(#tip-${look})`}
              />
            )
          })}
        </svg>
        {edges.map((edge, index) => (
          <Label key={`${edge.from} ${edge.to}`} edge={edge} at={layout.edges[index]!} />
        ))}
        <ul>
          {nodes.map((node, index) => (
            <Node key={node.id} node={node} at={layout.nodes[index]!} isCentre={node.id === centre} />
          ))}
        </ul>
      </div>
    </div>
  )
}
