/**
 * The drill's client: writes numbered records to whichever region takes them, and checks them afterwards.
 * Runs on: main. Touches: the clients of both regions.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Client } from '#src/client/index.js'
import { clock } from './archive-session.js'

export interface Acknowledgement {
  readonly number: number
  readonly offset: number
  readonly timeMs: number
  readonly client: Client
}

const writeEveryMs = 20
const deliveryTimeoutMs = 5000

export class DrillProbe {
  readonly topic: string
  readonly acknowledged: Acknowledgement[] = []
  /** The probe moves to this region when a write fails. */
  next: Client
  lastError: StreamBusError | undefined
  private number = 0
  private isStopped = false
  private readonly running: Promise<void>

  constructor(topic: string, client: Client) {
    this.topic = topic
    this.next = client
    this.running = this.run()
  }

  stop(): Promise<void> {
    this.isStopped = true
    return this.running
  }

  private async run(): Promise<void> {
    while (!this.isStopped) {
      await this.writeTo(this.next).catch((error: unknown) => {
        this.lastError = StreamBusError.from(error)
      })
      await clock.sleep(writeEveryMs)
    }
  }

  /** A write that fails may still be stored, so its number is never used again. */
  private async writeTo(client: Client): Promise<void> {
    const producer = client.producer({ lingerMs: 0, deliveryTimeoutMs })
    try {
      for (; !this.isStopped; await clock.sleep(writeEveryMs)) {
        const number = this.number++
        const { offset } = await producer.send({ topic: this.topic, value: String(number) })
        this.acknowledged.push({ number, offset, timeMs: clock.nowMs(), client })
        this.lastError = undefined
      }
    } finally {
      await producer.close().catch(() => {})
    }
  }

  /** Returns the numbers of the acknowledged records that are missing at their offset, and of those stored twice. */
  async check(client: Client): Promise<{ lost: number[]; repeated: number[] }> {
    const expected = [...this.acknowledged]
    const offsets = new Map<number, number[]>()
    for await (const record of client.consumer({ topic: this.topic, from: 'earliest', untilEnd: true }).records()) {
      const number = Number(record.text())
      offsets.set(number, [...(offsets.get(number) ?? []), record.offset])
    }
    // A producer that sent a record again may not learn its offset.
    const isThere = ({ number, offset }: Acknowledgement) =>
      offsets.get(number)?.some((found) => found === offset || offset < 0)
    return {
      lost: expected.filter((one) => !isThere(one)).map(({ number }) => number),
      repeated: [...offsets].filter(([, found]) => found.length > 1).map(([number]) => number),
    }
  }
}
