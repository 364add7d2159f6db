/**
 * The conformance script, as rows. Each check gives the client tasks while something happens that it must cope with.
 * Runs on: main. Touches: the stage.
 * After `play`, the stage waits for the results and verifies them. The checks run in this order, simple ones first.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FrameStyle } from './scripted-connection.js'
import { type Stage, Unexpected } from './stage.js'

export interface Check {
  readonly id: string
  /** What a passing client does. */
  readonly about: string
  /** The section of docs/reference/writing-a-client.md that explains it. */
  readonly page: string
  /** What is expected besides correct results. */
  readonly expected?: string
  /** Runs before a client connects. */
  prepare?(stage: Stage): void
  /** Throws Unexpected. */
  play(stage: Stage): void | Promise<void>
}

const largeValueBytes = 100_000
const retryCount = 3
/** Three pauses of 50, 100 and 200 ms take longer than this, even if jitter halves them. */
const shortestRetryMs = 100
/** A client that retries needlessly does so within this time. */
const retryMs = 200
const restartMs = 500
/**
 * With doubling pauses, `reconnects` attempts take longer than `shortestReconnectsMs`, even if the first is immediate.
 */
const reconnects = 4
const shortestReconnectsMs = 250

export const checks: readonly Check[] = [
  {
    id: 'start-offset',
    about: 'skips the records before its start offset',
    page: 'consume',
    prepare: (stage) => stage.publishDeleted(),
    play: (stage) => stage.give(1),
  },
  {
    id: 'records',
    about: 'copies every kind of record',
    page: 'produce',
    play(stage) {
      const text = encodeUtf8('é中😀')
      stage.publish([
        stage.task('null value', null),
        stage.task('empty value', new Uint8Array(0)),
        stage.task('clé 中', text),
        stage.task(
          'bytes',
          Uint8Array.from({ length: 256 }, (_, byte) => byte),
        ),
        stage.task('headers', text, [
          ['ü', text],
          ['twice', text],
          ['twice', null],
          ['', new Uint8Array(0)],
        ]),
      ])
      stage.publish([stage.task('large', new Uint8Array(largeValueBytes).fill(97))])
      stage.publish([stage.task('packed', text), stage.task('packed', text)], true)
    },
  },
  {
    id: 'any-frame',
    about: 'reads messages in any frame, and skips unknown ones',
    page: 'connect',
    async play(stage) {
      for (const style of ['single', 'fragments', 'with strangers'] satisfies FrameStyle[]) {
        stage.broker.frameStyle = style
        stage.give(5)
        await stage.settle()
      }
    },
  },
  {
    id: 'order',
    about: 'keeps the order of each key, also if some answers are late',
    page: 'produce',
    play(stage) {
      let count = 0
      stage.broker.outcomeOf = () => (count++ % 4 === 0 ? 'answer late' : 'answer')
      stage.give(200, 10)
    },
  },
  {
    id: 'answer-twice',
    about: 'copes with a second answer to the same request',
    page: 'connect',
    play(stage) {
      stage.first(1, 'answer twice')
      stage.give(10)
    },
  },
  {
    id: 'retry',
    about: 'sends a refused batch again, after a pause',
    page: 'send-a-batch-again',
    expected: `a longer pause before each retry, together at least ${shortestRetryMs} ms`,
    async play(stage) {
      const refusals = stage.refuse(retryCount, 'KAFKA_STORAGE_ERROR')
      stage.give(20, 1)
      await stage.settle()
      const tookMs = Math.round(performance.now() - refusals.firstAtMs)
      if (tookMs < shortestRetryMs) throw new Unexpected(`${retryCount} retries within ${tookMs} ms`)
    },
  },
  {
    id: 'throttling',
    about: 'waits when it is throttled, and keeps the order',
    page: 'send-a-batch-again',
    play(stage) {
      stage.refuse(2, 'THROTTLING_QUOTA_EXCEEDED')
      stage.give(60, 3)
    },
  },
  {
    id: 'too-large',
    about: 'splits a batch that is too large',
    page: 'handle-errors',
    play(stage) {
      stage.broker.outcomeOf = ({ batch }) => (batch.recordCount > 4 ? { refuse: 'MESSAGE_TOO_LARGE' } : 'answer')
      stage.give(20, 1)
    },
  },
  {
    id: 'lost-request',
    about: 'sends a batch again when the connection breaks before it is stored',
    page: 'reconnect',
    play(stage) {
      stage.first(1, 'lose the request')
      stage.give(30, 3)
    },
  },
  {
    id: 'lost-answer',
    about: 'sends a batch again with the same numbers when its answer is lost',
    page: 'send-a-batch-again',
    play(stage) {
      stage.first(2, 'lose the answer')
      stage.give(30, 3)
    },
  },
  {
    id: 'duplicate',
    about: 'treats DUPLICATE_SEQUENCE_NUMBER as a success',
    page: 'handle-errors',
    expected: 'no further attempt after DUPLICATE_SEQUENCE_NUMBER',
    async play(stage) {
      let isFirst = true
      let attempts = 0
      stage.broker.outcomeOf = ({ isStored }) => {
        if (isStored) {
          attempts++
          return { refuse: 'DUPLICATE_SEQUENCE_NUMBER' }
        }
        if (!isFirst) return 'answer'
        isFirst = false
        return 'lose the answer'
      }
      stage.give(10, 1)
      await stage.settle()
      await stage.pass(retryMs)
      if (attempts > 1) throw new Unexpected(`${attempts} attempts to send a stored batch again`)
    },
  },
  {
    id: 'new-producer-id',
    about: 'requests a new producer id when the broker has forgotten the old one',
    page: 'send-a-batch-again',
    async play(stage) {
      for (const error of ['OUT_OF_ORDER_SEQUENCE_NUMBER', 'UNKNOWN_PRODUCER_ID'] as const) {
        const forgotten = stage.broker.lastProducerId
        stage.broker.outcomeOf = ({ batch }) => (batch.producerId <= forgotten ? { refuse: error } : 'answer')
        stage.give(10, 3)
        await stage.settle()
      }
    },
  },
  {
    id: 'recreated-topic',
    about: 'refreshes the metadata when partition ids have changed',
    page: 'find-the-partitions',
    play(stage) {
      stage.broker.recreateResults()
      stage.give(10)
    },
  },
  {
    id: 'subscription-end',
    about: 'subscribes again when the broker has ended a subscription',
    page: 'consume',
    play(stage) {
      stage.broker.endSubscriptions(new StreamBusError('KAFKA_STORAGE_ERROR', 'the disk failed'))
      stage.give(10)
    },
  },
  {
    id: 'restart',
    about: 'reconnects when the broker restarts, with pauses',
    page: 'reconnect',
    expected:
      'a longer pause before each attempt, so that ' +
      `${reconnects} per connection take at least ${shortestReconnectsMs} ms`,
    async play(stage) {
      const { broker } = stage
      const startMs = performance.now()
      const before = broker.connectTimesMs.length
      // A client may have a connection for producing and another for consuming.
      const attempts = reconnects * broker.openCount
      broker.isStarting = true
      broker.shutDown()
      await stage.pass(restartMs)
      broker.isStarting = false
      const lastMs = broker.connectTimesMs[before + attempts - 1] ?? Number.POSITIVE_INFINITY
      const tookMs = Math.round(lastMs - startMs)
      if (tookMs < shortestReconnectsMs) throw new Unexpected(`${attempts} attempts within ${tookMs} ms`)
      stage.give(10)
    },
  },
  {
    id: 'idle',
    about: 'stays connected when there is nothing to do',
    page: 'connect',
    expected: 'a message at least every idleTimeoutMs',
    async play(stage) {
      await stage.pass(stage.options.idleTimeoutMs * 1.5)
      const came = stage.broker.breaks.get('ping')
      if (came !== undefined) throw new Unexpected(`${came}, so the broker closed the connection`)
      stage.give(1)
    },
  },
  {
    id: 'stop',
    about: 'closes its connections at the end, with every result stored once',
    page: 'test-your-client',
    expected: 'no open connection after the task with the key "stop"',
    async play(stage) {
      stage.recallAll()
      stage.giveStop()
      const isGone = await stage.until(() => !stage.broker.hasClient)
      if (!isGone) throw new Unexpected('the client is still connected')
    },
  },
]
