/**
 * The routes for the state of the cluster and the settings of a broker.
 * Runs on: front-end threads. Touches: the broker through the operations.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { alterBrokerConfig, clusterStatus, describeBrokerConfig } from '../../operations/cluster.js'
import type { Call } from '../call.js'
import { readJson } from '../../validation/fields.js'
import { shown } from '../../validation/problem.js'
import type { Route } from '../route.js'
import { run } from '../run-operation.js'
import { arrayOf, json, objectOf, struct, text } from '../../validation/schemas.js'
import { type Settings, settings, settingTexts } from './topics.js'

const section = 'Cluster'
const path = '/v1/brokers/{broker}/config'
const description = 'Each broker answers for itself only: `broker` is its id, or `self`.'
const items = arrayOf(struct('BrokerConfigEntry'), 'The settings.')
const change = objectOf({ configs: settings })

export const clusterRoutes: readonly Route[] = [
  {
    name: 'describeCluster',
    section,
    method: 'GET',
    path: '/v1/cluster',
    summary: 'Describe the cluster',
    right: 'ClusterStatus',
    answers: { 200: json('The document behind `streambus cluster status`.', { type: 'object' }) },
    errors: [],
    async handle(call) {
      call.answer(200, { 'content-type': 'application/json' }, `${(await run(call, clusterStatus, {})).json}\n`)
    },
  },
  {
    name: 'describeBrokerConfig',
    section,
    method: 'GET',
    path,
    summary: "List a broker's settings",
    description,
    right: 'DescribeBrokerConfig',
    answers: { 200: json('All settings.', objectOf({ items })) },
    errors: [],
    async handle(call) {
      requireThisBroker(call)
      call.json(200, { items: (await run(call, describeBrokerConfig, { keys: [] })).entries })
    },
  },
  {
    name: 'changeBrokerConfig',
    section,
    method: 'PATCH',
    path,
    summary: "Change a broker's settings",
    description: `${description} Null restores the value from the file and the environment.`,
    right: 'AlterBrokerConfig',
    body: json('Settings that need no restart.', change),
    answers: { 200: json('What has changed.', objectOf({ items, note: text('How long the change lasts.') })) },
    errors: ['INVALID_CONFIG'],
    async handle(call) {
      requireThisBroker(call)
      const { configs: given } = await readJson<{ configs: Settings }>(call, change)
      const reset = Object.keys(given).filter((name) => given[name] === null)
      const configs = Object.entries(settingTexts(given)).flatMap(([name, value]) =>
        given[name] === null ? [] : { name, value },
      )
      const { entries, note } = await run(call, alterBrokerConfig, { configs, reset })
      call.json(200, { items: entries, note })
    },
  },
]

function requireThisBroker({ services, params }: Call): void {
  const { brokerId } = services.context.cluster
  if (params['broker'] === 'self' || params['broker'] === String(brokerId)) return
  const remedy = 'Send the request to that broker. GET /v1/cluster has its address.'
  throw new StreamBusError('INVALID_REQUEST', `this is broker ${brokerId}, not ${shown(params['broker'])}`, { remedy })
}
