/**
 * Runs the read worker's cold reads, a step at a time. The caller sleeps between steps.
 * Runs on: read worker. Touches: segment files (read only), the front ends' rings.
 */
import type { FromRead, ReadSettings, ToRead } from '#core/threads/mailbox/control.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'
import type { Disk } from '../shared/disk.js'
import { ended, type ThreadPort } from '../shared/thread-port.js'
import { ReadLoop } from './read-loop.js'
import { readPull } from './read-pull.js'

export class ReadThread {
  readonly doorbell: Doorbell
  private readonly port: ThreadPort<ToRead, FromRead>
  private readonly loop: ReadLoop
  private readonly clock: () => number
  private isStopping = false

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
    if (!worked) this.doorbell.park()
    // Busy consumers must not hold up a copy that catches up.
    const message = this.port.receive()
    this.isStopping ||= message?.kind === 'stop'
    if (message?.kind === 'readPull') this.port.say(readPull(this.loop.reader, message))
    else if (message !== undefined && message.kind !== 'stop') this.loop.change(message)
    else if (!worked && !this.loop.hasWork()) return this.isStopping ? ended : tidyMs
    // Another message may be waiting.
    this.doorbell.unpark()
    return 0
  }
}
