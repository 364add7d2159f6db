/**
 * Seeded histories of a key index: every answer must equal what a scan of the log finds. STREAMBUS_LONG=1 plays 500.
 * Runs on: the test process. Touches: nothing.
 */
import { deepStrictEqual, ok } from 'node:assert'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Expected, noBytes } from '#core/frontend/keys/key-query.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { nameOfKey } from '#workers/shared/key-runs/entry.js'
import { compacted } from '../../support/compaction.js'
import {
  batchOf,
  bytesOf,
  KeyIndexFixture,
  type LogRecord,
  type Pair,
  recordsIn,
} from '../../support/key-index-fixture.js'
import { type Random, seedOfRun, withSeedAsync } from '../../../bench/support/random.js'

const long = 'a'.repeat(1024)
const oddKeys = ['', '\0', 'a', 'a\0', '\xff', long, `${long}1`, `${long}2`, `b${long}`, `c${long}`, `d${long}`]
const allKeys = [...oddKeys, ...Array.from({ length: 30 }, (_, index) => `${'ab'[index % 2]}/${index}`)]
const names = new Map(allKeys.map((key) => [key, nameOfKey(bytesOf(key))]))

class History {
  private readonly random: Random
  private readonly world: KeyIndexFixture
  private syncedOffset = 0

  constructor(random: Random) {
    this.random = random
    this.world = new KeyIndexFixture(random, { partitionBytes: random.pick([1500, 6000]), unstoredLogBytes: 20_000 })
    this.world.index(random.pick(['latest', 'all'] as const))
    this.world.meanwhile = () => void (random.chance(0.05) && this.produce())
  }

  async play(): Promise<void> {
    const { random, world } = this
    const faults = [this.kill, this.cutPower, this.loseTail, this.damage, this.trim, this.compact, this.switchMode]
    const checks = [this.checkLatest, this.checkList, this.checkRange, this.checkWrites]
    for (let round = 0; round < 60; round++) {
      for (let count = random.below(5); count > 0; count--) this.produce()
      for (let count = random.below(8); count > 0; count--) await world.step()
      if (random.chance(0.3)) random.pick(faults).call(this)
      await world.finish(random.pick(checks).call(this))
    }
    // That would be the last line of defence: the checks at the start must find every stale run.
    ok(!/another key|log ends|failed and/.test(world.warnings.join()), world.warnings.join('\n'))
  }

  private produce(): void {
    const { random } = this
    const pair = (): Pair => [
      random.chance(0.05) ? null : random.pick(allKeys),
      random.chance(0.2) ? null : random.hex(6),
    ]
    this.world.produce(batchOf(Array.from({ length: random.between(1, 8) }, pair), random.chance(0.1) ? 1 : 0))
  }

  private kill(): void {
    this.world.restart()
  }

  private cutPower(): void {
    this.world.disk.cutPower()
    this.world.disk.restart()
    this.kill()
  }

  /** Other records take the lost offsets before the index looks. */
  private loseTail(): void {
    const { world, random } = this
    const endOffset = Math.max(this.syncedOffset, world.logStartOffset, world.logEndOffset - random.below(100))
    world.batches = world.batches.filter(({ view }) => view.baseOffset < endOffset)
    for (let count = random.below(30); count > 0; count--) this.produce()
    this.kill()
  }

  private damage(): void {
    const { disk, runPaths } = this.world
    if (runPaths.length === 0) return
    const path = this.random.pick(runPaths)
    if (this.random.chance(0.3) || disk.sizeOf(path) === 0) disk.remove(path)
    else disk.flipBit(path, this.random.below(disk.sizeOf(path)), this.random.below(8))
  }

  private trim(): void {
    this.world.logStartOffset = this.random.between(this.world.logStartOffset, this.world.logEndOffset)
  }

  /** Compressed batches stay as they are, and so do the tombstones that hide their records. */
  private compact(): void {
    const { world } = this
    const latest = this.latestBelow(world.logEndOffset)
    const packed = world.batches.flatMap(({ view, records }) => (view.codec === 0 ? [] : records.map(({ key }) => key)))
    const kept = [...latest.values()].filter(({ key, value }) => value !== null || packed.includes(key))
    world.batches = world.batches.flatMap((batch, index) => {
      if (batch.view.codec !== 0) return batch
      // `compacted` numbers the records as if the batch had no gaps yet.
      const bytes = compacted(batch.view.bytes, (offset) =>
        kept.includes(batch.records[offset - batch.view.baseOffset]!),
      )
      const records = recordsIn(bytes)
      return records.length > 0 || index === world.batches.length - 1
        ? { view: new RecordBatchView(bytes), records }
        : []
    })
    // Only synced records are compacted, so none of these can be lost any more.
    this.syncedOffset = world.logEndOffset
  }

