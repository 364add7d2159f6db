/**
 * Our errors keep the words that released programs look for, and we find the reasons in what those programs send.
 * Runs on: the test process. Touches: test/vectors/released-words.json.
 */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import type { ArchiveProblem } from '#core/archive/archive-api.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { type ErrorReason, reasonFieldsOf, withReason } from '#core/base/errors/error-reasons.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import {
  problemCodeInReleasedWords,
  reasonInReleasedWords,
  wrongSecretWords,
} from '#core/base/errors/released-words.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { ClientSession } from '#core/client/client-session.js'
import { checkCommand, encodeCommand, type MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataImage, type TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { MetadataState } from '#core/cluster/metadata/metadata-state.js'
import { RowTables } from '#core/cluster/metadata/row-tables.js'
import { growthOf } from '#core/cluster/metadata/topic-growth.js'
import { refusalOf } from '#core/cluster/quorum/join-policy.js'
import { damagedStateError } from '#core/coordinators/common/damaged-groups.js'
import { Authenticator } from '#core/frontend/auth/authenticator.js'
import { refuseProviderToken } from '#core/frontend/auth/read-ticket.js'
import { TokenTable } from '#core/frontend/auth/token-table.js'
import type { Meter } from '#core/frontend/fair/account.js'
import { answerOf, errorAnswer, errorInAnswer } from '#core/frontend/forwarding/message.js'
import { expired, expiredInOutage, postponed, refused } from '#core/frontend/oidc/refusals.js'
import { Allowance } from '#core/frontend/quotas/allowance.js'
import type { Bucket } from '#core/frontend/quotas/bucket.js'
import { batchTooLarge } from '#core/frontend/requests/batch-size.js'
import { unknownTopic } from '#core/frontend/requests/operation-texts.js'
import type { RefusalCause } from '#core/threads/mailbox/peer-messages.js'
import { Api, writeErrorBody, writeErrorDetail, writeHelloResponse } from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter, MessageFlag, readFrame } from '#core/wire/protocol/frame.js'
import { PeerCalls } from '#src/broker/cluster/peer-calls.js'
import { ticketCrypto } from '#src/broker/gateway/ticket-crypto.js'
import { tokenHashing } from '#src/broker/gateway/token-hashing.js'
import { silentLog } from '#src/broker/process/log-sink.js'
import { userSecrets } from '#src/broker/security/user-secrets.js'
import { Ownership } from '#workers/archive/ownership.js'
import { problemOf } from '#workers/archive/refusal.js'
import { refusalIn, sendRefusal } from '#workers/peer/refusal-frames.js'
import { Kind } from '#workers/shared/peer-wire/wire.js'
import { founded, member } from '../quorum/brokers.js'

interface PinnedError {
  readonly case: string
  readonly name: ErrorName
  readonly code: number
  readonly pattern: string
  readonly message: string
  readonly reason: ErrorReason
  readonly subject: string
}

const vector = JSON.parse(readFileSync('test/vectors/released-words.json', 'utf8')) as {
  readonly errors: readonly PinnedError[]
  readonly refusals: readonly { readonly cause: RefusalCause; readonly pattern: string; readonly text: string }[]
  readonly archiveProblems: readonly { readonly code: string; readonly pattern: string; readonly what: string }[]
}
const pinned = (name: string): PinnedError => vector.errors.find((one) => one.case === name)!
const foundedImage = (): MetadataImage => MetadataImage.parse(founded().data)

function thrownBy(action: () => unknown): StreamBusError {
  try {
    action()
  } catch (error) {
    return StreamBusError.from(error)
  }
  return expect.fail('nothing was thrown')
}

function withInternalTopic(): MetadataState {
  const state = new MetadataState(foundedImage())
  const command = { type: 'createInternalTopic', version: 1, name: '__streambus_history', topicId: 'a'.repeat(32) }
  const sizes = { partitions: 1, replicationFactor: 1, configs: {} }
  const result = state.apply(encodeCommand({ ...command, ...sizes } as MetadataCommand), state.image.version + 1)
  expect(result).to.include({ ok: true })
  return state
}

