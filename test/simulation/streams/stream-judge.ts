/**
 * What must hold of every agreed batch and of every outcome. The judge keeps its own account of each stream.
 * Runs on: the test process.
 *
 * A message is "WRITER NUMBER PADDING". Writers named p... are producers, whose numbers must follow without a gap. The
 * numbers of the others must only rise.
 */
import { deepStrictEqual, ok } from 'node:assert'
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { type RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { StreamCommand, StreamOutcome } from '#core/coordinators/streams/stream-commands.js'
import { readStreamBatch, readStreamHeader, streamHeaderIn } from '#core/coordinators/streams/stream-record.js'
import type { StreamState } from '#core/coordinators/streams/stream-state.js'

interface Account {
  readonly partitionId: number
  state: StreamState
  /** By writer. */
  readonly numbers: Map<string, number>
  /** It was in use at this time, or later. */
  usedMs: number
}

export class StreamJudge {
  /** The streams that exist, deleted sources included. */
  readonly streams = new Map<string, Account>()
  /** By key: every state it has had, with the account of that stream. */
  private readonly pasts = new Map<string, { readonly state: StreamState; readonly account: Account }[]>()

  agreed(partitionId: number, batch: RecordBatchView): void {
    const { key, state, fromPosition, messages } = readStreamBatch(batch)
    const known = this.streams.get(key)
    const account = known ?? { partitionId, state, numbers: new Map(), usedMs: state.writtenMs }
    const firstOffset = known?.state.firstOffset ?? batch.baseOffset
    ok(state.firstOffset === firstOffset && state.lastOffset === batch.lastOffset, `${key} is another stream now`)
    ok(fromPosition === (known?.state.position ?? state.source?.position ?? 0), `${key}: state and data differ`)
    ok(known?.state.isClosed !== true || (state.isClosed && messages.length === 0), `${key} grows after its close`)
    ok(known?.state.life !== 'deleted' || state.life !== 'live', `${key} is back after its deletion`)
    if (known?.state.life === 'live' && state.life !== 'live' && state.ttlSeconds !== undefined) {
      ok(state.writtenMs >= known.usedMs + state.ttlSeconds * 1000, `${key} expires early`)
    }
    for (const message of messages) checkMessage(key, account, message)
    checkCounts(key, batch)
    account.state = state
    this.pastOf(key).push({ state, account })
    if (state.life === 'gone') this.streams.delete(key)
    else this.streams.set(key, account)
  }

  /** After each step. */
  check(logStartOf: (partitionId: number) => number): void {
    for (const [key, { state, partitionId }] of this.streams) {
      const { source, firstOffset } = state
      ok(firstOffset >= logStartOf(partitionId), `the start of ${key} was deleted`)
      if (source === undefined) continue
      ok(this.streams.get(source.key)?.state.firstOffset === source.firstOffset, `the fork ${key} has lost its source`)
    }
  }

  /** Call it when the command is sent, and what it returns with the outcome. */
  asked(key: string, command: StreamCommand, nowMs: number): (outcome: StreamOutcome) => void {
    const from = Math.max(0, this.pastOf(key).length - 1)
    const wanted = command.kind === 'append' ? command.firstOffset : undefined
    const isAbsent = (state?: StreamState) =>
      state === undefined || state.life === 'gone' || state.firstOffset !== (wanted ?? state.firstOffset)
    const wasAbsent = isAbsent(this.streams.get(key)?.state)
    return (outcome) => {
      const since = this.pastOf(key).slice(from)
      if (outcome.kind === 'missing') ok(wasAbsent || since.some(({ state }) => isAbsent(state)), `${key} is missing`)
      if (!('state' in outcome)) return
      const then = since.find(({ state }) => state.lastOffset === outcome.state.lastOffset)
      ok(then, `${key}: "${outcome.kind}" reports a state that is stale or not agreed`)
      deepStrictEqual(outcome.state, then.state, `${key}: "${outcome.kind}" reports another state than the log`)
      const isStored = outcome.kind === 'appended' || outcome.kind === 'repeated'
      const isRead = outcome.kind === 'found' && command.kind === 'head' && command.touches
      if (isStored || isRead) then.account.usedMs = Math.max(then.account.usedMs, nowMs)
      if (!isStored || command.kind !== 'append') return
      for (const [writer, number] of command.messages.map(partsOf)) {
        ok(number <= (then.account.numbers.get(writer) ?? -1), `${key} lacks an acknowledged message`)
      }
    }
  }

  private pastOf(key: string) {
    if (!this.pasts.has(key)) this.pasts.set(key, [])
    return this.pasts.get(key)!
  }
}

function partsOf(message: Uint8Array): [string, number] {
  const [writer, number] = decodeUtf8(message.subarray(0, 24)).split(' ')
  return [writer!, Number(number)]
}

function checkMessage(key: string, { numbers }: Account, message: Uint8Array): void {
  const [writer, number] = partsOf(message)
  const last = numbers.get(writer) ?? -1
  ok(writer.startsWith('p') ? number === last + 1 : number > last, `${key}: ${writer} has ${number} after ${last}`)
  numbers.set(writer, number)
}

function checkCounts(key: string, batch: RecordBatchView): void {
  const reader = new RecordReader().over(batch)
  while (reader.next());
  const { forks } = readStreamHeader(streamHeaderIn(reader.headers))
  ok(new Set(forks.map(({ forkId }) => forkId)).size === forks.length, `${key} counts a fork twice`)
}
