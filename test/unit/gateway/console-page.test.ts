/**
 * The console's files over HTTP: types, caching, HEAD, the security policy, and that it can be turned off.
 * Runs on: the test process, over a gateway on a free port.
 */
import { request } from 'node:http'
import { gunzipSync, gzipSync } from 'node:zlib'
import { expect } from 'chai'
import type { ConsoleFiles } from '#src/broker/gateway/console-page.js'
import { frontEnds, GatewayFixture } from '../../support/gateway-fixture.js'

const script = `// ${'ü'.repeat(100_000)}`
const packed = gzipSync('a {}')
const consoleFiles: ConsoleFiles = new Map([
  ['/', { contentType: 'text/html; charset=utf-8', text: '<!doctype html>', tag: '"page"' }],
  ['/console.js', { contentType: 'text/javascript; charset=utf-8', text: script, tag: '"script"' }],
  ['/console.css', { contentType: 'text/css; charset=utf-8', text: 'a {}', tag: '"style"', gzipped: () => packed }],
])

interface Answer {
  readonly status: number
  readonly headers: Record<string, unknown>
  readonly body: string
}

for (const frontEnd of frontEnds) {
  describe(`console page over ${frontEnd}`, () => {
    let fixture: GatewayFixture

    async function open(config = {}): Promise<void> {
      fixture = await GatewayFixture.open({ config: { frontEnd, ...config }, consoleFiles })
    }
    afterEach(() => fixture.close())

    function ask(path: string, headers: Record<string, string> = {}, method = 'GET'): Promise<Answer> {
      return new Promise((resolve, reject) => {
        const sent = request({ host: '127.0.0.1', port: fixture.gateway.port, path, headers, method }, (response) => {
          let body = ''
          const isPacked = response.headers['content-encoding'] !== undefined
          response.setEncoding(isPacked ? 'latin1' : 'utf8').on('data', (text: string) => (body += text))
          response.on('end', () => resolve({ status: response.statusCode ?? 0, headers: response.headers, body }))
        })
        sent.on('error', reject).end()
      })
    }

    it('is served at the root and at the addresses of its pages, with its types', async () => {
      await open()
      for (const path of ['/', '/?x=1', '/topics', '/topics/orders/messages?from=-15m', '/settings/keys']) {
        const page = await ask(path)
        expect(page, path).to.deep.include({ status: 200, body: '<!doctype html>' })
        expect(page.headers['content-type']).to.equal('text/html; charset=utf-8')
      }
      const { headers, body } = await ask('/console.js')
      expect(headers['content-type']).to.equal('text/javascript; charset=utf-8')
      expect(body).to.equal(script)
      for (const path of ['/console.map', '/topicsx', '/health/nothing']) {
        expect((await ask(path)).status, path).to.equal(404)
      }
    })

    it('leads on from an address that does not exist, if it is a person who asks', async () => {
      await open()
      const headers = { accept: 'text/html,application/xhtml+xml,*/*;q=0.8', 'if-none-match': '"page"' }
      expect(await ask('/nonsense', headers)).to.deep.include({ status: 404, body: '<!doctype html>' })
      expect((await ask('/nonsense', { accept: '*/*' })).body).to.contain('there is nothing at /nonsense')
    })

    it('runs no foreign or inline script, and is in no frame', async () => {
      await open()
      const { headers } = await ask('/')
      expect(headers['content-security-policy'])
        .to.contain("default-src 'none'; script-src 'self'; style-src 'self'")
        .and.to.contain("frame-ancestors 'none'")
        .and.not.to.contain('unsafe')
      expect(headers).to.include({ 'x-content-type-options': 'nosniff', 'referrer-policy': 'no-referrer' })
    })

    it('is sent again only when it has changed', async () => {
      await open()
      const first = await ask('/console.js')
      expect(first.headers).to.include({ 'cache-control': 'no-cache', etag: '"script"' })
      for (const known of ['"script"', 'W/"script"', '"old", "script"']) {
        expect(await ask('/console.js', { 'if-none-match': known }), known).to.deep.include({ status: 304, body: '' })
      }
      expect((await ask('/console.js', { 'if-none-match': '"old"' })).status).to.equal(200)
    })

    it('is compressed for browsers that take that', async () => {
      await open()
      const { headers, body } = await ask('/console.css', { 'accept-encoding': 'deflate, gzip;q=0.8' })
      expect(headers).to.include({ 'content-encoding': 'gzip', etag: 'W/"style"', vary: 'accept-encoding' })
      expect(gunzipSync(Buffer.from(body, 'latin1')).toString()).to.equal('a {}')
      for (const encoding of ['', 'br', 'gzip;q=0']) {
        expect(await ask('/console.css', { 'accept-encoding': encoding }), encoding).to.include({ body: 'a {}' })
      }
    })

    it('answers HEAD with the headers of GET and no body', async () => {
      await open()
      for (const path of ['/console.js', '/health/live', '/nothing']) {
        const got = await ask(path)
        const head = await ask(path, {}, 'HEAD')
        expect(head).to.deep.include({ status: got.status, body: '' })
        expect(head.headers['content-type']).to.equal(got.headers['content-type'])
        expect(Number(head.headers['content-length']), path).to.equal(Buffer.byteLength(got.body))
      }
      expect(await ask('/', {}, 'POST')).to.deep.include({ status: 405 })
    })

    it('is for hosts that the broker answers to', async () => {
      await open()
      expect((await ask('/', { host: 'rebound.example' })).status).to.equal(403)
    })

    it('is gone with console: false', async () => {
      await open({ console: false })
      const { status, body } = await ask('/')
      expect(status).to.equal(404)
      expect(body).to.contain('console: true')
      expect((await ask('/console.js')).status).to.equal(404)
      expect((await ask('/health/live')).status).to.equal(200)
    })
  })
}
