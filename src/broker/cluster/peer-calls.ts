/**
 * One-way messages and calls between the main threads of brokers, as JSON.
 * Runs on: main. Touches: timers.
 */
import { type ReasonFields, reasonFieldsOf, withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Log } from '../process/log-sink.js'

export type PeerHandler = (message: unknown, from: number) => unknown

/** An envelope with a subject is a message, or a request if it also has an id. One without a subject is a response. */
interface Envelope {
  readonly subject?: string
  readonly id?: number
  readonly message?: unknown
  readonly error?: PeerError
}

interface PeerError extends Pick<StreamBusError, 'code' | 'message' | 'remedy'> {
  readonly detail: ReasonFields
}

interface PendingCall {
  readonly brokerId: number
  readonly timer: NodeJS.Timeout
  resolve(answer: unknown): void
  reject(error: StreamBusError): void
}

export class PeerCalls {
  private readonly sendText: (brokerId: number, text: string) => void
  private readonly log: Log
  private readonly handlers = new Map<string, PeerHandler>()
  private readonly pendingCalls = new Map<number, PendingCall>()
  /** Random, so that a late answer to an earlier run of this broker matches nothing. */
  private nextId = Math.floor(Math.random() * 2 ** 50)

  constructor(sendText: (brokerId: number, text: string) => void, log: Log) {
    this.sendText = sendText
    this.log = log
  }

  handle(subject: string, handler: PeerHandler): void {
    this.handlers.set(subject, handler)
  }

  send(brokerId: number, envelope: Envelope): void {
    this.sendText(brokerId, JSON.stringify(envelope))
  }

  ask(brokerId: number, subject: string, message: unknown, timeoutMs: number): Promise<unknown> {
    const id = this.nextId++
    return new Promise((resolve, reject) => {
      this.send(brokerId, { subject, id, message })
      const timer = setTimeout(() => this.fail(id, `did not answer within ${timeoutMs} ms`), timeoutMs)
      this.pendingCalls.set(id, { brokerId, timer, resolve, reject })
    })
  }

  /** Rejects the pending calls to a broker. */
  lose(brokerId: number): void {
    for (const [id, question] of this.pendingCalls)
      if (question.brokerId === brokerId) this.fail(id, "can't be reached")
  }

  receive(from: number, text: string): void {
    this.dispatch(from, text).catch((error: unknown) => {
      this.log.warn(`a message from broker ${from} failed: ${StreamBusError.from(error).message}`)
    })
  }

  private async dispatch(from: number, text: string): Promise<void> {
    const { subject, id, message, error } = JSON.parse(text) as Envelope
    if (id === undefined) return void (await this.handlers.get(subject ?? '')?.(message, from))
    if (subject !== undefined) return this.send(from, { id, ...(await this.answer(subject, message, from)) })
    if (this.pendingCalls.get(id)?.brokerId !== from) return
    if (error === undefined) return this.take(id).resolve(message)
    const failure = StreamBusError.fromCode(error.code, error.message, error.remedy)
    this.take(id).reject(withReason(failure, error.detail))
  }

  private async answer(subject: string, question: unknown, from: number): Promise<Envelope> {
    try {
      const handler = this.handlers.get(subject)
      if (handler !== undefined) return { message: await handler(question, from) }
      throw new StreamBusError('NETWORK_EXCEPTION', `the other broker does not answer "${subject}" yet`)
    } catch (thrown) {
      const error = StreamBusError.from(thrown)
      const { code, message, remedy } = error
      return { error: { code, message, remedy, detail: reasonFieldsOf(error) } }
    }
  }

  private fail(id: number, what: string): void {
    const question = this.take(id)
    question.reject(new StreamBusError('NETWORK_EXCEPTION', `broker ${question.brokerId} ${what}`))
  }

  private take(id: number): PendingCall {
    const question = this.pendingCalls.get(id)!
    this.pendingCalls.delete(id)
    clearTimeout(question.timer)
    return question
  }
}
