/**
 * The error for a port that is taken: what runs there, and how to choose another.
 * Runs on: the test process, with listening sockets on free ports of this machine.
 */
import { expect } from 'chai'
import { createServer as createHttpServer } from 'node:http'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { explainTakenPort } from '#src/broker/process/port-owner.js'
import { probePort } from '#src/broker/gateway/listen-error.js'

describe('explainTakenPort', () => {
  const open: Server[] = []
  const pid = process.platform === 'linux' ? ` (pid ${process.pid})` : ''

  afterEach(() => {
    for (const server of open.splice(0)) server.close()
  })

  async function explained(server: Server): Promise<{ port: number; error: StreamBusError }> {
    open.push(server)
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const { port } = server.address() as AddressInfo
    const config = { host: '127.0.0.1', port }
    const taken = await probePort(config.host, port).catch((error: unknown) => error)
    return { port, error: (await explainTakenPort(taken, config, 'streambus broker')) as StreamBusError }
  }

  it('recognises a StreamBus broker, and names the option and the variable', async () => {
    const { port, error } = await explained(
      createHttpServer((_request, response) => response.end('{"status":"live"}\n')),
    )
    expect(error.name).to.equal('ADDRESS_IN_USE')
    expect(error.message).to.equal(`port ${port} is taken: a StreamBus broker${pid} listens on 127.0.0.1:${port}`)
    const other = port === 65_535 ? port - 1 : port + 1
    expect(error.remedy).to.contain(`streambus broker --port ${other} (or STREAMBUS_PORT=${other})`)
  })

  it('names another program', async () => {
    const { error } = await explained(createServer((socket) => socket.destroy()))
    if (process.platform !== 'linux') expect(error.message).to.contain('another process')
    else expect(error.message).to.match(new RegExp(`taken: \\S+.*\\(pid ${process.pid}\\) listens`))
  })

  it('leaves other errors as they are', async () => {
    const error = new StreamBusError('INVALID_CONFIG', 'x')
    expect(await explainTakenPort(error, { host: '127.0.0.1', port: 1 }, '')).to.equal(error)
  })
})
