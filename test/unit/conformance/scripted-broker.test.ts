/**
 * The scripted broker blames a client for silence only on connections that the client can still use.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { WebSocket } from 'ws'
import { ScriptedBroker } from '#src/tools/conformance/scripted-broker.js'
import { countingOnlyPauses } from '../../support/patient-time.js'

const idleTimeoutMs = 200

describe('the scripted broker, with a client that neither reads nor writes', () => {
  let broker: ScriptedBroker
  let socket: WebSocket

  beforeEach(async () => {
    broker = await ScriptedBroker.start({ port: 0, idleTimeoutMs })
  })

  afterEach(async () => {
    socket.terminate()
    await broker.stop()
  })

  async function connectSilently() {
    socket = new WebSocket(`ws://127.0.0.1:${broker.port}`, 'streambus.v1')
    await once(socket, 'open')
    socket.pause()
  }

  it('reports the missing Ping', async () => {
    await connectSilently()
    await sleep(2 * idleTimeoutMs)
    expect(broker.breaks.get('ping')).to.equal('nothing came for 200 ms')
  })

  it('expects no Ping once it has closed the connection itself', async () => {
    await countingOnlyPauses(connectSilently)
    broker.shutDown()
    await sleep(2 * idleTimeoutMs)
    expect(broker.openCount).to.equal(1)
    expect([...broker.breaks]).to.deep.equal([])
  })
})
