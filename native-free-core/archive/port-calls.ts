/**
 * Calls in both directions over the port between main and the archive worker. Each side has one.
 * Runs on: main, the archive worker. Touches: the port.
 */
import { reasonFieldsOf, withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { CallMessage } from './worker-messages.js'

export class PortCalls<Sent, Received> {
  private readonly post: (message: CallMessage<Sent>) => void
  private readonly serve: (request: Received) => unknown
  private readonly pending = new Map<number, { resolve(value: unknown): void; reject(error: Error): void }>()
  private nextId = 0

  constructor(post: (message: CallMessage<Sent>) => void, serve: (request: Received) => unknown) {
    this.post = post
    this.serve = serve
  }

  call(request: Sent): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.pending.set(this.nextId, { resolve, reject })
      this.post({ kind: 'call', id: this.nextId++, request })
    })
  }

  receive(message: CallMessage<Received>): void {
    if (message.kind === 'call') return void this.answer(message.id, message.request)
    const pending = this.pending.get(message.id)
    this.pending.delete(message.id)
    if (message.kind === 'answer') pending?.resolve(message.value)
    else pending?.reject(withReason(StreamBusError.fromCode(message.code, message.message, message.remedy), message))
  }

  failAll(error: StreamBusError): void {
    for (const { reject } of this.pending.values()) reject(error)
    this.pending.clear()
  }

  private async answer(id: number, request: Received): Promise<void> {
    try {
      this.post({ kind: 'answer', id, value: await this.serve(request) })
    } catch (thrown) {
      const error = StreamBusError.from(thrown)
      const { code, message, remedy } = error
      this.post({ kind: 'refusal', id, code, message, remedy, ...reasonFieldsOf(error) })
    }
  }
}
