/**
 * An HTTP connection in a socket thread, as the limits on connections see it.
 * Runs on: main. Touches: the link to that thread.
 */
import type { HttpConnection } from '#core/frontend/http/exchange.js'
import type { Link } from './link.js'
import { ToThread } from './socket-messages.js'

export class ConnectionProxy implements HttpConnection {
  private readonly link: Link
  private readonly id: number
  private onClose: (() => void) | undefined
  private isGone = false

  constructor(link: Link, id: number) {
    this.link = link
    this.id = id
  }

  trust(onClose: () => void): void {
    if (this.isGone) return onClose()
    this.onClose = onClose
    this.link.post(ToThread.trustConnection, this.id)
  }

  retire(): void {
    this.link.post(ToThread.retireConnection, this.id)
  }

  cutOff(): void {
    this.link.post(ToThread.cutOffConnection, this.id)
  }

  end(): void {
    this.isGone = true
    this.onClose?.()
  }
}
