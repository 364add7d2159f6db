/**
 * What SIGTERM and SIGINT do to a program that runs a consumer of a group: it leaves, and then the program ends as it
 * would without us.
 * Runs on: the test process; programs as processes of their own.
 */
import { expect } from 'chai'
import { type ChildProcess, spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import { FakeBroker } from '../../support/fake-broker.js'

const client = fileURLToPath(new URL('../../../src/client/index.js', import.meta.url))

describe('a signal', () => {
  let broker: FakeBroker
  let child: ChildProcess | undefined

  beforeEach(async () => {
    broker = await FakeBroker.start()
    broker.addTopic('orders', 2)
  })

  afterEach(async () => {
    child?.kill('SIGKILL')
    await broker.stop()
  })

  /** Runs a program until it prints `ready`, sends the signal, and returns how it ended and what it printed. */
  function endedBy(signal: NodeJS.Signals, { before = '', after = '', run = '' }): Promise<unknown[]> {
    const program = `
      const { connect } = await import(${JSON.stringify(client)})
      ${before}
      const client = await connect(${JSON.stringify(broker.address)})
      const consumer = client.consumer({ topic: 'orders', group: 'shop', onAssigned: () => console.log('ready') })
      await consumer.run({ eachRecord: () => {}, ${run} })
      ${after}`
    const started = spawn(process.execPath, ['--input-type=module', '-e', program], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    child = started
    let printed = ''
    started.stdout.on('data', (bytes: Buffer) => {
      const wasReady = printed.includes('ready')
      printed += String(bytes)
      if (!wasReady && printed.includes('ready')) started.kill(signal)
    })
    return new Promise((resolve) => {
      started.once('close', (code, by) => resolve([code ?? by, printed.replace('ready\n', '').trim()]))
    })
  }

  const leaveCount = () => broker.requestCounts.get(Api.LeaveGroup) ?? 0

  it('has its usual effect after the consumer has left', async () => {
    expect(await endedBy('SIGTERM', {})).to.deep.equal(['SIGTERM', ''])
    expect(await endedBy('SIGINT', {})).to.deep.equal(['SIGINT', ''])
    expect(leaveCount()).to.equal(2)
  })

  it('lets a program do what follows `run`', async () => {
    const after = "await client.close(); console.log('bye')"
    const [, printed] = await endedBy('SIGTERM', { after })
    expect(printed).to.equal('bye')
  })

  it("leaves the end to the program's own handler", async () => {
    const before = "process.once('SIGTERM', () => setTimeout(() => { console.log('mine'); process.exit(7) }, 800))"
    expect(await endedBy('SIGTERM', { before })).to.deep.equal([7, 'mine'])
    expect(leaveCount()).to.equal(1)
  })

  it('is left alone with endOnSignal: false', async () => {
    expect(await endedBy('SIGTERM', { run: 'endOnSignal: false' })).to.deep.equal(['SIGTERM', ''])
    expect(leaveCount()).to.equal(0)
  })
})
