/**
 * The two ways to ask for a redrive: by naming letters, and by letting the broker find a queue's letters page by page.
 * Runs on: main. Touches: the dead-letter topic (reads), and what redrive.ts touches.
 */
import { queueLimits } from '#core/base/config/queue-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { SendBackRequest, SendBackResponse } from '#core/wire/protocol/codecs.generated.js'
import { letterFactsOf, queueIsFull } from '#core/wire/protocol/dead-letter-headers.js'
import { rowOf } from '../auth/authorize.js'
import { letterTopicSetting } from '../figures/visible-queue.js'
import type { BaseServices } from '../front-end-services.js'
import { AsyncGate } from '../shards/async-gate.js'
import { invalid, shown } from '../validation/problem.js'
import { unknownQueue } from './coordinator-link.js'
import { partitionIdAt, type Place } from './letter-records.js'
import { PendingLetters } from './pending-letters.js'
import type { QueueCaller } from './queues.js'
import { Redrive } from './redrive.js'

export interface PageRequest {
  readonly group: string
  readonly toTopic: boolean
  /** The last page's `next`, or empty. */
  readonly after: string
  /** Resolves with the offsets that a filter lets pass, and with where it has stopped. */
  readonly match: ((place: Place, range: Range) => Promise<{ offsets: Set<number>; belowOffset: number }>) | undefined
}

export interface Range {
  readonly fromOffset: number
  readonly belowOffset: number
}

export interface Page {
  sent: number
  missing: number
  /** Empty at the end. */
  next: string
}

/** What is left to do in a partition. The end is fixed at the start, so that jobs which fail again aren't chased. */
interface Cursor {
  partition: number
  fromOffset: number
  belowOffset: number
}

/** Each may hold a page of letters, and a batch of any size. */
const concurrentRedrives = 4

export class Redrives {
  private readonly services: BaseServices
  private readonly gate: AsyncGate

  constructor(services: BaseServices) {
    this.services = services
    this.gate = new AsyncGate({ name: 'reads', window: concurrentRedrives, nowMs: services.context.loop.nowMs })
  }

  async named(caller: QueueCaller, request: SendBackRequest): Promise<SendBackResponse> {
    const { services } = this
    const { partition, offsets, readOffset } = request
    services.admission.admit(caller, 'SendBack', request.topic)
    const place = { topic: services.topicNamed(caller, request.topic), partition }
    const { partitionId } = services.partitionNamed(caller, request.topic, partition)
    if (offsets.length > queueLimits.lettersPerRequest) {
      throw invalid(`the request names ${offsets.length} letters; expected at most ${queueLimits.lettersPerRequest}`)
    }
    return this.gate.run(caller.account, async () => {
      const { offset: endOffset } = await services.questions.of(caller).offsetAt(partitionId, -1)
      const pending = new PendingLetters(services, caller, place, Math.max(readOffset, Math.min(endOffset, ...offsets)))
      for (const offset of offsets) {
        const record = offset >= 0 && offset < endOffset ? await pending.recordOf({ offset }) : undefined
        const facts = record && letterFactsOf(record.headers)
        if (facts !== undefined && !facts.isMark && facts.group !== '') pending.add(facts, offset)
      }
      const letters = [...pending.byId.values()]
      const redrive = new Redrive(services, caller, pending, request)
      await redrive.authorize()
      await redrive.send(letters)
      const byOffset = new Map(letters.map(({ offset, facts }) => [offset, redrive.outcomes.get(facts.id)]))
      const outcomes = offsets.map((offset) => byOffset.get(offset) ?? 'gone')
      return {
        outcomes: outcomes.map((outcome) => (typeof outcome === 'string' ? outcome : 'refused')),
        problem: outcomes.find((outcome) => typeof outcome !== 'string')?.message ?? '',
      }
    })
  }

