/**
 * Runs the read worker's cold reads, a step at a time. The caller sleeps between steps.
 * Runs on: read worker. Touches: segment files (read only), the front ends' rings.
 */
import type { FromRead, ReadSettings, ToRead } from '#core/threads/mailbox/control.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'
import type { Disk } from '../shared/disk.js'
import { ended, type ThreadPort } from '../shared/thread-port.js'
import { ReadLoop } from './read-loop.js'

export class ReadThread {
  readonly doorbell: Doorbell
  private readonly port: ThreadPort<ToRead, FromRead>
  private readonly loop: ReadLoop

  private readonly clock: () => number

  /** `clock` never jumps. */
  constructor(
    settings: ReadSettings,
    disk: Disk,
    port: ThreadPort<ToRead, FromRead>,
    clock: () => number = () => performance.now(),
  ) {
    this.clock = clock
    this.port = port
    this.doorbell = new Doorbell(settings.doorbell)
    this.loop = new ReadLoop(
      disk,
      settings.frontEnds,
      (partitionId, message) => port.say({ kind: 'readFailed', partitionId, message }),
      settings.rewriteCounter,
    )
  }

  /** See ShardThread.step. */
  step(): number {
    const worked = this.loop.step() > 0
    const tidyMs = this.loop.tidy(this.clock())
    if (worked) return 0
    this.doorbell.park()
    if (this.loop.hasWork()) {
      this.doorbell.unpark()
      return 0
    }
    const message = this.port.receive()
    if (message === undefined) return tidyMs
    if (message.kind === 'stop') return ended
    this.loop.change(message)
    // Another message may be waiting.
    this.doorbell.unpark()
    return 0
  }
}
