/**
 * When a shard that reads TLS sockets stops reading and commits.
 * Runs on: the test process, with a thread that only notes what had arrived.
 */
import { setImmediate } from 'node:timers/promises'
import { expect } from 'chai'
import { SocketLoop } from '#workers/shard/sockets/socket-loop.js'
import { ended } from '#workers/shared/thread-port.js'

const ignore = () => undefined

/** Each turn of the event loop brings the next of `turnsKiB`. */
async function kibibytesAtFirstStep(turnsKiB) {
  const sockets = { newBytes: 0, closeAll: ignore }
  let totalKiB = 0
  let steppedKiB
  const step = () => {
    steppedKiB = totalKiB
    return ended
  }
  const thread = { sockets, step, doorbell: { park: ignore, unpark: ignore, ring: ignore } }
  const running = new SocketLoop(thread, ignore, true).run()
  for (const sizeKiB of turnsKiB) {
    totalKiB += sizeKiB
    sockets.newBytes += sizeKiB * 1024
    await setImmediate()
  }
  await running
  return steppedKiB
}

describe('a shard with TLS sockets', () => {
  it('commits a small batch at once', async () => {
    expect(await kibibytesAtFirstStep([16, 16])).to.equal(16)
  })

  it('reads on while each turn brings much', async () => {
    expect(await kibibytesAtFirstStep([512, 512, 1, 512])).to.equal(1025)
  })

  it('commits after 2 MiB, however much follows', async () => {
    expect(await kibibytesAtFirstStep(Array(10).fill(512))).to.equal(2048)
  })
})
