/**
 * Several brokers on one log that delays, loses, repeats and refuses their records.
 */
import { expect } from 'chai'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type LogRecord, RegistryLog } from '#core/frontend/schemas/registry-log.js'
import { until } from '../../support/until.js'

function faultyStore(seed: number) {
  const random = () => (seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32
  const sleep = async (turns: number) => {
    for (let turn = 0; turn < turns; turn++) await Promise.resolve()
  }
  const records: LogRecord[] = []
  const store = {
    start: 0,
    warnings: [],
    warn: (message) => void store.warnings.push(message),
    sleep: (durationMs) => sleep(4 * durationMs),
    nowMs: () => 0,
    newId: () => random().toString(16).slice(2),
    bounds: async () => ({ start: store.start, end: records.length }),
    trim: async (offset) => void (store.start = Math.max(store.start, offset)),
    async read(offset) {
      await sleep(3 * random())
      if (offset < store.start) throw new StreamBusError('OFFSET_OUT_OF_RANGE', '')
      return records.slice(offset, offset + 5)
    },
    async append(key, value) {
      const push = () => records.push({ offset: records.length, key, value }) - 1
      const fate = random()
      await sleep(5 * random())
      if (fate < 0.06) void sleep(20 * random()).then(push)
      if (fate > 0.02 && fate < 0.08) throw new StreamBusError('REQUEST_TIMED_OUT', '')
      return push()
    },
  }
  return store
}

describe("the registry's log", () => {
  it('gives each racing change its own id, and keeps all of them while it is trimmed', async () => {
    for (let seed = 1; seed <= 12; seed++) {
      const store = faultyStore(seed)
      const open = () => new RegistryLog(store, { partBytes: 90, slackBytes: -9000 })
      const [logs, idle] = [[open(), open(), open()], open()]
      const ids: number[] = []
      const work = async (log: RegistryLog, broker: number) => {
        for (let round = 0; round < 12; round++) {
          const place = { kind: 'version', subject: `é${broker}`, version: round % 2 } as const
          const id = await log.write(({ nextId }) => ({
            result: nextId,
            put: [
              { ...place, id: nextId },
              { kind: 'counter', nextId: nextId + 1 },
            ],
          }))
          ids.push(id)
          for (const other of [logs[(broker + 1) % 3]!, open()])
            expect((await other.catchUp()).version(place)?.id, `seed ${seed}`).to.equal(id)
          if (round === 0) await idle.catchUp()
        }
      }
      await Promise.all(logs.map(work))
      expect(new Set(ids).size, `seed ${seed}`).to.equal(36)
      expect(store.start).to.be.above(0)
      expect((await idle.catchUp()).rows).to.deep.equal((await logs[0]!.catchUp()).rows)
    }
  })

  it("warns when it can't be trimmed, and is trimmed after the next change", async () => {
    const store = faultyStore(1)
    const { trim } = store
    const log = new RegistryLog(store, { partBytes: 90, slackBytes: -9000 })
    const change = () => log.write(({ nextId }) => ({ result: 0, put: [{ kind: 'counter', nextId: nextId + 1 }] }))
    store.trim = () => Promise.reject(new StreamBusError('REQUEST_TIMED_OUT', 'no leader'))
    await change()
    await until(() => store.warnings.length > 0)
    expect(store.warnings[0]).to.include("can't be shortened: no leader")
    store.trim = trim
    await change()
    await until(() => store.start > 0)
  })
})
