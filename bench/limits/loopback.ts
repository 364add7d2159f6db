/**
 * How many bytes one TCP connection carries over loopback, with a thread at each end and no protocol.
 * Runs on: main of a process of its own, which reads, and a worker that writes. Touches: loopback.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { isMainThread, parentPort, Worker } from 'node:worker_threads'
import type { LimitAnswer } from './main.js'

const mebibyte = 1 << 20
const warmUpShare = 0.2

export async function measureLoopback(seconds: number): Promise<LimitAnswer> {
  const writer = new Worker(new URL(import.meta.url))
  const [port] = (await once(writer, 'message')) as [number]
  let bytes = 0
  const callback = (count: number): boolean => {
    bytes += count
    return true
  }
  const socket = connect({ host: '127.0.0.1', port, onread: { buffer: Buffer.alloc(mebibyte), callback } })
  await delay(seconds * warmUpShare * 1000)
  const [startMs, before] = [performance.now(), bytes]
  await delay(seconds * 1000)
  const mebibytesPerSecond = (((bytes - before) / mebibyte) * 1000) / (performance.now() - startMs)
  socket.destroy()
  await writer.terminate()
  return { figures: { mebibytesPerSecond } }
}

function flood(socket: Socket): void {
  const block = Buffer.alloc(mebibyte, 7)
  const write = (error?: Error | null): void => void (error ?? socket.write(block, write))
  // The reader ends the run by resetting the connection.
  socket.on('error', () => undefined)
  write()
}

if (!isMainThread) {
  const server = createServer(flood)
  server.listen(0, '127.0.0.1', () => parentPort!.postMessage((server.address() as AddressInfo).port))
}
