/**
 * Requests to a stream's machine and its replies, as bytes. The same bytes travel between threads and brokers.
 * Runs on: main, shards. Touches: nothing.
 */
import { streamLimits } from '#core/base/config/stream-limits.js'
import { blob, count, flag, list, optional, struct, trailing, union } from './packing.js'
import type * as commands from './stream-commands.js'
import * as record from './stream-record.js'
import type { ForkOrigin, ProducerClaim } from './stream-state.js'
import type { TraceHeader } from '#core/storage/log/traced-batch.js'

const maxItems = 100_000
const content = {
  closes: flag,
  messages: list('messages', streamLimits.messages, blob),
  traceHeaders: trailing(list('trace headers', 2, struct<TraceHeader>({ key: blob, value: blob }))),
}

export const requestLayout = struct<commands.StreamRequest>({
  key: record.keyLayout,
  command: union<commands.MachineCommand>({
    create: {
      contentType: record.typeLayout,
      ...record.lifetimeFields,
      fork: optional(struct<ForkOrigin>(record.originFields)),
      grant: optional(struct<commands.ForkGrant>({ forkId: count, generation: count, depth: count })),
      owner: count,
      ...content,
    },
    append: {
      contentType: optional(record.typeLayout),
      seq: record.seqLayout,
      producer: optional(struct<ProducerClaim>(record.claimFields)),
      firstOffset: optional(count),
      ...content,
      checksum: trailing(count),
    },
    head: { touches: flag, position: optional(count) },
    delete: {},
    countFork: { fork: record.forkLayout, firstOffset: count, position: count },
    uncountFork: { forkId: count },
    oldestFork: {},
    fenceFork: { forkId: count },
    load: { endOffset: count, headers: list('headers', maxItems, blob) },
    beginSweep: {},
    endSweep: {
      ticket: count,
      counts: list('owners', maxItems, struct<commands.OwnerCount>({ owner: count, streams: count })),
      dueMs: optional(count),
      deadBelow: count,
    },
  }),
})

const verdictFields = {
  state: record.stateLayout,
  endOffset: count,
  producer: optional(struct<Omit<ProducerClaim, 'id'>>({ epoch: count, seq: count })),
  seek: optional(struct<commands.Seek>({ position: count, offset: count })),
}

export const replyLayout = struct<commands.StreamReply>({
  outcome: union<commands.MachineOutcome>({
    created: verdictFields,
    found: verdictFields,
    appended: verdictFields,
    repeated: verdictFields,
    done: verdictFields,
    deleted: verdictFields,
    conflict: verdictFields,
    closed: verdictFields,
    wrongType: verdictFields,
    staleSeq: verdictFields,
    staleEpoch: verdictFields,
    epochNotAtZero: verdictFields,
    gap: verdictFields,
    missing: {},
    sourceMissing: {},
    sourceDeleted: {},
    sweep: { ticket: count, endOffset: count, deadBelow: count },
    ok: {},
    reserved: { forkId: count },
    fork: { fork: record.forkLayout },
    cold: { endOffset: count },
    reused: verdictFields,
  }),
  released: record.sourceLayout,
})
