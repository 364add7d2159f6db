/**
 * Seven tabs follow streams at once, which is one more than a browser has HTTP/1.1 connections for.
 * Runs on: the test process, a browser, nginx, brokers in the process.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import type { Browser, Page } from 'playwright-core'
import { type Broker, signTicket, startBroker, type StreamClient, streamClient } from '#src/index.js'
import { selfSigned } from '../support/certificates.js'
import { until } from '../support/cluster-fixture.js'
import { numbers, signers, smallBroker, writeSigners } from '../support/stream-client-tools.js'
import { TcpProxy } from '../support/tcp-proxy.js'
import { chromiumPath, launchChromium, TestSite } from './chromium.js'
import { nginxPath, startNginx } from './nginx.js'

const { token } = signers.app

describe('streams in seven tabs', () => {
  const cleanUps: (() => unknown)[] = []
  let folder: string
  let browser: Browser
  let site: TestSite
  let broker: Broker
  let writer: StreamClient
  let tabs: Page[]

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    folder = mkdtempSync(`${tmpdir()}/streambus-tabs-`)
    site = await TestSite.start()
    const tokensFile = await writeSigners(`${folder}/tokens`)
    broker = await startBroker({ ...smallBroker, temporary: true, tokensFile, allowedOrigins: [site.origin] })
    writer = streamClient({ server: `127.0.0.1:${broker.port}`, token })
    browser = await launchChromium()
    cleanUps.push(
      () => rmSync(folder, { recursive: true }),
      () => site.stop(),
      () => broker.close(),
      () => writer.close(),
    )
    const context = await browser.newContext({ ignoreHTTPSErrors: true })
    tabs = await Promise.all(numbers(7).map(async () => (await site.open(context)).page))
  })
  after(async () => {
    await browser?.close()
    for (const cleanUp of cleanUps.reverse()) await cleanUp()
  })

  const inAll = <Result>(action: (tab: Page, index: number) => Promise<Result>) => Promise.all(tabs.map(action))
  const sees = (tab: Page, count: number) =>
    until(`a tab has ${count} items`, () => tab.evaluate(`seen.length === ${count}`))

  /** The tab follows a stream with a ticket for only that, and writes its first item. Returns the transport. */
  async function follow(tab: Page, path: string, options: object = {}): Promise<string> {
    await writer.stream(path).create()
    const server = `127.0.0.1:${broker.port}`
    const ticket = await signTicket({ token, stream: path, may: ['read', 'append'] })
    await tab.evaluate(`(async () => {
      await globalThis.client?.close()
      client = streambus.streamClient(${JSON.stringify({ server, token: ticket, ...options })})
      stream = client.stream('${path}')
      seen = []
      const items = await stream.readable()
      items.pipeTo(new WritableStream({ write: (item) => void seen.push(item) }))
      await stream.append('first')
    })()`)
    await sees(tab, 1)
    return tab.evaluate('client.transport')
  }

  it('work with plain fetch over HTTP/2', async () => {
    const { cert, key } = await selfSigned()
    const files = { tlsCertificateFile: `${folder}/cert`, tlsKeyFile: `${folder}/key` }
    writeFileSync(files.tlsCertificateFile, cert)
    writeFileSync(files.tlsKeyFile, key, { mode: 0o600 })
    const secure = await startBroker({ ...smallBroker, ...files, temporary: true, allowedOrigins: [site.origin] })
    cleanUps.push(() => secure.close())
    const url = `https://127.0.0.1:${secure.port}/v1/stream/log`
    await tabs[0]!.evaluate(`fetch('${url}', { method: 'PUT', body: 'a' })`)
    await inAll((tab) => tab.evaluate(`fetch('${url}?live=body').then((answer) => { text = answer.text() })`))
    await tabs[0]!.evaluate(`fetch('${url}', { method: 'POST', body: 'b', headers: { 'stream-closed': 'true' } })`)
    expect(await inAll((tab) => tab.evaluate('text'))).to.deep.equal(Array(7).fill('ab'))
    expect(await tabs[1]!.evaluate(`performance.getEntriesByName('${url}?live=body')[0].nextHopProtocol`)).to.equal(
      'h2',
    )
  })

  it('fall back to HTTP behind nginx with a bare proxy_pass, with no ticket in a URL', async function () {
    if (nginxPath === undefined) return this.skip()
    const nginx = await startNginx(folder, `http://127.0.0.1:${broker.port}`)
    cleanUps.push(() => nginx.stop())
    expect(await inAll((tab, index) => follow(tab, `proxied/${index}`, { server: nginx.url }))).to.deep.equal(
      Array(7).fill('http'),
    )
    await inAll((tab) => tab.evaluate("stream.append('second')").then(() => sees(tab, 2)))
    await inAll((tab) => tab.evaluate('stream.close()'))
    const log = () => readFileSync(`${folder}/access.log`, 'utf8')
    await until('nginx has logged a live answer', () => /GET \S+live=sse \S+ 200/.test(log()))
    expect(log()).not.to.contain('eyJ')
  })

  it('share one WebSocket, keep their own rights, and outlive a closed and a frozen tab', async () => {
    const proxy = await TcpProxy.start(broker.port)
    cleanUps.push(() => proxy.stop())
    expect(await inAll((tab, index) => follow(tab, `shared/${index}`, { server: proxy.address }))).to.deep.equal(
      Array(7).fill('shared-websocket'),
    )
    expect(await tabs[2]!.evaluate("client.stream('shared/3').info().catch((error) => error.name)")).to.equal(
      'TOPIC_AUTHORIZATION_FAILED',
    )
    const [closed, frozen] = tabs.splice(0, 2)
    await closed!.close()
    const tools = await frozen!.context().newCDPSession(frozen!)
    await tools.send('Debugger.enable')
    await tools.send('Debugger.pause')
    await writer.stream('shared/1').pipeFrom(ReadableStream.from(Array(30).fill('x'.repeat(100_000))))
    await inAll((tab) => tab.evaluate("stream.append('second')").then(() => sees(tab, 2)))
    await tools.send('Debugger.disable')
    await sees(frozen!, 31)
    expect(proxy.connectionCount).to.equal(1)
    proxy.cutAll()
    await inAll((tab) => tab.evaluate("stream.append('third')").then(() => sees(tab, 3)))
    expect(proxy.connectionCount).to.equal(2)
  })

  it('use their own WebSocket without SharedWorker, without its file, or if the page forbids workers', async () => {
    await tabs[0]!.evaluate('delete globalThis.SharedWorker')
    const policy = `<meta http-equiv="Content-Security-Policy" content="worker-src 'none'">`
    await tabs[1]!.evaluate(`document.head.insertAdjacentHTML('beforeend', ${JSON.stringify(policy)})`)
    const options = [{}, {}, { workerUrl: '/missing.js' }]
    const transports = await Promise.all(options.map((given, index) => follow(tabs[index]!, `own/${index}`, given)))
    expect(transports).to.deep.equal(Array(3).fill('websocket'))
  })

  it('load the code for keys and tickets on demand', async () => {
    const outcome = await tabs[3]!.evaluate(`(async () => {
      const client = await streambus.connect({ server: '127.0.0.1:${broker.port}', token: '${token}' })
      await client.admin().createTopic({ name: 'prices', configs: { 'key.index': 'latest' } })
      await client.topic('prices').put('tea', 3)
      const token = await streambus.signTicket({ token: '${token}', stream: 'new', may: ['create'] })
      await client.stream('new', { token }).create()
      return [...await client.topic('prices').liveMap()]
    })()`)
    expect(outcome).to.deep.equal([['tea', 3]])
  })
})
