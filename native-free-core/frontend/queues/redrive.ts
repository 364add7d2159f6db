/**
 * Sends dead letters back, each once, whoever else does the same and whoever dies meanwhile.
 * Runs on: main. Touches: the coordinators, the dead-letter topic, the original topics, the audit log.
 *
 * - For a queue's letter, the coordinator decides; see coordinators/share/redrives.ts.
 * - For a consumer group's letter, the append of its copy decides.
 * - A deleted job that is added again needs writes to two topics. A first mark says where to look for the new job.
 *   Whoever finds that mark appends the job unless it is there, and then the mark that covers the letter.
 */
import { textOfUtf8 } from '#core/base/bytes/utf8.js'
import { requireLevel } from '#core/cluster/metadata/feature-level.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Asked } from '#core/coordinators/share/messages.js'
import type { RecordReader } from '#core/storage/log/record-batch.js'
import {
  addsHeader,
  againHeader,
  deadLetterPrefix,
  isLetterHeader,
  omittedHeader,
} from '#core/wire/protocol/dead-letter-headers.js'
import { audited } from '../auth/audit.js'
import { rowOf } from '../auth/authorize.js'
import { letterTopicSetting } from '../figures/visible-queue.js'
import type { BaseServices } from '../front-end-services.js'
import { type Appended, type Appending, appendOnce, patienceFor } from './append-once.js'
import { unknownQueue } from './coordinator-link.js'
import { FailedJobs } from './failed-jobs.js'
import { copyOf, type Draft, markRecord, partitionIdAt, placeIn, withHeaders } from './letter-records.js'
import type { PendingLetter, PendingLetters } from './pending-letters.js'
import type { QueueCaller } from './queues.js'

/** `full`: the queue has no space for the job now. */
export type Redriven = Appended | 'full'

type FoundJob = Asked<'sendBack'>['jobs'][number]

/** Marks a job that was added from a letter's copy, with the letter's id. */
const addedHeader = `${deadLetterPrefix}added`
const [fetchRow, produceRow] = [rowOf('Fetch'), rowOf('Produce')]

const idOf = ({ facts }: PendingLetter): string => facts.id

/** Pages import this file's types, so their older library applies. It lacks `Map.groupBy`. */
function groupedBy<Key>(letters: Iterable<PendingLetter>, keyOf: (letter: PendingLetter) => Key) {
  const groups = new Map<Key, PendingLetter[]>()
  for (const letter of letters) {
    const key = keyOf(letter)
    if (groups.get(key)?.push(letter) === undefined) groups.set(key, [letter])
  }
  return groups
}

/** Splits letters into those of one group and one original topic. */
function bySource(letters: Iterable<PendingLetter>): Iterable<PendingLetter[]> {
  return groupedBy(letters, ({ facts }) => `${facts.isOfQueue} ${facts.topic} ${facts.group}`).values()
}

export class Redrive {
  /** By id. A letter without an outcome was sent back by someone else. */
  readonly outcomes = new Map<string, Redriven>()
  private readonly services: BaseServices
  private readonly caller: QueueCaller
  private readonly pending: PendingLetters
  private readonly toTopic: boolean

  /** The caller may read the dead-letter topic. */
  constructor(services: BaseServices, caller: QueueCaller, pending: PendingLetters, options: { toTopic: boolean }) {
    this.services = services
    this.caller = caller
    this.pending = pending
    this.toTopic = options.toTopic
  }

  /** Throws unless the caller may send all pending letters back. Call it first, so that a refusal changes nothing. */
  async authorize(): Promise<void> {
    const { services, caller } = this
    const { admission } = services
    requireLevel(services.context.cluster.image(), 11, 'sending dead letters back')
    const { topic: letterTopic } = this.pending.place
    const requireWritable = (topic: TopicImage): void =>
      admission.requireWritable({ kind: 'addToTransaction', topic, principal: caller.principal })
    for (const [first] of bySource(this.pending.byId.values())) {
      const { isOfQueue, group, topic } = first!.facts
      if (isOfQueue) {
        admission.rights.enforce(caller, rowOf('RedriveJobs'), group)
        admission.rights.enforce(caller, fetchRow, topic)
        if (this.toTopic) admission.rights.enforce(caller, produceRow, topic)
        const { entries, exists } = await services.queues.admin.stored(caller, group)
        if (!exists && !this.toTopic) throw unknownQueue(group)
        // The broker writes a queue's marks as it writes its letters, but only to the topic that was chosen for that.
        if (entries[letterTopicSetting] !== letterTopic.name)
          admission.rights.enforce(caller, produceRow, letterTopic.name)
        const source = this.topicNamed(topic)
        if (this.toTopic && source !== undefined) requireWritable(source)
      } else admission.rights.enforce(caller, produceRow, letterTopic.name)
      requireWritable(letterTopic)
    }
  }

