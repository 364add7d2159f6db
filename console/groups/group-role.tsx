/**
 * Says how the connectors or the flow behind a group are doing, which its lag alone doesn't show.
 * Runs on: browsers. Touches: nothing.
 */
import type { ComponentProps, JSX } from 'preact'
import { connectorStateText, workerGroupOf } from '#core/frontend/pipeline/connector-summary.js'
import type { PipelineSummary } from '#core/wire/protocol/pipeline-documents.js'
import { connectorHref, flowHref } from '../store/pipeline.js'
import { countOf } from '../words.js'
import { Lag } from './lag-text.js'

export interface GroupRole {
  readonly href: string
  readonly text: string
  readonly isTroubled: boolean
  /** The group's lag would mislead: it may keep up although no work is done. */
  readonly replacesLag: boolean
}

/** Returns undefined for an ordinary group. */
export function roleOf(name: string, pipeline: PipelineSummary | undefined): GroupRole | undefined {
  const { connectors = [], flows = [] } = pipeline ?? {}
  const shared = connectors.filter(({ group }) => workerGroupOf(group) === name)
  if (shared.length > 0) {
    const failing = shared.filter(({ problem }) => problem !== '').length
    const text = countOf(shared.length, 'connector') + (failing > 0 ? `, ${failing} in trouble` : '')
    return { href: '/pipeline/connectors', text, isTroubled: failing > 0, replacesLag: true }
  }
  const sink = connectors.find((one) => `${workerGroupOf(one.group)}.${one.name}` === name)
  if (sink !== undefined) {
    const isTroubled = sink.problem !== ''
    const text = `its connector ${sink.problem || `is ${connectorStateText(sink)}`}`
    return { href: connectorHref(sink), text, isTroubled, replacesLag: isTroubled || sink.target !== 'RUNNING' }
  }
  const flow = flows.find((one) => one.name === name)
  if (flow === undefined) return undefined
  const isTroubled = flow.problem !== ''
  return { href: flowHref(name), text: `its flow ${flow.problem}`.trim(), isTroubled, replacesLag: isTroubled }
}

export function RoleLink({ role: { href, text, isTroubled } }: { role: GroupRole }): JSX.Element {
  return (
    <a class={isTroubled ? 'bad' : 'faint'} href={href}>
      {text}
    </a>
  )
}

export function LagOrRole({ role, ...lag }: { role: GroupRole | undefined } & ComponentProps<typeof Lag>): JSX.Element {
  return role?.replacesLag ? <RoleLink role={role} /> : <Lag {...lag} />
}
