/**
 * A topic with gaps between its offsets, as compaction leaves them, read by clients and recovered after a kill.
 * Runs on: the test process, with brokers as processes of their own. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Client, connect, type ConsumerOptions } from '#src/client/index.js'
import { type LocalBroker, startBrokerProcess } from '../support/broker-processes.js'
import { compacted } from '../support/compaction.js'

const recordCount = 400
const firstMs = 1_700_000_000_000
const isKept = (offset: number): boolean => offset % 10 === 4

describe('a topic with gaps between its offsets', () => {
  let folder: string
  let broker: LocalBroker
  let client: Client

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'streambus-offset-gaps-'))
  })

  afterEach(async () => {
    await client.close().catch(() => undefined)
    await broker.kill()
    rmSync(folder, { recursive: true, force: true })
  })

  async function start(): Promise<void> {
    broker = await startBrokerProcess({ dataFolder: folder, shards: 1, pinShards: false })
    client = await connect({ server: broker.server })
  }

  async function end(how: 'stop' | 'kill'): Promise<void> {
    await client.close()
    await broker[how]()
  }

  async function produce(first: number, count: number): Promise<void> {
    const producer = client.producer({ batchBytes: 5000 })
    for (let offset = first; offset < first + count; offset++) {
      producer.write({ topic: 't', value: Buffer.alloc(1000, offset), timestampMs: firstMs + offset })
    }
    await producer.close()
  }

  /** Compacts all segments but the last; returns where that one begins. */
  function compactSegments(): number {
    const log = join(folder, 'topics/t-0')
    const names = readdirSync(log).filter((name) => name.endsWith('.log'))
    for (const name of names.slice(0, -1)) {
      const path = join(log, name)
      writeFileSync(path, compacted(readFileSync(path), isKept))
      for (const kind of ['index', 'timeindex']) rmSync(path.replace(/log$/, kind))
    }
    expect(names).to.have.length.above(3)
    return Number(names.at(-1)!.slice(0, 20))
  }

  async function read(from: NonNullable<ConsumerOptions['from']>): Promise<number[]> {
    const offsets: number[] = []
    for await (const { offset, value } of client.consumer({ topic: 't', from, untilEnd: true }).records()) {
      expect(value![0]).to.equal(offset % 256)
      offsets.push(offset)
    }
    return offsets
  }

  it('is read by offset and by time, and recovered after a kill', async () => {
    const configs = { 'segment.bytes': '65536', 'retention.ms': '-1' }
    await start()
    await client.admin().createTopic({ name: 't', partitions: 1, configs })
    await produce(0, recordCount)
    await end('stop')
    const dense = compactSegments()
    await start()
    const offsets = Array.from({ length: recordCount }, (_, offset) => offset)
    const kept = offsets.filter((offset) => offset >= dense || isKept(offset))
    expect(await read('earliest')).to.deep.equal(kept)
    expect(await read({ offsets: { 0: 105 } })).to.deep.equal(kept.filter((offset) => offset >= 105))
    expect(await read({ timestampMs: firstMs + 205 })).to.deep.equal(kept.filter((offset) => offset >= 205))
    await produce(recordCount, 50)
    await end('kill')
    await start()
    const more = Array.from({ length: 50 }, (_, index) => recordCount + index)
    expect(await read('earliest')).to.deep.equal([...kept, ...more])
  })
})
