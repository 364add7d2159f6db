/**
 * Groups on the command line, as processes of their own against a real broker in this process: what is read, by whom,
 * what people are told, and what the admin of the client returns.
 * Runs on: the test process, with commands as processes of their own.
 */
import { expect } from 'chai'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect, type ConsumedRecord } from '#src/client/index.js'
import { type CliOptions, type CliResult, runCli } from '../support/run-cli.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const small = { journalMemoryBytes: 8 << 20, volatileMemoryBytes: 2 << 20, shards: 1, pinShards: false } as const

describe('groups on the command line', function () {
  this.slow(5_000)
  let folder: string
  let broker: Broker
  let client: Client
  let count = 0

  before(async () => {
    folder = temporaryFolder()
    broker = await startBroker({ ...small, dataFolder: join(folder, 'data'), port: 0 })
    client = await connect({ server: `127.0.0.1:${broker.port}` })
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  function run(args: readonly string[], options: CliOptions = {}): Promise<CliResult> {
    const env = { STREAMBUS_SERVER: `127.0.0.1:${broker.port}`, XDG_CONFIG_HOME: folder, TZ: 'UTC' }
    return runCli(args, { ...options, env, cwd: folder })
  }

  async function succeed(...args: string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await run(args)
    expect(exitCode, `${args.join(' ')}\n${stderr}`).to.equal(0)
    return stdout
  }

  /** A topic with `perPartition` records in each partition, whose values are PARTITION:NUMBER. */
  async function newTopic(partitions: number, perPartition: number): Promise<string> {
    const topic = `topic-${++count}`
    await client.admin().createTopic({ name: topic, partitions })
    await add(topic, partitions, 0, perPartition)
    return topic
  }

  async function add(topic: string, partitions: number, first: number, perPartition: number): Promise<void> {
    const producer = client.producer()
    const records = Array.from({ length: partitions * perPartition }, (_, index) => {
      const partition = index % partitions
      return { topic, partition, value: `${partition}:${first + Math.floor(index / partitions)}` }
    })
    await producer.sendBatch(records)
    await producer.close()
  }

  const linesOf = (text: string) => text.split('\n').slice(0, -1).sort()

  it('consume --group continues exactly where the group was, also within a batch and over several topics', async () => {
    const [one, other] = [await newTopic(2, 10), await newTopic(1, 10)]
    const read = async (...more: string[]) =>
      linesOf(await succeed('consume', one, other, '-g', 'exact', '-q', ...more))
    const parts = [await read('-n', '7'), await read('-n', '1'), await read('--until-end')]
    expect(parts.map(({ length }) => length)).to.deep.equal([7, 1, 22])
    const wanted = [0, 1, 0].flatMap((partition) => Array.from({ length: 10 }, (_, index) => `${partition}:${index}`))
    expect(parts.flat().sort()).to.deep.equal(wanted.sort())
    expect(await read('--until-end')).to.deep.equal([])
  })

  it('consume --group shares the partitions, and Ctrl-C hands them over at once', async () => {
    const topic = await newTopic(2, 0)
    const consume = (isEnough: (stdout: string, stderr: string) => boolean) =>
      run(['consume', topic, '--group', 'shared'], {
        onOutput: (stdout, stderr) => (isEnough(stdout, stderr) ? 'SIGINT' : undefined),
      })
    const first = consume((stdout) => stdout.includes('0:1\n') && stdout.includes('1:1\n'))
    const isReading = async (members: number) => {
      for await (const { partitions } of client.admin().watchLag('shared', { intervalMs: 100 })) {
        const owners = new Set(partitions.map(({ memberId }) => memberId).filter((id) => id !== ''))
        if (owners.size === members) return
      }
    }
    await add(topic, 2, 0, 1)
    while ((await client.admin().listGroups({ prefix: 'shared' })).length === 0) await delay(20)
    await isReading(1)
    const second = consume((stdout) => /^[01]:1$/m.test(stdout))
    await isReading(2)
    await add(topic, 2, 1, 1)
    const ended = await second
    expect(ended.exitCode).to.equal(0)
    expect(ended.stderr)
      .to.contain('group shared goes on with: ')
      .and.match(/1 record, 3 B in/)
    // What the other one had is read by the first from now on.
    await add(topic, 2, 1, 1)
    const { stdout, exitCode } = await first
    expect(exitCode).to.equal(0)
    const all = linesOf(stdout + ended.stdout)
    expect([...new Set(all)]).to.deep.equal(['0:0', '0:1', '1:0', '1:1'])
  })

  it('describe says how far behind, list sorts by it, and both come as JSON', async () => {
    const topic = await newTopic(2, 5)
    // The command can end before it knows where the other partition starts, and then commits nothing there.
    await client.admin().resetOffsets('late-a', 'earliest', { topic })
    await succeed('consume', topic, '-g', 'late-a', '-q', '-n', '1')
    await client.admin().resetOffsets('late-b', 'latest', { topic })
    const described = await succeed('group', 'describe', 'late-a')
    expect(described).to.match(/^late-a: nobody reads, .* behind\n\nBEHIND +RECORDS +TOPIC +PARTITION/)
    expect(await succeed('group', 'describe', 'late-b')).to.match(/^late-b: nobody reads, nothing waits\n/)
    const list = await succeed('group', 'list', 'late-')
    expect(list).to.match(/^GROUP +MEMBERS +BEHIND +RECORDS\nlate-a +0 +.* +9\nlate-b +0 +0 +0\n$/)
    const [first] = JSON.parse(await succeed('group', 'list', 'late-', '--json'))
    expect(first).to.include({ group: 'late-a', state: 'Empty', members: 0, lagRecords: 9 })
    const document = JSON.parse(await succeed('group', 'describe', 'late-a', '--json'))
    expect(document).to.include({ group: 'late-a', kind: 'consumer', lagRecords: 9, direction: null })
    expect(document.partitions).to.have.lengthOf(2)
  })

  it('describe says which way it goes', async () => {
    const topic = await newTopic(1, 0)
    const timestampMs = Date.now() - 60_000
    const producer = client.producer()
    await producer.send({ topic, value: 'old', timestampMs })
    await producer.close()
    const consumer = client.consumer({ topic, group: 'growing', commit: 'manual' })
    for await (const _ of consumer) {
      const described = await client.admin().describeGroup('growing')
      expect(described.members).to.have.lengthOf(1)
      expect(described.members[0]!.partitions).to.deep.equal([{ topic, partition: 0 }])
      expect(await succeed('group', 'describe', 'growing')).to.match(
        /^growing: \d+ m .*behind, growing by .* a minute\n/,
      )
      const refused = await run(['group', 'reset-offsets', 'growing', '--to', 'latest', '--yes'])
      expect(refused.exitCode).to.equal(1)
      expect(refused.stderr).to.contain('has 1 member\n').and.contain('Stop its consumers first')
      break
    }
  })

  it('describe prints the command that skips a record which stopped a partition, and it works', async () => {
    const topic = await newTopic(1, 3)
    const consumer = client.consumer({ topic, group: 'stuck', onWarning: () => void consumer.close() })
    const eachRecord = (record: { readonly offset: number }) => {
      if (record.offset === 1) throw new TypeError('no such customer')
    }
    await consumer.run({ eachRecord, retry: { attempts: 1 } })
    const described = await succeed('group', 'describe', 'stuck')
    expect(described).to.contain(`${topic} partition 0 has stopped at offset 1:\n  TypeError: no such customer\n`)
    const command = /^ +npx --no -- streambus-cli (group reset-offsets .*)$/m.exec(described)![1]!
    expect(await succeed(...command.split(' '), '--yes')).to.contain('1 record will be skipped')
    expect(await succeed('consume', topic, '-g', 'stuck', '-q', '--until-end')).to.equal('0:2\n')
  })

  it('describe advises a restart if the record that stopped a partition is deleted, and it works', async () => {
    const topic = await newTopic(1, 4)
    const consumer = client.consumer({ topic, group: 'expired', onWarning: () => void consumer.close() })
    const eachRecord = ({ offset }: ConsumedRecord) => {
      if (offset === 1) throw new TypeError('no such customer')
    }
    await consumer.run({ eachRecord, retry: false })
    await client.admin().deleteRecords(topic, 0, 3)
    const described = await succeed('group', 'describe', 'expired')
    expect(described).to.contain('2 records from there on have been deleted').and.not.contain('reset-offsets')
    expect(described).to.contain('Restart the consumers: they continue at offset 3.')
    expect(await succeed('consume', topic, '-g', 'expired', '-q', '--until-end')).to.equal('0:3\n')
    expect((await client.admin().describeGroup('expired')).partitions[0]!.stopped).to.equal(undefined)
  })

  it('reset-offsets shows what it would do, then does it; delete forgets the group', async () => {
    const topic = await newTopic(2, 5)
    const admin = client.admin()
    await admin.resetOffsets('moved', 'latest', { topic })
    const reset = (...more: string[]) => succeed('group', 'reset-offsets', 'moved', '--yes', ...more)
    expect(await reset('--to', 'earliest', '--dry-run')).to.contain(
      '10 records will be read again\nnothing was changed',
    )
    expect((await admin.describeGroup('moved')).lagRecords).to.equal(0)
    await reset('--to', '0:3,1:4')
    const again = await succeed('consume', topic, '-g', 'moved', '-q', '--until-end')
    expect(linesOf(again)).to.deep.equal(['0:3', '0:4', '1:4'])
    const placed = await run(['consume', topic, '-g', 'moved', '--from', 'earliest', '--until-end'])
    expect(placed.stdout).to.equal('')
    expect(placed.stderr).to.contain("--from and --last don't move it")
    const many = await run(['group', 'reset-offsets', 'moved', '--to', '3'])
    expect(many.exitCode).to.equal(2)
    expect(many.stderr).to.contain('a different record in each of the 2 partitions')
    const beyond = await run(['group', 'reset-offsets', 'moved', '--to', '99', '-p', '0'])
    expect(beyond.stderr).to.contain(`partition 0 of ${topic} has no offset 99 yet: it ends at 5`)
    expect(await succeed('group', 'delete-offsets', 'moved', '--topic', topic, '-p', '1', '--yes')).to.equal(
      `deleted the positions of group moved in partition 1 of ${topic}\n`,
    )
    const unread = await newTopic(1, 1)
    const never = await run(['group', 'delete-offsets', 'moved', '--topic', unread])
    expect(never.stderr).to.contain(`group moved has no positions in ${unread}`)
    const other = ['group', 'reset-offsets', 'mvoed', '--topic', topic, '--to', 'latest']
    const refused = await run(other)
    expect(refused.exitCode).to.equal(1)
    expect(refused.stderr).to.contain('there is no group "mvoed"\n  Did you mean "moved"?').and.contain('--create')
    expect(await admin.listGroups({ prefix: 'mvoed' })).to.deep.equal([])
    expect(await succeed(...other, '--create', '--yes')).to.contain('moved group mvoed')
    const typo = await run(['group', 'describe', 'move'])
    expect(typo.stderr).to.equal('error: there is no group "move"\n  Did you mean "moved"?\n')
    expect(await succeed('group', 'delete', 'moved', '--yes')).to.equal('deleted group moved\n')
    expect(await admin.listGroups({ prefix: 'moved' })).to.deep.equal([])
  })

  it('a record of nearly max.message.bytes becomes a dead letter, and can be sent back', async () => {
    const topic = await newTopic(1, 1)
    const deadLetters = `${topic}.dead`
    const sizeBytes = 1_048_500
    await client.producer().send({ topic, value: new Uint8Array(sizeBytes) })
    const work = (eachRecord: (record: ConsumedRecord) => unknown) =>
      client
        .consumer({ topic, group: 'large', untilEnd: true, onWarning: () => {} })
        .run({ eachRecord, retry: false, deadLetters })
    await work(({ offset }) => {
      if (offset === 1) throw new Error('no such customer')
    })
    await succeed('dead-letters', 'redrive', deadLetters)
    const sizes: unknown[] = []
    await work(({ value }) => sizes.push(value?.length))
    expect(sizes).to.deep.equal([sizeBytes])
  })

  it('dead letters are counted by cause, shown, and sent back to the group that failed alone', async () => {
    const topic = await newTopic(1, 6)
    const dead = `${topic}.dead`
    let isFixed = false
    const work = async (group: string) => {
      const seen: string[] = []
      const eachRecord = (record: ConsumedRecord) => {
        if (!isFixed && record.offset % 2 === 1) throw new Error(`customer ${record.offset} is missing`)
        seen.push(`${record.topic}:${record.offset}`)
      }
      await client.consumer({ topic, group, untilEnd: true }).run({ eachRecord, retry: false, deadLetters: dead })
      return seen
    }
    await work('mail')
    expect(await succeed('dead-letters', 'list', dead)).to.match(
      new RegExp(
        `^${dead} has 3 dead letters; the newest failed .* ago\n\nLETTERS +NEWEST.*\n` +
          ` +3 +.* ago +mail +${topic} +0:2 +Error: customer 5 is missing\n$`,
      ),
    )
    expect(await succeed('dead-letters', 'show', dead, '0:1')).to.match(
      new RegExp(
        '^from +topic-\\d+ partition 0 offset 3\ngroup +mail\nfailed .*, after 1 attempt\n' +
          'reason +Error: customer 3 is missing\nkey +null\nvalue +0:3\n$',
        'm',
      ),
    )
    isFixed = true
    // Another group has read the topic to its end, and must see nothing of what follows.
    expect(await work('other')).to.have.lengthOf(6)
    const redrive = (...more: string[]) => run(['dead-letters', 'redrive', dead, ...more])
    const some = await redrive('--filter', 'text == "0:3"', '--rate', '100')
    expect(some.stdout).to.equal('sent 1 dead letter back to mail\n')
    expect(some.stderr).to.contain(`no consumer of group mail reads ${dead} now`)
    expect((await redrive('--dry-run')).stdout).to.equal('would send 2 dead letters back to mail\n')
    expect(JSON.parse((await redrive('--json')).stdout)).to.include({ sent: 2, withoutGroup: 0 })
    expect((await redrive()).stderr).to.equal(`${dead} has no dead letters that can be sent back\n`)
    const wrongGroup = await redrive('--group', 'mial')
    expect(wrongGroup.exitCode).to.equal(1)
    expect(wrongGroup.stderr).to.contain('there is no group "mial"\n  Did you mean "mail"?')
    const wrongTopic = await run(['dead-letters', 'list', topic])
    expect(wrongTopic.stderr).to.equal(
      `error: the records of ${topic} are not dead letters\n  Did you mean "${dead}"?\n`,
    )
    expect(await work('mail')).to.have.members([`${topic}:1`, `${topic}:3`, `${topic}:5`])
    expect(await work('other')).to.deep.equal([])
    expect(await work('mail')).to.deep.equal([])
    const reset = await run(['group', 'reset-offsets', 'mail', '--to', 'earliest', '--yes'])
    expect(reset.stdout).to.contain('\n6 records will be read again')
    expect(reset.stderr).to.contain(`--topic ${dead}`)
    expect(await work('mail')).to.have.lengthOf(6)
    // A group that reads nothing but letters moves like any other.
    await client.admin().resetOffsets('alarm', 'latest', { topic: dead })
    expect(await succeed('group', 'reset-offsets', 'alarm', '--to', 'earliest', '--yes')).to.contain('in 1 partition')
  })

  it('a letter that fails again waits again', async () => {
    const topic = await newTopic(1, 1)
    const dead = `${topic}.dead`
    const eachRecord = () => {
      throw new Error('still broken')
    }
    for (const _ of [1, 2]) {
      await client
        .consumer({ topic, group: 'sad', untilEnd: true })
        .run({ eachRecord, retry: false, deadLetters: dead })
      expect((await run(['dead-letters', 'redrive', dead])).stdout).to.equal('sent 1 dead letter back to sad\n')
    }
  })
})
