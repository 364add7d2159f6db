/**
 * Consumers of a group against a broker in memory with the real coordinator: who reads what, what is stored, and what
 * happens when members come, leave, fail and hang.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import {
  connect,
  type ConsumedRecord,
  type Consumer,
  type ConsumerOptions,
  type TopicPartition,
} from '#src/client/index.js'
import type { ConsumerFeed } from '#src/client/consumer-feed.js'
import { redriven } from '#src/client/processing/dead-letters.js'
import { errorOf } from '../../support/failures.js'
import { broker, client, useFakePair } from '../../support/fake-pair.js'
import { until } from '../../support/until.js'

const placeOf = ({ topic, partition, offset }: ConsumedRecord) => `${topic}-${partition}/${offset}`
const namesOf = (partitions: readonly TopicPartition[]) =>
  partitions.map(({ topic, partition }) => `${topic}-${partition}`).sort()

describe('a group', () => {
  let warnings: StreamBusError[]

  useFakePair('test')
  beforeEach(() => void (warnings = []))

  const onWarning = (warning: StreamBusError) => void warnings.push(warning)

  /** `count` records in each partition; values are their offsets. */
  async function fill(topic: string, partitionCount: number, count: number): Promise<void> {
    if (!broker.topics.has(topic)) broker.addTopic(topic, partitionCount)
    const producer = client.producer({ batchBytes: 200 })
    const records = Array.from({ length: partitionCount * count }, (_, index) => {
      const [partition, number] = [index % partitionCount, Math.floor(index / partitionCount)]
      return { topic, partition, key: `k${number % 5}`, value: String(number) }
    })
    await producer.sendBatch(records)
    await producer.close()
  }

  const member = (options: Partial<ConsumerOptions> = {}, by = client): Consumer =>
    by.consumer({ topic: 'orders', group: 'shop', onWarning, ...options })

  /** Reads to the end and leaves. */
  async function readAll(options: Partial<ConsumerOptions> = {}): Promise<string[]> {
    const seen: string[] = []
    await member({ untilEnd: true, ...options }).run({ eachRecord: (record) => void seen.push(placeOf(record)) })
    return seen
  }

  it('may have two members on one connection, which both hear of each rebalance', async () => {
    await fill('orders', 2, 1)
    const states: string[] = []
    const own = await connect({ server: broker.address, onStateChange: (state) => states.push(state) })
    for (let count = 0; count < 2; count++) {
      await new Promise((onAssigned) => void member({ onAssigned }, own).run({ eachRecord: () => undefined }))
    }
    await own.close()
    expect(states).not.to.include('lost')
  })

  describe('of one', () => {
    it('reads everything, and continues where the last one was', async () => {
      await fill('orders', 3, 10)
      expect(await readAll()).to.have.length(30)
      expect(await readAll()).to.deep.equal([])
      await fill('orders', 3, 2)
      expect((await readAll()).sort()).to.deep.equal(
        [0, 1, 2].flatMap((partition) => [10, 11].map((offset) => `orders-${partition}/${offset}`)),
      )
    })

    it('reads several topics, by name or by a pattern, also those that are created later', async () => {
      await fill('orders', 1, 1)
      await fill('refunds', 1, 1)
      const topics = { topic: undefined, topics: ['orders', 'refunds'] }
      expect((await readAll(topics)).sort()).to.deep.equal(['orders-0/0', 'refunds-0/0'])
      const seen: string[] = []
      const consumer = member({ topic: undefined, topics: /^(orders|refunds|returns)$/, group: 'other' })
      for await (const record of consumer.records()) {
        seen.push(placeOf(record))
        if (seen.length === 2) void fill('returns', 1, 1)
        if (seen.length === 3) break
      }
      expect(seen.sort()).to.deep.equal(['orders-0/0', 'refunds-0/0', 'returns-0/0'])
    })

    it('stores what loops have finished, and not the record of a break', async () => {
      await fill('orders', 1, 10)
      for await (const { offset } of member().records()) if (offset === 4) break
      expect(await readAll()).to.have.length(6)
    })

    it('begins where `from` says, once, and in new partitions at their beginning', async () => {
      await fill('orders', 1, 5)
      expect(await readAll({ from: 'latest' })).to.deep.equal([])
      broker.topics.get('orders')!.partitions.push(broker.addTopic('more').partitions[0]!)
      broker.coordinator.topicsChanged()
      await fill('orders', 2, 1)
      expect((await readAll({ from: 'latest' })).sort()).to.deep.equal(['orders-0/5', 'orders-1/0'])
    })

    it("remembers where `from` began with commit: 'manual', also in partitions that got no commit", async () => {
      await fill('orders', 2, 5)
      const options = { from: 'latest', commit: 'manual' } as const
      expect(await readAll(options)).to.deep.equal([])
      await fill('orders', 2, 1)
      expect((await readAll(options)).sort()).to.deep.equal(['orders-0/5', 'orders-1/5'])
    })

    it('continues exactly after lost connections and lost answers', async () => {
      await fill('orders', 2, 200)
      let requests = 0
      broker.plan = (api) => {
        if (api === Api.Subscribe || api < Api.JoinGroup) return 'answer'
        return requests++ % 5 === 2 ? (requests % 2 === 0 ? 'drop after' : 'drop before') : 'answer'
      }
      const seen: string[] = []
      await member({ untilEnd: true }).run({
        eachRecord: async (record) => {
          seen.push(placeOf(record))
          if (seen.length % 150 === 0) broker.dropAll()
          if (seen.length % 20 === 0) await new Promise((resolve) => setTimeout(resolve, 10))
        },
      })
      expect(new Set(seen).size).to.equal(400)
      expect(seen).to.have.length(400)
      expect(await readAll()).to.deep.equal([])
      expect(warnings).to.deep.equal([])
    })

    it('ends a subscription that was under way when its partition went to another member', async () => {
      await fill('orders', 2, 1)
      const consumer = client.consumer({ topic: 'orders', from: 'earliest' })
      const { feed } = consumer as unknown as { readonly feed: ConsumerFeed }
      let isGiven: Promise<void> | undefined
      broker.whenSubscribed = () => {
        isGiven ??= feed.letGo(feed.parts[0]!)
      }
      for await (const { partition } of consumer.records()) {
        expect(partition).to.equal(1)
        await isGiven
        // The broker has received what was sent before.
        await client.admin().listBrokers()
        expect(broker.requestCounts.get(Api.Unsubscribe)).to.equal(1)
        break
      }
    })

    it('reports records that were deleted before it read them', async () => {
      await fill('orders', 1, 10)
      await readAll()
      await fill('orders', 1, 10)
      broker.topics.get('orders')!.partitions[0]!.logStartOffset = 15
      expect(await readAll()).to.deep.equal(['15', '16', '17', '18', '19'].map((offset) => `orders-0/${offset}`))
      expect(warnings.map(({ message }) => message)).to.deep.equal([
        '5 records of orders-0 were deleted before group "shop" read them',
      ])
    })

    it('refuses options that contradict each other', async () => {
      await fill('orders', 1, 1)
      const wrong: [Partial<ConsumerOptions>, string][] = [
        [{ name: 'x' }, 'both group and name'],
        [{ partitions: [0] }, 'partitions is given'],
        [{ from: { last: 3 } }, 'from names offsets'],
        [{ commit: 'never' as 'manual' }, 'commit is "never"'],
        [{ sessionTimeoutMs: 1 }, 'sessionTimeoutMs is 1'],
        [{ group: '' }, 'group is ""'],
      ]
      for (const [options, message] of wrong) {
        const running = member(options).run({ eachRecord: () => {} })
        expect((await errorOf(running)).message).to.include(message)
      }
      expect((await errorOf(member({ topic: 'none' }).run({ eachRecord: () => {} }))).message).to.include('"none"')
    })
  })

  describe('of several', () => {
    it('gives the partitions of a silent member to others, and tells it when it is back', async () => {
      await fill('orders', 2, 2)
      const lost: string[] = []
      const quiet = member({ onLost: (partitions) => void lost.push(...namesOf(partitions)) })
      const seen: string[] = []
      const running = quiet.run({ eachRecord: (record) => void seen.push(placeOf(record)) })
      await until(() => seen.length === 4)
      broker.coordinator.pass(20_000)
      await until(() => lost.length === 2)
      await until(() => quiet.assigned().length === 2)
      expect(warnings[0]!.message).to.include('went on without this consumer')
      await fill('orders', 2, 1)
      await until(() => seen.includes('orders-0/2') && seen.includes('orders-1/2'))
      await quiet.close()
      await running
    })

    /** A member that the group has dropped commits offset 1 of ten partitions. Resolves when it reads again. */
    async function commitWhenDropped(onLost: (commits: Promise<unknown>) => unknown): Promise<string[]> {
      await fill('orders', 10, 1)
      const seen: ConsumedRecord[] = []
      const consumer = member({ commit: 'manual', onLost: async () => void (await onLost(commits)) })
      const running = consumer.run({ eachRecord: (record) => void seen.push(record) })
      await until(() => seen.length === 10)
      broker.coordinator.pass(11_000)
      const commits: Promise<PromiseSettledResult<void>[]> = Promise.allSettled(
        seen.map((record) => consumer.commit(record)),
      )
      const outcomes = await commits
      await until(() => seen.length > 10 || warnings.length > 1)
      await consumer.close()
      await running
      return outcomes.map(({ status }) => status)
    }

    it('joins again only once when several requests learn that it was dropped', async () => {
      await commitWhenDropped((commits) => commits)
      expect(warnings).to.have.length(1)
    })

    it('stores no position from before it was dropped', async () => {
      expect(await commitWhenDropped(() => {})).not.to.include('fulfilled')
      expect(warnings).to.have.length(1)
    })

    it('leaves at once, also when it is closed while it joins or is told of its partitions', async () => {
      await fill('orders', 2, 1)
      const hasty = member()
      await until(() => (broker.requestCounts.get(Api.JoinGroup) ?? 0) > 0)
      await hasty.close()
      const told: Consumer = member({ onAssigned: () => told.close() })
      expect(await errorOf(told.run({ eachRecord: () => {} }).then(() => Promise.reject(new Error('ended'))))).to.be.an(
        'error',
      )
      // Else their partitions would be theirs until their sessions end.
      expect(await readAll()).to.have.length(2)
    })
  })

  describe('with a call that hangs', () => {
    let release: () => void
    let isReleased: Promise<void>

    beforeEach(() => {
      isReleased = new Promise((resolve) => {
        release = resolve
      })
    })

    afterEach(() => release())

    /** Resolves when the group has dropped a member that hangs in its first record. */
    async function dropHanging(options: Partial<ConsumerOptions> = {}) {
      await fill('orders', 2, 2)
      const seen = new Set<string>()
      const consumer = member({ sessionTimeoutMs: 3000, ...options })
      const running = consumer.run({
        eachRecord: (record) => {
          seen.add(placeOf(record))
          return isReleased
        },
      })
      await until(() => seen.size === 1)
      const joinCount = broker.requestCounts.get(Api.JoinGroup)
      const warningCount = warnings.length
      broker.coordinator.pass(20_000)
      await until(() => warnings.length > warningCount)
      // The broker has received what was sent before.
      await client.admin().listBrokers()
      expect(broker.requestCounts.get(Api.JoinGroup)).to.equal(joinCount)
      return { consumer, running, seen }
    }

    it('joins again only when the call has ended, and reads to the end then', async () => {
      const { running, seen } = await dropHanging({ untilEnd: true })
      release()
      await running
      expect(seen.size).to.equal(4)
    })

    for (const orderBy of ['key', 'partition'] as const) {
      it(`loses its partitions although calls for another ${orderBy} go on`, async () => {
        await fill('orders', 2, 1)
        const lost: TopicPartition[] = []
        const consumer = member({ progressTimeoutMs: 1500, onLost: (partitions) => void lost.push(...partitions) })
        const running = consumer.run({
          concurrency: 10,
          orderBy,
          eachRecord: async (record) => {
            if (placeOf(record) === 'orders-0/0') await isReleased
          },
        })
        while (lost.length === 0) {
          await fill('orders', 2, 2)
          await new Promise((resolve) => setTimeout(resolve, 50))
        }
        expect(namesOf(lost)).to.deep.equal(['orders-0', 'orders-1'])
        expect(warnings[0]!.message).to.include('went on without this consumer')
        expect(await readAll()).to.include('orders-0/0')
        await consumer.close()
        release()
        await running
      })
    }

    it('leaves all partitions to others, and does not join again once it is closed', async () => {
      const { consumer, running } = await dropHanging()
      expect(await readAll()).to.have.length(4)
      const joinCount = broker.requestCounts.get(Api.JoinGroup)
      await consumer.close()
      release()
      await running
      expect(broker.requestCounts.get(Api.JoinGroup)).to.equal(joinCount)
    })
  })

  describe('with a record that fails', () => {
    const failing = (offset: number, seen: string[]) => (record: ConsumedRecord) => {
      if (record.partition === 0 && record.offset === offset) throw new Error('no such account')
      seen.push(placeOf(record))
    }

    it('stops that partition, says how to skip the record, and goes on with the others', async () => {
      await fill('orders', 2, 5)
      const seen: string[] = []
      const consumer = member()
      const running = consumer.run({
        retry: { attempts: 2, backoff: '1ms..1ms' },
        eachRecord: failing(2, seen),
      })
      await until(() => seen.length === 7 && warnings.length === 1)
      expect(warnings[0]!.name).to.equal('PROCESSING_FAILED')
      expect(warnings[0]!.message).to.equal('orders-0 has stopped at offset 2 after 2 attempts: Error: no such account')
      const command = 'streambus group reset-offsets shop --topic orders --partition 0 --to 3'
      expect(warnings[0]!.remedy).to.include(`${command} --server ${broker.address}`)
      await consumer.close()
      await running
      const stuck = errorOf(member({ untilEnd: true }).run({ retry: false, eachRecord: failing(2, seen) }))
      expect((await stuck).message).to.include('stopped at offset 2')
      expect(await readAll()).to.deep.equal(['orders-0/2', 'orders-0/3', 'orders-0/4'])
    })

    it('goes on behind it when it is with the dead letters', async () => {
      await fill('orders', 2, 5)
      const seen: string[] = []
      await member({ untilEnd: true }).run({
        retry: false,
        deadLetters: 'orders.dead',
        eachRecord: failing(2, seen),
      })
      expect(seen).to.have.length(9)
      expect(broker.values('orders.dead')).to.deep.equal(['2'])
      expect(warnings).to.have.length(1)
      expect(warnings[0]!.message).to.equal('record 2 of orders-0 went to the dead letters: Error: no such account')
      expect(warnings[0]!.remedy).to.include(`dead-letters list orders.dead --server ${broker.address}`)
      expect(await readAll()).to.deep.equal([])
    })

    it('tries a dead letter again that was sent back, and no other group sees it', async () => {
      await fill('orders', 1, 5)
      const failed = { retry: false as const, deadLetters: 'orders.dead' }
      await member({ untilEnd: true }).run({ ...failed, eachRecord: failing(2, []) })
      const letters = client.consumer({ topic: 'orders.dead', untilEnd: true })
      for await (const letter of letters.records()) await client.producer().send(redriven(letter, 'shop'))
      for (const orderBy of ['partition', 'key'] as const) {
        const seen: string[] = []
        const other = { group: `other-${orderBy}`, untilEnd: true }
        await member(other).run({ ...failed, orderBy, eachRecord: (record) => void seen.push(placeOf(record)) })
        expect(seen).to.have.length(5)
      }
      const again: ConsumedRecord[] = []
      await member({ untilEnd: true }).run({ ...failed, eachRecord: (record) => void again.push(record) })
      expect(again.map(placeOf)).to.deep.equal(['orders-0/2'])
      expect(again[0]!.text()).to.equal('2')
      expect(again[0]!.toJSON()).to.include({ topic: 'orders', offset: 2, value: '2' })
      expect(await readAll()).to.deep.equal([])
    })

    for (const when of ['before', 'while'] as const) {
      it(`reads a letter that was sent back if the group proves stable ${when} it adds their topic`, async () => {
        await fill('orders', 1, 5)
        const failed = { retry: false as const, deadLetters: 'orders.dead' }
        await member({ untilEnd: true }).run({ ...failed, eachRecord: failing(2, []) })
        const letters = client.consumer({ topic: 'orders.dead', untilEnd: true })
        for await (const letter of letters.records()) await client.producer().send(redriven(letter, 'shop'))
        const consumer = member({ untilEnd: true })
        // The test uses private members, because no public call can force this order of events.
        type Driver = { isSubscriptionNew: boolean; syncSoon(): void; adopt(): Promise<unknown> }
        const { feed } = consumer as unknown as { feed: { isAllRead(): boolean; driver: Driver } }
        await until(() => feed.isAllRead())
        if (when === 'while') {
          // A sync takes its response, and finishes only after the topic was added.
          const { driver } = feed
          const adopt = driver.adopt.bind(driver)
          await new Promise<void>((isSyncing) => {
            driver.adopt = () => {
              driver.adopt = adopt
              isSyncing()
              return until(() => driver.isSubscriptionNew)
            }
            driver.syncSoon()
          })
        }
        const again: string[] = []
        await consumer.run({ ...failed, eachRecord: (record) => void again.push(placeOf(record)) })
        expect(again).to.deep.equal(['orders-0/2'])
      })
    }

    it('warns of records that are not dead letters in the topic that it took for theirs', async () => {
      await fill('orders', 1, 2)
      await fill('invoices', 1, 3)
      const seen: string[] = []
      const eachRecord = (record: ConsumedRecord) => void seen.push(placeOf(record))
      await member({ untilEnd: true }).run({ deadLetters: 'invoices', eachRecord })
      expect(seen).to.deep.equal(['orders-0/0', 'orders-0/1'])
      expect(warnings.map(({ message }) => message)).to.deep.equal([
        'invoices has records that are not dead letters, such as 0 of partition 0',
      ])
    })

    it('repeats nothing that other keys have finished', async () => {
      await fill('orders', 1, 50)
      const seen: string[] = []
      const consumer = member()
      const running = consumer.run({
        orderBy: 'key',
        retry: { backoff: '1h..1h' },
        eachRecord: failing(3, seen),
      })
      // Those of the same key wait.
      await until(() => seen.length === 40)
      await consumer.close()
      await running
      const rest: string[] = []
      await member({ untilEnd: true }).run({ eachRecord: (record) => void rest.push(placeOf(record)) })
      expect(rest).to.deep.equal(Array.from({ length: 10 }, (_, index) => `orders-0/${index * 5 + 3}`))
    })
  })

  describe('stores positions', () => {
    it("before the records with commit: 'taken', so that none comes twice", async () => {
      await fill('orders', 1, 30)
      const seen: string[] = []
      const consumer = member({ commit: 'taken' })
      const running = consumer.run({
        eachRecord: (record) => {
          seen.push(placeOf(record))
          if (seen.length === 3) throw new Error('lost')
          if (seen.length === 5) void consumer.close()
        },
      })
      await running
      expect(seen).to.have.length(5)
      expect(warnings.map(({ message }) => message)).to.deep.equal([
        'record 2 of orders-0 was not processed: Error: lost',
      ])
      expect(await readAll()).to.have.length(25)
    })

    it("before the records with commit: 'taken' and orderBy: 'key' too", async () => {
      await fill('orders', 1, 1)
      const stored: (number | undefined)[] = []
      await member({ commit: 'taken', untilEnd: true }).run({
        orderBy: 'key',
        eachRecord: async () => {
          const [place] = await client.admin().resetOffsets('shop', 'earliest', { topic: 'orders', dryRun: true })
          stored.push(place?.before)
        },
      })
      expect(stored).to.deep.equal([1])
    })

    it("in no loop with commit: 'taken', and says so", async () => {
      await fill('orders', 1, 1)
      const failure = await errorOf(member({ commit: 'taken' }).records().next())
      expect(failure).to.include({ name: 'USAGE', message: "commit: 'taken' works only with run()" })
    })

    it("when the program says so with commit: 'manual'", async () => {
      await fill('orders', 1, 10)
      const consumer = member({ commit: 'manual' })
      await consumer.run({
        eachRecord: async (record) => {
          if (record.offset === 3) await consumer.commit(record)
          if (record.offset === 6) void consumer.close()
        },
      })
      expect(await readAll()).to.have.length(6)
    })
  })

  describe('that is a name', () => {
    it('continues where the last consumer was; the newest one has it', async () => {
      await fill('orders', 2, 3)
      const options = { group: undefined, name: 'report' }
      expect(await readAll(options)).to.have.length(6)
      expect(await readAll(options)).to.deep.equal([])
      const old = errorOf(member(options).run({ eachRecord: () => {} }))
      await until(() => (broker.requestCounts.get(Api.JoinGroup) ?? 0) === 3)
      const newest = member(options)
      const running = newest.run({ eachRecord: () => {} })
      expect((await old).message).to.equal('another consumer uses the name "report" now')
      await until(() => newest.assigned().length === 2)
      await newest.close()
      await running
    })
  })
})