  private switchMode(): void {
    this.world.index(this.random.pick(['latest', 'all'] as const))
  }

  private latestBelow(endOffset: number): Map<string | null, LogRecord> {
    return new Map(this.world.recordsBelow(endOffset).map((record) => [record.key, record]))
  }

  private versionOf(key: string, endOffset: number): number {
    const record = this.latestBelow(endOffset).get(key)
    return record === undefined || record.value === null ? Expected.noValue : record.offset
  }

  private async checkLatest(): Promise<void> {
    const key = this.random.pick(allKeys)
    const acknowledged = this.world.logEndOffset
    const { record, endOffset } = await this.world.keys.latest(0, bytesOf(key))
    ok(endOffset >= acknowledged)
    deepStrictEqual(record?.value ? record.offset : Expected.noValue, this.versionOf(key, endOffset))
  }

  private async checkList(): Promise<void> {
    const prefix = this.random.pick(['', '', 'a', 'b/1', long])
    const limits = { limit: this.random.between(3, 40), maxBytes: this.random.between(500, 10_000) }
    let cursor = noBytes
    do {
      const page = await this.world.keys.list(0, bytesOf(prefix), { ...limits, cursor })
      const [from, to] = [cursor, page.cursor].map((bytes) => Buffer.from(bytes).toString('latin1')) as [string, string]
      const nameOf = ({ key }: LogRecord): string => names.get(key!)!
      const live = [...this.latestBelow(page.endOffset).values()].filter(
        ({ key, value }) => value && key?.startsWith(prefix),
      )
      const expected = live.filter((record) => nameOf(record) >= from && (to === '' || nameOf(record) < to))
      expected.sort((one, other) => (nameOf(one) < nameOf(other) ? -1 : 1))
      deepStrictEqual(recordsIn(page.batches), expected)
      ok(expected.length <= limits.limit)
      cursor = page.cursor
    } while (cursor.length > 0)
  }

  private async checkRange(): Promise<void> {
    const { random, world } = this
    if (world.mode !== 'all') return this.checkLatest()
    const key = random.pick(allKeys)
    const [fromOffset, belowOffset] = [random.below(world.logEndOffset), world.logEndOffset - random.below(10)]
    const isWanted = ({ key: own, offset }: LogRecord): boolean =>
      own === key && offset >= Math.max(fromOffset, world.logStartOffset) && offset < belowOffset
    const isBackward = random.chance(0.5)
    const options = { fromOffset, belowOffset, isBackward, limit: random.between(1, 9), maxBytes: random.below(3000) }
    const kind = random.pick(['records', 'batches'] as const)
    const found: LogRecord[] = []
    for (let nextOffset = 0; nextOffset >= 0; options[isBackward ? 'belowOffset' : 'fromOffset'] = nextOffset) {
      const page = await world.keys[kind](0, bytesOf(key), options)
      found.push(...recordsIn(page.batches).filter((record) => kind === 'records' || isWanted(record)))
      nextOffset = page.nextOffset
    }
    if (isBackward && kind === 'batches') found.sort((one, other) => other.offset - one.offset)
    deepStrictEqual(isBackward ? found.reverse() : found, world.recordsBelow(belowOffset).filter(isWanted))
  }

  /** Three writers race with the same expectation. */
  private async checkWrites(): Promise<void> {
    const { random, world } = this
    const key = random.pick(allKeys)
    const startOffset = world.logEndOffset
    const expected = this.versionOf(key, startOffset)
    const write = () =>
      world.keys.write(0, batchOf([[key, random.hex(6)]]), expected).then(
        (offset) => deepStrictEqual(this.versionOf(key, offset), expected),
        ({ name }: StreamBusError) => {
          deepStrictEqual(name, 'KEY_CHANGED')
          ok(this.latestBelow(world.logEndOffset).get(key)!.offset >= startOffset, 'refused without a reason')
        },
      )
    await Promise.all([write(), write(), write()])
  }
}

describe('the key index through crashes, damage, retention and compaction', () => {
  const firstSeed = seedOfRun()
  for (let index = 0; index < (process.env['STREAMBUS_LONG'] === '1' ? 500 : 6); index++) {
    it(`agrees with the log in history ${index}`, () =>
      withSeedAsync(firstSeed + index, 'npm test -- test/unit/keys/model.test.ts', (random) =>
        new History(random).play(),
      ))
  }
})
