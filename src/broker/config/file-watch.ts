/**
 * Reports when files change, whether they are written in place, renamed over, or reached through a retargeted symlink.
 * Runs on: main. Touches: what the system knows of the files, and of their folders.
 * The folder is watched, because a rename replaces the file. Where watching doesn't work (network file systems, too
 * many watches, links into other folders), a poll at this interval still finds the change.
 */
import { type FSWatcher, watch } from 'node:fs'
import { stat } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'

const pollIntervalMs = 5000
/** Long enough for a program that writes two files to finish both. */
const settleMs = 200

export class FileWatch {
  private readonly files: readonly string[]
  private readonly onChange: () => void
  private readonly watchers: FSWatcher[] = []
  private readonly poll: NodeJS.Timeout
  private settling: NodeJS.Timeout | undefined
  private isStopped = false
  private known: string

  /** `known` is the result of signatureOf from before the files were read, so that no later change is missed. */
  constructor(files: readonly string[], known: string, onChange: () => void, intervalMs = pollIntervalMs) {
    this.files = files
    this.known = known
    this.onChange = onChange
    for (const folder of new Set(files.map((file) => dirname(resolve(file))))) this.watchFolder(folder)
    this.poll = setInterval(() => void this.look(), intervalMs).unref()
    void this.look()
  }

  private watchFolder(folder: string): void {
    try {
      const watcher = watch(folder, { persistent: false }, () => this.settle())
      watcher.on('error', () => watcher.close())
      this.watchers.push(watcher)
    } catch {
      // The poll will find the change.
    }
  }

  private settle(): void {
    clearTimeout(this.settling)
    this.settling = setTimeout(() => void this.look(), settleMs).unref()
  }

  private async look(): Promise<void> {
    const found = await signatureOf(this.files)
    if (this.isStopped || found === this.known) return
    this.known = found
    this.onChange()
  }

  stop(): void {
    this.isStopped = true
    clearInterval(this.poll)
    clearTimeout(this.settling)
    for (const watcher of this.watchers) watcher.close()
  }
}

/** Returns a string that changes when any of the files is modified or replaced. */
export async function signatureOf(files: readonly string[]): Promise<string> {
  return (await Promise.all(files.map(signatureOfOne))).join(' ')
}

async function signatureOfOne(file: string): Promise<string> {
  try {
    const { mtimeMs, ctimeMs, size, ino } = await stat(file)
    return `${mtimeMs}:${ctimeMs}:${size}:${ino}`
  } catch {
    return 'none'
  }
}