  /** Takes up to `queueLimits.lettersPerRequest` letters. */
  async send(letters: readonly PendingLetter[]): Promise<void> {
    await this.pending.catchUp()
    for (const own of bySource(this.stillPending(letters))) {
      const { isOfQueue, group, topic } = own[0]!.facts
      if (!isOfQueue) {
        await this.appendMarks(own, (letter) => this.copyFor(letter))
        continue
      }
      const details = { topic, jobs: own.length }
      const what = {
        operation: 'RedriveJobs',
        resource: 'group',
        resourceName: group,
        details,
        isAllowed: true,
      } as const
      await audited(this.services.context.audit, this.caller, what, () => this.sendJobs(own))
    }
  }

  private stillPending(letters: readonly PendingLetter[]): PendingLetter[] {
    return letters.filter((letter) => this.pending.byId.has(idOf(letter)))
  }

  private topicNamed(name: string): TopicImage | undefined {
    return this.services.context.cluster.image().topicByName(name)
  }

  private async appendMarks(
    letters: readonly PendingLetter[],
    draftOf: (letter: PendingLetter) => ReturnType<Appending['draftOf']>,
  ): Promise<void> {
    const { pending } = this
    const outcomes = await appendOnce(this.services, this.caller, {
      place: pending.place,
      fromOffset: pending.readOffset,
      ids: this.stillPending(letters).map(idOf),
      idOf: (record) => pending.idCoveredBy(record),
      draftOf: (id) => draftOf(pending.byId.get(id)!),
      isBare: letters[0]?.facts.isOfQueue === true,
    })
    for (const [id, outcome] of outcomes) this.outcomes.set(id, outcome)
  }

  // ---- consumer groups

  /** A letter that was stored without its content gets that from the original, while the topic has it. */
  private async copyFor(letter: PendingLetter): Promise<Draft | undefined> {
    const { services, caller } = this
    const { facts } = letter
    const again = [[againHeader, facts.group]] as const
    const record = await this.pending.recordOf(letter)
    if (record === undefined) return undefined
    const copy = copyOf(record, (name) => name === omittedHeader)
    if (facts.omitted === '') return withHeaders(copy, again)
    const topic = this.topicNamed(facts.topic)
    if (topic === undefined || !services.admission.rights.allows(caller, fetchRow, topic.name)) return undefined
    const original = await new FailedJobs(services, caller, topic).recordOf(facts)
    if (original === undefined) return undefined
    const content = copyOf(original, (name) => name.startsWith(deadLetterPrefix))
    return withHeaders({ ...content, headers: [...content.headers, ...copy.headers] }, again)
  }

  // ---- queues

  private async sendJobs(letters: readonly PendingLetter[]): Promise<void> {
    const topic = this.topicNamed(letters[0]!.facts.topic)
    const found = new Map<PendingLetter, FoundJob>()
    if (topic !== undefined) {
      const jobs = new FailedJobs(this.services, this.caller, topic)
      for (const letter of letters) {
        const { partition, offset, timestampMs: timeMs, omitted } = letter.facts
        // The letter of a record that couldn't be read lacks the timestamp.
        const job = await jobs.rangeOf({ partition, offset, timestampMs: timeMs < 0 && omitted ? undefined : timeMs })
        if (job !== undefined) found.set(letter, { partition, job: { ...job, timeMs } })
      }
      await this.reopen(topic, found)
    }
    const missing = this.stillPending(letters.filter((letter) => !found.has(letter)))
    for (const letter of missing) this.outcomes.set(idOf(letter), 'missing')
    if (this.toTopic && topic !== undefined) await this.addAgain(topic, missing)
  }

  private async reopen({ topicId }: TopicImage, found: Map<PendingLetter, FoundJob>) {
    const { services, caller, pending } = this
    const { topic, partition } = pending.place
    let letters = [...found.keys()]
    const group = letters[0]?.facts.group ?? ''
    const pause = patienceFor(
      services,
      `queue ${group} to store letters or marks; \`queue describe\` names any obstacle`,
    )
    for (let token = ''; letters.length > 0; letters = this.stillPending(letters)) {
      const coveredOffset = pending.readOffset - 1
      const jobs = letters.map((letter) => found.get(letter)!)
      const asked = { group, token, topicId, jobs, letters: { topic: topic.name, partition, coveredOffset } }
      const answer = await services.queues.link.ask(caller, 'sendBack', asked)
      if (answer.outcomes !== null) return this.finish(letters, answer.outcomes, coveredOffset)
      if (token !== '' || answer.token === '') await pause()
      token = answer.token
      await pending.catchUp()
    }
  }

