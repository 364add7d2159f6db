/**
 * Finds ports for a process that will listen on them soon, or again after a restart. This process hands out each port
 * only once: it claims a block of ports by listening on the first, and then counts through the block.
 * Runs on: main, and tests. Touches: loopback.
 */
import { createServer, type Server } from 'node:net'

/**
 * Below the ports that systems give to outgoing connections and to servers that ask for any (Linux from 32,768, others
 * from 49,152), and above 10,080, which browsers and `fetch` refuse to connect to.
 */
const lowest = 10_100
const blockPorts = 128
const blockCount = 170

/** The unused part of the newest block. */
let next = 0
let end = 0
let lastTurn: Promise<unknown> = Promise.resolve()

export function freePort(): Promise<number> {
  return freePorts(1)
}

/** Returns the first of `count` consecutive ports. `count` must be at most 127. */
export function freePorts(count: number): Promise<number> {
  if (count >= blockPorts) throw new RangeError(`count is ${count}; use at most ${blockPorts - 1}`)
  const first = lastTurn.then(() => take(count))
  // The caller gets the error through `first`.
  lastTurn = first.catch(() => undefined)
  return first
}

async function take(count: number): Promise<number> {
  for (let found = 0; ;) {
    if (next + count - found > end) {
      await claimBlock()
      found = 0
    }
    found = (await isFree(next++)) ? found + 1 : 0
    if (found === count) return next - count
  }
}

async function claimBlock(): Promise<void> {
  // Start at a random block, because the children of an earlier process may still be using that process's block.
  const start = Math.floor(Math.random() * blockCount)
  for (let step = 0; step < blockCount; step++) {
    const first = lowest + ((start + step) % blockCount) * blockPorts
    const claim = await listenOn(first)
    if (claim === undefined) continue
    claim.unref()
    next = first + 1
    end = first + blockPorts
    return
  }
  throw new Error(`no port of 127.0.0.1 from ${lowest} to ${lowest + blockCount * blockPorts} is free`)
}

async function isFree(port: number): Promise<boolean> {
  const server = await listenOn(port)
  if (server !== undefined) await new Promise((resolve) => server.close(resolve))
  return server !== undefined
}

/** Resolves with undefined if the port is taken. */
function listenOn(port: number): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy())
    server.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (code === 'EADDRINUSE' || code === 'EACCES') resolve(undefined)
      else reject(new Error(`no port of 127.0.0.1 can be listened on: ${code}`))
    })
    server.listen(port, '127.0.0.1', () => resolve(server))
  })
}
