/**
 * Transactions as programs use them: what each kind of reader sees, fencing, timeouts, restarts, and exactly once.
 * Runs on: the test process, with a broker in it. Touches: a temporary data folder.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import { silentLog } from '#src/broker/process/log-sink.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { askBroker, transactionsCheck } from '#src/cli/doctor/broker-checks.js'
import {
  type Client,
  connect,
  type ConsumerOptions,
  type Producer,
  type ProducerRecord,
  type UnfinishedTransaction,
} from '#src/client/index.js'
import { until } from '../support/cluster-fixture.js'
import { errorOf } from '../support/failures.js'
import { HttpClient, valuesOf } from '../support/http-client.js'
import { TcpProxy } from '../support/tcp-proxy.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index)

/** Sends the records in a transaction that stays open until `commit` or `abort`. */
async function begin(producer: Producer, records: readonly ProducerRecord[]) {
  let decide = (_isCommit: boolean): void => {}
  const decision = new Promise<boolean>((resolve) => (decide = resolve))
  let ended: Promise<unknown> = Promise.resolve()
  await new Promise((resolve, reject) => {
    ended = producer.transaction(async (tx) => {
      resolve(await tx.sendBatch(records))
      if (!(await decision)) throw new Error('on purpose')
    })
    ended.catch(reject)
  })
  const end = (isCommit: boolean): Promise<unknown> => {
    decide(isCommit)
    return ended
  }
  return { commit: () => end(true), abort: () => errorOf(end(false)) }
}

