/**
 * Asks admission about a topic or a transactional id that a connection's lane meets, and remembers a yes until the
 * metadata or the principal changes. A no isn't remembered: the handler asks again, and explains it.
 * Runs on: Kafka worker. Touches: nothing.
 */
import { encodeUtf8, textOfUtf8 } from '#core/base/bytes/utf8.js'
import { uuidFromBytes } from '#core/base/bytes/uuid.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import type { Principal } from '#core/frontend/auth/principal.js'
import type { AdmittedTopic } from '#core/threads/mailbox/socket-loans.js'
import { Verdicts } from '../../shared/kafka-lane/verdicts.js'
import type { KafkaConnection } from '../connection.js'
import type { KafkaThread } from '../kafka-thread.js'

const transactionRow = rowOf('EndTransaction')

export class AdmittedTopics extends Verdicts {
  imageVersion = -1
  private principal: Principal | undefined
  private clientIdText = ''
  private readonly broker: KafkaThread
  private readonly caller: KafkaConnection

  constructor(broker: KafkaThread, caller: KafkaConnection) {
    super()
    this.broker = broker
    this.caller = caller
  }

  get isCurrent(): boolean {
    return this.imageVersion === this.broker.image().version && this.principal === this.caller.principal
  }

  /** Call it before each request. */
  refresh(): void {
    const { clientId, principal } = this.caller
    if (clientId !== this.clientIdText) this.clientId = encodeUtf8(clientId)
    this.clientIdText = clientId
    if (this.isCurrent) return
    this.clear()
    this.imageVersion = this.broker.image().version
    this.principal = principal
  }

  override find(bytes: Uint8Array, start: number, end: number, isId: boolean): AdmittedTopic | undefined {
    return super.find(bytes, start, end, isId) ?? this.judge(new Uint8Array(bytes.subarray(start, end)), isId)
  }

  override mayUseId(bytes: Uint8Array, start: number, end: number): boolean {
    if (super.mayUseId(bytes, start, end)) return true
    const id = new Uint8Array(bytes.subarray(start, end))
    const text = textOfUtf8(id, 0, id.length)
    // The handler may read bytes otherwise if decoding changes them.
    const isExact = Buffer.from(text).equals(id)
    if (!isExact || !this.broker.services.admission.rights.allows(this.caller, transactionRow, text)) return false
    this.transactionalId = id
    return true
  }

  private judge(key: Uint8Array, isId: boolean): AdmittedTopic | undefined {
    const image = this.broker.image()
    const topic = isId ? image.topicById(uuidFromBytes(key, 0)) : image.topicByName(textOfUtf8(key, 0, key.length))
    // Names are ASCII, so another length means that decoding has dropped something.
    if (topic === undefined || (!isId && topic.name.length !== key.length)) return undefined
    if (!this.broker.services.admission.admitsEveryBatch(this.caller, topic)) return undefined
    const admitted = { key, isId, partitions: topic.partitions }
    this.add(admitted)
    return admitted
  }
}
