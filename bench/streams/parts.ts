/**
 * What the benchmark of streams measures on one server: appends, live readers, cold streams.
 * Runs on: main. Touches: connections to the server.
 */
import { latencyOf } from '#src/tools/bench/statistics.js'
import { pause } from '../support/processes.js'
import type { ServerProcess } from '../support/server-process.js'
import type { Figures } from '../runner/benchmark.js'
import { until } from '../support/until.js'
import { Line, spread } from './line.js'

const valueBytes = 100
const value = 'x'.repeat(valueBytes)
const warmUpMs = 1000
const liveWarmUpSeconds = 4
const liveAppendsPerMs = 2
const coldSamples = 1000

/** Each writer has a stream and a connection, and waits for each answer. Only stored appends count. */
export async function appends(server: ServerProcess, writers: number, seconds: number): Promise<Figures> {
  const prefix = `append-${Date.now()}`
  await create(server, prefix, writers, '')
  const lines = await Line.openMany(server.address, writers)
  const startMs = performance.now() + warmUpMs
  const endMs = startMs + 1000 * seconds
  const times: number[] = []
  let failed = 0
  await spread(lines, writers, async (line, index) => {
    for (let sentMs = performance.now(); sentMs < endMs && !line.isClosed; sentMs = performance.now()) {
      const status = await line.request('POST', `${prefix}/${index}`, value)
      const nowMs = performance.now()
      if (status !== 204) failed++
      else if (nowMs >= startMs && nowMs < endMs) times.push(nowMs - sentMs)
    }
    line.close()
  })
  return { rate: times.length / seconds, failed, ...(times.length > 0 && { p99Ms: latencyOf(times).p99Ms }) }
}

/** One SSE reader for each stream. Latency counts from when an append was due. */
export async function readers(server: ServerProcess, count: number, seconds: number): Promise<Figures> {
  await create(server, 'live', count, '')
  const beforeMiB = server.residentMiB()
  const times: number[] = []
  const onText = (text: string): void => {
    for (const [, dueMs] of text.matchAll(/@([\d.]+)@/g)) times.push(performance.now() - Number(dueMs))
  }
  const lines: Line[] = []
  while (lines.length < count) {
    const line = await Line.open(server.address)
    await line.follow(`live/${lines.push(line) - 1}`, onText)
  }
  const readerKB = ((server.residentMiB() - beforeMiB) * 2 ** 20) / 1000 / count
  await appendSteadily(server, count, liveWarmUpSeconds, () => value)
  const sent = await appendSteadily(server, count, seconds, (dueMs) => `@${dueMs}@`.padEnd(valueBytes, 'x'))
  for (let waits = 0; times.length < sent && waits < 20; waits++) await pause(100)
  for (const line of lines) line.close()
  const { p50Ms, p99Ms } = latencyOf(times)
  return { readerKB, undelivered: sent - times.length, ...(times.length > 0 && { liveP50Ms: p50Ms, liveP99Ms: p99Ms }) }
}

/** All readers follow one stream. Each append waits until all have got the one before. */
export async function audience(server: ServerProcess, count: number, seconds: number): Promise<Figures> {
  await create(server, 'show', 1, '')
  const lines: Line[] = []
  let [missingCount, lastMs] = [0, 0]
  const onText = (text: string): void => {
    if (text.includes('@') && --missingCount === 0) lastMs = performance.now()
  }
  while (lines.length < count) {
    lines.push(await Line.open(server.address))
    await lines.at(-1)!.follow('show/0', onText)
  }
  const writer = await Line.open(server.address)
  const deliver = async (): Promise<Figures> => {
    const [times, cpuSeconds] = [[] as number[], server.cpuSeconds()]
    for (const endMs = performance.now() + 1000 * seconds; performance.now() < endMs;) {
      const startMs = performance.now()
      missingCount = count
      await writer.require(204, 'POST', 'show/0', '@'.padEnd(valueBytes, 'x'))
      await until('all readers have the append', async () => missingCount === 0, 5)
      times.push(lastMs - startMs)
    }
    return { lastMs: latencyOf(times).p50Ms, cpuUs: (1e6 * (server.cpuSeconds() - cpuSeconds)) / times.length / count }
  }
  // The first run warms the server up.
  await deliver()
  return deliver().finally(() => [writer, ...lines].forEach((line) => line.close()))
}

/** Returns how many appends were due. Gives up on a server that is half as fast or less. */
async function appendSteadily(
  server: ServerProcess,
  streams: number,
  seconds: number,
  bodyAt: (dueMs: number) => string,
): Promise<number> {
  const lines = await Line.openMany(server.address, 64)
  const free = [...lines]
  const startMs = performance.now()
  const total = Math.round(1000 * seconds * liveAppendsPerMs)
  const giveUpMs = startMs + (2 * total) / liveAppendsPerMs
  for (let next = 0; (next < total || free.length < lines.length) && performance.now() < giveUpMs; await pause(1)) {
    const due = Math.min(total, (performance.now() - startMs) * liveAppendsPerMs)
    for (; next < due && free.length > 0; next++) {
      const line = free.shift()!
      const body = bodyAt(startMs + next / liveAppendsPerMs)
      void line.request('POST', `live/${next % streams}`, body).then(() => free.push(line))
    }
  }
  for (const line of lines) line.close()
  return total
}

/** Restarts the server, so that no stream is in its memory. The files stay in the page cache. */
export async function cold(first: ServerProcess, count: number): Promise<Figures> {
  const startMs = performance.now()
  await create(first, 'cold', count, value)
  const createRate = (1000 * count) / (performance.now() - startMs)
  await first.stop()
  const server = await first.startAgain()
  const line = await Line.open(server.address)
  const times: number[] = []
  for (let index = 0; index < count; index += Math.ceil(count / coldSamples)) {
    const sentMs = performance.now()
    await line.require(200, 'GET', `cold/${index}`)
    times.push(performance.now() - sentMs)
  }
  line.close()
  const { p50Ms, p99Ms, maxMs } = latencyOf(times)
  return { createRate, coldP50Ms: p50Ms, coldP99Ms: p99Ms, coldMaxMs: maxMs, coldMiB: server.residentMiB() }
}

async function create(server: ServerProcess, prefix: string, count: number, body: string): Promise<void> {
  const lines = await Line.openMany(server.address, Math.min(count, count > 10_000 ? 256 : 32))
  await spread(lines, count, (line, index) => line.require(201, 'PUT', `${prefix}/${index}`, body))
  for (const line of lines) line.close()
}
