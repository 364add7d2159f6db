/**
 * Queues events for group members, by the front end that holds their connection. A shard can only answer requests, so
 * each front end keeps one request waiting here.
 * Runs on: shard worker. Touches: reply ports.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { MachineEvent } from '#core/coordinators/common/machine.js'
import { portIdOf, type ReplyPort } from './reply-port.js'

interface Box {
  readonly port: ReplyPort
  /** The id of the waiting request, or undefined while the front end is busy with the last reply. */
  requestId: number | undefined
  events: MachineEvent[]
}

export class MemberEvents {
  /** Keyed by port id. */
  private readonly boxes = new Map<number, Box>()

  /** Registers the front end's request, which is answered as soon as there are events. */
  await(port: ReplyPort, requestId: number): void {
    const box = this.boxes.get(port.id) ?? { port, requestId, events: [] }
    box.requestId = requestId
    this.boxes.set(port.id, box)
    this.deliver(box)
  }

  /** Events are only hints, so they are dropped if no front end listens for them or too many are queued. */
  push(events: readonly MachineEvent[]): void {
    for (const event of events) {
      const box = this.boxes.get(portIdOf(event.owner))
      if (box !== undefined && box.events.length < fixedLimits.memberEvents) box.events.push(event)
    }
    for (const box of this.boxes.values()) this.deliver(box)
  }

  /** Call it when the front end has exited. */
  close(port: ReplyPort): void {
    this.boxes.delete(port.id)
  }

  private deliver(box: Box): void {
    const { requestId, events } = box
    if (requestId === undefined || events.length === 0) return
    const count = box.port.events(requestId, events)
    box.requestId = undefined
    // An event that is too long for any reply is dropped, so that it doesn't block the queue.
    box.events = events.slice(Math.max(count, 1))
  }
}
