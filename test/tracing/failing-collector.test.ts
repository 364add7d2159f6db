/**
 * A broker with the real exporter, whose collector is dead, hangs, or refuses the spans.
 * Runs on: the test process. Touches: OTEL_* variables, loopback ports.
 */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type RequestListener, type Server } from 'node:http'
import { expect } from 'chai'
import { connect } from '#src/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { HttpClient } from '../support/http-client.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { newTrace } from '../support/tracing.js'
import { until } from '../support/until.js'

describe('a failing collector', () => {
  let fixture: KafkaFixture
  let server: Server | undefined
  let port: number

  async function start(variables: Record<string, string>): Promise<void> {
    port = await freePort()
    Object.assign(process.env, variables)
    fixture = await KafkaFixture.start({
      kafkaPort: -1,
      tracingEndpoint: `http://me:hush@127.0.0.1:${port}/hush?key=hush`,
    })
    for (const name of Object.keys(variables)) delete process.env[name]
    await new HttpClient(fixture.broker.port).ok('POST /v1/topics', { name: 't' })
  }
  afterEach(async () => {
    await fixture.broker.close()
    server?.close().closeAllConnections()
  })

  const listen = (listener: RequestListener) =>
    once((server = createServer(listener).listen(port, '127.0.0.1')), 'listening')
  const write = () =>
    new HttpClient(fixture.broker.port).ok(
      'POST /v1/topics/t/records',
      { value: 1 },
      { traceparent: newTrace().traceparent },
    )
  const dropped = (count: number) =>
    until(async () => (await fixture.metric('tracing_spans_dropped_total{reason="collector"}')) === count)
  const warnings = () => fixture.logs.filter((line) => line.includes('collector'))

  it('is logged once while it is dead, and gets spans again when it is back', async () => {
    await start({ OTEL_EXPORTER_OTLP_TIMEOUT: '500' })
    for (const count of [1, 2]) await write().then(() => dropped(count))
    expect(warnings()).to.have.length(1)
    expect(warnings()[0]).to.contain(`http://127.0.0.1:${port}: ECONNREFUSED`)
    await listen((_, response) => response.end())
    await until(() => write().then(() => fixture.metric('tracing_spans_exported_total')))
  })

  it('holds up neither writes nor the shutdown while it hangs', async () => {
    await start({ OTEL_EXPORTER_OTLP_TIMEOUT: '3600000' })
    await listen(() => undefined)
    await Promise.all([write(), once(server!, 'request')])
    await write()
    await fixture.broker.close()
    expect(warnings().join()).to.contain('it had not answered when the broker stopped')
  })

  it('gets the secrets, which neither the log nor the status shows', async () => {
    await start({ OTEL_EXPORTER_OTLP_HEADERS: 'x-key=hush' })
    let seen: IncomingMessage | undefined
    await listen((request, response) => {
      seen = request
      response.writeHead(401, 'hush is wrong').end('hush is wrong')
    })
    await write().then(() => dropped(1))
    expect(seen?.url).to.equal('/hush/v1/traces?key=hush')
    expect(seen?.headers).to.include({ 'x-key': 'hush', authorization: `Basic ${btoa('me:hush')}` })
    const client = await connect(fixture.broker.url)
    const status = await client.admin().clusterStatus()
    await client.close()
    expect(JSON.stringify([fixture.logs, status, fixture.broker.describeConfig([])]))
      .to.contain('HTTP status 401')
      .and.not.contain('hush')
  })
})