  private async finish(
    letters: PendingLetter[],
    outcomes: readonly ('sent' | 'open' | 'full')[],
    coveredOffset: number,
  ) {
    const { pending } = this
    for (const [index, outcome] of outcomes.entries()) {
      if (outcome !== 'open') this.outcomes.set(idOf(letters[index]!), outcome)
    }
    const having = (outcome: string): PendingLetter[] => letters.filter((_, index) => outcomes[index] === outcome)
    await this.appendMarks(having('open'), ({ facts }) => markRecord(pending.place, facts, coveredOffset))
    // The jobs go back whatever happens here. The wait only spares the caller from seeing their letters once more.
    const pause = patienceFor(this.services, 'the marks')
    const awaitMarks = async (): Promise<void> => {
      while (this.stillPending(having('sent')).length > 0) await pause().then(() => pending.catchUp())
    }
    await awaitMarks().catch(() => {})
  }

  // ---- jobs that their topic has deleted

  private async addAgain(topic: TopicImage, letters: readonly PendingLetter[]): Promise<void> {
    const { services, caller, pending } = this
    await this.announce(topic, letters)
    const announced = this.stillPending(letters).filter(({ addsFrom }) => addsFrom !== undefined)
    const startOf = ({ addsFrom }: PendingLetter): [number, number] => {
      const [, partition = 0, offset = 0] = /^(\d{1,9}):(\d{1,15})$/.exec(addsFrom!) ?? []
      return [Number(partition) % topic.partitions.length, Number(offset)]
    }
    const added: PendingLetter[] = []
    for (const letter of letters) if (!pending.byId.has(idOf(letter))) this.outcomes.delete(idOf(letter))
    for (const [partition, own] of groupedBy(announced, (letter) => startOf(letter)[0])) {
      const outcomes = await appendOnce(services, caller, {
        place: { topic, partition },
        fromOffset: Math.min(...own.map((letter) => startOf(letter)[1])),
        ids: own.map(idOf),
        idOf: addedIdOf,
        draftOf: (id) => this.jobFrom(pending.byId.get(id)!),
      })
      for (const [id, outcome] of outcomes) {
        if (outcome === 'sent' || outcome === 'gone') added.push(pending.byId.get(id)!)
        else this.outcomes.set(id, outcome)
      }
    }
    await this.appendMarks(added, ({ facts }) => markRecord(pending.place, facts, pending.readOffset - 1))
  }

  /** Gives each letter a mark that covers nothing new, and says where its job's partition ends now. */
  private async announce(topic: TopicImage, letters: readonly PendingLetter[]): Promise<void> {
    const { services, caller, pending } = this
    const ends = new Map<number, number>()
    await appendOnce(services, caller, {
      place: pending.place,
      fromOffset: pending.readOffset,
      ids: letters.filter(({ addsFrom }) => addsFrom === undefined).map(idOf),
      idOf: (record) => pending.idCoveredBy(record),
      async draftOf(id) {
        const letter = pending.byId.get(id)!
        const record = await pending.recordOf(letter)
        if (record === undefined || !hasContent(letter, record)) return undefined
        const place = placeIn(topic, record.key, letter.facts.partition >>> 0)
        const { partition } = place
        if (!ends.has(partition))
          ends.set(partition, (await services.questions.offsetAt(partitionIdAt(place), -1)).offset)
        const start = [[addsHeader, `${partition}:${ends.get(partition)}`]] as const
        return markRecord(pending.place, letter.facts, letter.offset - 1, start)
      },
      isBare: true,
    })
    await pending.catchUp()
  }

  private async jobFrom(letter: PendingLetter): Promise<Draft | undefined> {
    const record = await this.pending.recordOf(letter)
    if (record === undefined || !hasContent(letter, record)) return undefined
    return withHeaders(copyOf(record, isLetterHeader), [[addedHeader, idOf(letter)]])
  }
}

function hasContent({ facts }: PendingLetter, { key, value }: RecordReader): boolean {
  return facts.omitted === '' && (key !== null || value !== null)
}

function addedIdOf({ headerCount, headers }: RecordReader): string | undefined {
  const value = headerCount === 0 ? undefined : headers.find(({ key }) => key === addedHeader)?.value
  return value ? textOfUtf8(value, 0, value.length) : undefined
}
