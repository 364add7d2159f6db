/**
 * A client of a simulation that commits offsets of groups without members, and reads them back. Each commit has a
 * number, the text with its offset.
 * Runs on: the process that simulates.
 *
 * | seen                       | must be                                                                       |
 * |----------------------------|-------------------------------------------------------------------------------|
 * | the number of a commit     | at or above all that was acknowledged or read when the question was sent, or  |
 * |                            | one that a lost connection may have brought late; and one that was sent       |
 * | an error                   | one that what happened to the broker, or to the topic, explains               |
 */
import { errorNameOf } from '#core/base/errors/error-table.js'
import {
  readCommitOffsetsResponse,
  readFetchOffsetsResponse,
  writeCommitOffsetsRequest,
  writeFetchOffsetsRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { checkExcuse, type SimPartition, Violation } from './registry.js'
import { type ClientOptions, SimClient } from './sim-client.js'

interface Committed {
  readonly partition: SimPartition
  sent: number
  /** Acknowledged, or read. */
  known: number
  /** Commits up to this one may lie below a late one, also if their answers are still to come. */
  overtaken: number
  /** Sent over connections that ended first: the broker may still find them, behind later ones. */
  readonly late: Set<number>
}

const groupCount = 5
const maxUnanswered = 8

export class CommittingClient extends SimClient {
  /** By group, then by partition id. */
  private readonly groups = new Map<string, Map<number, Committed>>()
  private next = 1
  /** Groups that have to be read once more before all is well. */
  private readonly unchecked = new Set<string>()

  constructor(options: ClientOptions) {
    super(options)
    for (let index = 0; index < groupCount; index++) this.groups.set(`${options.name}, group ${index}`, new Map())
  }

  get unfinished(): string | undefined {
    return this.unchecked.size > 0 ? `${this.name} has not read ${[...this.unchecked].join(', ')}` : undefined
  }

  override finish(): void {
    super.finish()
    for (const group of this.groups.keys()) this.unchecked.add(group)
  }

  protected ready(): void {}

  protected act(): void {
    if (this.unansweredCount >= maxUnanswered) return
    if (this.isEnding) {
      for (const group of this.unchecked) this.read(group)
      return
    }
    const group = this.random.pick([...this.groups.keys()])
    const partitions = this.registry.live.filter(({ isPlaced }) => isPlaced)
    if (partitions.length === 0 || this.random.chance(0.3)) this.read(group)
    else this.commit(group, this.random.pick(partitions))
  }

  private commit(group: string, partition: SimPartition): void {
    const { partitionId, topicId, name } = partition
    const ofGroup = this.groups.get(group)!
    const committed = ofGroup.get(partitionId) ?? {
      partition,
      sent: -1,
      known: -1,
      overtaken: -1,
      late: new Set<number>(),
    }
    ofGroup.set(partitionId, committed)
    const commit = this.next++
    committed.sent = commit
    const number = Number(/-(\d+) /.exec(name)![1])
    const offset = this.random.between(0, partition.knownEnd)
    const offsets = [{ topicId, partition: number, offset, leaderEpoch: 0, metadata: String(commit) }]
    const what = `${this.name}: commit ${commit} for ${name} in ${group}`
    this.ask(
      'CommitOffsets',
      (body) => writeCommitOffsetsRequest(body, { group, memberId: '', memberEpoch: -1, offsets }),
      ({ isLost, error, body }) => {
        if (isLost) return void committed.late.add(commit)
        if (error !== undefined) return this.excuse(error.code, what, partition)
        const [problem] = readCommitOffsetsResponse(body).problems
        if (problem !== undefined) return checkExcuse(problem.code, what, this.excuses, partition)
        if (commit > committed.overtaken) committed.known = Math.max(committed.known, commit)
      },
    )
  }

  private read(group: string): void {
    const ofGroup = this.groups.get(group)!
    const knownThen = new Map(Array.from(ofGroup, ([partitionId, { known }]) => [partitionId, known]))
    this.ask(
      'FetchOffsets',
      (body) => writeFetchOffsetsRequest(body, { group, topicIds: [] }),
      ({ isLost, error, body }) => {
        if (isLost) return
        if (error !== undefined) return this.excuse(error.code, `${this.name}: FetchOffsets of ${group}`)
        const { offsets } = readFetchOffsetsResponse(body)
        for (const [partitionId, known] of knownThen) {
          const committed = ofGroup.get(partitionId)!
          const { partition, sent, late } = committed
          if (partition.mayBeGone) continue
          const number = Number(/-(\d+) /.exec(partition.name)![1])
          const found = offsets.find((one) => one.topicId === partition.topicId && one.partition === number)
          const commit = Number(found?.metadata ?? -1)
          const what = `${group} has commit ${commit} for ${partition.name}`
          if (late.delete(commit)) {
            committed.known = commit
            committed.overtaken = sent
          }
          // Another read may have met the late one first.
          else if (commit < Math.min(known, committed.known))
            throw new Violation(`${what}; it was known to have ${known}`)
          if (commit > sent) throw new Violation(`${what}; nobody sent more than ${sent}`)
          committed.known = Math.max(committed.known, commit)
        }
        if (this.isEnding) this.unchecked.delete(group)
      },
    )
  }

  private excuse(code: number, what: string, partition?: SimPartition): void {
    const { hadDiskErrors, isStopping } = this.excuses
    // Its shard writes nothing any more, or the topic for groups could not be created.
    if (errorNameOf(code) === 'COORDINATOR_NOT_AVAILABLE' && (hadDiskErrors || isStopping)) return
    checkExcuse(code, what, this.excuses, partition)
  }
}
