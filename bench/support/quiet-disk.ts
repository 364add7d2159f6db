/**
 * Waits until the disk no longer stalls because of earlier runs. `sync` is not enough: a virtual machine may return
 * freed memory to its host every two seconds, and its disk then stops for up to 250 ms each time.
 * Runs on: main, and tests. Touches: one small file.
 */
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { followedBy } from './followed-by.js'
import { pause } from './processes.js'

const stallMs = 20
const quietMs = 2500
const limitMs = 20_000
const probeIntervalMs = 2

/** A disk that keeps stalling is measured all the same, with a warning. */
export async function untilDiskIsQuiet(folder: string): Promise<void> {
  const file = await open(join(folder, 'disk-probe'), 'w')
  const block = new Uint8Array(4096)
  const probe = async (): Promise<void> => {
    await pause(probeIntervalMs)
    await file.write(block, 0, block.length, 0)
    await file.datasync()
  }
  const waiting = becomesQuiet(probe, () => performance.now())
  const isQuiet = await followedBy(waiting, () => file.close())
  if (!isQuiet) console.error(`  the disk still stalls after ${limitMs / 1000} s without load`)
}

/** Repeats `probe` until it has not stalled for a while. Resolves with false if the time limit comes first. */
export async function becomesQuiet(probe: () => Promise<void>, nowMs: () => number): Promise<boolean> {
  const startMs = nowMs()
  for (let quietSinceMs = startMs; nowMs() - quietSinceMs < quietMs;) {
    const beforeMs = nowMs()
    if (beforeMs - startMs >= limitMs) return false
    await probe()
    if (nowMs() - beforeMs > stallMs) quietSinceMs = nowMs()
  }
  return true
}
