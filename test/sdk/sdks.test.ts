/**
 * The same tasks, scenarios and planted mistakes for each SDK.
 * Runs on: the test process.
 */
import { AssertionError, expect } from 'chai'
import { skipWithout } from '../kafka/program.js'
import { expiredToken, mutualTls } from './access.js'
import { crashingRecord, large, poisonInConsume, poisonInTransform, refusedBySchema, tooLarge } from './bad-records.js'
import { compression, deadline, failedConnect, oneAddress, otherCluster } from './connecting.js'
import {
  consumeThroughCuts,
  frozenBroker,
  frozenConnection,
  killedBroker,
  produceThroughCuts,
  subscribeThroughCuts,
  transformBacklog,
  transformThroughCuts,
} from './outages.js'
import {
  blockingJobs,
  delayedJobs,
  deletedTopic,
  failingJobs,
  frozenWorker,
  jobsThroughFailovers,
  killedWorker,
  orderThroughOutages,
  redrivenJobs,
  refusedOrder,
} from './queues.js'
import { hooks, poisonInBatch, startTime } from './reading.js'
import { rebalance } from './rebalance.js'
import { buildTimeoutMs, languages, Sdk } from './sdk.js'
import { cleanUp, Stage, temporaryFolder } from './stage.js'
import { closedConsumer, closedWorker } from './stopping.js'

const scenarios = {
  'stores each record once and in order through cut connections': produceThroughCuts,
  'subscribes without a gap or a repeat through cut connections': subscribeThroughCuts,
  'consumes every record through cut connections': consumeThroughCuts,
  'transforms exactly once through cut connections': transformThroughCuts,
  'transforms waiting deliveries together': transformBacklog,
  'keeps these guarantees when its broker is killed': killedBroker,
  'keeps them when its broker freezes, and leaves that broker': frozenBroker,
  'keeps its place in the group when its connection freezes': frozenConnection,
  'hands partitions over in a rebalance, without a repeat or two owners': rebalance,
  'retries a failing record, makes it a dead letter, and takes it back': poisonInConsume,
  'isolates a failing record in a transform': poisonInTransform,
  'fails only the record that is too large': tooLarge,
  'fails only the records that a schema refuses, through cut connections': refusedBySchema,
  'sends and reads a record of 5 MiB': large,
  'replaces an expired token, and fails without a fresh one': expiredToken,
  'uses TLS with a client certificate, and checks the broker': mutualTls,
  'fails over from one address, or warns and times out without discovery': oneAddress,
  'sends nothing to another cluster at a learned address': otherCluster,
  'gives the broker the deadline of a call': deadline,
  'compresses in both directions': compression,
  'fails to connect with a wrong port, a silent address or a bad name': failedConnect,
  'starts at a time': startTime,
  'isolates a failing record in a batch': poisonInBatch,
  'calls its hooks for partitions, and shows its name': hooks,
  'makes a dead letter of a record that crashes the program': crashingRecord,
  'adds delayed jobs to a queue, and runs those that are due': delayedJobs,
  'retries the jobs of a queue, and makes dead letters of them': failingJobs,
  'works on a queue in the order of each key, through cut connections and a restart': orderThroughOutages,
  'refuses to work on a queue without its order': refusedOrder,
  "names the cause in a queue's letter, and sends a letter back once": redrivenJobs,
  'opens a queue again after its topic was deleted': deletedTopic,
  "finishes a queue's jobs when it is closed, or gives them back at the limit": closedWorker,
  "finishes a group's records when it is closed, or leaves them at the limit": closedConsumer,
}

const lockScenarios = {
  "renews its locks in a queue, and gets a killed worker's job": killedWorker,
  'works on a queue while each broker is killed': jobsThroughFailovers,
  'starts no job of a queue whose lock ran out in a freeze': frozenWorker,
  "keeps and reports a queue's jobs while they block its thread": blockingJobs,
}

const toolchains = { go: ['go'], java: ['javac', 'mvn'], python: ['python3'], rust: ['cargo'] }

const mistakes = [
  { name: 'forgets-producer', scenario: produceThroughCuts, assertion: 'each record is stored once' },
  { name: 'acks-failure', scenario: poisonInConsume, assertion: 'a failed record is tried again' },
]

for (const language of languages) {
  describe(`an SDK (${language})`, function () {
    const sdk = new Sdk(language)
    this.timeout(buildTimeoutMs)
    before(function () {
      skipWithout(this, ...toolchains[language])
    })
    afterEach(cleanUp)

    describe('tasks', () => {
      it('check', () => sdk.task('check'))
      for (const task of ['test', 'readme']) {
        it(task, async () => sdk.task(task, { STREAMBUS_TEST_SERVER: (await Stage.broker(1)).grpc }))
      }
      it('schemas', async () => {
        const { grpc, server } = await Stage.broker(1)
        const registry = `${server.replace(/^ws/, 'http')}/v1/registry`
        const output = await sdk.task('schemas', { STREAMBUS_TEST_SERVER: grpc, STREAMBUS_TEST_REGISTRY: registry })
        expect(output.split('\n')).to.contain('a-1 1250')
      })
    })

    describe('behaviour', () => {
      before(() => sdk.task('build'))
      // The limit exceeds that of a driver's waits, which fail with its output.
      for (const [title, scenario] of Object.entries(scenarios)) it(title, () => scenario(sdk)).timeout(180_000)
    })

    describe('locks', () => {
      before(() => sdk.task('build'))
      for (const [title, scenario] of Object.entries(lockScenarios)) it(title, () => scenario(sdk)).timeout(180_000)
    })

    describe('mistakes', () => {
      before(() => sdk.task('build'))
      for (const { name, scenario, assertion } of mistakes) {
        it(`${name} fails its scenario`, async () => {
          const faulty = await sdk.withMistake(name, temporaryFolder())
          const failure = await scenario(faulty).catch((error: unknown) => error)
          expect(String(failure ?? 'the scenario passed')).to.contain(assertion)
          expect(failure).to.be.instanceOf(AssertionError)
        })
      }
    })
  })
}
