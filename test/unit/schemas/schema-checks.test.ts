/**
 * How long a front end trusts the ids that the registry has accepted for a topic.
 */
import { expect } from 'chai'
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { validateTopicConfig } from '#core/base/config/topic-config.js'
import { SchemaChecks } from '#core/frontend/schemas/schema-checks.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'

/** Returns whether batches with id 7 pass at once, four times in each `staleMs`, after one has been accepted. */
async function verdictsWhile(answer) {
  const topic = { name: 'orders', configs: { 'schema.validation': 'id' } }
  const builder = new RecordBatchBuilder(0)
  builder.append(null, Uint8Array.of(0, 0, 0, 0, 7, 1), 0)
  const batch = new RecordBatchView(builder.finish())
  let nowMs = 0
  const checkSchemas = async () => (nowMs === 0 ? { keys: [7] } : answer())
  const checks = new SchemaChecks({ loop: { nowMs: () => nowMs }, checkSchemas })
  await checks.refusalOf(topic, batch.bytes, {})
  const verdicts = []
  while (verdicts.length < 8) {
    nowMs += schemaLimits.staleMs / 4
    verdicts.push(Number(checks.passes(topic, batch, {})))
    await new Promise(setImmediate)
  }
  return verdicts.join('')
}

describe("a topic's check of ids", () => {
  it('renews them before they expire, so that a busy producer never waits', async () => {
    expect(await verdictsWhile(() => ({ keys: [7] }))).to.equal('11111111')
  })

  it("stops passing an id that was deleted, or that the registry doesn't confirm", async () => {
    expect(await verdictsWhile(() => ({ keys: [] }))).to.equal('11100000')
    expect(await verdictsWhile(() => Promise.reject(new Error('no leader')))).to.equal('11110000')
  })

  it("is suggested in place of Confluent's setting", () => {
    expect(() => validateTopicConfig({ 'confluent.value.schema.validation': 'true' })).to.throw('schema.validation=id')
  })
})
