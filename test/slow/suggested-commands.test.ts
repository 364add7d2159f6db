/**
 * The commands in the client's errors and warnings work as they are printed, and filters of `consume` that the broker
 * can't run alone.
 * Runs on: the test process, with a broker in it. Touches: a shell, to split commands into words.
 */
import { execFileSync } from 'node:child_process'
import { expect } from 'chai'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect, type StreamBusError } from '#src/client/index.js'
import { errorOf } from '../support/failures.js'
import { runCli } from '../support/run-cli.js'

describe('the command line beside programs', () => {
  let broker: Broker
  let client: Client

  before(async () => {
    broker = await startBroker({ temporary: true, port: 0, shards: 1, journalMemoryBytes: 4 << 20, pinShards: false })
    client = await connect(broker.url)
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  async function succeed(...args: string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await runCli(args, { env: { STREAMBUS_SERVER: client.server } })
    expect(exitCode, stderr).to.equal(0)
    return stdout
  }

  function runSuggested({ remedy }: StreamBusError): Promise<string> {
    // There is no terminal to answer the question.
    const rest = /: streambus (.*)$/.exec(remedy)![1].replace('reset-offsets', 'reset-offsets --yes')
    return succeed(
      ...execFileSync('sh', ['-c', `printf '%s\\n' ${rest}`], { encoding: 'utf8' })
        .trimEnd()
        .split('\n'),
    )
  }

  async function fill(topic: string, values: readonly string[]): Promise<void> {
    await client.admin().createTopic({ name: topic })
    await client.producer().sendBatch(values.map((value) => ({ topic, value })))
  }

  it('skips the records that stop a transform, and no others', async () => {
    await fill('mixed', ['bad', '1', '2', 'bad', '3'])
    await client.admin().createTopic({ name: 'clean' })
    const transform = () =>
      client
        .producer({ transactionalId: 'cleaner' })
        .transform(client.consumer({ topic: 'mixed', group: "-Ann's group", untilEnd: true }), (record, tx) =>
          tx.write({ topic: 'clean', value: String(record.json()) }),
        )
    for (const offset of [0, 3]) {
      const error = await errorOf(transform())
      expect(error.message).to.include(`stopped at offset ${offset}`)
      await runSuggested(error)
    }
    await transform()
    expect(await succeed('consume', 'clean', '--until-end', '-q')).to.equal('1\n2\n3\n')
  })

  it('skips the record that stops a run with a name, and lists dead letters', async () => {
    await fill('jobs', ['bad', '1', 'worse'])
    const warnings: StreamBusError[] = []
    const reading = { topic: 'jobs', name: 'the $one', untilEnd: true, onWarning: warnings.push.bind(warnings) }
    const run = (deadLetters?: string) => client.consumer(reading).run({ deadLetters, eachRecord: (one) => one.json() })
    await runSuggested(await errorOf(run()))
    await run('jobs.dead')
    expect(warnings.map(({ message }) => message.slice(0, 18))).to.deep.equal(['record 2 of jobs-0'])
    expect(await runSuggested(warnings[0]!)).to.include('JSON')
  })

  describe('consume', () => {
    before(async () => {
      await client.admin().createTopic({ name: 'fruit' })
      await client.producer().sendBatch([
        { topic: 'fruit', key: 'aa', value: 'apple pie', headers: { tag: ['x', 'y'] } },
        { topic: 'fruit', key: 'b', value: 'Apple', headers: { tag: 'y' } },
        { topic: 'fruit', key: 'c', value: null },
        { topic: 'fruit', key: 'dd', value: 'apple tart', headers: { tag: ['x', 'z'] } },
      ])
    })

    const keys = (...options: string[]) => succeed('consume', 'fruit', '--until-end', '-f', '%k;', ...options)

    it('finds each value of a repeated header', async () => {
      expect(await keys('--header', 'tag=x')).to.equal('aa;dd;')
      expect(await keys('--filter', 'headers["tag"] == "y" && size(headerValues("tag")) == 2')).to.equal('aa;')
    })

    it('takes lookahead and back-references, also with other filters and --last', async () => {
      expect(await keys('--key-regex', String.raw`(.)\1`, '--header', 'tag=x', '--header', 'tag=y')).to.equal('aa;')
      expect(await keys('--grep', '^(?!.*pie)', '--last', '2')).to.equal('dd;')
    })

    it('counts only matches for -n, and a group continues behind the last one', async () => {
      const next = () => keys('--grep', 'apple(?! pie)', '-i', '-n', '1', '--group', 'pickers')
      expect([await next(), await next()]).to.deep.equal(['b;', 'dd;'])
    })
  })
})
