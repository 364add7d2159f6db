/**
 * Which copies raft counts as members of a set, and the next step toward those that the metadata wants.
 * Runs on: shards, recovery. Touches: the bytes it is given. Big-endian.
 *
 *   version i64 | count u32, voters i64 | count u32, learners i64
 */
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { SetMember } from '../placement/cluster-image.js'
import { ConfChangeType } from '../metadata/raft/raft-types.js'

export interface Membership {
  /** The placement version of the leader that decided it. */
  readonly version: number
  readonly voters: readonly number[]
  readonly learners: readonly number[]
}

export interface MemberStep {
  /** A ConfChangeType value. */
  readonly type: number
  readonly id: number
}

/** A change carries the resulting membership, so that recovery can apply it without raft. */
export interface MemberChange extends MemberStep {
  readonly result: Membership
}

/** Until the first change, the members are the set's founders. */
export const unchanged: Membership = { version: 0, voters: [], learners: [] }

export function encodeMembership({ version, voters, learners }: Membership): Uint8Array {
  const writer = new ByteWriter()
  writer.i64(version)
  for (const ids of [voters, learners]) {
    writer.count(ids.length)
    for (const id of ids) writer.i64(id)
  }
  return writer.written()
}

export function readMembership(reader: ByteReader): Membership {
  const ids = (): number[] => Array.from({ length: reader.count() }, () => reader.i64())
  return { version: reader.i64(), voters: ids(), learners: ids() }
}

export function changeOf(before: Membership, { type, id }: MemberStep, version: number): MemberChange {
  if (type === ConfChangeType.updateNode) return { type, id, result: { ...before, version } }
  const voters = before.voters.filter((other) => other !== id)
  const learners = before.learners.filter((other) => other !== id)
  if (type === ConfChangeType.addNode) voters.push(id)
  if (type === ConfChangeType.addLearner) learners.push(id)
  return { type, id, result: { version, voters, learners } }
}

/** New copies come first, so that the set never has fewer than it should. A leader never removes itself. */
export function nextMemberStep(
  { voters, learners }: Membership,
  wanted: readonly SetMember[],
  leader: number,
  isInSync: (raftId: number) => boolean,
): MemberStep | undefined {
  const staying = wanted.filter(({ state }) => state !== 'leaving').map(({ raftId }) => raftId)
  const keepsMajority = (ids: number[]): boolean => ids.filter(isInSync).length > ids.length / 2
  const givenUp = learners.find((id) => !staying.includes(id))
  if (givenUp !== undefined) return { type: ConfChangeType.removeNode, id: givenUp }
  const missing = staying.find((id) => !voters.includes(id) && !learners.includes(id))
  if (missing !== undefined) return { type: ConfChangeType.addLearner, id: missing }
  const ready = learners.find(isInSync)
  if (ready !== undefined) return { type: ConfChangeType.addNode, id: ready }
  if (learners.length > 0) return undefined
  const leaving = voters.find(
    (id) => id !== leader && !staying.includes(id) && keepsMajority(voters.filter((other) => other !== id)),
  )
  return leaving === undefined ? undefined : { type: ConfChangeType.removeNode, id: leaving }
}
