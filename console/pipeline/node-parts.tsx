/**
 * The links and words that the pages about the pipeline share.
 * Runs on: browsers. Touches: nothing.
 */
import type { JSX } from 'preact'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { PipelineNode } from '#core/wire/protocol/pipeline-documents.js'
import { hrefOf } from '../frame/address.js'
import { connectorHref, flowHref } from '../store/pipeline.js'
import { capital, none, spanText } from '../words.js'

function pageOf({ id, kind, name, detail }: PipelineNode): string {
  if (kind === 'topic') return hrefOf(['topics', name])
  if (kind === 'group') return hrefOf(['groups', name])
  if (kind === 'queue') return hrefOf(['queues', name])
  if (kind === 'flow') return flowHref(name)
  if (kind === 'connector') return connectorHref({ name, group: id.slice('connector:'.length, -name.length - 1) })
  return detail === '' ? '' : hrefOf(['connections'], { q: id.endsWith('/') ? detail : name })
}

export function NodeLink({ node }: { node: PipelineNode }): JSX.Element {
  const [href, name] = [pageOf(node), visibleInLine(node.name)]
  if (href === '') return <span class="name">{name}</span>
  return (
    <a class="name" href={href} title={name}>
      {name}
    </a>
  )
}

export function TopicLinks({ names }: { names: readonly string[] }): JSX.Element {
  if (names.length === 0) return <>{none}</>
  return (
    <>
      {names.map((name, index) => [
        index > 0 && ', ',
        <a key={name} href={hrefOf(['topics', name])}>
          {visibleInLine(name)}
        </a>,
      ])}
    </>
  )
}

export const lagText = (lagMs: number): string =>
  lagMs < 0 ? none : lagMs < 1000 ? 'keeps up' : `${spanText(lagMs)} behind`

/** Turns "has failed: why" into a sentence about its subject. */
export const problemText = (problem: string): string => problem && `It ${visibleInLine(problem)}`

export function Reason({ text, tone }: { text: string; tone: string }): JSX.Element | null {
  return text === '' ? null : <p class={`why reason ${tone}`}>{capital(visibleInLine(text))}</p>
}

export function MapCaveat({ missingBrokers }: { missingBrokers: readonly number[] }): JSX.Element | null {
  if (missingBrokers.length === 0) return null
  return (
    <p class="caveat">Broker {missingBrokers.join(', ')} didn’t answer, so some writers and flows may be missing.</p>
  )
}
