/**
 * Asks a broker for its view of the pipeline.
 * Runs on: the test process.
 */
import type { Client } from '#src/client/index.js'
import { askBroker } from './console-client.js'
import { until } from './until.js'

export async function pipelineOf(client: Client, view: string, name = '') {
  return JSON.parse(Buffer.from((await askBroker(client, 'DescribePipeline', { view, name })).json).toString())
}

/** Resolves with the edges around a topic, by "FROM > TO", once all of `wanted` are there. */
export function edgesAround(client: Client, topic: string, ...wanted: string[]) {
  return until(`the map has ${wanted.join(', ')}`, async () => {
    const { edges } = await pipelineOf(client, 'map', `topic:${topic}`)
    const found = Object.fromEntries(edges.map((edge) => [`${edge.from} > ${edge.to}`, edge]))
    return wanted.every((ends) => ends in found) && found
  })
}

/** Resolves with the topic's refused writes, once there are `count`. */
export function refusalsIn(client: Client, topic: string, count: number) {
  return until(`${count} writers of ${topic} are refused`, async () => {
    const found = (await pipelineOf(client, 'summary')).refusals.filter((one) => one.topic === topic)
    return found.length >= count && found
  })
}

export const flowReport = (fields = {}) => ({
  instance: 'a',
  state: 'running',
  reason: '',
  counts: { records: 3, late: 1, deadLetters: 0 },
  inputs: ['in'],
  outputs: ['out'],
  inner: ['f.inner'],
  deadLetters: '',
  steps: [],
  ...fields,
})
