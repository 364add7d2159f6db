/**
 * Asks a port whether a broker listens there. It sends no token, and so needs to trust no certificate.
 * Runs on: main. Touches: one connection for each question.
 */
import type { X509Certificate } from 'node:crypto'
import { get as getPlain } from 'node:http'
import { get as getSecure } from 'node:https'
import type { TLSSocket } from 'node:tls'

export interface Listener {
  /** Undefined without TLS. */
  readonly certificate: X509Certificate | undefined
  /** Whether it answers as a broker does. One that asks for a client certificate doesn't answer. */
  readonly isBroker: boolean
  /** Why the broker is not ready. */
  readonly notReady?: { readonly message: string; readonly remedy: string } | undefined
}

const timeoutMs = 3000
const maxChars = 4096

/** `address` is HOST:PORT. */
export async function probeListener(address: string, isSecure: boolean): Promise<Listener> {
  const origin = `${isSecure ? 'https' : 'http'}://${address}`
  const { certificate, body } = await ask(`${origin}/health/live`)
  if (body.trim() !== '{"status":"live"}') return { certificate, isBroker: false }
  return { certificate, isBroker: true, notReady: errorIn((await ask(`${origin}/health/ready`)).body) }
}

function ask(url: string): Promise<{ certificate: X509Certificate | undefined; body: string }> {
  return new Promise((resolve) => {
    let certificate: X509Certificate | undefined
    let body = ''
    const options = { agent: false, rejectUnauthorized: false, signal: AbortSignal.timeout(timeoutMs) }
    const request = (url.startsWith('https') ? getSecure : getPlain)(url, options, (response) => {
      response.setEncoding('utf8').on('data', (text: string) => {
        body += text
        if (body.length > maxChars) request.destroy()
      })
    })
    request.on('socket', (socket) => {
      // Only a TLS socket has this event.
      socket.once('secureConnect', () => (certificate = (socket as TLSSocket).getPeerX509Certificate()))
    })
    // Ignore errors. After any of them, the body won't match a broker's.
    request.on('error', () => undefined)
    request.on('close', () => resolve({ certificate, body }))
  })
}

function errorIn(body: string): Listener['notReady'] {
  try {
    // The fields are checked below.
    const { message, remedy } = (JSON.parse(body) as { error?: Record<string, unknown> }).error ?? {}
    return typeof message === 'string' ? { message, remedy: typeof remedy === 'string' ? remedy : '' } : undefined
  } catch {
    // The broker stopped between the two requests.
    return undefined
  }
}
