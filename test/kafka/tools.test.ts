/**
 * Apache Kafka's own command-line tools and test programs. Each test builds on those before it.
 * Runs on: the test process, a broker in it, one JVM, a browser.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { chromiumPath, launchChromium, TestSite } from '../browser/chromium.js'
import { kafkaJars } from '../compat/kafka/kafka-jars.js'
import { type KafkaBrokers, oneBroker } from './brokers.js'
import { compiled, java } from './installed.js'
import { Program, skipWithout } from './program.js'

const recordCount = 1500

const sumOf = (text: string, pattern: RegExp): number =>
  [...text.matchAll(pattern)].reduce((sum, match) => sum + Number(match[1]), 0)

describe("Kafka's own tools", () => {
  let brokers: KafkaBrokers
  let jvm: Program

  before(async function () {
    skipWithout(this, 'javac', 'mvn')
    jvm = new Program(java(await compiled('test/kafka/Tools.java', `${kafkaJars()}/*`), 'Tools'))
    brokers = await oneBroker()
  })

  after(() => brokers?.close())

  async function tool(name: string, ...options: string[]): Promise<string> {
    const className = name.startsWith('kafka.') ? name : `org.apache.kafka.tools.${name}`
    const words = [className, '--bootstrap-server', brokers.bootstrap, ...options.flatMap((one) => one.split(' '))]
    jvm.stdout = ''
    jvm.child.stdin.write(`${words.join('\t')}\n`)
    await jvm.until(`${name} ends`, () => /^tool ended with \d+\n/m.test(jvm.stdout))
    expect(jvm.stdout, jvm.report).to.include('tool ended with 0')
    return jvm.stdout
  }

  const topics = (options: string) => tool('TopicCommand', options)
  const groups = (options: string) => tool('consumer.group.ConsumerGroupCommand', options)
  const offsetsAt = async (time: string) =>
    sumOf(await tool('GetOffsetShell', `--topic orders --time ${time}`), /^orders:\d+:(\d+)/gm)
  const committed = async (group: string) => sumOf(await groups(`--describe --group ${group}`), / orders +\d+ +(\d+)/g)

  it('list the versions of the APIs', async () => {
    expect(await tool('BrokerApiVersionsCommand')).to.include('JoinGroup(11): 0 to 9')
  })

  it('create a topic and add partitions', async () => {
    await topics('--create --topic orders --partitions 2')
    expect(await topics('--describe --topic orders')).to.include('PartitionCount: 2')
    await topics('--alter --topic orders --partitions 4')
    expect(await topics('--describe --topic orders')).to.include('PartitionCount: 4')
  })

  it('change its settings', async () => {
    await tool('kafka.admin.ConfigCommand', '--topic orders --alter --add-config retention.ms=7200000')
    expect(await tool('kafka.admin.ConfigCommand', '--topic orders --describe')).to.include('retention.ms=7200000')
  })

  it("pass Kafka's test of client compatibility", async () => {
    const features = [
      'offsets-for-times',
      'cluster-id',
      'create-topics',
      'describe-acls',
      'describe-configs',
      'idempotent-producer',
    ]
    const options = '--topic compatibility --num-cluster-nodes 1 --expect-record-too-large-exception false'
    const text = await tool('ClientCompatibilityTest', options, ...features.map((name) => `--${name}-supported true`))
    expect(text).to.include('SUCCESS')
  })

  it('produce, and find the offsets', async () => {
    await tool('VerifiableProducer', `--topic orders --repeating-keys 50 --max-messages ${recordCount}`)
    // Its main returns before the last acknowledgements.
    await jvm.until('all are acknowledged', () => jvm.stdout.split('producer_send_success').length > recordCount)
    expect(await offsetsAt('latest')).to.equal(recordCount)
  })

  for (const protocol of ['classic', 'consumer']) {
    it(`read in a group with the ${protocol} protocol, and administer it`, async () => {
      const group = `with-${protocol}`
      const options = `--topic orders --group-id ${group} --group-protocol ${protocol} --max-messages ${recordCount}`
      expect(sumOf(await tool('VerifiableConsumer', options), /"records_consumed","count":(\d+)/g)).to.equal(
        recordCount,
      )
      expect(await committed(group)).to.equal(recordCount)
      expect(await groups(`--list --type ${protocol} --state empty`)).to.include(group)
      await groups(`--group ${group} --topic orders --reset-offsets --to-offset 1 --execute`)
      expect(await committed(group)).to.equal(4)
      await groups(`--group ${group} --topic orders:0 --delete-offsets`)
      expect(await committed(group)).to.equal(3)
      await groups(`--group ${group} --delete`)
      expect(await groups('--list')).not.to.include(group)
    })
  }

  const shareGroups = (options: string) => tool('consumer.group.ShareGroupCommand', options)
  const shareConsumer = (options: string) => tool('consumer.ConsoleShareConsumer', '--topic jobs --group crew', options)
  const startAndLag = async () =>
    /^crew +jobs +0 +(\S+) +(\S+)/m.exec(await shareGroups('--describe --group crew'))?.slice(1)

  it('change the settings of a share group before it exists', async () => {
    const configs = (options: string) => tool('kafka.admin.ConfigCommand', '--entity-type groups', options)
    await configs('--entity-name crew --alter --add-config share.auto.offset.reset=earliest,queue.order=key')
    expect(await configs('--entity-name crew --describe')).to.include('share.auto.offset.reset=earliest')
    expect(await configs('--describe')).to.match(/group crew are:\s+queue.order=key/)
    expect(await configs('--entity-name crew --describe --all')).to.include('share.delivery.count.limit=5')
  })

  it('release and accept records in a share group', async () => {
    await topics('--create --topic jobs')
    await brokers.client.producer().send({ topic: 'jobs', value: 'mail' })
    const deliveries = await shareConsumer('--release --max-messages 2 --formatter-property print.delivery=true')
    expect(deliveries).to.match(/Delivery:1\tmail\nDelivery:2\tmail\n/)
    expect(await startAndLag()).to.deep.equal(['0', '1'])
    expect(await shareConsumer('--max-messages 1')).to.include('mail')
    expect(await startAndLag()).to.deep.equal(['1', '0'])
  })

  it('administer the share group', async () => {
    expect(await shareGroups('--list --state empty')).to.include('crew')
    expect(await shareGroups('--describe --group crew --state')).to.match(/Empty +0/)
    expect(await tool('GroupsCommand', '--list')).to.match(/crew +Share +share/)
    await shareGroups('--group crew --topic jobs --reset-offsets --to-earliest --execute')
    expect(await startAndLag()).to.deep.equal(['0', '1'])
    await shareGroups('--group crew --topic jobs --delete-offsets')
    expect(await startAndLag()).to.equal(undefined)
    await shareGroups('--group crew --delete')
    expect(await shareGroups('--list')).not.to.include('crew')
  })

  it('delete records', async () => {
    const folder = mkdtempSync(`${tmpdir()}/streambus-tools-`)
    const partitions = [{ topic: 'orders', partition: 1, offset: 7 }]
    writeFileSync(`${folder}/offsets.json`, JSON.stringify({ version: 1, partitions }))
    await tool('DeleteRecordsCommand', `--offset-json-file ${folder}/offsets.json`).finally(() =>
      rmSync(folder, { recursive: true }),
    )
    expect(await offsetsAt('earliest')).to.equal(7)
  })

  it('produce at full speed', async () => {
    await tool('ProducerPerformance', '--topic orders --num-records 50000 --record-size 100 --throughput -1')
    expect(await offsetsAt('latest')).to.equal(recordCount + 50_000)
  })

  it('consume at full speed in a share group', async () => {
    await tool('kafka.admin.ConfigCommand', '--group fast --alter --add-config share.auto.offset.reset=earliest')
    // Its timeout limits the whole run.
    const options = '--topic orders --group fast --threads 2 --num-records 50000 --timeout 100000'
    const text = await tool('ShareConsumerPerformance', options)
    expect(Number(/, (\d+), \d+\n/.exec(text)?.[1]), text).to.be.at.least(50_000)
  })

  it('delete the topic', async () => {
    await topics('--delete --topic orders')
    expect(await topics('--list')).not.to.include('orders')
  })

  it('write a topic that a page shows live', async function () {
    if (chromiumPath === undefined) return this.skip()
    const [site, browser] = await Promise.all([TestSite.start(), launchChromium()])
    try {
      await topics('--create --topic receipts')
      site.html = readFileSync('examples/kafka/live/index.html', 'utf8')
        .replace('streambus-client', '/client/browser.js')
        .replace('127.0.0.1:9400', brokers.server)
      const page = await browser.newPage()
      await page.goto(site.origin)
      // The second round is written after the page has shown the first.
      for (const round of [1, 2]) {
        await tool('VerifiableProducer', `--topic receipts --value-prefix ${round} --max-messages 5 --throughput 20`)
        await page.getByRole('cell', { name: `${round}.4`, exact: true }).waitFor()
      }
      expect(await page.locator('tbody tr').count()).to.equal(10)
    } finally {
      await Promise.all([browser.close(), site.stop()])
    }
  })
})
