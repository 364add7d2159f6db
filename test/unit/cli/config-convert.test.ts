/**
 * The conversion of Kafka's server.properties.
 * Runs on: the test process. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { writeFileSync } from 'node:fs'
import { checkListener } from '#src/broker/config/listener-rule.js'
import { loadConfig } from '#src/broker/config/load-config.js'
import { readSettingsFile } from '#src/cli/settings-file.js'
import { conversionYaml } from '#src/tools/convert/conversion-yaml.js'
import { convertProperties } from '#src/tools/convert/convert.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

describe('config convert', () => {
  let folder: string
  before(() => (folder = temporaryFolder()))

  /** Goes through a file as Windows saves it, and through the broker's own reader. */
  function convert(...lines: string[]) {
    writeFileSync(`${folder}/in`, `\ufeff${lines.join('\r\n')}`, 'utf16le')
    const conversion = convertProperties(readSettingsFile(`${folder}/in`), 'server.properties')
    const yaml = conversionYaml(conversion)
    writeFileSync(`${folder}/out`, yaml)
    const config = loadConfig(`${folder}/out`, {})
    expect(checkListener(config)).to.equal(undefined)
    expect(conversion.keys.size).to.equal(conversion.properties.size)
    for (const key of conversion.keys.keys()) expect(yaml).to.contain(`#   ${key}`)
    return { yaml, config, fate: (key: string) => conversion.keys.get(key)?.fate }
  }

  it("converts units, follows Kafka's precedence, and stays out of its folder", () => {
    const { config, yaml } = convert(
      'broker.id=1',
      'node.id : 2',
      'broker.rack=007',
      'log.dirs=/a/,/b',
      'offsets.retention.minutes=90',
      'log.retention.hours=1',
      'log.retention.minutes=-1',
      'max.connections=2147483647',
    )
    expect(config).to.include({
      brokerId: 2,
      rack: '007',
      dataFolder: '/a-streambus',
      offsetsRetentionMs: 5_400_000,
      kafkaPort: 9092,
      host: '127.0.0.1',
    })
    expect(yaml).to.contain('retention.ms=-1').and.contain('It becomes 1000000').and.contain('had 2 folders')
  })

  it('sorts other keys by their values', () => {
    expect(convert('delete.topic.enable=TRUE').fate('delete.topic.enable')).to.equal('not needed')
    expect(convert('delete.topic.enable=false').fate('delete.topic.enable')).to.equal('not supported')
    expect(convert('compression.type=zstd').fate('compression.type')).to.equal('not supported')
    expect(convert('max.connections.per.ip=0').fate('max.connections.per.ip')).to.equal('to do')
    expect(convert('broker.id=-1', 'num.partition=3').yaml).to.contain('Did you mean num.partitions?')
  })

  it('keeps the protections of all listeners, also of one that is left out', () => {
    const { config, yaml } = convert(
      'listeners=IN://:1,a://:2,\\',
      '  B://:3,C://:4',
      'controller.listener.names=C',
      'inter.broker.listener.name=IN',
      'listener.security.protocol.map=IN:SSL,A:PLAINTEXT,B:sasl_plaintext',
      'listener.name.in.ssl.client.auth=required',
      'advertised.listeners=B://[::1]:30',
    )
    expect(config).to.include({ host: '0.0.0.0', kafkaPort: 2, kafkaExternalPort: 3, kafkaExternalAddress: '[::1]:30' })
    expect([config.tlsKeyFile, config.tlsClientCaFile, config.tokensFile]).not.to.include('')
    expect(yaml).to.contain('IN on port 1 is left out')
    expect(convert('authorizer.class.name=x').config.tokensFile).not.to.equal('')
  })

  it('takes missing listeners from the advertised ones, with their TLS', () => {
    const { config } = convert('advertised.listeners=SSL://a:9093')
    expect(config).to.include({ kafkaPort: 9093, kafkaAdvertisedAddress: 'a:9093', tlsKeyFile: './tls/broker.key' })
  })

  it('founds a cluster of the voters only if they are brokers', () => {
    const quorum = ['node.id=2', 'controller.quorum.voters=1@a:1,2@b:1,3@c:1']
    expect(convert(...quorum, 'process.roles=controller, broker').config).to.deep.include({
      clusterPeers: ['a:9402', 'b:9402', 'c:9402'],
      advertisedHost: 'b',
    })
    expect(convert(...quorum, 'process.roles=broker').yaml).to.contain('runs alone')
  })

  it('prints no secret, even from broken lines', () => {
    const { yaml } = convert(
      'ssl.key.password=hunter2',
      'vendor.licence=hunter2',
      'listener.name.a.plain.sasl.jaas.config=x hunter2',
      'user_a="hunter2";',
      'hunter2==',
      'my.hunter2',
    )
    expect(yaml).to.contain('line 6').and.not.contain('hunter2')
    for (const key of ['broker.rack', 'log.dirs', 'listeners', 'node.id']) {
      expect(() => convert(`${key}=1\\`, 'ssl.key.password=hunter2')).to.throw(`${key} is "1ssl.key...."`)
    }
  })

  it('refuses what it would have to guess', () => {
    for (const line of ['num.partitions=3 # three', 'log.retention.ms=1.000', 'node.id=${ID}', 'listeners=SSL://a']) {
      expect(() => convert(line)).to.throw(line.replace('=', ' is "'))
    }
    expect(() => convert('listeners=OUT://:1')).to.throw('listener.security.protocol.map is missing')
    expect(() => convert('KAFKA_NODE_ID=1')).to.throw('no setting of a Kafka broker')
  })
})
