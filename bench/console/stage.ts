/**
 * What the measurements of the console and of filters share: a broker in a process of its own, and records for it.
 * Runs on: the measuring process. Touches: a child process, a temporary folder.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Client, connect } from '#src/index.js'
import { BrokerProcess } from '../../test/chaos/broker-process.js'

export class Stage {
  broker!: BrokerProcess
  client!: Client
  private readonly dataFolder = mkdtempSync(join(tmpdir(), 'streambus-bench-'))

  /** Runs `measure` with a new broker that has the default settings, and deletes its data afterwards. */
  static async use(measure: (stage: Stage) => Promise<void>): Promise<void> {
    const stage = new Stage()
    process.on('exit', () => rmSync(stage.dataFolder, { recursive: true, force: true, maxRetries: 3 }))
    await stage.start()
    try {
      await measure(stage)
    } finally {
      await stage.stop()
    }
  }

  async start(): Promise<void> {
    this.broker = new BrokerProcess({ dataFolder: this.dataFolder, port: 0 })
    await this.broker.ready
    this.client = await connect({ server: this.broker.server })
  }

  async stop(): Promise<void> {
    await this.client.close()
    await this.broker.stopCleanly()
  }
}

const countries = ['DE', 'FR', 'IT', 'ES', 'PL']

/** 100 bytes of JSON. */
export function orderOf(order: number, note = 'none'): string {
  const country = countries[order % countries.length]
  const fields = `"order":${order},"customer":"c-${order % 9973}","country":"${country}","total":${(order % 4000) / 8}`
  return `${`{${fields},"note":"${note}`.padEnd(98, '.')}"}`
}

/** A script for a page. Its promise `shown` resolves with the time of the first frame that has such an element. */
export function whenShown(selector: string, text = ''): string {
  return `void (globalThis.shown = new Promise(function look(resolve) {
    const element = document.querySelector(${JSON.stringify(selector)})
    if (element?.textContent.includes(${JSON.stringify(text)})) setTimeout(() => resolve(performance.now()))
    else requestAnimationFrame(() => look(resolve))
  }))`
}
