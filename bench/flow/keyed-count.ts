/**
 * Our side of the benchmark. It takes the same lines as KeyedCount.java.
 * Runs on: a process of its own. Touches: the broker that its argument names.
 */
import { createInterface } from 'node:readline'
import { flow } from '#src/client/flow/index.js'
import { bytes, connect, int64 } from '#src/client/index.js'

const lines = createInterface(process.stdin)[Symbol.asyncIterator]()
let hasBegun = false

function noteStart(): true {
  if (!hasBegun) console.log(`${Date.now()}`)
  return (hasBegun = true)
}

for (let line = await lines.next(); !line.done; line = await lines.next()) {
  const [name = '', row, subject] = line.value.split(' ')
  const client = await connect(process.argv[2])
  const topic = `${name}-out`
  let running: Promise<void>
  hasBegun = false
  if (subject === 'streambus-transform') {
    const consumer = client.consumer({ topic: 'input', group: name })
    running = client
      .producer({ transactionalId: name })
      .transform(consumer, ({ key, value }, tx) => noteStart() && tx.write({ topic, key, value }))
  } else {
    const app = flow(client, name)
    if (row === 'copy')
      app
        .from({ name: 'input', key: bytes, value: bytes })
        .filter(noteStart)
        .to({ name: topic, key: bytes, value: bytes })
    else {
      const counts = app.from({ name: 'input', value: bytes }).filter(noteStart).count('count')
      if (row === 'count-to') counts.to({ name: topic, value: int64 })
    }
    running = app.run()
  }
  await Promise.all([running, lines.next().then(() => client.close())])
  console.log('ended')
}