/** Asks a broker without handlers. `edit` changes its answer on the way. */
function unknownCall(edit = (answer: string): string => answer): Promise<StreamBusError> {
  const other = new PeerCalls((_to, answer) => queueMicrotask(() => own.receive(1, edit(answer))), silentLog)
  const own: PeerCalls = new PeerCalls((_to, question) => other.receive(0, question), silentLog)
  return own.ask(1, 'clock', {}, 60_000).then(() => expect.fail('it was answered'), StreamBusError.from)
}

const realErrors: Readonly<Record<string, () => StreamBusError | Promise<StreamBusError>>> = {
  quota: () => new Allowance({ key: 'producer_byte_rate', value: 1000 } as Bucket, {} as Meter).refusal(),
  "broker's limit": () => {
    const image = { cluster: { featureLevel: 3 } } as MetadataImage
    const topic = { configs: { 'max.message.bytes': '8000000' } } as unknown as TopicImage
    return batchTooLarge({ config: brokerConfigOf({}), shardCount: 1, image }, topic, 't partition 0')
  },
  'damaged groups': () => damagedStateError({ topicName: '__consumer_offsets', partition: 7 }, 'a segment is damaged'),
  'reserved name': () => {
    const topic = { name: '__consumer_offsets', topicId: 'a'.repeat(32), partitions: 1, replicationFactor: 1 }
    return thrownBy(() => checkCommand({ type: 'createTopic', version: 1, ...topic, configs: {} }))
  },
  'deleting an internal topic': () => {
    const state = withInternalTopic()
    const command = encodeCommand({ type: 'deleteTopic', version: 1, name: '__streambus_history' })
    const result = state.apply(command, state.image.version + 1)
    return result.ok
      ? expect.fail('it was deleted')
      : withReason(StreamBusError.fromCode(result.code, result.message), result)
  },
  'growing an internal topic': () =>
    thrownBy(() => growthOf(withInternalTopic().image, { name: '__streambus_history', partitions: 2 })),
  'no audit topic': () => unknownTopic('__streambus_audit'),
  'no topic of transactions': () => unknownTopic('__transaction_state'),
  'disabled user': async () => {
    const { token, stored } = await userSecrets.issueToken(Date.now())
    const rows = new RowTables()
    rows.apply({ table: 'users', action: 'set', row: { name: 'shop', tokens: [stored], disabled: true } }, 1)
    const authenticator = new Authenticator(new TokenTable([], tokenHashing), Date.now, ticketCrypto, () => rows)
    return thrownBy(() => authenticator.authenticate(token))
  },
  'refused token': () => refused('its audience is missing'),
  'no issuers': () =>
    thrownBy(() => refuseProviderToken(`ey.${Buffer.from('{"aud":"a"}').toString('base64url')}.`, ticketCrypto)),
  'expired token': () => expired(0),
  'postponed sign-in': () => postponed('the provider is down'),
  'expiry in an outage': () => expiredInOutage(0),
  'unknown call': () => unknownCall(),
}

/** The problem of a new cluster whose store has another owner. */
async function foreignArchiveProblem(): Promise<ArchiveProblem> {
  const image = { clusterId: 'a'.repeat(32), cluster: { featureLevel: 5 } }
  const host = { image: () => image, config: brokerConfigOf({}) }
  const own = { url: 's3://backups/shop', owner: () => Promise.resolve({ clusterId: 'b'.repeat(32) }) }
  return new Ownership(host as never, { own } as never).open().then(
    () => expect.fail('the archive was opened'),
    (error: unknown) => problemOf('Backups have stopped', error),
  )
}

/** Returns the error that a client's request gets if a broker of this version answers with the pinned words. */
function clientError(protocolVersion: number, { code, message }: PinnedError): StreamBusError {
  const nothing = (): void => undefined
  const listener = { ready: nothing, lost: nothing, refused: nothing, delivered: nothing, subscriptionEnded: nothing }
  const session = new ClientSession({ clientName: 'test', requestTimeoutMs: 1000 }, listener)
  const out = new FrameWriter()
  const sizes = { maxFrameBytes: 1000, maxInFlightBytes: 1000, maxFetchBytes: 1000, maxCreditBytes: 1000 }
  const broker = { brokerVersion: '9', clusterId: 'a'.repeat(32), brokerId: 0, idleTimeoutMs: 9000 }
  const answerTo = (api: number, flags: number): ByteWriter => {
    let id = 0
    readFrame(session.takeFrame()!, (header) => (id = header.correlationId))
    out.reset()
    return out.begin(api, MessageFlag.response | flags, id)
  }
  session.connecting()
  session.opened(0)
  writeHelloResponse(answerTo(Api.Hello, 0), { protocolVersion, ...broker, ...sizes })
  out.end()
  session.received(out.view())

  let failure: StreamBusError | undefined
  session.begin(Api.Produce, { succeeded: nothing, failed: (error) => (failure = error) }, 0)
  session.end()
  writeErrorBody(answerTo(Api.Produce, MessageFlag.error), { code, message })
  if (protocolVersion >= 5) writeErrorDetail(out.body, { reason: '', subject: '' })
  out.end()
  session.received(out.view())
  return failure!
}

