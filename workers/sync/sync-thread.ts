/**
 * Runs the sync worker's thread a step at a time: recovers the data folder on request, then syncs for the shards. The
 * caller sleeps between steps.
 * Runs on: sync worker. Touches: journals and segments at recovery; later what the shards ask it to sync.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import type { FromSync, SyncSettings, ToSync } from '#core/threads/mailbox/control.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'
import type { Disk } from '../shared/disk.js'
import { fenceDisk } from '../shared/lock-fence.js'
import { recoverDataFolder } from '../shared/recovery.js'
import { ended, type ThreadPort } from '../shared/thread-port.js'
import { waitForDescriptors } from '../shared/wait-for-descriptors.js'
import { defaultManyFiles } from './syncfs-policy.js'
import { SyncLoop } from './sync-loop.js'

export class SyncThread {
  readonly doorbell: Doorbell
  private readonly settings: SyncSettings
  private readonly disk: Disk
  private readonly port: ThreadPort<ToSync, FromSync>
  private readonly loop: SyncLoop

  constructor(settings: SyncSettings, disk: Disk, port: ThreadPort<ToSync, FromSync>) {
    this.settings = settings
    this.disk = disk
    this.port = port
    this.doorbell = new Doorbell(settings.doorbell)
    waitForDescriptors(disk, (message) => port.say({ kind: 'log', level: 'warn', message }))
    this.loop = new SyncLoop(disk, settings.shards, {
      folder: settings.dataFolder,
      isAllowed: settings.config.syncWholeFileSystem,
      fromCount: defaultManyFiles,
      clock: () => performance.now(),
    })
  }

  /** See ShardThread.step. */
  step(): number {
    this.doorbell.park()
    const message = this.port.receive()
    if (message?.kind === 'stop') return ended
    if (message === undefined && !this.loop.hasWork()) return Number.POSITIVE_INFINITY
    this.doorbell.unpark()
    if (message !== undefined) this.recover(message)
    this.loop.step()
    return 0
  }

  private recover({ clusterId, image }: Extract<ToSync, { kind: 'recover' }>): void {
    this.disk.onNoDescriptor = undefined
    try {
      fenceDisk(this.disk, this.settings.dataFolder)
      const syncMany = (paths: readonly string[]): boolean => this.loop.syncMany(paths)
      const report = recoverDataFolder(this.disk, { ...this.settings, clusterId }, image, crc32cOf, syncMany)
      this.port.say({ kind: 'recovered', report })
    } catch (error) {
      const { code, message, remedy } = StreamBusError.from(error)
      this.port.say({ kind: 'fatal', code, remedy, message })
    }
  }
}
