/**
 * HTTP in real time: nginx, and bodies that are quiet or endless. The cases mostly wait, so they run side by side.
 * Runs on: the test process. Touches: nginx as a child process.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { setTimeout as pass } from 'node:timers/promises'
import { expect } from 'chai'
import { startBroker } from '#src/broker/start-broker.js'
import { nginxPath, startNginx } from '../browser/nginx.js'
import { frontEnds } from '../support/gateway-fixture.js'
import { chunkedLines, HttpClient } from '../support/http-client.js'

const records = '/v1/topics/t/records'

async function on(frontEnd: string, cases: ((http: HttpClient) => Promise<void>)[]): Promise<void> {
  const broker = await startBroker({ temporary: true, port: 0, frontEnd })
  const http = new HttpClient(broker.port)
  await http.ok('POST /v1/topics', { name: 't' })
  try {
    await Promise.all(cases.map((one) => one(http)))
  } finally {
    await broker.close()
  }
}

async function quietBody(http: HttpClient): Promise<void> {
  const request = http.bare(`POST ${records}`, chunkedLines)
  request.chunk('{"value":1}\n')
  // Left alone, uWebSockets.js cuts it within 12 seconds.
  await pass(12_500)
  request.chunk('{"value":2}\n')
  request.chunk('')
  await request.sees('{"count":2')
}

async function endlessBody(http: HttpClient): Promise<void> {
  const request = http.bare(`POST ${records}`, { 'transfer-encoding': 'chunked' })
  for (; !request.socket.closed; await pass(5)) request.chunk('x'.repeat(50_000))
  expect(request.text).to.contain('MESSAGE_TOO_LARGE')
}

async function throughNginx({ port }: HttpClient): Promise<void> {
  const folder = mkdtempSync(`${tmpdir()}/streambus-nginx-`)
  const nginx = await startNginx(folder, `http://127.0.0.1:${port}`)
  try {
    const http = new HttpClient(Number(new URL(nginx.url).port))
    const readers = ['sse', 'body'].map((live) => http.bare(`GET ${records}?live=${live}`))
    for (const value of ['first', 'second']) {
      await http.ok(`POST ${records}`, value)
      for (const reader of readers) await reader.sees(value)
    }
  } finally {
    await nginx.stop()
    rmSync(folder, { recursive: true })
  }
}

describe('HTTP in real time', () => {
  it('keeps a quiet upload open, and cuts an endless body after refusing it', async () => {
    await Promise.all(frontEnds.map((frontEnd) => on(frontEnd, [quietBody, endlessBody])))
  })

  it('streams through nginx with a bare proxy_pass', async function () {
    if (nginxPath === undefined) this.skip()
    await on('ws', [throughNginx])
  })
})
