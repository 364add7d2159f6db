/**
 * Adds a flow to the program for bundlers. Its arguments are the broker and a name for its topics.
 * Runs on: Node.js, from a bundle.
 */
import { flow } from 'streambus-client/flow'
import { run } from './bundled.js'

const [server, name] = process.argv.slice(2) as [string, string]
void run(server, name, async (client) => {
  const app = flow(client, `${name}.flow`)
  await client.topic<number>(`${name}.jobs`).producer().send({ key: 'alice', value: 1 })
  app
    .from(client.topic(`${name}.jobs`))
    .keyBy('together', () => 'all')
    .aggregate('count', 0, (count) => count + 1)
  await app.run({ untilEnd: true })
  return client.topic(`${name}.flow.count`).get('all')
}).then(console.log)
