/**
 * Runs the receiver in collector/, which decodes OTLP over HTTP with the OpenTelemetry Collector's own decoder.
 * Runs on: the test process. Touches: Go and its caches, a child process, a loopback port.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { until } from '../support/until.js'

export interface SeenSpan {
  readonly name: string
  readonly kind: 'Internal' | 'Server' | 'Client' | 'Producer' | 'Consumer'
  readonly status: 'Unset' | 'Ok' | 'Error'
  readonly statusText: string
  readonly eventCount: number
  readonly traceId: string
  readonly spanId: string
  /** Empty for a root span. */
  readonly parentSpanId: string
  readonly traceState: string
  readonly startMs: number
  readonly endMs: number
  readonly attributes: Readonly<Record<string, unknown>>
  readonly resource: Readonly<Record<string, unknown>>
  readonly links: readonly { readonly traceId: string; readonly spanId: string }[]
}

export interface Collector {
  /** The base URL. It takes uncompressed protobuf at /v1/traces. */
  readonly endpoint: string
  /** All spans so far, in the order of their arrival. */
  readonly spans: readonly SeenSpan[]
  /** Waits until the trace has at least `count` spans, and returns them. */
  spansOf(traceId: string, count: number): Promise<SeenSpan[]>
  stop(): Promise<void>
}

const cwd = fileURLToPath(new URL('../../../test/tracing/collector', import.meta.url))

export async function startCollector(): Promise<Collector> {
  const child = spawn('go', ['run', '.'], { cwd, stdio: ['pipe', 'pipe', 'inherit'] })
  const closed = once(child, 'close')
  const spans: SeenSpan[] = []
  const endpoint = await new Promise<string>((resolve, reject) => {
    const fail = (cause: unknown): void => reject(new Error('the collector did not start; it needs Go', { cause }))
    closed.then(fail, fail)
    createInterface(child.stdout).on('line', (line) => {
      if (line.startsWith('{')) spans.push(JSON.parse(line))
      else resolve(line)
    })
  })
  const spansOf = (traceId: string, count: number): Promise<SeenSpan[]> =>
    until(`trace ${traceId} has ${count} spans`, () => {
      const found = spans.filter((span) => span.traceId === traceId)
      return found.length >= count && found
    })
  const stop = async (): Promise<void> => {
    child.stdin.end()
    await closed
  }
  return { endpoint, spans, spansOf, stop }
}