describe('the words that released programs look for', () => {
  for (const one of vector.errors) {
    const { name, code, pattern, reason, subject } = one

    it(`stay in the error for: ${one.case}`, async () => {
      const error = await realErrors[one.case]!()
      expect(error).to.include({ name, code, reason, subject })
      expect(error.message).to.match(new RegExp(pattern))
    })

    it(`give a client the reason only if the broker is old, for: ${one.case}`, () => {
      expect(one.message).to.match(new RegExp(pattern))
      expect(clientError(4, one)).to.include({ name, reason, subject })
      expect(clientError(5, one)).to.include({ name }).and.not.have.property('reason')
    })
  }

  it('count only with their own error code', () => {
    expect(reasonInReleasedWords(new StreamBusError('INVALID_REQUEST', pinned('quota').message))).to.deep.equal({})
  })

  it('give a broker the reason for a failed call only if the other one is old', async () => {
    const withDetail = (detail: object | undefined) => (answer: string) => {
      const { id, error } = JSON.parse(answer)
      return JSON.stringify({ id, error: { ...error, message: pinned('unknown call').message, detail } })
    }
    expect(await unknownCall(withDetail(undefined))).to.include({ reason: 'UNKNOWN_CALL' })
    expect(await unknownCall(withDetail({}))).not.to.have.property('reason')
  })

  it('give a forwarding broker the reason only if the coordinator is old', () => {
    const { name, code, message, reason, subject } = pinned('damaged groups')
    const reworded = withReason(new StreamBusError(name, 'other words'), { reason, subject })
    const answers = [
      answerOf(code, -1, -1, encodeUtf8(message)),
      errorAnswer(reworded),
      errorAnswer(new StreamBusError(name, message)),
    ]
    const found = answers.map((answer) => reasonFieldsOf(errorInAnswer(answer)))
    expect(found).to.deep.equal([{ reason, subject }, { reason, subject }, {}])
  })

  for (const { cause, pattern, text } of vector.refusals) {
    const sent = (readsCauses: boolean, refusal: { text: string; cause: RefusalCause }): [number, Buffer] => {
      const frames: [number, Buffer][] = []
      sendRefusal({ readsCauses, send: (kind, body) => frames.push([kind, Buffer.from(body)]) > 0 }, refusal)
      return frames[0]!
    }

    it(`stay in the refusal of a broker for: ${cause}`, () => {
      const context = { own: member(0), image: foundedImage(), voters: [] }
      const real = cause === 'ban' ? refusalOf(member(1, { featureLevel: -1 }), context)! : wrongSecretWords
      const [kind, body] = sent(false, { text: real, cause })
      expect(kind).to.equal(Kind.refusal)
      expect(body.toString()).to.match(new RegExp(pattern))
    })

    it(`give a refused broker the cause only if the other one is old, for: ${cause}`, () => {
      expect(refusalIn(Kind.refusal, Buffer.from(text), 1)).to.deep.equal({ text, cause })
      for (const refusal of [{ text, cause: 'other' } as const, { text: 'other words', cause }]) {
        expect(refusalIn(...sent(true, refusal), 1)).to.deep.equal(refusal)
      }
    })
  }

  it("stay in the problem of a cluster that finds another one's archive", async () => {
    const { code, pattern, what } = vector.archiveProblems[0]!
    const problem = await foreignArchiveProblem()
    expect(problem.code).to.equal(code)
    expect(problem.what).to.match(new RegExp(pattern))
    expect(problemCodeInReleasedWords(what)).to.equal(code)
  })
})
