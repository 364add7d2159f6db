/**
 * Reports a flow's steps, counts and state to the broker, whose console shows them.
 * Runs on: main thread of clients. Touches: the connection, a timer.
 */
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Api, writeReportFlowRequest } from '#core/wire/protocol/codecs.generated.js'
import { type FlowReport, flowReportIntervalMs, type FlowShape } from '#core/wire/protocol/pipeline-documents.js'
import type { Client } from '../../client.js'
import { type Graph, type Node, topicsOf } from '../graph.js'
import { hiddenReason } from '../checks.js'
import type { Reporter } from './reporter.js'

/** The end of a flow waits this long for its last report. */
const lastReportMs = 1000
const warningForMs = 60_000
const maxReasonLength = 1000

export async function withStatusReports(
  client: Client,
  graph: Graph,
  reporter: Reporter,
  run: () => Promise<void>,
): Promise<void> {
  const instance = crypto.randomUUID()
  const send = async (state: FlowReport['state'], reason: string, waitMs: number): Promise<void> => {
    const report = {
      ...shapeOf(graph),
      instance,
      state,
      reason: reason.slice(0, maxReasonLength),
      counts: reporter.counts,
    }
    const whole = JSON.stringify(report satisfies FlowReport)
    const isTooLong = whole.length + graph.name.length > fixedLimits.flowReportCharacters
    const json = isTooLong ? JSON.stringify({ ...report, steps: [] }) : whole
    const write = (writer: ByteWriter): void => writeReportFlowRequest(writer, { group: graph.name, json })
    try {
      const request = { api: Api.ReportFlow, write, read: () => {}, isRepeatable: true }
      await client.connection.request(request, { signal: AbortSignal.timeout(waitMs) })
    } catch {
      // A flow works without its reports.
    }
  }
  const sendRunning = (): void => {
    const { text, timeMs } = reporter.warning
    void send('running', Date.now() - timeMs < warningForMs ? text : '', flowReportIntervalMs)
  }
  const timer = setInterval(sendRunning, flowReportIntervalMs)
  sendRunning()
  try {
    await run().finally(() => clearInterval(timer))
  } catch (error) {
    const { message, remedy } = StreamBusError.from(error)
    await send('failed', graph.hidesReasons ? hiddenReason : `${message}. ${remedy}`, lastReportMs)
    throw error
  }
  await send('ended', '', lastReportMs)
}

function shapeOf({ nodes, sources, sinks, storedTopics, deadLetters = '' }: Graph): FlowShape {
  // A keyBy is one step for its user, although it writes a topic and then reads it.
  const shown = nodes.filter(({ source }) => source?.kind !== 'rekeyed')
  const indexOf = (node: Node): number =>
    shown.findIndex((one) => one === node || (node.source !== undefined && one.step.passesTo === node.source.name))
  return {
    inputs: [...sources.values()].filter(({ kind }) => kind !== 'rekeyed').map(({ name }) => name),
    outputs: [...sinks.keys()],
    inner: [...new Set(storedTopics)],
    deadLetters,
    steps: shown.map((node) => ({
      kind: node.kind,
      topics: [node.source?.name ?? node.sink ?? [], topicsOf(node)].flat(),
      after: node.parents.map(indexOf),
    })),
  }
}