describe('transactions', () => {
  let dataFolder: string
  let broker: Broker
  let client: Client
  const errors: string[] = []
  const notes: string[] = []

  async function start(): Promise<void> {
    const small = { shards: 2, journalMemoryBytes: 4 << 20, pinShards: false, compactionCheckIntervalMs: 20 }
    const into = (lines: string[]) => (message: string) => void lines.push(message)
    const log = { ...silentLog, info: into(notes), error: into(errors) }
    broker = await startBroker({ dataFolder, port: 0, ...small, log })
    client = await connect(broker.url)
  }

  async function restart(how: 'close' | 'abandon', meanwhile = (): void => {}): Promise<void> {
    await broker[how]()
    await client.close({ timeoutMs: 1 }).catch(() => undefined)
    meanwhile()
    await start()
  }

  before(() => {
    dataFolder = temporaryFolder()
    return start()
  })

  after(async () => {
    await client.close({ timeoutMs: 1 }).catch(() => undefined)
    await broker.close()
  })

  const untilLogged = (text: string) => until(`the log says ${text}`, () => notes.some((line) => line.includes(text)))
  const create = (name: string, partitions = 1, configs = {}) =>
    client.admin().createTopic({ name, partitions, configs })
  const producerOf = (transactionalId: string, options = {}) => client.producer({ transactionalId, ...options })
  const commit = (producer: Producer, ...records: ProducerRecord[]) =>
    producer.transaction((tx) => tx.sendBatch(records))
  const abort = async (producer: Producer, ...records: ProducerRecord[]) => (await begin(producer, records)).abort()

  async function read(topic: string, options: Partial<ConsumerOptions> = {}): Promise<string[]> {
    const values: string[] = []
    for await (const record of client.consumer({ topic, untilEnd: true, ...options }).records())
      values.push(record.text()!)
    return values
  }

  it('shows all records of a transaction after its commit, and none of one that is aborted', async () => {
    await Promise.all([create('one', 2), create('other')])
    const producer = producerOf('both')
    const records = (value: string) => [
      { topic: 'one', partition: 0, value },
      { topic: 'one', partition: 1, value },
      { topic: 'other', value },
    ]
    const open = await begin(producer, records('first'))
    expect([await read('one'), await read('other')]).to.deep.equal([[], []])
    await open.commit()
    expect((await abort(producer, ...records('second'))).message).to.equal('on purpose')
    await commit(producer, ...records('third'))
    expect((await read('one')).sort()).to.deep.equal(['first', 'first', 'third', 'third'])
    expect(await read('other')).to.deep.equal(['first', 'third'])
  })

  it('holds back later records of other producers, and gives a waiting reader all of them in order', async () => {
    await create('held')
    const open = await begin(producerOf('holder'), [{ topic: 'held', value: 'inside' }])
    await client.producer().send({ topic: 'held', value: 'outside' })
    const records = client.consumer({ topic: 'held' }).records()
    const first = records.next()
    expect(await read('held')).to.deep.equal([])
    await open.commit()
    expect([(await first).value?.text(), (await records.next()).value?.text()]).to.deep.equal(['inside', 'outside'])
    await records.return?.()
  })

  it('hides aborted and open records from filters, HTTP and the key index', async () => {
    await create('table', 1, { 'key.index': 'latest' })
    const producer = producerOf('table', { compression: 'gzip' })
    await commit(producer, { topic: 'table', key: 'k', value: '"a good"' })
    await abort(producer, { topic: 'table', key: 'k', value: `"a bad ${'x'.repeat(500)}"` })
    const http = new HttpClient(broker.port)
    expect(
      (await http.ok('GET /v1/topics/table/keys')).items.map(({ value }: { value: string }) => value),
    ).to.deep.equal(['a good'])
    const open = await begin(producer, [{ topic: 'table', key: 'k', value: '"a maybe"' }])
    expect(await read('table', { filter: 'a' })).to.deep.equal(['"a good"'])
    expect(valuesOf((await http.ok('GET /v1/topics/table/records')).items)).to.deep.equal(['a good'])
    await open.abort()
  })

  it('aborts when a record fails, even if the program has caught that', async () => {
    await create('strict', 1, { 'max.message.bytes': 1000 })
    const producer = producerOf('strict')
    for (const bad of [
      { topic: 'strict', value: 'x'.repeat(2000) },
      { topic: 'missing', value: '' },
    ]) {
      const error = await errorOf(
        producer.transaction(async (tx) => {
          await tx.send({ topic: 'strict', value: 'half' })
          await tx.send(bad).catch(() => undefined)
        }),
      )
      expect(error.name).to.be.oneOf(['MESSAGE_TOO_LARGE', 'UNKNOWN_TOPIC_OR_PARTITION'])
    }
    await commit(producer, { topic: 'strict', value: 'whole' })
    expect(await read('strict')).to.deep.equal(['whole'])
  })

  it('lets a new producer abort and lock out the old one with its id', async () => {
    await create('fenced')
    const old = producerOf('only')
    const open = await begin(old, [{ topic: 'fenced', value: 'old' }])
    await commit(producerOf('only'), { topic: 'fenced', value: 'new' })
    expect((await errorOf(open.commit())).message).to.include('another producer has taken over')
    await errorOf(commit(old, { topic: 'fenced', value: 'zombie' }))
    expect(await read('fenced')).to.deep.equal(['new'])
    await untilLogged('aborted the transaction of "only", because a new producer')
  })

  it('aborts at the timeout, and the producer goes on', async () => {
    await create('slow')
    const producer = producerOf('slow', { transactionTimeoutMs: 1000 })
    const error = await errorOf(
      producer.transaction(async (tx) => {
        await tx.send({ topic: 'slow', value: 'late' })
        await new Promise(() => {})
      }),
    )
    expect(error.name).to.equal('TRANSACTION_ABORTABLE')
    await until('it commits', () => commit(producer, { topic: 'slow', value: 'quick' }).catch(() => false))
    expect(await read('slow')).to.deep.equal(['quick'])
  })

  it("keeps a client that has its transactions aborted all the time from flooding the broker's log", async () => {
    await create('rivals')
    for (let count = 0; count < 30; count++) await begin(producerOf('rival'), [{ topic: 'rivals', value: 'open' }])
    await commit(producerOf('rival'), { topic: 'rivals', value: 'last' })
    await untilLogged('more of these are left out')
    expect(notes.filter((line) => line.includes('"rival"')).length).to.be.within(1, 20)
  })

  it('closes a client with a dozen busy producers without a warning from Node.js', async () => {
    await create('dozen')
    const busy = await connect(broker.url)
    const warnings: string[] = []
    const note = ({ name }: Error): void => void warnings.push(name)
    process.on('warning', note)
    const work = upTo(12).map((number) =>
      commit(busy.producer({ transactionalId: `dozen-${number}` }), { topic: 'dozen', value: 'done' }),
    )
    await Promise.all([busy.close(), ...work]).finally(() => process.off('warning', note))
    expect(warnings).to.deep.equal([])
  })

  it('ends a producer whose commit gets no answer, because running it again could do the work twice', async () => {
    await create('unanswered')
    const proxy = await TcpProxy.start(broker.port)
    const distant = await connect(proxy.address)
    try {
      const producer = distant.producer({ transactionalId: 'unanswered', deliveryTimeoutMs: 4000 })
      const open = await begin(producer, [{ topic: 'unanswered', value: 'once' }])
      proxy.freeze()
      expect((await errorOf(open.commit())).name).to.equal('TRANSACTION_OUTCOME_UNKNOWN')
      proxy.thaw()
      const again = await errorOf(commit(producer, { topic: 'unanswered', value: 'twice' }))
      expect(again.name).to.equal('TRANSACTION_OUTCOME_UNKNOWN')
      await until('the commit arrives', async () => (await read('unanswered')).length > 0)
      expect(await read('unanswered')).to.deep.equal(['once'])
    } finally {
      // This may time out. It must not hide the test's own failure, or leave the proxy open.
      await distant.close({ timeoutMs: 1 }).catch(() => undefined)
      await proxy.stop()
    }
  })

  it('refuses what could not be kept, or is a mistake', async () => {
    await create('unsynced', 1, { flush: 'os' })
    const record = { topic: 'unsynced', value: '' }
    const messageOf = async (work: Promise<unknown>) => (await errorOf(work)).message
    expect(await messageOf(commit(producerOf('mistakes'), record))).to.include('a topic with flush=commit')
    expect(await messageOf(producerOf('mistakes').send(record))).to.include('has a transactionalId')
    expect(await messageOf(commit(client.producer(), record))).to.include('no transactionalId')
    expect(await messageOf(commit(producerOf('mistakes', { transactionTimeoutMs: 3_600_001 }), record))).to.include(
      '3600000',
    )
    const ended = await producerOf('mistakes').transaction((tx) => tx)
    expect(() => ended.write(record)).to.throw('has ended')
  })

  it('lets an operator see and abort a transaction that holds up readers', async () => {
    await create('stuck')
    const producer = producerOf('stuck')
    const open = await begin(producer, [{ topic: 'stuck', value: 'never' }])
    await client.producer().send({ topic: 'stuck', value: 'waits' })
    const { transactions, isComplete } = await client.admin().listTransactions()
    const found = transactions.find(({ transactionalId }) => transactionalId === 'stuck')!
    expect([isComplete, found.state, found.partitions]).to.deep.equal([
      true,
      'open',
      [{ topic: 'stuck', partition: 0, firstOffset: 0 }],
    ])
    await client.admin().abortTransaction(found)
    expect(await read('stuck')).to.deep.equal(['waits'])
    expect((await errorOf(open.commit())).message).to.include('anonymous asked for that')
    await commit(producer, { topic: 'stuck', value: 'again' })
    expect((await errorOf(client.admin().abortTransaction(found))).name).to.equal('INVALID_TXN_STATE')
  })

  it('transforms each record exactly once, though runs fail, are aborted and overlap', async () => {
    await Promise.all([create('in', 4), create('out', 2)])
    const values = upTo(2000).map(String)
    await client.producer({ batchBytes: 300 }).sendBatch(values.map((value) => ({ topic: 'in', key: value, value })))
    const admin = client.admin()
    let count = 0
    const run = (id: string) =>
      producerOf(id).transform(
        client.consumer({ topic: 'in', group: 'copy', untilEnd: true, onWarning: () => {} }),
        async (record, tx) => {
          const copy = { topic: 'out', key: record.text(), value: record.text() }
          if (++count % 450 !== 0) return tx.write(copy)
          await tx.send(copy)
          if (count === 450) throw new Error('on purpose')
          const own = (await admin.listTransactions()).transactions.find(
            ({ transactionalId }) => transactionalId === id,
          )
          return count < 2000 && admin.abortTransaction(own!)
        },
      )
    expect((await errorOf(run('copy-a'))).message).to.match(/^in-\d has stopped at offset \d+: .*on purpose$/)
    await Promise.all([run('copy-a'), run('copy-b')])
    expect((await read('out')).sort()).to.deep.equal(values.sort())
    expect((await admin.describeGroup('copy')).lagRecords).to.equal(0)
  })

  it('names the record that a transform stops at, and warns before it repeats one', async () => {
    await Promise.all([create('bad'), create('never')])
    await client.producer().sendBatch(['good', 'bad', 'good'].map((value) => ({ topic: 'bad', value })))
    const warnings: string[] = []
    const reading = { topic: 'bad', group: 'bad', onWarning: ({ message }: Error) => warnings.push(message) }
    const producer = producerOf('bad', { transactionTimeoutMs: 1000 })
    const { message, remedy } = await errorOf(
      producer.transform(client.consumer(reading), (record, tx) => {
        if (warnings.length === 0) return delay(1100)
        return tx.write({ topic: 'never', key: record.text() === 'bad' ? (42 as never) : 'key', value: '' })
      }),
    )
    expect(warnings[0]).to.match(/at offset 0 of bad-0, and tries again.*transactionTimeoutMs/)
    expect(message).to.match(/^bad-0 has stopped at offset 1: .*key/)
    expect(remedy).to.include('reset-offsets bad --topic bad --partition 0 --to 2')
    const nested = producer.transform(client.consumer(reading), () => commit(producer, { topic: 'never', value: '' }))
    expect((await errorOf(nested)).message).to.include('busy with transform()')
    // Only the output of the record before the bad one.
    expect(await read('never')).to.deep.equal([''])
  })

  for (const stop of ['close', 'pause'] as const) {
    it(`rejects a transform that fails after the consumer's ${stop}(), and names what a skip would lose`, async () => {
      const topic = `bad-${stop}`
      await create(topic)
      await client.producer().sendBatch(['good', 'bad'].map((value) => ({ topic, value })))
      const consumer = client.consumer({ topic, group: topic })
      const transforming = producerOf(topic).transform(consumer, (record) => {
        if (record.text() === 'good') return
        void consumer[stop]()
        throw new Error('on purpose')
      })
      const { message, remedy } = await errorOf(transforming)
      expect(message).to.include('has stopped at offset 1')
      expect(remedy).to.include('all unfinished ones from offset 0')
    })
  }

  it('goes on with a transform when the offsets of an aborted transaction arrive after the next one', async () => {
    await Promise.all([create('tardy'), create('tardy-out')])
    const own = await connect(broker.url)
    const request = own.connection.request.bind(own.connection)
    let sendHeld: (() => Promise<unknown>) | undefined
    own.connection.request = (call, options) => {
      if (call.api !== Api.CommitInTransaction || sendHeld !== undefined) return request(call, options)
      return new Promise((resolve, reject) => {
        sendHeld = () => request(call).then(resolve, (error) => (reject(error), error))
      })
    }
    const admin = client.admin()
    const consumer = own.consumer({ topic: 'tardy', group: 'tardy', onWarning: () => {} })
    const transforming = own.producer({ transactionalId: 'tardy' }).transform(consumer, async (record, tx) => {
      await tx.send({ topic: 'tardy-out', value: record.text() })
      if (sendHeld !== undefined) return
      await admin.abortTransaction((await admin.listTransactions({ transactionalId: 'tardy' })).transactions[0]!)
      tx.write({ topic: 'tardy-out', value: 'refused' })
    })
    const pass = async (value: string): Promise<void> => {
      await client.producer().send({ topic: 'tardy', value })
      await Promise.race([transforming, until(value, async () => (await read('tardy-out')).includes(value))])
    }
    try {
      await pass('first')
      expect(await sendHeld!()).to.include({ name: 'PRODUCER_FENCED' })
      await pass('second')
    } finally {
      await own.close({ timeoutMs: 1 }).catch(() => undefined)
    }
    expect(await read('tardy-out')).to.deep.equal(['first', 'second'])
  })

  it('commits neither of two nested transactions', async () => {
    await create('nested')
    const producer = producerOf('nested', { transactionTimeoutMs: 200 })
    const outer = producer.transaction(() => commit(producer, { topic: 'nested', value: 'inner' }))
    expect((await errorOf(outer)).remedy).to.include("can't be nested")
    await producer.close()
    expect(await read('nested')).to.deep.equal([])
  })

  it('tells a producer that is fenced as it commits to stop', async () => {
    await create('taken')
    const open = await begin(producerOf('taken'), [{ topic: 'taken', value: 'old' }])
    await producerOf('taken').transaction(() => undefined)
    expect((await errorOf(open.commit())).name).to.equal('PRODUCER_FENCED')
  })

  it('commits the work in progress of a transform at SIGTERM', async () => {
    await Promise.all([create('signalled'), create('finished')])
    await client.producer().send({ topic: 'signalled', value: 'work' })
    const program = `
      const { connect } = await import('${new URL('../../src/client/index.js', import.meta.url)}')
      const client = await connect('${broker.url}')
      const consumer = client.consumer({ topic: 'signalled', group: 'signalled' })
      await client.producer({ transactionalId: 'signalled' }).transform(consumer, async ({ value }, tx) => {
        process.kill(process.pid)
        await tx.send({ topic: 'finished', value })
      })`
    await once(spawn(process.execPath, ['--input-type=module', '-e', program], { stdio: 'inherit' }), 'close')
    expect(await read('finished')).to.deep.equal(['work'])
    expect(await client.admin().describeGroup('signalled')).to.deep.include({ members: [], lagRecords: 0 })
  })

  it('reads past more aborted transactions than one fetch can name, also from segments after a restart', async () => {
    await create('crowded')
    const producers = upTo(140).map((index) => producerOf(`crowd-${index}`))
    const open = await Promise.all(
      producers.map((one, index) => begin(one, [{ topic: 'crowded', value: String(index) }])),
    )
    await client.producer().send({ topic: 'crowded', value: 'plain' })
    await Promise.all(open.map((one, index) => (index % 100 === 0 ? one.commit() : one.abort())))
    for (const how of ['abandon', 'close', undefined] as const) {
      expect((await read('crowded')).sort()).to.deep.equal(['0', '100', 'plain'])
      if (how !== undefined) await restart(how)
    }
  })

  it('keeps a transaction open through a crash, until the next producer with its id comes', async () => {
    await create('crashed')
    await begin(producerOf('crashed'), [{ topic: 'crashed', value: 'open' }])
    await client.producer().send({ topic: 'crashed', value: 'plain' })
    await restart('abandon')
    expect(await read('crashed')).to.deep.equal([])
    await producerOf('crashed').transaction(() => {})
    expect(await read('crashed')).to.deep.equal(['plain'])
  })

  it('shows nothing rather than aborted records when their index is damaged, and rebuilds it', async () => {
    await create('damaged')
    const producer = producerOf('damaged')
    await abort(producer, { topic: 'damaged', value: 'bad' })
    await commit(producer, ...upTo(3).map(() => ({ topic: 'damaged', value: 'x'.repeat(500_000) })))
    const folder = `${dataFolder}/topics/damaged-0`
    const pathsOf = (ending: RegExp) =>
      readdirSync(folder).flatMap((name) => (ending.test(name) ? `${folder}/${name}` : []))
    // One of the two stops writes a snapshot, after which a start no longer writes the index again.
    await restart('close')
    await restart('close', () => writeFileSync(pathsOf(/\.aborted$/)[0]!, 'damage'))
    expect((await errorOf(read('damaged'))).name).to.equal('SEGMENT_DAMAGED')
    expect(errors.join()).to.include("delete the partition's .aborted and .snapshot files")
    await restart('close', () => pathsOf(/\.(aborted|snapshot)$/).forEach((path) => rmSync(path)))
    expect((await read('damaged')).map(({ length }) => length)).to.deep.equal([500_000, 500_000, 500_000])
  })

  it('names a transaction whose coordinator has lost its state, and aborts it on request', async () => {
    await create('hanging')
    await begin(producerOf('lost'), [{ topic: 'hanging', value: 'open' }])
    await client.producer().send({ topic: 'hanging', value: 'plain' })
    const [{ producerId }] = (await client.admin().listTransactions()).transactions.filter(
      (one) => one.transactionalId === 'lost',
    ) as [UnfinishedTransaction]
    const partition = producerId % 16
    const segment = `${dataFolder}/topics/__transaction_state-${partition}/${'0'.repeat(20)}.log`
    await restart('close', () => writeFileSync(segment, readFileSync(segment).fill(0, 70, 80)))
    await until('the damage is found', () => errors.some((line) => line.includes('__transaction_state')))
    await client.admin().deleteRecords('__transaction_state', partition, 'latest')
    await until('it is listed', async () => (await client.admin().listTransactions()).isComplete)
    const finding = transactionsCheck(await askBroker({ servers: [broker.url] }, Date.now), 'here')
    expect(JSON.stringify(finding))
      .to.include('readers wait in hanging-0 at 0')
      .and.include(`abort --producer ${producerId}`)
    const { transactions } = await client.admin().listTransactions()
    await client.admin().abortTransaction(transactions.find(({ state }) => state === 'hanging')!)
    expect(await read('hanging')).to.deep.equal(['plain'])
  })
})
