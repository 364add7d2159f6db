/**
 * The words for a queue's state, which the list and the queue's page share.
 * Runs on: browsers. Touches: nothing.
 */
import type { JSX } from 'preact'
import { upTo } from '#core/client/record-total.js'
import { letterTroubleOf, troubleOf } from '#core/frontend/figures/queue-trouble.js'
import type { JobCounts, QueueSummary } from '#core/wire/protocol/queue-documents.js'
import { me } from '../frame/session.js'
import { capital, countText } from '../words.js'

export const states = ['waiting', 'delayed', 'running', 'retrying', 'dying'] as const

interface JobCountProps {
  readonly of: JobCounts
  readonly state: keyof JobCounts
  readonly queue: Pick<QueueSummary, 'isEstimate' | 'isExact'>
}

/** While a queue hasn't read all of a topic with delays, only the sum of these two is right. */
export function JobCount({ of, state, queue }: JobCountProps): JSX.Element {
  const isRough = queue.isEstimate && (state === 'waiting' || state === 'delayed')
  const words = isRough ? 'about ' : state === 'waiting' ? upTo(of.waiting, queue.isExact) : ''
  return (
    <>
      {words !== '' && <i>{words}</i>}
      {countText(of[state])}
    </>
  )
}

function stateOf(queue: QueueSummary): readonly [text: string, tone: string] {
  const { waiting, delayed, running, retrying, dying, workers } = queue
  const trouble = troubleOf(queue)
  if (trouble === 'is held up') return ['Held up', 'bad']
  if (queue.topics.length === 0)
    return me.value?.isAdmin ? ['Its topic doesn’t exist', 'warn'] : ['No topic that you may see', 'calm']
  if (queue.holdsRetention)
    return [`Old jobs hold back retention${workers === 0 ? ', and there is no worker' : ''}`, 'warn']
  if (trouble === 'is behind') return ['Behind', 'warn']
  if (waiting > 0 && workers === 0) return ['Jobs wait, and there is no worker', trouble && 'warn']
  if (waiting + running + dying > 0) return ['Working', '']
  if (retrying > 0) return ['Failed jobs wait for their next attempt', '']
  return [delayed > 0 ? 'No job is due yet' : 'No jobs', 'calm']
}

export function QueueState({ queue }: { queue: QueueSummary }): JSX.Element {
  const [text, tone] = stateOf(queue)
  const letters = letterTroubleOf(queue)
  if (letters === '') return <span class={`lag ${tone}`}>{text}</span>
  const sentence = text === 'No jobs' ? capital(letters) : `${text}; ${letters}`
  return <span class={`lag ${tone === 'bad' ? tone : 'warn'}`}>{sentence}</span>
}
