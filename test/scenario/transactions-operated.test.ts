/**
 * Transactions as an operator meets them: rights, the command line, and test/vectors/transactions-v1, a folder that a
 * killed broker of release 0.9 left behind and that every later build must read.
 * Runs on: the test process with a broker in it, commands as processes of their own. Touches: a temporary folder.
 */
import { writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect, type StreamBusError } from '#src/client/index.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { consumeAll } from '../support/keyed-history.js'
import { runCli } from '../support/run-cli.js'
import { unpack } from '../support/stored-folder.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { root } from '../tidy/source-tree.js'

const grants = {
  admin: 'roles: [admin]',
  shop: 'roles: [produce, consume], topics: [shop]',
  reader: 'roles: [consume], topics: [shop]',
  eve: 'roles: [produce, consume], topics: [eve], groups: [eve]',
}
type Name = keyof typeof grants

const refusalOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => 'none',
    ({ name }: StreamBusError) => name,
  )

describe('transactions on a broker with tokens', () => {
  const tokens = new Map(Object.keys(grants).map((name) => [name, createToken()]))
  const clients = {} as Record<Name, Client>
  let folder: string
  let broker: Broker

  before(async () => {
    folder = temporaryFolder()
    unpack(`${root}/test/vectors/transactions-v1`, `${folder}/data`)
    const entries = Array.from(
      tokens,
      ([name, { tokenHash }]) => `- { name: ${name}, tokenHash: "sha256:${tokenHash}", ${grants[name as Name]} }`,
    )
    const tokensFile = `${folder}/tokens.yaml`
    writeFileSync(tokensFile, entries.join('\n'), { mode: 0o600 })
    const small = { shards: 1, journalMemoryBytes: 4 << 20, pinShards: false, diskReserveBytes: 0 }
    broker = await startBroker({ ...small, dataFolder: `${folder}/data`, port: 0, tokensFile })
    for (const [name, { token }] of tokens) clients[name as Name] = await connect({ server: broker.url, token })
    for (const name of ['shop', 'eve']) await clients.admin.admin().createTopic({ name })
  })

  after(async () => {
    await Promise.allSettled(Object.values(clients).map((client) => client.close({ timeoutMs: 1 })))
    await broker.close()
  })

  const valuesOf = async (topic: string) => (await consumeAll(clients.admin, { topic })).map(({ value }) => value)
  const write = (name: Name, transactionalId: string, topic: string) =>
    refusalOf(clients[name].producer({ transactionalId }).transaction((tx) => tx.send({ topic, value: name })))

  async function cli(...args: string[]): Promise<string> {
    const env = { STREAMBUS_SERVER: broker.url, STREAMBUS_TOKEN: tokens.get('admin')!.token, XDG_CONFIG_HOME: folder }
    const { exitCode, stdout, stderr } = await runCli(args, { env, cwd: folder })
    return `${exitCode}: ${stdout}${stderr}`
  }

  it('are read from the stored folder', async () => {
    await clients.admin.producer({ transactionalId: 'stored' }).transaction(() => undefined)
    expect(await valuesOf('out')).to.deep.equal([
      'committed before a restart',
      'copied',
      'plain',
      'committed before the crash',
      'held back',
    ])
    const dump = (name: string) => cli('log', 'dump', `data/topics/out-0/${name.padStart(20 + name.length - 1, '0')}`)
    expect(await dump('3.log')).to.include('marker: abort')
    expect(await dump('4.snapshot')).to.include('aborted transactions: 1 lastMarker: 3')
  })

  it("leave gaps that `consume --last` doesn't count", async () => {
    expect(await cli('consume', 'out', '--last', '2', '--until-end', '--quiet')).to.equal(
      '0: committed before the crash\nheld back\n',
    )
  })

  it('need the right to write, for the id and for each topic and group', async () => {
    expect(await write('reader', 'shop-1', 'shop')).to.equal('TRANSACTIONAL_ID_AUTHORIZATION_FAILED')
    expect(await write('eve', 'shop-1', 'eve')).to.equal('TRANSACTIONAL_ID_AUTHORIZATION_FAILED')
    expect(await write('eve', 'eve-1', 'shop')).to.equal('TOPIC_AUTHORIZATION_FAILED')
    expect([await write('eve', 'eve-1', 'eve'), await write('shop', 'shop-1', 'shop')]).to.deep.equal(['none', 'none'])
  })

  it('are seen by those who may use their ids, and aborted by administrators on the command line', async () => {
    const producer = clients.shop.producer({ transactionalId: 'shop-slow' })
    const outcome = producer.transaction(async (tx) => {
      await tx.send({ topic: 'shop', value: 'slow' })
      const [seen, hidden] = await Promise.all(
        [clients.reader, clients.eve].map((one) => one.admin().listTransactions()),
      )
      expect([seen!.transactions.length, hidden!.transactions.length]).to.deep.equal([1, 0])
      expect(await refusalOf(clients.shop.admin().abortTransaction(seen!.transactions[0]!))).to.equal(
        'CLUSTER_AUTHORIZATION_FAILED',
      )
      expect(await cli('transaction', 'list')).to.match(/^0: ID .*\nshop-slow +\d+ +open .* 30 s.* shop-0 at 2\n/)
      expect(await cli('transaction', 'abort', 'shop-fast')).to.include('"shop-fast" has no open transaction')
      expect(await cli('transaction', 'abort', 'shop-slow', '--yes')).to.match(
        /^0: aborted the transaction of "shop-slow"/,
      )
    })
    expect(await outcome.catch(String)).to.include('because admin asked for that')
    expect(await valuesOf('shop')).to.deep.equal(['shop'])
  })

  it('can be found by their id among more than a list holds', async () => {
    const stayOpen = (name: Name, transactionalId: string) =>
      new Promise((resolve, reject) => {
        const producer = clients[name].producer({ transactionalId })
        producer.transaction((tx) => new Promise(() => resolve(tx.send({ topic: name, value: '' })))).catch(reject)
      })
    for (let round = 0; round < 10; round++) {
      await Promise.all(Array.from({ length: 100 }, (_, number) => stayOpen('eve', `eve-${round}-${number}`)))
    }
    await stayOpen('shop', 'shop-last')
    const { transactions, isComplete } = await clients.admin.admin().listTransactions()
    expect([transactions.length, isComplete]).to.deep.equal([1000, false])
    expect(transactions.map(({ transactionalId }) => transactionalId)).to.include('shop-last')
    const found = await clients.admin.admin().listTransactions({ transactionalId: 'eve-9-99' })
    expect([found.transactions.length, found.isComplete]).to.deep.equal([1, true])
  })
})
