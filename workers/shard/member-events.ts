/**
 * Events for members of groups, by the front end that has their connection. A shard can only answer requests, so each
 * front end keeps one request waiting here.
 * Runs on: shard worker. Touches: reply ports.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { MachineEvent } from '#core/coordinators/common/machine.js'
import { portIdOf, type ReplyPort } from './reply-port.js'

interface Box {
  readonly port: ReplyPort
  /** Of the request that waits; undefined: the front end is busy with the last answer. */
  requestId: number | undefined
  events: MachineEvent[]
}

export class MemberEvents {
  /** By the port's id. */
  private readonly boxes = new Map<number, Box>()

  /** The front end waits for events: it gets them now, or when there are any. */
  await(port: ReplyPort, requestId: number): void {
    const box = this.boxes.get(port.id) ?? { port, requestId, events: [] }
    box.requestId = requestId
    this.boxes.set(port.id, box)
    this.deliver(box)
  }

  /** Events are hints: where nobody waits for them, or too many do, they are dropped. */
  push(events: readonly MachineEvent[]): void {
    for (const event of events) {
      const box = this.boxes.get(portIdOf(event.owner))
      if (box !== undefined && box.events.length < fixedLimits.memberEvents) box.events.push(event)
    }
    for (const box of this.boxes.values()) this.deliver(box)
  }

  /** The front end has ended. */
  close(port: ReplyPort): void {
    this.boxes.delete(port.id)
  }

  private deliver(box: Box): void {
    const { requestId, events } = box
    if (requestId === undefined || events.length === 0) return
    const count = box.port.events(requestId, events)
    box.requestId = undefined
    // A single one that is too long for any answer is dropped, not kept at the head of the line.
    box.events = events.slice(Math.max(count, 1))
  }
}
