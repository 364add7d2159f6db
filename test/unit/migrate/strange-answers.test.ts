/**
 * A migration's reading, against brokers that answer what no healthy one would, and against logs that differ.
 * Runs on: the test process. Touches: free ports.
 */
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect } from 'chai'
import { migrationLimits } from '#core/base/config/migration-limits.js'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { compare, type Sides } from '#src/tools/migrate/compare.js'
import { highestVersionOf, readResponse } from '#src/tools/migrate/kafka/apis.js'
import { KafkaCluster } from '#src/tools/migrate/kafka/cluster.js'
import { KafkaConnection } from '#src/tools/migrate/kafka/connection.js'
import { logIn } from '#src/tools/migrate/kafka/sasl.js'
import { type Entry, Ledger } from '#src/tools/migrate/ledger.js'
import { LogReader } from '#src/tools/migrate/log-reader.js'
import { OffsetMap } from '#src/tools/migrate/offset-map.js'
import { Throttle } from '#src/tools/migrate/throttle.js'
import { foreignBatch } from '../../support/foreign-log.js'

const messageOf = (work: Promise<unknown>) =>
  work.then(
    () => 'no error',
    (error: Error) => error.message,
  )

/** "a=1 . b=" has the value 1 for key a, a gap, and a tombstone for b. */
function readerOf(text: string, isCompacted: boolean, hasCompactedEnd = false): LogReader {
  const words = text.split(' ')
  const batches = words.map((word, baseOffset) => {
    const [key = '', value] = word.split('=')
    const record = { key: { text: key }, value: value ? { text: value } : { length: -1, text: '' } }
    return word === '.' ? Buffer.alloc(0) : foreignBatch({ baseOffset, records: [record], timestamp: 1 })
  })
  const ask = async (_id: number, _name: string, { topics }: kafka.FetchRequest) => {
    const records = Buffer.concat(batches.slice(topics[0]!.partitions[0]!.fetchOffset))
    const partitions = [{ ...kafka.defaultFetchResponsePartitionData(), lastStableOffset: words.length, records }]
    return { ...kafka.defaultFetchResponse(), responses: [{ topic: 't', topicId: zeroUuid, partitions }] }
  }
  const cluster = { name: 'Kafka', ask, leaderOf: () => ({ leaderId: 1 }) } as unknown as KafkaCluster
  return new LogReader(
    cluster,
    { topic: 't', partition: 0, topicId: zeroUuid, isCompacted, hasCompactedEnd },
    0,
    words.length,
  )
}

function compared(source: string, target: string, isCompacted: boolean, more: Partial<Sides> = {}) {
  const readers = { source: readerOf(source, isCompacted), target: readerOf(target, isCompacted) }
  return compare({ ...readers, map: new OffsetMap(), isCompacted, names: ['S', 'T'], ...more })
}

/** Runs with a limit that a test can reach. */
async function withLimit(name: keyof typeof migrationLimits, value: number, body: () => unknown): Promise<void> {
  const usual = migrationLimits[name]
  Object.assign(migrationLimits, { [name]: value })
  try {
    await body()
  } finally {
    Object.assign(migrationLimits, { [name]: usual })
  }
}

