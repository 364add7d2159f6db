/**
 * A broker's own disk: ext4 in a sparse file, which can fill up or be replaced.
 * Runs on: the clients' host, whose mounts end with its processes. Touches: the run's folder, a loop device.
 */
import { mkdirSync, statfsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { run } from '../../kafka/program.js'

export class Disk {
  readonly dataFolder: string
  private readonly mountPoint: string
  private readonly ballast: string

  constructor(mountPoint: string) {
    this.mountPoint = mountPoint
    this.dataFolder = join(mountPoint, 'data')
    this.ballast = join(mountPoint, 'ballast')
  }

  async mount(): Promise<void> {
    const image = `${this.mountPoint}.img`
    mkdirSync(this.mountPoint)
    await run(['mkfs.ext4', '-q', '-m', '0', '-E', 'lazy_journal_init=1', image, '8G'])
    await run(['mount', '-o', 'loop,noinit_itable', image, this.mountPoint])
  }

  /** Another program takes all other space at once. */
  async fill(leftBytes: number): Promise<void> {
    const { bavail, bsize } = statfsSync(this.mountPoint)
    await run(['fallocate', '-l', `${bavail * bsize - leftBytes}`, this.ballast]).catch((error: Error) => {
      // The broker has written meanwhile. The ballast keeps what it got.
      if (!error.message.includes('No space left')) throw error
    })
  }

  free(): Promise<void> {
    return rm(this.ballast)
  }

  erase(): Promise<void> {
    return rm(this.dataFolder, { recursive: true })
  }
}
