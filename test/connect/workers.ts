/**
 * Workers of `streambus connect` as processes, and an endpoint for their webhooks.
 * Runs on: the test process. Touches: child processes, a temporary file, free ports.
 */
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { text } from 'node:stream/consumers'
import { stringify } from 'yaml'
import type { Client, ConsumedRecord } from '#src/index.js'
import { follow } from '../engines/under-load.js'
import { Program } from '../kafka/program.js'

export const secret = `whsec_${Buffer.from('the secret of a test endpoint').toString('base64')}`

export class TestWorker extends Program {
  headers: Record<string, string> = {}

  constructor(server: string, connectors: object, args: string[] = [], env = {}) {
    const folder = mkdtempSync(`${tmpdir()}/streambus-connect-`)
    writeFileSync(`${folder}/connectors.yaml`, stringify({ connectors }))
    const options = ['--server', server, '--config', `${folder}/connectors.yaml`, '--port', '0', ...args]
    super([process.execPath, 'bin/streambus.js', 'connect', ...options], { env })
    void this.ended.then(() => rmSync(folder, { recursive: true }))
    // The uncaught error fails the running test, which would otherwise time out or restart the connector.
    this.child.stderr.on('data', (lines: string) => {
      if (lines.includes('invariant broken')) throw new Error(lines)
    })
  }

  logs(line: string, times = 1): Promise<void> {
    return this.until(`it logs "${line}"`, () => this.stderr.split(line).length > times)
  }

  async url(): Promise<string> {
    await this.logs('joining')
    return `http://${/listens on (\S+)/.exec(this.stderr)![1]}`
  }

  async call(route: string, body?: unknown, headers = this.headers) {
    const [method, path] = route.split(' ')
    const response = await fetch(`${await this.url()}${path}`, { method, headers, body: JSON.stringify(body) })
    return { status: response.status, body: JSON.parse((await response.text()) || 'null') }
  }

  /** Resolves with the trace. */
  async reaches(name: string, state: string): Promise<string> {
    let trace = ''
    await this.until(`${name} is ${state}`, async () => {
      const { connector } = (await this.call(`GET /connectors/${name}/status`)).body
      trace = connector?.trace
      return connector?.state === state
    })
    return trace
  }
}

export async function followNew(client: Client, name: string, partitions = 1): Promise<ConsumedRecord[]> {
  await client.admin().createTopic({ name, partitions, ifNotExists: true })
  return follow(client, name)
}

export class Endpoint {
  readonly requests: { path: string; body: string; headers: Record<string, string>; status: number; atMs: number }[] =
    []
  /** Status 0 never answers, and -1 closes the connection. */
  answer: (body: string) => [status: number, headers?: Record<string, string>] = () => [200]
  url = ''
  private readonly server = createServer((request, response) => {
    void text(request).then(
      (body) => {
        const [status, headers] = this.answer(body)
        this.requests.push({ path: request.url!, body, headers: request.headers, status, atMs: performance.now() })
        if (status > 0) response.writeHead(status, headers).end()
        if (status < 0) response.destroy()
      },
      () => {},
    )
  })

  get accepted(): string[] {
    return this.requests.filter(({ status }) => status === 200).map(({ body }) => body)
  }

  async start(): Promise<this> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening')
    this.url = `http://127.0.0.1:${(this.server.address() as AddressInfo).port}/hook`
    return this
  }

  close(): void {
    this.server.close().closeAllConnections()
  }
}
