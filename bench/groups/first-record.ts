/**
 * Times a new consumer of a group until its first record. As a program: `first-record.js ADDRESS TOPIC GROUP`.
 * Runs on: main. Touches: a client connection.
 */
import { fileURLToPath } from 'node:url'
import type * as api from '#src/client/index.js'

// The bundle that users get: the client loads its code for groups on first use, and that time counts.
const { connect } = (await import(new URL('../../../dist/index.js', import.meta.url).href)) as typeof api

export async function timeFirstRecord(address: string, topic: string, group: string): Promise<number> {
  const startMs = performance.now()
  const client = await connect(address)
  try {
    for await (const _ of client.consumer({ topic, group }).records()) return performance.now() - startMs
    throw new Error(`group ${group} received no record`)
  } finally {
    await client.close()
  }
}

export const firstRecordProgram = fileURLToPath(import.meta.url)
const [, program, address, topic, group] = process.argv
if (program === firstRecordProgram) console.log(await timeFirstRecord(address!, topic!, group!))
