/**
 * What `top` shows of a cluster: its brokers and problems, and the totals that the broker adds up.
 * Runs on: main. Touches: the client.
 */
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import type { Client } from '#src/client/index.js'
import { type BrokerView, History } from './broker-model.js'

export interface ClusterTotals extends Pick<BrokerView, 'in' | 'out' | 'produce' | 'commit'> {
  readonly connections: number
  readonly brokers: readonly codecs.BrokerFigures[]
}

export interface ClusterView {
  readonly document: ClusterDocument
  /** Undefined if the broker refuses to report them. */
  readonly totals: ClusterTotals | undefined
}

/** Curves have one value a second, however often the broker is polled. */
const minStepMs = 900

/** The protocol's -1 as NaN. */
export const known = (value: number): number => (value < 0 ? Number.NaN : value)

export class ClusterModel {
  private readonly histories = { in: new History(), out: new History(), produce: new History(), commit: new History() }
  private rememberedMs = Number.NEGATIVE_INFINITY

  /** Throws retriable errors, such as a lost connection. */
  async poll(client: Client, document: ClusterDocument, signal: AbortSignal | undefined): Promise<ClusterView> {
    const { connection } = client
    try {
      const [{ brokers }, { now }] = await Promise.all([
        connection.request(
          {
            api: codecs.Api.GetBrokerFigures,
            write: () => {},
            read: codecs.readGetBrokerFiguresResponse,
            isRepeatable: true,
          },
          { signal },
        ),
        connection.request(
          {
            api: codecs.Api.GetHistory,
            write: (writer) => codecs.writeGetHistoryRequest(writer, { sinceMs: Number.MAX_SAFE_INTEGER }),
            read: codecs.readGetHistoryResponse,
            isRepeatable: true,
          },
          { signal },
        ),
      ])
      return { document, totals: { ...this.totalsOf(now), brokers } }
    } catch (error) {
      if (signal?.aborted || StreamBusError.from(error).retriable) throw error
      return { document, totals: undefined }
    }
  }

  private totalsOf(now: codecs.HistorySample): Omit<ClusterTotals, 'brokers'> {
    const { histories } = this
    if (performance.now() - this.rememberedMs >= minStepMs) {
      this.rememberedMs = performance.now()
      histories.in.push(now.writtenPerS)
      histories.out.push(now.readPerS)
      histories.produce.push(known(now.produceP99Ms))
      histories.commit.push(known(now.commitP99Ms))
    }
    return {
      in: { recordsPerSecond: now.writtenPerS, bytesPerSecond: now.writtenBytesPerS, history: histories.in.get() },
      out: { recordsPerSecond: now.readPerS, bytesPerSecond: now.readBytesPerS, history: histories.out.get() },
      produce: { p50Ms: known(now.produceP50Ms), p99Ms: known(now.produceP99Ms), history: histories.produce.get() },
      commit: { p50Ms: known(now.commitP50Ms), p99Ms: known(now.commitP99Ms), history: histories.commit.get() },
      connections: now.connections,
    }
  }
}

/** Counts the copies of all partitions that have more than one. */
export function copiesOf({ sets }: ClusterDocument): { readonly inSync: number; readonly all: number } {
  let [inSync, all] = [0, 0]
  for (const { partitions, copies } of sets) {
    inSync += partitions * copies.filter(({ state }) => state === 'in sync').length
    all += partitions * copies.length
  }
  return { inSync, all }
}
