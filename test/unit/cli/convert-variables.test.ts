/**
 * The conversion of Kafka's variables in Compose files and env files.
 * Runs on: the test process.
 */
import { basename } from 'node:path'
import { expect } from 'chai'
import { conversionYaml } from '#src/tools/convert/conversion-yaml.js'
import { convertFile } from '#src/tools/convert/convert-variables.js'

function convert(text: string, beside: Record<string, string> = {}, service?: string) {
  const read = (path: string): string => {
    const found = { ...beside, input: text }[basename(path)]
    if (found === undefined) throw new Error(`${basename(path)}: there is no such file`)
    return found.replaceAll('\n', '\r\n')
  }
  return convertFile('input', read, service)
}

const cluster = `
x-common: &common
  KAFKA_PROCESS_ROLES: broker
  KAFKA_NUM_PARTITIONS: \${PARTITIONS:-6}
  KAFKA_BROKER_RACK: 007
services:
  app:
    environment: [KAFKA_BOOTSTRAP_SERVERS=one:9092]
  controller:
    environment: { KAFKA_NODE_ID: 9, KAFKA_PROCESS_ROLES: controller }
  one:
    environment:
      <<: *common
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://\${HOST:-one}:9092
  two:
    env_file: two.env
    environment:
      - KAFKA_CFG_NODE_ID=2
      - KAFKA_NODE_ID=3
`

describe('config convert, for variables', () => {
  it('converts the first broker of a Compose file, and names the others', () => {
    const { config, steps, keys } = convert(cluster, { '.env': 'HOST=outside' })
    expect(config).to.include({ brokerId: 1, rack: '007', kafkaAdvertisedAddress: 'outside:9092' })
    expect(steps[0]).to.equal('This is the service one. Convert the others with --service: two.')
    expect(steps.at(-1)).to.include('PARTITIONS, HOST')
    expect(keys.get('KAFKA_NUM_PARTITIONS')?.fate).to.equal('converted')
  })

  it('lets the environment override an env file, and KAFKA_CFG_ override KAFKA_', () => {
    const { config, keys } = convert(cluster, { 'two.env': 'KAFKA_CFG_NODE_ID=5\nKAFKA_CFG_BROKER_RACK=b' }, 'two')
    expect(config).to.include({ brokerId: 2, rack: 'b' })
    expect(keys.get('KAFKA_NODE_ID')?.reason).to.equal('KAFKA_CFG_NODE_ID takes precedence.')
  })

  it('reads an env file, keeps its security, and prints no secret', () => {
    const conversion = convert(`# a broker
export KAFKA_NODE_ID="4" # four
KAFKA_LISTENERS=SASL_SSL://:9093 # outside
KAFKA_LISTENER_NAME_SASL__SSL_SSL_CLIENT_AUTH=required
KAFKA_LISTENER_NAME_SASL__SSL_SCRAM___SHA___256_SASL_JAAS_CONFIG='module required
  password="hidden";'
KAFKA_HEAP_OPTS=-Dsecret=hidden
KAFKA_NUM_PARTITION=hidden`)
    expect(conversion.config).to.include({ brokerId: 4, kafkaPort: 9093 })
    expect(conversion.config).to.include.keys('tokensFile', 'tlsClientCaFile')
    expect(conversion.keys.size).to.equal(6)
    expect(conversionYaml(conversion)).to.include('Did you mean KAFKA_NUM_PARTITIONS?').and.not.include('hidden')
  })

  it('names the variable or the file that is at fault', () => {
    expect(() => convert('KAFKA_NODE_ID=$ID')).to.throw('input: KAFKA_NODE_ID is "${ID}"')
    expect(() => convert(cluster, {}, 'two')).to.throw('two.env: there is no such file')
    expect(() => convert(cluster, {}, 'three')).to.throw('has no service three')
    expect(() => convert('services:\n  kafka:\n    image: apache/kafka')).to.throw('no service of the Compose file')
    expect(() => convert('services:\n  a: "hidden')).to.throw(/^input:2: this is not the YAML[^"]*$/)
  })
})