describe('a migration', () => {
  const verdicts: readonly (readonly [source: string, target: string, isCompacted: boolean, verdict: string])[] = [
    ['a=1 . b=2', 'a=1 . b=2', false, 'equal'],
    ['a=1 b=2', 'a=1 b=3', false, 'the records at offset 1 differ'],
    ['a=1 b=2', 'a=1 b=3', true, 'the records at offset 1 differ'],
    ['a=1 b=2 c=3', 'a=1 . c=3', false, 'only S has a record at offset 1'],
    ['a=1 . c=3', 'a=1 b=2 c=3', false, 'only T has a record at offset 1'],
    ['. a=2', 'a=1 a=2', true, 'equal'],
    ['a=1 a=2', '. a=2', true, 'equal'],
    ['. . b=1', 'a=1 a= b=1', true, 'equal'],
    ['. . b=1', 'a=1 . b=1', true, 'unexplained: only T has a record at offset 0'],
    ['a=1 b=1', '. b=1', true, 'missing: only S has a record at offset 0'],
    ['a=1 b=1 c=1', '. . c=1', true, 'missing: only S has a record at offset 0 (2 keys in all)'],
    ['a=1 a= b=1', '. . b=1', true, 'equal'],
  ]
  for (const [source, target, isCompacted, verdict] of verdicts) {
    it(`compares "${source}" with "${target}"${isCompacted ? ', compacted' : ''}: ${verdict}`, async () => {
      const { difference, missing, unexplained, sourceChecksum, targetChecksum } = await compared(
        source,
        target,
        isCompacted,
      )
      const lone = (missing && `missing: ${missing}`) ?? (unexplained && `unexplained: ${unexplained}`)
      expect(difference ?? lone ?? 'equal').to.equal(verdict)
      expect(sourceChecksum.equals(targetChecksum)).to.equal(!verdict.endsWith('differ'))
    })
  }

  it("doesn't take empty answers for a gap, unless the user says so of a compacted topic", async () => {
    const nothing = 'Kafka returns no records for offsets 1 to 2'
    const read = (isCompacted: boolean, isAllowed: boolean) =>
      messageOf(
        compared('a=1', 'a=1 . c=1', isCompacted, { source: readerOf('a=1 . .', isCompacted, isAllowed) }).then(
          () => undefined,
        ),
      )
    expect([await read(false, false), await read(true, false), await read(false, true)]).to.deep.equal([
      nothing,
      nothing,
      nothing,
    ])
    expect(await read(true, true)).to.equal('no error')
  })

  it('looks for what replaced a record that the copy lacks, and misses a tombstone it would have kept', async () => {
    const missing = async (later: string) =>
      (await compared('a=1 b=1', '. b=1', true, { later: readerOf(later, true) })).missing
    expect([await missing('c=1 a=2'), await missing('c=1')]).to.deep.equal([
      undefined,
      'only S has a record at offset 0',
    ])
    expect((await compared('a=1 a= b=1', 'a=1 . b=1', true, { keepsTombstones: true })).missing).to.include('offset 1')
  })

  it('fetches by name from a cluster without topic ids', () => {
    const versionFor = (topicId: string) =>
      highestVersionOf('Fetch', { topics: [{ topic: 't', topicId, partitions: [] }] })
    expect([versionFor(zeroUuid), versionFor('1'.repeat(32))]).to.deep.equal([12, 13])
  })

  it('follows only so many keys that one side lacks', () =>
    withLimit('openKeys', 1, async () => {
      expect((await compared('. . a=2', 'a=1 b=1 a=2', true)).unexplained).to.equal(undefined)
    }))

  it('remembers only so many gaps', () =>
    withLimit('gaps', 2, () => {
      const ledger = new Ledger({} as KafkaCluster)
      const entry = { key: '', maps: new Map() } as Entry
      for (const offset of [1, 2]) ledger.addStep(entry, 0, offset, 2 * offset)
      expect(() => ledger.addStep(entry, 0, 3, 6)).to.throw('more than 2 gaps')
    }))

  it('remembers only so many copied offsets of groups', () =>
    withLimit('arrivals', 2, async () => {
      const ledger = new Ledger({} as KafkaCluster)
      const entry = { key: 'k', maps: new Map() } as Entry
      ledger.entries.set(entry.key, entry)
      ledger['write'] = async (lines) => lines.forEach((line) => ledger['apply'](line, 0))
      const arrivals = [0, 1, 2].map((partition) => ({ entry, group: 'g', partition }))
      await ledger.noteArrivals(arrivals)
      expect(arrivals.map((one) => ledger.hasArrived(one))).to.deep.equal([true, true, false])
    }))

  const greetings = {
    '48545450': "doesn't speak Kafka's protocol",
    '15030300': 'expects TLS',
    '0000000400000063': "doesn't speak Kafka's protocol",
    '000000050000000100': "can't be read",
    '0000000a00000001000000000000': "doesn't serve clients",
    '0000001000000001000000000001000300000003': 'lacks versions 4 to 12 of Metadata',
    '00000010000000010000000000010003000000047fffffff': 'sent an answer of 2147483647 bytes',
  }
  it('refuses answers that are too large, or of another protocol', async () => {
    for (const [hex, message] of Object.entries(greetings)) {
      const server = createServer((socket) =>
        socket.on('error', () => undefined).once('data', () => socket.write(Buffer.from(hex, 'hex'))),
      )
      await once(server.listen(0, '127.0.0.1'), 'listening')
      const cluster = new KafkaCluster([{ host: '127.0.0.1', port: (server.address() as AddressInfo).port }], {
        name: 'Kafka',
        securityHint: '',
      })
      const failure = await messageOf(cluster.refresh())
      cluster.close()
      server.close()
      expect(failure, hex).to.include(message)
    }
    const many = Buffer.alloc(migrationLimits.responseElements + 100)
    many.writeInt32BE(migrationLimits.responseElements + 1, 6)
    expect(() => readResponse('ApiVersions', 0, many)).to.throw('elements')
  })

  for (const event of ['timeout', 'close']) {
    it(`suspects the port of a server that says nothing until the ${event}`, async () => {
      const server = createServer()
      await once(server.listen(0, '127.0.0.1'), 'listening')
      const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
      const connection = new KafkaConnection(address, { name: 'Kafka', securityHint: '' })
      await Promise.all([once(server, 'connection'), once(connection['socket'], 'connect')])
      connection['socket'].emit(event)
      const remedy = await connection.ready.catch((error: { remedy: string }) => error.remedy)
      server.close()
      expect(remedy).to.include('another kind of port')
    })
  }

  it("doesn't trust a broker that accepts any SCRAM proof, or asks for a cheap one", async () => {
    for (const [iterations, proofs] of [
      [4096, 1],
      [1, 0],
    ]) {
      const sent: string[] = []
      const ask = async (_name: string, { authBytes = Buffer.alloc(0) }) => {
        const text = authBytes.toString()
        sent.push(text)
        return {
          errorCode: 0,
          authBytes: Buffer.from(
            text.startsWith('n,,') ? `r=${text.split('r=')[1]}x,s=c2FsdA==,i=${iterations}` : 'v=AAAA',
          ),
        }
      }
      const login = logIn({ ask } as unknown as KafkaConnection, 'Kafka', {
        mechanism: 'SCRAM-SHA-256',
        username: 'u',
        password: 'p',
      })
      expect(await messageOf(login)).to.include("didn't prove")
      expect(sent.filter((text) => text.includes(',p='))).to.have.length(proofs!)
    }
  })

  it('keeps to its rate, however many read at once', async () => {
    const throttle = new Throttle(1_000_000)
    const startedMs = performance.now()
    await Promise.all([1, 2, 3].map(() => throttle.pay(50_000)))
    expect(performance.now() - startedMs).to.be.above(45)
  })
})
