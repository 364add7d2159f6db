/**
 * A connection pinned to one broker, for injecting faults into it and reading its own replicas.
 * Runs on: the command line. Touches: that connection.
 */
import type { Fault } from '#core/base/chaos/fault-table.js'
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import {
  Api,
  type FetchResponse,
  type InjectFaultRequest,
  readFetchResponse,
  writeFetchRequest,
  writeInjectFaultRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { Call } from '#src/client/connection.js'
import { type Client, connect, type ConnectOptions } from '#src/client/index.js'
import { timestampOf } from '#src/client/start-point.js'
import { listOffsetsCall } from '#src/client/topics.js'

const answerMs = 5000

export class BrokerConnection {
  readonly brokerId: number
  readonly client: Client

  private constructor(brokerId: number, client: Client) {
    this.brokerId = brokerId
    this.client = client
  }

  static async open(brokerId: number, server: string, { token, tls }: ConnectOptions): Promise<BrokerConnection> {
    const client = await connect({ server, token, tls, clientName: 'streambus chaos', discover: false })
    return new BrokerConnection(brokerId, client)
  }

  get isConnected(): boolean {
    return this.client.connection.isReady
  }

  async document(): Promise<ClusterDocument> {
    const status = await this.client.admin().clusterStatus({ signal: AbortSignal.timeout(answerMs) })
    return status['cluster'] as ClusterDocument
  }

  inject({ kind, durationMs, amountMs }: Fault, peers: readonly number[] = []): Promise<void> {
    return this.send({ brokerId: this.brokerId, kind, durationMs, amountMs, peers })
  }

  heal(): Promise<void> {
    return this.send({ brokerId: this.brokerId, kind: 'heal', durationMs: 0, amountMs: 0, peers: [] })
  }

  /** The broker asks whichever broker it believes to be the leader, which may be itself. */
  async latest(partitionId: number, timeoutMs: number): Promise<number> {
    const call = listOffsetsCall({ partitionId, timestampMs: timestampOf('latest') })
    return (await this.request(call, timeoutMs)).offset
  }

  fetch(partitionId: number, offset: number, timeoutMs: number): Promise<FetchResponse> {
    const request = { partitionId, offset, maxBytes: 1 << 20, minBytes: 1, maxWaitMs: 100 }
    const read: Call<FetchResponse>['read'] = (reader) => {
      const response = readFetchResponse(reader)
      return { ...response, batches: new Uint8Array(response.batches) }
    }
    const write: Call<unknown>['write'] = (writer) => writeFetchRequest(writer, request)
    return this.request({ api: Api.Fetch, write, read, isRepeatable: true }, timeoutMs)
  }

  private send(request: InjectFaultRequest): Promise<void> {
    const write: Call<unknown>['write'] = (writer) => writeInjectFaultRequest(writer, request)
    return this.request({ api: Api.InjectFault, write, read: () => undefined, isRepeatable: false }, answerMs)
  }

  private request<Response>(call: Call<Response>, timeoutMs: number): Promise<Response> {
    return this.client.connection.request(call, { signal: AbortSignal.timeout(timeoutMs) })
  }
}
