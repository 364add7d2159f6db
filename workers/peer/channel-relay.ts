/**
 * Moves packets of forwarded requests between main and the sockets. Each connection of that lane is one channel.
 * Runs on: peer worker. Touches: main's port, connections.
 *
 * A relay's channel can move to a direct connection without the main thread noticing. Each side holds its packets
 * until the other has read everything sent through the relay. The direct connection's own unused channel is closed.
 *
 *   through the relay:  the dialler sends `move`, and the other side answers `move`
 *   directly:            the dialler sends `resume`, and the other side answers `resume`
 */
import { peerLimits } from '#core/base/config/peer-limits.js'
import { assert } from '#core/base/errors/assert.js'
import type { FromPeerWorker } from '#core/threads/mailbox/peer-messages.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { Connection } from './connection.js'
import type { Peer } from './peer.js'
import type { Warnings } from './warnings.js'
import { jsonBytes, Kind, noBytes, objectIn } from '../shared/peer-wire/wire.js'

export type SendToMain = (message: FromPeerWorker, transfer?: ArrayBuffer[]) => void

interface Channel {
  readonly number: number
  readonly peer: Peer
  connection: Connection
  /** Packets held back during a move. The channel's own flow control bounds them. */
  held?: Uint8Array[] | undefined
  /** Set on the side that started the move, until the other side has resumed. */
  move?: { readonly target: Connection; readonly onDone: () => void } | undefined
}

/** If a move takes longer than this, its channel is closed. */
const moveMs = 2000

export class ChannelRelay {
  private readonly say: SendToMain
  private readonly warnings: Warnings
  private readonly channels = new Map<number, Channel>()
  private readonly byConnection = new WeakMap<Connection, Channel>()
  private nextNumber = 0

  constructor(say: SendToMain, warnings: Warnings) {
    this.say = say
    this.warnings = warnings
  }

  open(peer: Peer, connection: Connection): void {
    const channel = { number: this.nextNumber++, peer, connection }
    connection.queueBytes = peerLimits.forwardQueueBytes
    this.channels.set(channel.number, channel)
    this.byConnection.set(connection, channel)
    this.say({ kind: 'channelOpened', channel: channel.number, brokerId: peer.brokerId })
    connection.onClose(() => this.endOn(connection))
  }

  send(number: number, packet: Uint8Array): void {
    const channel = this.channels.get(number)
    if (channel?.held !== undefined) channel.held.push(packet)
    else channel?.peer.sendOn(channel.connection, Kind.packet, packet)
  }

  /** Handles a `packet`, `move` or `resume` frame. */
  received(connection: Connection, kind: number, body: Buffer): void {
    const channel = this.byConnection.get(connection)
    if (channel === undefined) return connection.close('MALFORMED')
    // Packets keep their order only because a channel reads one connection at a time.
    assert(channel.connection === connection, 'a channel reads two connections')
    if (kind === Kind.move) return this.takeMove(channel)
    if (kind === Kind.resume) return this.takeResume(channel, objectIn(body).id)
    // Until the other side resumes, its packets on this connection belong to the closed channel.
    if (channel.move?.target === connection) return
    const packet = new Uint8Array(body)
    this.say({ kind: 'packet', channel: channel.number, packet }, [packet.buffer])
  }

  close(number: number, reason: string): void {
    const channel = this.channels.get(number)
    if (channel === undefined) return
    this.warnings.warn(`closed a connection to broker ${channel.peer.brokerId}: ${visibleInLine(reason)}`)
    channel.connection.close('MALFORMED')
  }

  /**
   * Moves a relay's channel to one of `candidates`, unless that one has an older channel, because the main thread uses
   * the oldest. `onDone` is called at least once when the relay can be closed.
   */
  move(relay: Connection, candidates: readonly Connection[], onDone: () => void): void {
    const channel = this.byConnection.get(relay)
    // Each side picks the connection that it dialled, so that two moves don't collide.
    const target = candidates.find(({ isDialled }) => isDialled) ?? candidates[0]
    const replaced = target && this.byConnection.get(target)
    if (channel === undefined || replaced === undefined || replaced.number < channel.number) return onDone()
    channel.move = { target: replaced.connection, onDone }
    channel.held = []
    channel.peer.sendOn(relay, Kind.move, noBytes)
    setTimeout(() => {
      if (channel.move !== undefined) channel.connection.close('STUCK')
      onDone()
    }, moveMs).unref()
  }

  private takeMove(channel: Channel): void {
    const { move, connection } = channel
    if (move === undefined) {
      channel.held ??= []
      channel.peer.sendOn(connection, Kind.move, noBytes)
    } else if (move.target.isClosed) connection.close('STUCK')
    else this.resume(channel, move.target)
  }

  private takeResume(channel: Channel, id: unknown): void {
    const { move, connection, peer } = channel
    if (move !== undefined && id === connection.id) {
      channel.move = undefined
      return move.onDone()
    }
    const moving = [...this.channels.values()].find((one) => one.peer === peer && one.connection.id === id)
    if (moving?.held === undefined || move !== undefined) connection.close('STUCK')
    else this.resume(moving, connection, connection.id)
  }

  /** `id` identifies the relay in the request, and the direct connection in the response. */
  private resume(channel: Channel, target: Connection, id = channel.connection.id): void {
    const { peer, held = [] } = channel
    this.byConnection.delete(channel.connection)
    this.endOn(target)
    this.byConnection.set(target, channel)
    channel.connection = target
    channel.held = undefined
    peer.sendOn(target, Kind.resume, jsonBytes({ id }))
    for (const packet of held) peer.sendOn(target, Kind.packet, packet)
  }

  private endOn(connection: Connection): void {
    const channel = this.byConnection.get(connection)
    if (channel === undefined) return
    this.byConnection.delete(connection)
    const wasOpen = this.channels.delete(channel.number)
    assert(wasOpen, 'a channel closes twice')
    this.say({ kind: 'channelClosed', channel: channel.number })
  }
}