  /** If it fails after it has sent letters, it reports those. The next page then gets the error. */
  async page(caller: QueueCaller, request: PageRequest): Promise<Page> {
    const { services } = this
    const { group } = request
    services.admission.admit(caller, 'RedriveJobs', group)
    const cursor = cursorOf(request.after)
    const { entries, exists } = await services.queues.admin.stored(caller, group)
    if (!exists) throw unknownQueue(group)
    const name = entries[letterTopicSetting] ?? ''
    if (name === '' || !services.admission.rights.allows(caller, rowOf('SendBack'), name)) throw noLetters(group, name)
    const topic = services.topicNamed(caller, name)
    const page = { sent: 0, missing: 0, next: '' }
    await this.gate.run(caller.account, async () => {
      const { loop } = services.context
      const untilMs = loop.nowMs() + queueLimits.redrivePageMs
      try {
        while (cursor.partition < topic.partitions.length) {
          await this.advance(caller, request, { topic, partition: cursor.partition }, cursor, page)
          if (cursor.fromOffset < cursor.belowOffset) break
          Object.assign(cursor, { partition: cursor.partition + 1, fromOffset: 0, belowOffset: 0 })
          if (loop.nowMs() >= untilMs) break
        }
      } catch (error) {
        if (page.sent === 0) throw error
      }
    })
    const { partition, fromOffset, belowOffset } = cursor
    return { ...page, next: partition < topic.partitions.length ? `${partition}-${fromOffset}-${belowOffset}` : '' }
  }

  /** Sends some letters of the cursor's partition, and moves the cursor past them. */
  private async advance(caller: QueueCaller, request: PageRequest, place: Place, cursor: Cursor, page: Page) {
    const { services } = this
    const { loop } = services.context
    if (cursor.belowOffset === 0) {
      cursor.belowOffset = (await services.questions.of(caller).offsetAt(partitionIdAt(place), -1)).offset
    }
    if (cursor.fromOffset >= cursor.belowOffset) return
    const matches = await request.match?.(place, cursor)
    let { belowOffset } = matches ?? cursor
    const pending = new PendingLetters(services, caller, place, cursor.fromOffset)
    await pending.catchUp((facts, offset) => {
      if (offset >= belowOffset || !facts.isOfQueue || facts.group !== request.group) return
      if (pending.byId.size === queueLimits.lettersPerPage) belowOffset = offset
      else if (matches?.offsets.has(offset) !== false) pending.add(facts, offset)
    })
    const redrive = new Redrive(services, caller, pending, request)
    await redrive.authorize()
    const left = [...pending.byId.values()]
    for (const untilMs = loop.nowMs() + queueLimits.redrivePageMs; left.length > 0 && loop.nowMs() < untilMs;) {
      const letters = left.splice(0, queueLimits.lettersPerRequest)
      const outcomes = () => letters.map(({ facts }) => redrive.outcomes.get(facts.id) ?? 'gone')
      await redrive.send(letters).finally(() => (page.sent += outcomes().filter((one) => one === 'sent').length))
      for (const [index, outcome] of outcomes().entries()) {
        if (outcome === 'full') throw queueIsFull(request.group)
        if (outcome !== 'sent' && outcome !== 'gone') page.missing++
        cursor.fromOffset = letters[index]!.offset + 1
      }
    }
    if (left.length === 0) cursor.fromOffset = belowOffset
  }
}

function cursorOf(after: string): Cursor {
  const [, partition, fromOffset, belowOffset] = /^(\d{1,9})-(\d{1,15})-(\d{1,15})$/.exec(after || '0-0-0') ?? []
  if (partition === undefined) throw invalid(`after is ${shown(after)}; expected the last answer's next`)
  return { partition: Number(partition), fromOffset: Number(fromOffset), belowOffset: Number(belowOffset) }
}

/** It doesn't name the topic, which the caller may not be allowed to see. */
function noLetters(group: string, name: string): StreamBusError {
  if (name !== '') {
    const message = `you have no permission to read the dead-letter topic of queue ${shown(group)}`
    return new StreamBusError('TOPIC_AUTHORIZATION_FAILED', message)
  }
  const remedy = `Set ${letterTopicSetting}.`
  return new StreamBusError('INVALID_REQUEST', `queue ${shown(group)} has no dead-letter topic`, { remedy })
}
