/**
 * The shop's other programs: one writes refunds to a topic with a schema, and a group reads the revenue.
 */
import { cleanups, ending } from './programs.mjs'

const refundSchema = { type: 'object', properties: { cents: { type: 'integer' } }, required: ['cents'] }

/** @typedef {(refund: object) => Promise<unknown>} SendRefund */

/** @type {(connect: typeof import('streambus').connect, server: string) => Promise<SendRefund>} */
export async function startNeighbours(connect, server) {
  const client = await connect({ server, clientName: 'refunds-service' })
  cleanups.push(() => client.close())
  const body = JSON.stringify({ schemaType: 'JSON', schema: JSON.stringify(refundSchema) })
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
  const answer = await fetch(`http://${server}/v1/registry/subjects/refunds-value/versions`, request)
  if (!answer.ok) throw new Error(await answer.text())
  await client.admin().createTopic({ name: 'refunds', configs: { 'schema.validation': 'value' } })

  const accounting = client.consumer({ topics: ['revenue', 'refunds'], group: 'accounting' })
  accounting.run({ eachRecord: () => {}, endOnSignal: false }).catch((error) => ending.abort(error))
  const producer = client.producer()
  return (refund) => producer.send({ topic: 'refunds', value: JSON.stringify(refund) })
}
