/**
 * The bundles for browsers work with every part that they load later. The build renames their private members, so the
 * tests of the source don't show that.
 * Runs on: the test process, with a broker in it; a process for each bundle. Touches: dist/client, a temporary folder.
 */
import { execFile } from 'node:child_process'
import { copyFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const program = `
  import WebSocket from 'ws'
  globalThis.WebSocket = WebSocket
  const [bundle, server, topic] = process.argv.slice(1)
  const client = await (await import(bundle)).connect({ server })
  const seen = []
  await client.admin().createTopic({ name: topic, configs: { 'key.index': 'latest' } })
  await client.producer({ compression: 'gzip' }).send({ topic, key: 'a', value: '1' })
  const reading = { topic, untilEnd: true }
  const eachRecord = (one) => seen.push(one.text())
  await client.consumer({ ...reading, group: topic }).run({ orderBy: 'key', eachRecord })
  const named = client.consumer({ ...reading, name: topic + '2' })
  await client.producer({ transactionalId: topic }).transform(named, (one, tx) =>
    tx.write({ topic, key: 'b', value: String(one.json() + 1) }),
    { deadLetters: topic + '-dead' },
  )
  for await (const { value } of client.topic(topic).consumer({ untilEnd: true, from: 1 })) seen.push(value)
  await client.topic(topic).put('c', 3)
  seen.push((await client.topic(topic).liveMap()).get('c'))
  const stream = client.stream(topic)
  await stream.create()
  await stream.append(4)
  for await (const item of stream.read({ untilEnd: true })) seen.push(item)
  const queue = client.queue(topic + '-jobs')
  const added = await queue.add(5, { delay: 1 }).catch((error) => void seen.push(error.message))
  if (added) await queue.work({ orderBy: 'key' }, ({ value }, { attempt, signal }) => {
    seen.push(value + attempt + Number(signal.aborted) - 1)
    void queue.close()
  })
  if (added && (await queue.redrive()).sent > 0) seen.push('a letter')
  await client.close()
  // A page lives on; this process would too.
  process.stdout.write(seen.join(), () => process.exit())
`

describe('the bundles for browsers', () => {
  let broker: Broker
  let folder: string

  before(async () => {
    folder = temporaryFolder()
    broker = await startBroker({ temporary: true, port: 0, shards: 1, journalMemoryBytes: 4 << 20, pinShards: false })
  })

  after(() => broker.close())

  async function outputWith(path: string, topic: string): Promise<string> {
    const args = ['--input-type=module', '-e', program, pathToFileURL(path).href, broker.url, topic]
    return (await promisify(execFile)(process.execPath, args)).stdout
  }

  it('browser.js works with the files beside it', async () => {
    expect(await outputWith(resolve('dist/client/browser.js'), 'parts')).to.equal('1,2,3,4,5')
  })

  it('browser.min.js works alone, apart from queues', async () => {
    copyFileSync('dist/client/browser.min.js', join(folder, 'alone.mjs'))
    expect(await outputWith(join(folder, 'alone.mjs'), 'whole')).to.match(/^1,2,3,4,.*load.*queues\.js/)
  })

  it('browser.min.js loads queues from the files beside it', async () => {
    expect(await outputWith(resolve('dist/client/browser.min.js'), 'beside')).to.equal('1,2,3,4,5')
  })
})
