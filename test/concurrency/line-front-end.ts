/**
 * A whole front end on FrontEndThread, for a toy protocol: each line is a request, and gets one line as its answer.
 * Runs on: a worker of front-end-host.test.ts. It imports only what a worker of the product may.
 */
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { workerData } from 'node:worker_threads'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { nobody, type Principal } from '#core/frontend/auth/principal.js'
import { ConnectionTraffic } from '#core/frontend/connections/connection-traffic.js'
import { Usage } from '#core/frontend/connections/usage.js'
import type { ListedConnection } from '#core/frontend/figures/connection-state.js'
import { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import type { ProduceOutcome } from '#core/frontend/shards/produce-target.js'
import type { FrontEndSettings } from '#core/frontend/workers/front-end-messages.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { ClusterMirror } from '#workers/shared/front-end/cluster-mirror.js'
import { FrontEndThread, type WorkerConnection } from '#workers/shared/front-end/front-end-thread.js'
import { openMainPort } from '#workers/shared/front-end/main-port.js'

export interface LineSettings extends FrontEndSettings {
  readonly port: number
}

class LineConnection implements WorkerConnection {
  readonly connectionId = 1
  readonly remoteAddress = '127.0.0.1'
  readonly isProducing = false
  readonly inFlightRequests = 0
  principal: Principal = nobody
  usage = new Usage()
  private readonly socket: Socket

  constructor(socket: Socket) {
    this.socket = socket
    socket.on('error', () => this.close()).on('close', () => thread.connections.delete(this))
    createInterface(socket).on('line', (line) => void this.answer(line.split(' ')))
  }

  get isAuthenticated(): boolean {
    return this.principal !== nobody
  }

  private async answer([verb = '', subject = '', value = '']: string[]): Promise<void> {
    const result = await this.run(verb, subject, value).catch((error: unknown) => StreamBusError.from(error).name)
    this.socket.write(`${result}\n`)
  }

  private async run(verb: string, subject: string, value: string): Promise<string | number> {
    if (verb === 'write') return this.write(subject, value)
    if (verb === 'producer') return thread.cluster.nextProducerId()
    if (verb === 'limit') return thread.config.maxConnections
    if (verb === 'crash') return process.exit(1)
    this.principal = thread.authenticator.authenticate(subject)
    thread.connections.authenticated(this)
    return this.principal.name
  }

  private write(topic: string, value: string): Promise<string | number> {
    const { services, router } = thread
    const { partitionId } = services.partitionNamed(this, topic, 0)
    services.admission.admitToPartition(this, 'Produce', partitionId)
    const builder = new RecordBatchBuilder()
    builder.append(null, Buffer.from(value), Date.now())
    const bytes = builder.finish()
    return new Promise((resolve) => {
      const produced = ({ code, baseOffset }: ProduceOutcome) => resolve(code === 0 ? baseOffset : errorNameOf(code))
      const request = { token: 0, partitionId, acks: -1, bytes, start: 0, length: bytes.length, startedMs: 0 }
      router.shardFor(partitionId).proxy.produce({ produced }, request)
      router.flushShards()
    })
  }

  listed(nowMs: number): ListedConnection {
    const { connectionId, principal, remoteAddress } = this
    const idle = { subscriptions: new Map(), unsentBytes: 0, isFull: false, hasWaitingRequests: false }
    const traffic = new ConnectionTraffic(nowMs)
    return { connectionId, principal, remoteAddress, clientName: 'lines', openedMs: nowMs, traffic, ...idle }
  }

  review(): void {
    const principal = thread.authenticator.again(this.principal)
    if (principal === undefined) this.close()
    else this.principal = principal
  }

  fail(): void {
    this.close()
  }

  close(): void {
    this.socket.destroy()
  }
}

class LineThread extends FrontEndThread<LineConnection> {
  private readonly server = createServer((socket) => this.connections.add(new LineConnection(socket)))

  protected async listen(): Promise<number> {
    await once(this.server.listen(settings.port, '127.0.0.1'), 'listening')
    // A server on a TCP port has this kind of address.
    return (this.server.address() as AddressInfo).port
  }

  protected stopListening(): void {
    this.server.close()
  }

  protected replaceTls(): void {
    // This protocol has no TLS.
  }

  protected publishMetrics(): void {
    this.metrics.writer.publish(Number.POSITIVE_INFINITY)
  }
}

// LineProxy passed these settings.
const settings = workerData as LineSettings
const main = openMainPort()
const thread: LineThread = new LineThread(settings, {
  name: 'line',
  main,
  cluster: new ClusterMirror(settings, main),
  metrics: new FrontEndMetrics(settings.metrics, 'frontEnd'),
  limits: settings.config,
})
void thread.start()
