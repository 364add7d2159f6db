/**
 * A flow that runs now and then, and adds up sales whose records expire in between.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { flow } from '#src/client/flow/index.js'
import type { Client } from '#src/index.js'
import type { Random } from '../../../bench/support/random.js'
import type { Subject } from './subject.js'

export class Totals implements Subject {
  private readonly totals = new Map<string, number>()

  async create(client: Client) {
    await client.admin().createTopic({ name: 'sales', partitions: 2 })
    await this.sell(client, ['only-at-first', 'at-first-and-last'], 1)
  }

  async use(client: Client, random: Random) {
    if (random.chance(0.5)) await this.sell(client, [random.pick(['DE', 'FR', 'IT']), 'US'], random.between(1, 99))
  }

  async check(client: Client) {
    for (const [country, total] of this.totals)
      expect(await client.topic('shop.total').get(country), `the flow's total of ${country}`).to.equal(total)
  }

  async finish(client: Client) {
    await this.sell(client, ['at-first-and-last'], 1)
    await this.check(client)
  }

  private async sell(client: Client, countries: readonly string[], amount: number) {
    for (const country of countries) this.totals.set(country, (this.totals.get(country) ?? 0) + amount)
    const sales = countries.map((country) => ({ value: { country, amount } }))
    await client.topic('sales').producer().sendBatch(sales)
    const app = flow(client, 'shop')
    app
      .from('sales')
      .keyBy('country', (sale) => sale.country)
      .aggregate('total', 0, (sum, sale) => sum + sale.amount)
    await app.run({ untilEnd: true })
  }
}
