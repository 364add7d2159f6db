/**
 * The key that a request names, in its partition.
 * Runs on: main. Touches: the key index through FrontEndServices.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { Waiter } from '#core/base/clock/waiter.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { findLatest, withKeys } from '../../operations/keys.js'
import type { KeyIndex, KeyRange, LatestRecord, RangeOptions } from '../../keys/key-index.js'
import { partitionForKey } from '#core/storage/log/murmur2.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Call } from '../call.js'
import { invalid, shown } from '../../validation/problem.js'
import { requestEnded } from '../request-body.js'
import { bytesOfHex } from './key-texts.js'

export interface KeyFields {
  readonly partition?: number
  readonly keyEncoding?: 'text' | 'hex'
}

export class OneKey {
  readonly call: Call
  readonly topic: TopicImage
  readonly bytes: Uint8Array
  /** These two follow the key if `value` finds it elsewhere. */
  partition: number
  partitionId: number
  private readonly waiter: Waiter

  constructor(call: Call, { partition, keyEncoding }: KeyFields) {
    const { topic: name = '', key = '' } = call.params
    const bytes = keyEncoding === 'hex' ? bytesOfHex(key) : encodeUtf8(key)
    if (bytes === undefined) throw invalid(`the key is ${shown(key)}; expected pairs of hexadecimal digits`)
    this.call = call
    this.bytes = bytes
    this.topic = call.services.topicNamed(call, name)
    if (this.topic.configs['kind'] === 'streams') {
      throw invalid(`the keys of ${name} are streams; use /v1/topics/${name}/stream/PATH`)
    }
    this.partition = partition ?? partitionForKey(bytes, this.topic.partitions.length)
    this.partitionId = call.services.partitionNamed(call, name, this.partition).partitionId
    this.waiter = new Waiter(call.services.context.loop)
    call.onClose(() => this.waiter.cancel())
  }

  /** A deleted key has no record. */
  async value(coverOffset = -1): Promise<LatestRecord> {
    const latest = await this.ask((keys) => findLatest(keys, this.topic, this.partitionId, this.bytes, coverOffset))
    this.partitionId = latest.partitionId
    this.partition = this.topic.partitions.findIndex(({ partitionId }) => partitionId === latest.partitionId)
    return latest.record?.value === null ? { ...latest, record: undefined } : latest
  }

  records(options: RangeOptions): Promise<KeyRange> {
    return this.ask((keys) => keys.records(this.partitionId, this.bytes, options))
  }

  /** Resolves when the key gets a record at or above the offset, at `untilMs`, and sometimes before. */
  async change(fromOffset: number, untilMs?: number): Promise<void> {
    await this.ask((keys) => {
      const { answer, cancel } = keys.change(this.partitionId, this.bytes, fromOffset, fixedLimits.keyChangeWaitMs)
      const givenUp = this.waiter.wait(untilMs).then((isAnswered) => isAnswered || cancel())
      return Promise.race([answer.finally(() => this.waiter.wake()), givenUp])
    })
  }

  private ask<Result>(query: (keys: KeyIndex) => Promise<Result>): Promise<Result> {
    const { call } = this
    if (call.isClosed) throw requestEnded()
    return withKeys(call.services, call, 'GetKey', this.partitionId, () => query(call.services.keys.of(call)))
  }
}

/** The offset in an ETag. Proxies that compress make ETags weak, and shells eat quotes, so both are accepted. */
export function offsetOfTag(tag: string): number | undefined {
  const digits = /^(?:W\/)?("?)(\d{1,15})\1$/.exec(tag.trim())?.[2]
  return digits === undefined ? undefined : Number(digits)
}
