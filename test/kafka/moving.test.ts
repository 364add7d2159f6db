/**
 * Migrations from Apache Kafka and back. Kafka's own clients produce, consume and judge: see Company.java.
 * Runs on: the test process; Kafka, StreamBus and the command line as processes of their own.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { resolve } from 'node:path'
import { expect } from 'chai'
import { freePort } from '#src/tools/bench/free-port.js'
import { produce } from '#src/tools/migrate/kafka/partitions.js'
import { kafkaJars } from '../compat/kafka/kafka-jars.js'
import { blocksOf } from '../docs/page-blocks.js'
import { Authority } from '../support/certificates.js'
import { batchOf } from '../support/kafka-fixture.js'
import { clusterAt, contentOf, createTopic } from '../support/migration-stage.js'
import { Groups } from '#src/tools/migrate/kafka/groups.js'
import { type KafkaBrokers, oneBroker, threeBrokers } from './brokers.js'
import { type Company, startCompany } from './company.js'
import { java } from './installed.js'
import { Program, run, skipWithout } from './program.js'
import { RealKafka } from './real-kafka.js'

const page = 'docs/kafka/migration.md'

describe('moving from Kafka and back', function () {
  this.timeout(900_000)
  let kafka: RealKafka
  let brokers: KafkaBrokers
  let company: Company
  let folder: string

  before(function () {
    skipWithout(this, 'javac', 'mvn')
  })
  beforeEach(() => {
    folder = mkdtempSync(`${tmpdir()}/streambus-moving-`)
  })
  afterEach(async () => {
    await brokers?.close()
    await kafka?.close()
    rmSync(folder, { recursive: true })
  })

  /** The last command takes the shell's place, so that a signal reaches it. */
  function shell(script: string, servers = brokers.server): Program {
    const lines = script
      .trim()
      .replaceAll('kafka:9092', kafka.bootstrap)
      .replaceAll('streambus ', '"$NODE" "$CLI" ')
      .split('\n')
    const env = { STREAMBUS_SERVER: servers, NODE: process.execPath, CLI: resolve('bin/streambus.js') }
    return new Program(['bash', '-ec', [...lines.slice(0, -1), `exec ${lines.at(-1)}`].join('\n')], {
      env,
      cwd: folder,
    })
  }

  async function output(program: Program, exitCode = 0): Promise<string> {
    expect(await program.ended, program.report).to.equal(exitCode)
    return program.stdout + program.stderr
  }

  const says = (program: Program, text: string) =>
    program.until(`it says "${text}"`, () => program.stderr.includes(text))

  async function expectSameRecords(...how: string[]): Promise<void> {
    const digest = await company('digest', kafka.bootstrap, ...how)
    expect(Number.parseInt(digest, 10)).to.be.above(2000)
    expect(await company('digest', brokers.bootstrap, ...how)).to.equal(digest)
  }

  it('works for 50 topics with live producers and groups, by the commands of its page', async () => {
    const blocks = blocksOf(page, readFileSync(page, 'utf8')).filter(({ language }) => language === 'sh')
    const [plan, copy, verify, finish, back, finishBack, ...rest] = blocks.map(({ text }) => text)
    expect(rest).to.deep.equal([])
    kafka = await RealKafka.start()
    brokers = await oneBroker()
    company = await startCompany()
    await company('found', kafka.bootstrap, 1)
    await company('start', kafka.bootstrap, 'with-transactions')
    expect(await output(shell(plan!)))
      .to.include('50 topics')
      .and.include('compression.type=zstd: it has no effect')
    const copying = shell(copy!)
    await says(copying, 'Groups run on Kafka: audit and billing')
    expect(await output(shell(verify!))).to.include('of 50 topics compared: the checksums are equal')
    expect(await output(shell(`${finish!.trim()} --timeout 3s`), 1)).to.include('nothing was finished')
    await company('stop', kafka.bootstrap)
    await says(copying, 'Ready to switch')
    expect(await output(shell(finish!))).to.include(`bootstrap.servers=${brokers.bootstrap}`)
    expect(await output(copying)).to.include('Finished')
    await expectSameRecords('with-offsets')

    await company('start', brokers.bootstrap, 'with-transactions')
    expect(await output(shell(back!)))
      .to.include('returning')
      .and.include('of 50 topics compared: the checksums are equal')
    await company('stop', brokers.bootstrap)
    await output(shell(finishBack!))
    await expectSameRecords()
    expect(await company('judge', kafka.bootstrap)).to.include('each group read each record once')
  })

  it('continues after kills of itself and of a broker on each side, also towards a new Kafka', async () => {
    kafka = await RealKafka.start({ brokers: 3 })
    const three = await threeBrokers()
    brokers = three
    const migrate = (words: string) => shell(`streambus migrate ${words}`, three.cluster.servers.join())
    const killOften = async (words: string): Promise<void> => {
      for (let round = 0; round < 5; round++) {
        const program = migrate(`copy ${words} --rate 200KiB`)
        await says(program, "Don't switch yet")
        await new Promise((resolve) => setTimeout(resolve, Math.random() * 2000))
        await program.stop('SIGKILL')
      }
    }
    company = await startCompany()
    await company('found', kafka.bootstrap, 3)
    await company('start', kafka.bootstrap, 'with-transactions')
    await killOften('--from kafka:9092')
    const copying = migrate('copy --from kafka:9092')
    await says(copying, 'Caught up')
    await Promise.all([kafka.servers[2]!.stop('SIGKILL'), three.cluster.brokers[1]!.kill()])
    await says(copying, 'broker 3 of Kafka has left')
    await company('stop', kafka.bootstrap)
    await three.cluster.brokers[1]!.start()
    await says(copying, 'Ready to switch')
    await output(migrate('verify --from kafka:9092'))
    await output(migrate('finish --from kafka:9092'))
    await output(copying)
    await expectSameRecords('with-offsets')

    await kafka.close()
    kafka = await RealKafka.start()
    await company('start', brokers.bootstrap, 'with-transactions')
    await killOften('--to kafka:9092')
    const returning = migrate('copy --to kafka:9092')
    await says(returning, 'to move from StreamBus to Kafka')
    await kafka.servers[0]!.stop('SIGKILL')
    kafka.servers[0] = await kafka.servers[0]!.startAgain()
    await company('stop', brokers.bootstrap)
    await says(returning, 'Ready to switch')
    await output(migrate('finish --to kafka:9092'))
    await output(migrate('verify --to kafka:9092'))
    await expectSameRecords()
    expect(await company('judge', kafka.bootstrap)).to.include('each group read each record once')
  })

  it('logs in with TLS, PLAIN, SCRAM and a certificate, and needs only the rights that its page lists', async () => {
    const authority = await Authority.make()
    const [own, client] = [await authority.issue(), await authority.issue({ names: ['mover'] })]
    const files = {
      'ca.pem': authority.cert,
      'own.pem': `${own.key}\n${own.cert}`,
      'client.pem': `${client.key}\n${client.cert}`,
    }
    for (const [name, text] of Object.entries(files)) writeFileSync(`${folder}/${name}`, text)
    const [sasl, ssl] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`]
    const module = 'org.apache.kafka.common.security'
    kafka = await RealKafka.start({
      formatArgs: ['256', '512'].flatMap((bits) => ['--add-scram', `SCRAM-SHA-${bits}=[name=mover,password=secret]`]),
      properties: ({ port, controllerPort }) => {
        const plain = `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`
        const all = `${plain},SASL_SSL://${sasl},SSL://${ssl}`
        return [
          `listeners=${all}\nadvertised.listeners=${all}`,
          'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,SSL:SSL',
          `ssl.keystore.type=PEM\nssl.keystore.location=${folder}/own.pem`,
          `ssl.truststore.type=PEM\nssl.truststore.location=${folder}/ca.pem`,
          'listener.name.ssl.ssl.client.auth=required\nssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/',
          'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512\nconnections.max.reauth.ms=3000',
          `listener.name.sasl_ssl.plain.sasl.jaas.config=${module}.plain.PlainLoginModule \\`,
          'required user_mover="secret";',
          ...[256, 512].map(
            (bits) =>
              `listener.name.sasl_ssl.scram-sha-${bits}.sasl.jaas.config=${module}.scram.ScramLoginModule required;`,
          ),
          'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS',
        ].join('\n')
      },
    })
    brokers = await oneBroker()
    const allow = (resource: string, ...operations: string[]) => {
      const rights = operations.flatMap((operation) => ['--operation', operation])
      const words = [
        '--bootstrap-server',
        kafka.bootstrap,
        '--add',
        '--allow-principal',
        'User:mover',
        resource,
        '*',
        ...rights,
      ]
      return run(java(`${kafkaJars()}/*`, 'org.apache.kafka.tools.AclCommand', ...words))
    }
    const open = await clusterAt('Kafka', kafka.bootstrap)
    await createTopic(open, 'orders')
    const place = { topic: 'orders', partition: 0 }
    await open.withRetries(async () => {
      await new Groups(open).commit('billing', [{ ...place, offset: 1, metadata: '' }])
    })
    await produce(open, [{ ...place, bytes: batchOf(['a', 'b']) }], 'control')
    const printed = blocksOf(page, readFileSync(page, 'utf8')).find(({ text }) =>
      text.includes('sasl.jaas.config'),
    )!.text
    const step = (words: string, properties: string, exitCode = 0) => {
      writeFileSync(`${folder}/client.properties`, properties)
      return output(shell(`streambus migrate ${words} --kafka-config client.properties`), exitCode)
    }
    expect(await step(`plan --from ${sasl}`, printed, 2)).to.include('no topics that this user may see')
    await Promise.all([allow('--topic', 'Read', 'DescribeConfigs'), allow('--group', 'Describe')])
    const mistakes = {
      '': 'expects TLS',
      [printed.replace('secret', 'wrong')]: 'refused the login of "mover"',
      [printed.replace(/ssl.trust.*/, '')]: "isn't trusted",
      [printed.replace('SASL_SSL', 'SSL')]: 'Check security.protocol (SSL)',
    }
    for (const [properties, message] of Object.entries(mistakes)) {
      expect(await step(`plan --from ${sasl}`, properties, 1))
        .to.include(message)
        .and.not.match(/secret|wrong/)
    }
    const certified = 'security.protocol=SSL\nssl.ca.location=ca.pem\nssl.keystore.location=client.pem'
    expect(await step(`plan --from ${ssl}`, certified)).to.include('1 topic and 1 group')
    await step(`copy --until-caught-up --from ${sasl}`, printed)
    await step(`verify --from ${sasl}`, printed.replace('SCRAM-SHA-512', 'PLAIN'))
    // This takes longer than a login lasts.
    await step(`finish --from ${sasl}`, printed.replace('512', '256'))

    await brokers.client.producer().send({ topic: 'orders', value: 'c' })
    await brokers.client.admin().createTopic({ name: 'invoices', partitions: 2 })
    await brokers.client.admin().resetOffsets('billing', 'latest')
    await Promise.all([allow('--topic', 'Create', 'Write', 'Alter', 'AlterConfigs'), allow('--group', 'Read')])
    await step(`copy --until-caught-up --to ${sasl}`, printed)
    await step(`finish --idle 0s --to ${sasl}`, printed)
    expect((await contentOf(open, place)).records).to.have.length(3)
    expect(await new Groups(open).offsetsOf('billing')).to.have.nested.property('[0].offset', 3)
    open.close()
  })
})
