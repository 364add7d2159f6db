/**
 * Flattens an answer into paths and values, without what any two brokers differ in: ids, addresses, clocks, wording
 * and the order of lists.
 * Runs on: the test process. Touches: nothing.
 */
import { gunzipSync } from 'node:zlib'
import { errorTable } from '#core/base/errors/error-table.js'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import type { FetchResponsePartitionData } from '#core/wire/kafka/messages.generated.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { batchHeaderBytes, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { kafkaOnly } from '#workers/kafka/kafka-errors.js'
import type { Player } from './player.js'

/** Such as `topics[orders].partitions[0].errorCode`. An object or a list has an entry of its own, too. */
export type Fields = Record<string, string>

const wording = /^(errorMessage|acknowledgeErrorMessage|batchIndexErrorMessage|documentation)$/
const ids = /^(producerId|memberId|leader)$/
const localIds = /^(topicId|clusterId|replicaDirectoryId)$/
const noIds: readonly unknown[] = [zeroUuid, -1, '', null]
const ofMachine = /^(logDir|totalBytes|usableBytes|sessionId)$/
const clocks = /timestamp|TimeMs$/i
/** The first of these that an item of a list has identifies it. */
const itemKeys = [
  ['name', 'topic', 'topicName', 'resourceName', 'groupId', 'transactionalId', 'key', 'apiKey'],
  ['partitionIndex', 'partitionId', 'partition', 'index', 'baseOffset', 'firstOffset'],
  ['topicId', 'memberId', 'producerId'],
].flat()
const headerFields = [
  'baseOffset',
  'lastOffset',
  'recordCount',
  'attributes',
  'baseTimestamp',
  'maxTimestamp',
  'producerId',
  'producerEpoch',
  'baseSequence',
  'partitionLeaderEpoch',
] as const
const errorNames = new Map<unknown, string>([
  ...Object.entries(errorTable).map(([name, { code }]) => [code, name] as const),
  ...Object.entries(kafkaOnly).map(([name, code]) => [code, name] as const),
])

export class Normaliser {
  private readonly player: Pick<Player, 'prefix' | 'broker' | 'baseMs'>
  private readonly startMs = Date.now()
  /** An id is named after the request whose answer first had it. */
  private readonly idNames = new Map<string, string>()
  private title = ''

  constructor(player: Normaliser['player']) {
    this.player = player
  }

  nameId(id: string, name: string): void {
    this.idNames.set(id, `<id of ${name}>`)
  }

  fieldsOf(answer: object, title: string): Fields {
    const fields: Fields = {}
    this.title = title
    for (const [key, value] of Object.entries(answer)) this.add(fields, key, key, value)
    return fields
  }

  private add(fields: Fields, path: string, key: string, value: unknown): void {
    if (wording.test(key)) return
    if (value instanceof Uint8Array && key === 'records') this.add(fields, path, 'batches', batchesOf(value))
    else if (value instanceof Uint8Array) fields[path] = this.textOf(key, Buffer.from(value).toString('latin1'))
    else if (Array.isArray(value)) this.addList(fields, path, key, value)
    else if (typeof value !== 'object' || value === null) fields[path] = this.textOf(key, value)
    else {
      fields[path] = 'present'
      for (const [inner, item] of Object.entries(withoutLaterAborts(value)))
        this.add(fields, `${path}.${inner}`, inner, item)
    }
  }

  private addList(fields: Fields, path: string, key: string, items: readonly unknown[]): void {
    if (items.some((item) => typeof item !== 'object')) {
      fields[path] = String(items.map((item) => this.textOf(key, item)).sort())
      return
    }
    fields[path] = 'a list'
    for (const [index, item] of (items as Record<string, unknown>[]).entries()) {
      if (this.isOfOthers(key, item)) continue
      const itemKey = itemKeys.find((one) => one in item && !noIds.includes(item[one]))
      let itemPath = `${path}[${itemKey === undefined ? index : this.textOf(itemKey, item[itemKey])}]`
      while (itemPath in fields) itemPath += '+'
      this.add(fields, itemPath, key, item)
    }
  }

  /** Lists of everything include what other scripts have made, and internal topics once a script needs them. */
  private isOfOthers(list: string, item: Record<string, unknown>): boolean {
    const name = item['name'] ?? item['topic'] ?? item['resourceName'] ?? item['groupId'] ?? item['transactionalId']
    if (typeof name !== 'string') return false
    if (name === '') return 'groupState' in item
    if (name.startsWith('__')) return 'isInternal' in item || /^(configResources|replicaElectionResults)$/.test(list)
    return /-(oldest|newest|mixed)-/.test(name) && !name.startsWith(this.player.prefix)
  }

  private textOf(key: string, value: unknown): string {
    const { prefix, broker, baseMs } = this.player
    if (/errorCode$/i.test(key)) return errorNames.get(value) ?? String(value)
    if (ids.test(key) && !noIds.includes(value)) {
      const id = `${typeof value} ${String(value)}`
      if (!this.idNames.has(id)) this.idNames.set(id, `<id of ${this.title}>`)
      return this.idNames.get(id)!
    }
    if (localIds.test(key) && !noIds.includes(value)) return this.idNames.get(String(value)) ?? '<id>'
    if (ofMachine.test(key) && value !== -1 && value !== 0) return '<local>'
    if (clocks.test(key) && typeof value === 'number' && value > 1e12) {
      return value >= this.startMs && value <= Date.now() ? '<now>' : `<base + ${value - baseMs}>`
    }
    if (key === 'port' && broker.address.endsWith(`:${String(value)}`)) return '<port>'
    return String(value).replaceAll(prefix, '').replaceAll(broker.address, '<address>') || '""'
  }
}

/** Kafka also lists aborted transactions that begin after the records in its answer. */
function withoutLaterAborts(value: object): object {
  const { abortedTransactions, records } = value as Partial<FetchResponsePartitionData>
  if (!abortedTransactions || !records) return value
  const lastOffset = Number(batchesOf(records).at(-1)?.['lastOffset'])
  return { ...value, abortedTransactions: abortedTransactions.filter(({ firstOffset }) => firstOffset <= lastOffset) }
}

function batchesOf(bytes: Uint8Array): Record<string, unknown>[] {
  const batches: Record<string, unknown>[] = []
  const batch = new RecordBatchView(bytes)
  // Kafka may cut the last batch short, and clients ignore that part.
  const isWhole = () =>
    batch.position + batchHeaderBytes <= bytes.length && batch.position + batch.sizeBytes <= bytes.length
  for (; isWhole(); batch.over(bytes, batch.position + batch.sizeBytes)) {
    const body = bytes.subarray(batch.position + batchHeaderBytes, batch.position + batch.sizeBytes)
    batches.push({
      ...Object.fromEntries(headerFields.map((name) => [name, batch[name]])),
      crcMatches: batch.crcMatches(),
      content: batch.isControl ? markerOf(batch) : crc32cOf(batch.codec === 1 ? gunzipSync(body) : body, 0),
    })
  }
  return batches
}

function markerOf(batch: RecordBatchView): object {
  const reader = new RecordReader().over(batch)
  reader.next()
  return { key: Buffer.from(reader.key!).toString('hex'), coordinatorEpoch: Buffer.from(reader.value!).readInt32BE(2) }
}
