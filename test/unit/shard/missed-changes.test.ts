/**
 * A shard that missed a change of the metadata asks for the whole image, and follows changes again from there.
 * Runs on: the test process, a shard's thread without a thread, on a disk in memory.
 */
import { expect } from 'chai'
import { createAppendCounter } from '#core/threads/mailbox/append-counter.js'
import type { FromShard, ToShard } from '#core/threads/mailbox/control.js'
import { encodeChanges } from '#core/cluster/metadata/metadata-change.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { MetadataState } from '#core/cluster/metadata/metadata-state.js'
import { ShardThread } from '#workers/shard/shard-thread.js'
import { settingsOf } from '../../../bench/support/inline-shard.js'
import { MemoryDisk } from '../../../bench/support/memory-disk.js'
import { Random } from '../../../bench/support/random.js'

const journalBytes = 1 << 20

/** A shard's thread, and main's end of its port. */
class Shard {
  readonly said: FromShard[] = []
  private readonly inbox: ToShard[] = []
  private readonly thread: ShardThread

  constructor() {
    const random = new Random(1)
    const disk = new MemoryDisk({ random })
    for (const name of ['journals', 'topics']) disk.makeFolder(`/data/${name}`)
    const image = MetadataImage.empty('c'.repeat(32))
    const settings = { ...settingsOf({ disk, random, image, shardCount: 1, journalBytes }, 0) }
    const config = { ...settings.config, journalMemoryBytes: journalBytes }
    const port = { receive: () => this.inbox.shift(), say: (message: FromShard) => void this.said.push(message) }
    const care = { pin: () => undefined, trimMemory: () => undefined }
    this.thread = new ShardThread({ ...settings, config, appendCounter: createAppendCounter() }, disk, port, care)
  }

  /** What it answers to `messages`, but for what has nothing to do with metadata. */
  answers(...messages: ToShard[]): string[] {
    this.inbox.push(...messages)
    this.said.length = 0
    while (this.inbox.length > 0) this.thread.step()
    return this.said.flatMap((message) => {
      if (message.kind === 'applied') return `applied ${message.version}`
      return message.kind === 'needImage' ? 'needImage' : []
    })
  }
}

class Main {
  readonly state = new MetadataState(MetadataImage.empty('c'.repeat(32)))
  private index = 0

  change(command: MetadataCommand): ToShard {
    this.state.apply(new TextEncoder().encode(JSON.stringify(command)), ++this.index)
    return { kind: 'changes', changes: encodeChanges(this.state.takeChanges()) }
  }

  register(port: number): ToShard {
    return this.change({ type: 'registerBroker', version: 1, brokerId: 0, host: 'h', port, incarnation: 'i' })
  }

  message(kind: 'start' | 'image'): ToShard {
    return { kind, clusterId: this.state.image.clusterId, image: this.state.image.share() }
  }
}

describe('a shard that missed changes of the metadata', () => {
  it('asks once for the whole image, and follows the changes after it', () => {
    const [main, shard] = [new Main(), new Shard()]
    expect(shard.answers(main.message('start'), main.register(1))).to.deep.equal(['applied 0', 'applied 1'])
    main.register(2)
    expect(shard.answers(main.register(3), main.register(4))).to.deep.equal(['needImage'])
    const image = main.message('image')
    expect(shard.answers(image, main.register(5))).to.deep.equal(['applied 4', 'applied 5'])
  })

  it('asks for it at its start when they came before that', () => {
    const [main, shard] = [new Main(), new Shard()]
    const start = main.message('start')
    expect(shard.answers(main.register(1), start)).to.deep.equal(['applied 0', 'needImage'])
    expect(shard.answers(main.message('image'))).to.deep.equal(['applied 1'])
  })
})
