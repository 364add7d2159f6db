/**
 * Removes large files without waiting for their space. Freeing a full segment can take a second, and it happens on the
 * last unlink or close. So we unlink the file while it is open, and let Node's thread pool close it.
 * Runs on: shard workers. Touches: up to `maxOpen` descriptors.
 */
import { close, lstatSync, openSync, readdirSync } from 'node:fs'

export const minBackgroundBytes = 4 << 20
/**
 * Beyond this many open files, the caller has to wait after all. A closed file counts until the event loop's next turn.
 */
const maxOpen = 32

export class BackgroundFreeing {
  private openCount = 0

  /** `remove` must remove the name `path`, which is a file or a folder without subfolders. */
  around(path: string, remove: () => void): void {
    const files: number[] = []
    try {
      this.hold(path, files)
    } catch {
      // Without a descriptor the removal is only slower. `remove` reports any other problem.
    }
    try {
      remove()
    } finally {
      for (const file of files) close(file, () => this.openCount--)
    }
  }

  private hold(path: string, files: number[]): void {
    const found = lstatSync(path, { throwIfNoEntry: false })
    if (found?.isDirectory() === true) {
      for (const name of readdirSync(path)) if (name.endsWith('.log')) this.hold(`${path}/${name}`, files)
    } else if (found !== undefined && found.size >= minBackgroundBytes && this.openCount < maxOpen) {
      files.push(openSync(path, 'r'))
      this.openCount++
    }
  }
}
