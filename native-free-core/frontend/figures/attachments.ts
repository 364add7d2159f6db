/**
 * Lets admins watch what a connection sends and receives, with four updates a second.
 * Runs on: front-end threads. Touches: the connections.
 *
 * An unwatched connection costs one comparison per frame.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ConnectionFramesPush, SeenFrame } from '#core/wire/protocol/codecs.generated.js'
import { type Names, seeMessages } from './seen-messages.js'

/** A connection that somebody can be attached to. */
export interface Watched {
  readonly connectionId: number
  tap: Tap | undefined
}

export interface Watcher {
  /** Whether it still has the right. */
  mayWatch(): boolean
  /** Whether its socket can take more data. */
  hasSpace(): boolean
  sendFrames(push: ConnectionFramesPush): void
}

export interface AttachmentsOptions {
  /** Milliseconds since 1970. */
  readonly timeMs: () => number
  readonly after: (delayMs: number, task: () => void) => void
  readonly namesOf: (watched: Watched) => Names
}

const intervalMs = 250
const framesPerPush = 50

/** Collects what one connection sends and receives, for all who are attached to it. */
export class Tap {
  readonly watchers = new Set<Watcher>()
  private readonly drop: (watcher: Watcher) => void
  private readonly watched: Watched
  private readonly options: AttachmentsOptions
  private readonly names: Names
  private frames: SeenFrame[] = []
  private skipped = 0
  private isScheduled = false

  constructor(watched: Watched, options: AttachmentsOptions, drop: (watcher: Watcher) => void) {
    this.drop = drop
    this.watched = watched
    this.options = options
    this.names = options.namesOf(watched)
  }

  /** Records one whole frame of streambus.v1. */
  sawFrame(frame: Uint8Array, isSent: boolean): void {
    const timeMs = this.options.timeMs()
    this.skipped += seeMessages(frame, isSent, this.names, (message) => {
      if (this.frames.length >= framesPerPush) return false
      this.frames.push({ timeMs, isSent, ...message })
      return true
    })
    this.pushLater()
  }

  /** One message of streambus.json.v1. */
  sawText(name: string, sizeBytes: number, isSent: boolean): void {
    if (this.frames.length < framesPerPush) {
      this.frames.push({ timeMs: this.options.timeMs(), isSent, name, text: '', sizeBytes })
    } else this.skipped++
    this.pushLater()
  }

  private pushLater(): void {
    if (this.isScheduled) return
    this.isScheduled = true
    this.options.after(intervalMs, () => {
      this.isScheduled = false
      if (this.watched.tap === this) this.push(false)
    })
  }

  push(isOver: boolean): void {
    const { frames, skipped } = this
    const { connectionId } = this.watched
    if (frames.length === 0 && !isOver) return
    this.frames = []
    this.skipped = 0
    for (const watcher of this.watchers) {
      if (!watcher.mayWatch()) this.drop(watcher)
      else if (watcher.hasSpace() || isOver) watcher.sendFrames({ connectionId, skipped, isOver, frames })
    }
  }
}

export class Attachments {
  private readonly options: AttachmentsOptions
  private readonly watched = new Map<Watcher, Watched>()

  constructor(options: AttachmentsOptions) {
    this.options = options
  }

  /** Detaches the watcher from any other connection first. Throws THROTTLING_QUOTA_EXCEEDED. */
  attach(watcher: Watcher, watched: Watched): void {
    this.detach(watcher)
    const { attachments } = fixedLimits
    if (this.watched.size >= attachments) {
      const what = `${attachments} connections are watched already`
      throw new StreamBusError('THROTTLING_QUOTA_EXCEEDED', what)
    }
    watched.tap ??= new Tap(watched, this.options, (dropped) => this.detach(dropped))
    watched.tap.watchers.add(watcher)
    this.watched.set(watcher, watched)
  }

  detach(watcher: Watcher): void {
    const watched = this.watched.get(watcher)
    if (watched === undefined) return
    this.watched.delete(watcher)
    watched.tap?.watchers.delete(watcher)
    if (watched.tap?.watchers.size === 0) watched.tap = undefined
  }

  /** Detaches a closed connection from whatever it watches, and from its own watchers. */
  closed(connection: Watcher & Watched): void {
    this.detach(connection)
    const { tap } = connection
    if (tap === undefined) return
    tap.push(true)
    for (const watcher of tap.watchers) this.watched.delete(watcher)
    connection.tap = undefined
  }
}
